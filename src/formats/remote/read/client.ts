/** The client's side of remote read: its request, and both kinds of response. */

import { InputBudget, snappyCompress } from '../../../lib/base/index.ts';
import { crc32c } from '../../../lib/disk/index.ts';
import {
  decodeBytes,
  HistogramColumn,
  HistogramPacker,
  Labels,
  type Matcher,
  MatchType,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { ProtoReader } from '../proto_reader.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { readRemoteHistogram } from '../read_histogram.ts';
import { uncompressBody } from '../snappy.ts';

export interface RemoteSelection {
  readonly matchers: readonly Pick<Matcher, 'type' | 'name' | 'value'>[];
  /** Both inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly stepMs?: number;
  readonly func?: string;
  readonly rangeMs?: number;
}

export interface ChunkedSeries {
  readonly labels: Labels;
  readonly chunks: readonly { readonly encoding: number; readonly data: Uint8Array }[];
}

const matchTypes = [MatchType.Equal, MatchType.NotEqual, MatchType.Regexp, MatchType.NotRegexp];
const crcBytes = 4;

/** Asks for streamed chunks, or else samples. */
export function encodeReadRequest({
  matchers,
  fromMs,
  toMs,
  stepMs = 0,
  func = '',
  rangeMs = 0,
}: RemoteSelection): Uint8Array {
  const writer = new ProtoWriter();
  const integer = (tag: number, value: number): void => {
    writer.varint(tag);
    writer.int64(Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Math.trunc(value))));
  };
  const query = writer.open(0x0a);
  integer(0x08, fromMs);
  integer(0x10, toMs);
  for (const { type, name, value } of matchers) {
    const matcher = writer.open(0x1a);
    integer(0x08, matchTypes.indexOf(type));
    writer.text(0x12, name);
    writer.text(0x1a, value);
    writer.close(matcher);
  }
  const hints = writer.open(0x22);
  integer(0x08, stepMs);
  writer.text(0x12, func);
  integer(0x18, fromMs);
  integer(0x20, toMs);
  integer(0x38, rangeMs);
  writer.close(hints);
  writer.close(query);
  writer.bytes(0x12, Uint8Array.of(1, 0));
  return snappyCompress(writer.written);
}

/** Calls `visit` for each field up to `end`, which returns false for one that it has not read. */
function eachField(reader: ProtoReader, end: number, visit: (tag: number) => unknown): void {
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (visit(tag) === false) reader.skip(tag, end);
  }
}

function eachMessage(reader: ProtoReader, end: number, wanted: number, visit: (end: number) => void): void {
  eachField(reader, end, (tag) => tag === wanted && visit(reader.window(end)));
}

/** With `isLenient`, a label that is not UTF-8 is returned as a text that is not well-formed. */
function readLabel(reader: ProtoReader, end: number, isLenient: boolean): [string, string] {
  const pair: [string, string] = ['', ''];
  eachField(reader, end, (tag) => {
    if (tag !== 0x0a && tag !== 0x12) return false;
    const [textEnd, start] = [reader.window(end), reader.at];
    const text = reader.text(textEnd);
    if (text === undefined && !isLenient) throw new Error('a label is not valid UTF-8');
    pair[tag === 0x0a ? 0 : 1] = text ?? decodeBytes(Buffer.from(reader.bytes.subarray(start, textEnd)));
    reader.seek(textEnd);
    return true;
  });
  return pair;
}

/** The memory of a sample, and of a series, label, chunk or histogram without its contents. */
const bytesOf = { sample: 64, object: 160 } as const;
/** A series of this size becomes a few megabytes at most. */
const uncountedBytesMax = 2 ** 16;

/** Decodes a snappy block of `ReadResponse`. Throws when it is malformed, or larger than `bytesMax` uncompressed. */
export function* sampledSeries(
  body: Uint8Array,
  bytesMax: number,
  isLenient = false,
): Generator<SeriesColumns> {
  const reader = new ProtoReader(uncompressBody(body, bytesMax));
  const eachSeries = (visit: (end: number) => void): void => {
    reader.seek(0);
    eachMessage(reader, reader.length, 0x0a, (resultEnd) =>
      eachMessage(reader, resultEnd, 0x0a, (end) => {
        visit(end);
        reader.seek(end);
      }),
    );
  };
  let count = 0;
  eachSeries(() => count++);
  new InputBudget('the response').take(count * bytesOf.object);
  const windows: [number, number][] = [];
  eachSeries((end) => windows.push([reader.at, end]));
  for (const [start, end] of windows) {
    reader.seek(start);
    yield readSampled(reader, end, isLenient);
  }
}

/** Reserves the memory of the series at the cursor, and leaves the cursor there. */
function reserveSeries(reader: ProtoReader, end: number): void {
  const start = reader.at;
  if (end - start <= uncountedBytesMax) return;
  let bytes = 0;
  eachField(reader, end, (tag) => {
    bytes += tag === 0x12 ? bytesOf.sample : bytesOf.object;
    return false;
  });
  reader.seek(start);
  new InputBudget('a series of the response').take(bytes);
}

/** Floats and histograms are separate lists, so the samples may be out of order. */
function readSampled(reader: ProtoReader, end: number, isLenient: boolean): SeriesColumns {
  const pairs: [string, string][] = [];
  const times: number[] = [];
  const words: number[] = [];
  let histograms: HistogramPacker | undefined;
  reserveSeries(reader, end);
  eachField(reader, end, (tag) => {
    if (tag === 0x0a) return pairs.push(readLabel(reader, reader.window(end), isLenient));
    if (tag === 0x12) return readSample(reader, reader.window(end), times, words);
    if (tag !== 0x22) return false;
    const histogram = readRemoteHistogram(reader, reader.window(end));
    histograms ??= new HistogramPacker();
    histograms.add(times.length, histogram.build());
    words.push(0, 0);
    return times.push(histogram.timestampMs);
  });
  return {
    labels: Labels.fromPairs(pairs),
    timestamps: Float64Array.from(times),
    values: new Float64Array(Int32Array.from(words).buffer),
    ...(histograms && {
      histograms: HistogramColumn.of(histograms.finish(times.length).toArray()),
    }),
  };
}

function readSample(reader: ProtoReader, end: number, times: number[], words: number[]): void {
  let [timeMs, low, high] = [0, 0, 0];
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === 0x09) {
      reader.fixed64(end);
      ({ low, high } = reader);
    } else if (tag === 0x10) timeMs = reader.integer(end);
    else reader.skip(tag, end);
  }
  times.push(timeMs);
  words.push(low, high);
}

/** Decodes a stream of `ChunkedReadResponse` frames. A series may continue in the next frame. Throws when it is malformed. */
export function* chunkedSeries(
  body: Uint8Array,
  frameBytesMax: number,
  isLenient = false,
): Generator<ChunkedSeries> {
  const reader = new ProtoReader(body);
  while (reader.at < reader.length) {
    const size = reader.unsigned(reader.length);
    if (size > frameBytesMax) throw new Error(`a frame of ${size} bytes exceeds chunked_read_limit`);
    const start = reader.at + crcBytes;
    const end = start + size;
    // A server that fails in mid-stream appends its error as text.
    if (end > reader.length) throw new Error('the response ends within a frame');
    if (reader.view.getUint32(reader.at) !== crc32c(body.subarray(start, end)))
      throw new Error('a frame has a wrong checksum');
    reader.seek(start);
    const series: ChunkedSeries[] = [];
    const budget = new InputBudget('a frame of the response');
    eachMessage(reader, end, 0x0a, (seriesEnd) =>
      series.push(readChunked(reader, seriesEnd, isLenient, budget)),
    );
    yield* series;
  }
}

function readChunked(
  reader: ProtoReader,
  end: number,
  isLenient: boolean,
  budget: InputBudget,
): ChunkedSeries {
  budget.take(bytesOf.object);
  const pairs: [string, string][] = [];
  const chunks: ChunkedSeries['chunks'][number][] = [];
  eachField(reader, end, (tag) => {
    budget.take(bytesOf.object);
    if (tag === 0x0a) return pairs.push(readLabel(reader, reader.window(end), isLenient));
    return tag === 0x12 && chunks.push(readChunk(reader, reader.window(end)));
  });
  return { labels: Labels.fromPairs(pairs), chunks };
}

function readChunk(reader: ProtoReader, end: number): ChunkedSeries['chunks'][number] {
  let encoding = 0;
  let data: Uint8Array = new Uint8Array();
  eachField(reader, end, (tag) => {
    if (tag === 0x18) encoding = reader.unsigned(end);
    else if (tag === 0x22) {
      const dataEnd = reader.window(end);
      data = reader.bytes.subarray(reader.at, dataEnd);
      reader.seek(dataEnd);
    } else return false;
    return true;
  });
  return { encoding, data };
}
