/** The non-streamed remote read response: a snappy block of `prometheus.ReadResponse`. */

import { ChargedBytes, type ReadBudget, type Steps, snappyCompress } from '../../../lib/base/index.ts';
import { HistogramRow, type SeriesColumns } from '../../../lib/model/index.ts';
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { writeHistogramRow } from '../write_histogram.ts';
import { withExternalLabels } from './request.ts';

/** Limit of an uncompressed response, which its client holds in memory. Streamed responses have no limit. */
const responseBytesMax = 1024 * 1024 * 1024;

const responseResult = 0x0a;
const resultSeries = 0x0a;
const seriesLabel = 0x0a;
const seriesSample = 0x12;
const seriesHistogram = 0x22;
const labelName = 0x0a;
const labelValue = 0x12;
const sampleValue = 0x09;
const sampleTimestamp = 0x10;

export interface SamplesOptions {
  readonly externalLabels: Readonly<Record<string, string>>;
  /** Samples of one query; 0: no limit. */
  readonly samplesMax: number;
}

/** Writes `labels` as `Label` messages. */
export function writeLabels(writer: ProtoWriter, tag: number, labels: readonly string[]): void {
  for (let i = 0; i < labels.length; i += 2) {
    const start = writer.open(tag);
    writer.text(labelName, labels[i] as string);
    writer.text(labelValue, labels[i + 1] as string);
    writer.close(start);
  }
}

/** Bytes that are compressed at a time. */
const pieceBytes = 1 << 18;

/** A snappy block without its leading length. Such pieces can be joined, since they refer only to their own bytes. */
function compressedPiece(bytes: Uint8Array): Uint8Array {
  const block = snappyCompress(bytes);
  return block.subarray(block.findIndex((byte) => byte < 0x80) + 1);
}

function varints(...values: number[]): Uint8Array {
  const writer = new ProtoWriter();
  for (const value of values) writer.varint(value);
  return writer.written;
}

/** Keeps only compressed bytes. */
export class SampledResponse {
  readonly #writer = new ProtoWriter();
  readonly #options: SamplesOptions;
  readonly #charge: ReadBudget['charge'];
  readonly #ended: ChargedBytes;
  readonly #current: ChargedBytes;
  /** Their lengths before compression. */
  #endedBytes = 0;
  #currentBytes = 0;
  #currentSamples = 0;

  constructor(options: SamplesOptions, charge: ReadBudget['charge']) {
    this.#options = options;
    this.#charge = charge;
    this.#ended = new ChargedBytes(charge);
    this.#current = new ChargedBytes(charge);
  }

  /** Adds to the result of the current query, in label order. Throws RemoteRequestError: `sample_limit`. */
  *add(series: Iterable<SeriesColumns>): Steps<void> {
    const { samplesMax, externalLabels } = this.#options;
    const writer = this.#writer;
    for (const one of series) {
      this.#currentSamples += one.timestamps.length;
      if (samplesMax > 0 && this.#currentSamples > samplesMax)
        throw new RemoteRequestError(remoteErrorCodes.sampleLimit, `exceeded sample limit (${samplesMax})`);
      const start = writer.open(resultSeries);
      writeLabels(writer, seriesLabel, withExternalLabels(one.labels.flat, externalLabels));
      writeSamples(writer, one);
      writer.close(start);
      if (writer.length < pieceBytes) continue;
      this.#compress();
      yield;
    }
  }

  #compress(): void {
    this.#currentBytes += this.#writer.length;
    if (this.#endedBytes + this.#currentBytes > responseBytesMax) {
      const message = `the response exceeds ${responseBytesMax} bytes; use streamed remote read`;
      throw new RemoteRequestError(remoteErrorCodes.sampleLimit, message);
    }
    this.#current.add(compressedPiece(this.#writer.written));
    this.#writer.reset();
  }

  endQuery(): void {
    if (this.#writer.length > 0) this.#compress();
    const header = varints(responseResult, this.#currentBytes);
    this.#ended.add(compressedPiece(header));
    this.#ended.append(this.#current);
    this.#endedBytes += header.length + this.#currentBytes;
    this.#currentBytes = 0;
    this.#currentSamples = 0;
  }

  finish(): Steps<Uint8Array<ArrayBuffer>> {
    const block = new ChargedBytes(this.#charge);
    block.add(varints(this.#endedBytes));
    block.append(this.#ended);
    return block.join();
  }
}

function writeSamples(writer: ProtoWriter, { timestamps, values, histograms }: SeriesColumns): void {
  const words = new Uint32Array(values.buffer, values.byteOffset, values.length * 2);
  for (let i = 0; i < timestamps.length; i++) {
    if (histograms?.has(i)) continue;
    const start = writer.open(seriesSample);
    writer.varint(sampleValue);
    writer.words(words[i * 2] as number, words[i * 2 + 1] as number);
    writer.varint(sampleTimestamp);
    writer.int64(timestamps[i] as number);
    writer.close(start);
  }
  if (histograms === undefined) return;
  const row = new HistogramRow();
  for (let i = 0; i < timestamps.length; i++) {
    if (!histograms.has(i)) continue;
    const start = writer.open(seriesHistogram);
    writeHistogramRow(writer, timestamps[i] as number, histograms.row(i, row));
    writer.close(start);
  }
}
