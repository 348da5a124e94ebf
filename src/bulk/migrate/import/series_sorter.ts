/** Turns samples that arrive in any order of series, as in a WAL or a text file, into whole series, in bounded memory. */
import { crc32 } from 'node:zlib';
import {
  Cursor,
  damageText,
  type HeadChunk,
  RecordSample,
  readChunk,
  Samples,
  type TimeRange,
} from '../../../formats/prometheus_files/index.ts';
import { ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import {
  type Labels,
  lowerBound,
  readHistogram,
  readLabels,
  type SeriesColumns,
  writeHistogram,
  writeLabels,
} from '../../../lib/model/index.ts';
import { Spill } from './spill.ts';

/** A record is its kind, the reference of its series, the length of its payload and the payload. */
const Kind = {
  series: 0,
  inOrder: 1,
  unordered: 2,
  chunk: 3,
  deletion: 4,
  eviction: 5,
  chunks: 6,
  floats: 7,
} as const;
/** A sample's payload is its time and value, then its start time if it has one or is a histogram, then the histogram. */
const plainFloatBytes = 16;
const floatBytes = 24;

/** A chunk in one of Prometheus' encodings. */
export interface EncodedChunk {
  readonly encoding: number;
  readonly data: Uint8Array;
}

interface Gathered {
  readonly labels: Labels;
  /** Offsets of records, by kind. */
  readonly records: (number[] | undefined)[];
}

export class SeriesSorter {
  readonly #budgetBytes: number;
  readonly #directory: string | undefined;
  readonly #spill: Spill;
  readonly #payload = new ByteWriter();

  constructor(budgetBytes: number, temporaryDirectory?: string) {
    this.#budgetBytes = budgetBytes;
    this.#directory = temporaryDirectory;
    this.#spill = new Spill(budgetBytes, temporaryDirectory);
  }

  /** From here on, `ref` stands for these labels in the partition. Several references may have the same labels. */
  addSeries(partition: number, ref: number, labels: Labels): void {
    writeLabels(this.#payload, labels);
    this.#finish(partition, Kind.series, ref);
  }

  /** With `isInOrder`, the sample is dropped unless it is newer than the series' earlier ones, as in a WAL replay. */
  addSample(partition: number, sample: RecordSample, isInOrder: boolean): void {
    const kind = isInOrder ? Kind.inOrder : Kind.unordered;
    const isPlain = sample.histogram === undefined && sample.startMs === 0;
    const writer = isPlain ? this.#begin(partition, kind, sample.ref, plainFloatBytes) : this.#payload;
    writer.f64(sample.timeMs);
    writer.u32(sample.high);
    writer.u32(sample.low);
    if (isPlain) return;
    writer.f64(sample.startMs);
    if (sample.histogram !== undefined) writeHistogram(writer, sample.histogram);
    this.#finish(partition, kind, sample.ref);
  }

  /** A chunk that most likely repeats in-order samples. Only its samples within `range` count. */
  addChunk(partition: number, chunk: HeadChunk, range: TimeRange): void {
    this.#payload.f64(Math.max(chunk.minMs, range.minMs));
    this.#payload.f64(Math.min(chunk.maxMs, range.maxMs));
    this.#payload.u8(chunk.encoding);
    this.#payload.raw(chunk.bytes);
    this.#finish(partition, Kind.chunk, chunk.ref);
  }

  /** Adds a series with some of its chunks, under reference 0. `read` throws DamageError if one cannot be decoded. */
  addChunks(partition: number, labels: Labels, chunks: readonly EncodedChunk[]): void {
    this.addSeries(partition, 0, labels);
    for (const { encoding, data } of chunks) {
      this.#payload.u8(encoding);
      this.#payload.block(data);
    }
    this.#finish(partition, Kind.chunks, 0);
  }

  /** Adds a series with some of its samples, in any order, under reference 0. */
  addColumns(partition: number, { labels, timestamps, values, histograms }: SeriesColumns): void {
    this.addSeries(partition, 0, labels);
    if (histograms === undefined) {
      const writer = this.#begin(partition, Kind.floats, 0, timestamps.length * plainFloatBytes);
      // Differences repeat, so they compress far better than times.
      for (let i = 0, lastMs = 0; i < timestamps.length; lastMs = timestamps[i++] as number)
        writer.f64((timestamps[i] as number) - lastMs);
      writer.column(values);
      return;
    }
    const words = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
    const sample = new RecordSample();
    for (let i = 0; i < timestamps.length; i++) {
      sample.timeMs = timestamps[i] as number;
      sample.low = words[2 * i] as number;
      sample.high = words[2 * i + 1] as number;
      sample.histogram = histograms.at(i) ?? undefined;
      this.addSample(partition, sample, false);
    }
  }

  addDeletion(partition: number, ref: number, { minMs, maxMs }: TimeRange): void {
    this.#payload.f64(minMs);
    this.#payload.f64(maxMs);
    this.#finish(partition, Kind.deletion, ref);
  }

  /** Forgets the series and everything that was added for it. */
  addEviction(partition: number, ref: number): void {
    this.#finish(partition, Kind.eviction, ref);
  }

  /** Each series of the partition once. The columns are valid until the next series. */
  *read(partition: number): Generator<SeriesColumns> {
    const count = Math.ceil(this.#spill.bytesOf(partition) / this.#budgetBytes);
    if (count <= 1) {
      yield* assemble(this.#spill, partition);
      return;
    }
    const smaller = new Spill(this.#budgetBytes, this.#directory);
    try {
      split(this.#spill.pieces(partition), smaller, count);
      for (let id = 0; id < count; id++) yield* assemble(smaller, id);
    } finally {
      smaller.close();
    }
  }

  bytesOf(partition: number): number {
    return this.#spill.bytesOf(partition);
  }

  close(): void {
    this.#spill.close();
  }

  #begin(partition: number, kind: number, ref: number, length: number): ByteWriter {
    const writer = this.#spill.writer(partition);
    writer.u8(kind);
    writer.varint(ref);
    writer.varint(length);
    return writer;
  }

  #finish(partition: number, kind: number, ref: number): void {
    const payload = this.#payload;
    this.#begin(partition, kind, ref, payload.length).raw(payload.bytes.subarray(0, payload.length));
    payload.reset();
  }
}

/** Distributes records over `count` partitions by the labels of their series. */
function split(pieces: Iterable<Uint8Array>, into: Spill, count: number): void {
  const partitions = new Map<number, number>();
  for (const piece of pieces) {
    for (const cursor = new Cursor(piece); cursor.remaining > 0;) {
      const start = cursor.at;
      const kind = cursor.byte();
      const ref = cursor.uvarint();
      const payload = cursor.take(cursor.uvarint());
      if (kind === Kind.series) partitions.set(ref, crc32(piece.subarray(payload, cursor.at)) % count);
      const writer = into.writer(partitions.get(ref) ?? 0);
      // A loop is faster for the short records of a WAL.
      if (cursor.at - start > 64) {
        writer.raw(piece.subarray(start, cursor.at));
        continue;
      }
      const to = writer.reserve(cursor.at - start) - start;
      for (let i = start; i < cursor.at; i++) writer.bytes[to + i] = piece[i] as number;
    }
  }
}

function* assemble(spill: Spill, partition: number): Generator<SeriesColumns> {
  if (spill.bytesOf(partition) === 0) return;
  const cursor = new Cursor(Buffer.concat([...spill.pieces(partition)]));
  const view = new DataView(cursor.bytes.buffer, cursor.bytes.byteOffset, cursor.end);
  const samples = new Samples();
  const payloadAt = (offset: number): Buffer => {
    cursor.at = offset;
    return cursor.raw(cursor.uvarint());
  };
  const addSamples = (offsets: readonly number[], isInOrder: boolean): void => {
    for (const offset of offsets) {
      cursor.at = offset;
      const length = cursor.uvarint();
      const { at } = cursor;
      const timeMs = view.getFloat64(at, true);
      if (isInOrder && samples.length > 0 && timeMs <= (samples.timestamps[samples.length - 1] as number))
        continue;
      const startMs = length > plainFloatBytes ? view.getFloat64(at + plainFloatBytes, true) : 0;
      if (length <= floatBytes)
        samples.addFloat(timeMs, view.getInt32(at + 8, true), view.getInt32(at + 12, true), startMs);
      else
        samples.addHistogram(
          timeMs,
          readHistogram(new ByteReader(payloadAt(offset).subarray(floatBytes))),
          startMs,
        );
    }
  };
  for (const { labels, records } of gather(cursor)) {
    samples.truncate(0);
    addSamples(records[Kind.inOrder] ?? [], true);
    const inOrder = samples.length;
    for (const offset of records[Kind.chunk] ?? []) addChunk(payloadAt(offset), samples, inOrder);
    for (const offset of records[Kind.chunks] ?? []) addChunks(payloadAt(offset), samples);
    for (const offset of records[Kind.floats] ?? []) addFloats(payloadAt(offset), samples);
    addSamples(records[Kind.unordered] ?? [], false);
    const deleted = records[Kind.deletion]?.map((offset) => rangeIn(payloadAt(offset)));
    if (deleted !== undefined) samples.restrict(0, { minMs: -Infinity, maxMs: Infinity }, deleted);
    samples.sort();
    if (samples.length > 0) yield samples.columns(labels);
  }
}

function gather(cursor: Cursor): Iterable<Gathered> {
  const byLabels = new Map<string, Gathered>();
  const byRef = new Map<number, Gathered>();
  while (cursor.remaining > 0) {
    const kind = cursor.byte();
    const ref = cursor.uvarint();
    const offset = cursor.at;
    const payload = cursor.take(cursor.uvarint());
    if (kind === Kind.series) {
      const key = cursor.bytes.toString('latin1', payload, cursor.at);
      const series = byLabels.get(key) ?? {
        labels: readLabels(new ByteReader(cursor.bytes.subarray(payload, cursor.at))),
        records: [],
      };
      byLabels.set(key, series);
      byRef.set(ref, series);
      continue;
    }
    const records = byRef.get(ref)?.records;
    if (records === undefined) continue;
    if (kind === Kind.eviction) {
      records.length = 0;
      byRef.delete(ref);
    } else {
      records[kind] ??= [];
      records[kind].push(offset);
    }
  }
  return byLabels.values();
}

function addChunks(payload: Buffer, samples: Samples): void {
  for (const cursor = new Cursor(payload); cursor.remaining > 0;) {
    const encoding = cursor.byte();
    readChunk(encoding, payload, cursor.take(cursor.uvarint()), cursor.at, samples);
  }
}

function addFloats(payload: Buffer, samples: Samples): void {
  const count = payload.length / plainFloatBytes;
  samples.reserve(count);
  new Uint8Array(samples.timestamps.buffer).set(payload.subarray(0, 8 * count), 8 * samples.length);
  new Uint8Array(samples.words.buffer).set(payload.subarray(8 * count), 8 * samples.length);
  const { timestamps, length } = samples;
  for (let i = length + 1; i < length + count; i++)
    timestamps[i] = (timestamps[i] as number) + (timestamps[i - 1] as number);
  samples.length += count;
}

function rangeIn(payload: Buffer): TimeRange {
  return { minMs: payload.readDoubleLE(0), maxMs: payload.readDoubleLE(8) };
}

/** Appends the chunk unless the first `inOrder` samples hold as many in its range, which saves sorting them. */
function addChunk(payload: Buffer, samples: Samples, inOrder: number): void {
  const range = rangeIn(payload);
  const { length } = samples;
  try {
    readChunk(payload[16] as number, payload, 17, payload.length, samples);
  } catch (error) {
    // The WAL has the same samples, or its damage was reported.
    damageText(error);
  }
  samples.restrict(length, range, []);
  const before = (timeMs: number): number => lowerBound(samples.timestamps, 0, inOrder, timeMs);
  if (samples.length - length <= before(range.maxMs + 1) - before(range.minMs)) samples.truncate(length);
}
