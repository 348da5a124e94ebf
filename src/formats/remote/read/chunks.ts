/**
 * The streamed remote read response. Each frame is a varint length, a big-endian CRC-32 (Castagnoli polynomial, RFC
 * 3720 appendix B.4) and a `prometheus.ChunkedReadResponse`. A frame holds chunks of one series up to about the size
 * limit, and is encoded on demand.
 */

import { crc32c } from '../../../lib/disk/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { encodeHistogramChunk } from './histogram_chunk.ts';
import { withExternalLabels } from './request.ts';
import { writeLabels } from './samples.ts';
import { encodeXorChunk } from './xor_chunk.ts';

/** As Prometheus' own chunks, which its readers expect. */
const chunkSamplesMax = 120;

const responseSeries = 0x0a;
const respondToQuery = 0x10;
const seriesLabel = 0x0a;
const seriesChunk = 0x12;
const chunkFrom = 0x08;
const chunkTo = 0x10;
const chunkType = 0x18;
const chunkData = 0x22;
const encodings = { xor: 1, histogram: 2, floatHistogram: 3 } as const;

export interface Chunk {
  readonly type: number;
  readonly data: Uint8Array;
  /** The index of the first sample after the chunk. */
  readonly end: number;
}

export interface FrameOptions {
  readonly externalLabels: Readonly<Record<string, string>>;
  /** Approximate size limit of one frame. */
  readonly frameBytesMax: number;
}

/** All frames of the result of query number `queryIndex`; series are sorted. */
export function* frames(
  series: Iterable<SeriesColumns>,
  queryIndex: number,
  { externalLabels, frameBytesMax }: FrameOptions,
): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ProtoWriter();
  for (const one of series) {
    const labels = withExternalLabels(one.labels.flat, externalLabels);
    const words = new Uint32Array(one.values.buffer, one.values.byteOffset, one.values.length * 2);
    for (let at = 0; at < one.timestamps.length;) {
      writer.reset();
      const start = writer.open(responseSeries);
      writeLabels(writer, seriesLabel, labels);
      do {
        const chunk = chunkAt(one, words, at);
        writeChunk(writer, chunk, one.timestamps[at] as number, one.timestamps[chunk.end - 1] as number);
        at = chunk.end;
      } while (at < one.timestamps.length && writer.length < frameBytesMax);
      writer.close(start);
      if (queryIndex > 0) {
        writer.varint(respondToQuery);
        writer.varint(queryIndex);
      }
      yield framed(writer.written);
    }
  }
}

/** The chunk that starts at sample `at`. `words` are the values as pairs of low and high words. */
export function chunkAt(series: SeriesColumns, words: Uint32Array, at: number): Chunk {
  const { timestamps, histograms } = series;
  const endMax = Math.min(timestamps.length, at + chunkSamplesMax);
  if (histograms?.has(at)) {
    const { isInteger, data, end } = encodeHistogramChunk(timestamps, histograms, at, endMax);
    return { type: isInteger ? encodings.histogram : encodings.floatHistogram, data, end };
  }
  let end = histograms === undefined ? endMax : at + 1;
  while (end < endMax && !histograms?.has(end)) end++;
  return { type: encodings.xor, data: encodeXorChunk(timestamps, words, at, end), end };
}

function writeChunk(writer: ProtoWriter, { type, data }: Chunk, fromMs: number, toMs: number): void {
  const start = writer.open(seriesChunk);
  writer.varint(chunkFrom);
  writer.int64(fromMs);
  writer.varint(chunkTo);
  writer.int64(toMs);
  writer.varint(chunkType);
  writer.varint(type);
  writer.bytes(chunkData, data);
  writer.close(start);
}

const head = new ProtoWriter();

function framed(message: Uint8Array): Uint8Array<ArrayBuffer> {
  head.reset();
  head.varint(message.length);
  const frame = new Uint8Array(head.length + 4 + message.length);
  frame.set(head.written);
  new DataView(frame.buffer).setUint32(head.length, crc32c(message));
  frame.set(message, head.length + 4);
  return frame;
}
