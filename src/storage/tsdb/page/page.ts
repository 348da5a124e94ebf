/**
 * Reads a page, docs/formats/page.md. Opening checks everything that can be checked without decoding a column, so that
 * damage anywhere is found before the first sample is given out.
 */
import { ByteFormatError } from '../../../lib/base/index.ts';
import type { HistogramColumn } from '../../../lib/model/index.ts';
import { decodeTimestamps } from '../codec/timestamps.ts';
import { decodeValues } from '../codec/values.ts';
import { openFrame, type PageFrame } from './frame.ts';
import { decodeHistograms, type HistogramRange } from './histograms.ts';
import {
  Column,
  directoryColumns,
  pageSeriesMax,
  seriesSamplesMax,
  sharedFlag,
  sharedOffsetBits,
  sharedOffsetMax,
  timesPageBytes,
  timesPagesMax,
} from './layout.ts';
import { decodeSummaries } from './summaries.ts';
import type { TimesColumns } from './times_columns.ts';

/** A page of times that a page refers to. */
export interface TimesPageRef {
  readonly number: number;
  /** The checksum of all its bytes. */
  readonly crc: number;
}

/** An opened page; memory is its body, uncompressed. */
export class Page {
  readonly #body: Uint8Array;
  readonly #directory: Uint32Array;
  readonly #columns: number;
  readonly #version: number;
  /** Series in the page. */
  readonly count: number;
  /** The page of times that must be in the `TimesColumns` passed to `times`. */
  readonly timesPages: readonly TimesPageRef[];

  constructor(
    { body, series, version }: PageFrame,
    directory: Uint32Array,
    timesPages: readonly TimesPageRef[],
  ) {
    this.#body = body;
    this.#version = version;
    this.#directory = directory;
    this.#columns = directoryColumns[version] ?? 0;
    this.count = series;
    this.timesPages = timesPages;
  }

  /** Bytes that the page takes in memory. */
  get bytes(): number {
    return this.#body.length + this.#directory.byteLength + this.timesPages.length * 64;
  }

  #entry(column: Column, i: number): number {
    if (!(i >= 0 && i < this.count)) throw new RangeError(`series ${i} of ${this.count} in a page`);
    return column < this.#columns ? (this.#directory[column * this.count + i] ?? 0) : 0;
  }

  /** The ordinal of series `i` in `[0, count)`; they ascend. */
  ordinal(i: number): number {
    return this.#entry(Column.Ordinal, i);
  }

  /** The place of the series with this ordinal; -1 if the page has no chunk of it. */
  find(ordinal: number): number {
    // Most pages have all series between their first and their last.
    let high = Math.min(ordinal - this.ordinal(0), this.count - 1);
    if (high >= 0 && this.ordinal(high) === ordinal) return high;
    for (let low = 0; low <= high;) {
      const middle = (low + high) >>> 1;
      const found = this.ordinal(middle);
      if (found === ordinal) return middle;
      if (found < ordinal) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  samples(i: number): number {
    return this.#entry(Column.Samples, i);
  }

  /** A key that is equal for series of this page with equal times. */
  timesKey(i: number): number {
    return this.#entry(Column.Times, i);
  }

  /**
   * The times of series `i`, in an array of `take` that other series may share. Throws
   * ByteFormatError.
   */
  times(
    i: number,
    shared: TimesColumns,
    take: (samples: number) => Float64Array = (count) => new Float64Array(count),
  ): Float64Array {
    const samples = this.samples(i);
    const place = this.timesKey(i);
    if (place < sharedFlag) {
      const column = take(samples);
      decodeTimestamps(this.#body, place, samples, column, 0);
      return column;
    }
    const page = this.timesPages[(place - sharedFlag) >>> sharedOffsetBits];
    if (page === undefined) throw new ByteFormatError(`series ${i} refers to no page of times`);
    return shared.column(page.number, place & sharedOffsetMax, samples, take);
  }

  /** Puts the values of series `i` at `out[at]` on; 0 where there is a histogram. Throws ByteFormatError. */
  values(i: number, out: Float64Array, at: number): void {
    decodeValues(this.#body, this.#entry(Column.Values, i), this.samples(i), out, at);
  }

  /** Undefined when all samples are floats. Throws ByteFormatError. */
  histograms(
    i: number,
    range: HistogramRange = { from: 0, to: this.samples(i) },
  ): HistogramColumn | undefined {
    const at = this.#entry(Column.Histograms, i);
    return at === 0
      ? undefined
      : decodeHistograms(this.#body.subarray(at), this.#version, this.samples(i), range);
  }

  /** In ms, 0 where unknown; undefined when all are. Throws ByteFormatError. */
  startTimes(i: number): Float64Array | undefined {
    return this.#integers(Column.StartTimes, i);
  }

  /** A key that is equal for series of this page with equal epochs; 0 when all samples have the block's epoch. */
  epochsKey(i: number): number {
    return this.#entry(Column.Epochs, i);
  }

  /** The epoch of each sample; undefined when all have the block's. Throws ByteFormatError. */
  epochs(i: number): Float64Array | undefined {
    return this.#integers(Column.Epochs, i);
  }

  /** Given all times and values of series `i`. Throws ByteFormatError. */
  summaries(i: number, times: Float64Array, values: Float64Array): Float64Array | undefined {
    const at = this.#entry(Column.Summaries, i);
    return at === 0 ? undefined : decodeSummaries(this.#body, at, times, values);
  }

  /** Whether series `i` has only times and float values. */
  isPlain(i: number): boolean {
    for (let column: number = Column.Histograms; column < this.#columns; column++)
      if (this.#entry(column as Column, i) !== 0) return false;
    return true;
  }

  #integers(name: Column, i: number): Float64Array | undefined {
    const at = this.#entry(name, i);
    if (at === 0) return undefined;
    const column = new Float64Array(this.samples(i));
    decodeTimestamps(this.#body, at, column.length, column, 0);
    return column;
  }
}

/**
 * Opens a page that `PageBuilder.finish` wrote; where it is not compressed its body stays a view of `bytes`, which must
 * not change after. Throws ByteFormatError for anything else.
 */
export function openPage(bytes: Uint8Array): Page {
  const frame = openFrame(bytes);
  const { body, series, version, timesPages } = frame;
  const columns = directoryColumns[version] ?? 0;
  const tableAt = series * columns * 4;
  const blocksAt = tableAt + timesPages * timesPageBytes;
  if (series > pageSeriesMax || timesPages > timesPagesMax || blocksAt > body.length)
    throw new ByteFormatError(`page of ${body.length} bytes has no directory of ${series} series`);
  // Copies, for the body need not be aligned.
  const directory = new Uint32Array(series * columns);
  new Uint8Array(directory.buffer).set(body.subarray(0, tableAt));
  const table = new Uint32Array(timesPages * 2);
  new Uint8Array(table.buffer).set(body.subarray(tableAt, blocksAt));
  checkDirectory(directory, { series, columns, timesPages, blocksAt, bodyBytes: body.length });
  const refs = Array.from({ length: timesPages }, (_, i): TimesPageRef => {
    return { number: table[i * 2] ?? 0, crc: table[i * 2 + 1] ?? 0 };
  });
  return new Page(frame, directory, refs);
}

function checkDirectory(
  directory: Uint32Array,
  page: {
    readonly series: number;
    readonly columns: number;
    readonly timesPages: number;
    readonly blocksAt: number;
    readonly bodyBytes: number;
  },
): void {
  const { series, columns, timesPages, blocksAt, bodyBytes } = page;
  let previous = -1;
  for (let i = 0; i < series; i++) {
    const ordinal = directory[i] ?? 0;
    const samples = directory[series + i] ?? 0;
    if (ordinal <= previous) throw new ByteFormatError(`ordinal ${ordinal} follows ${previous}`);
    if (samples === 0 || samples > seriesSamplesMax)
      throw new ByteFormatError(`series ${ordinal} has ${samples} samples`);
    previous = ordinal;
    for (let column: number = Column.Times; column < columns; column++) {
      const at = directory[column * series + i] ?? 0;
      if (at === 0 && column >= Column.Histograms) continue;
      const isShared = column === Column.Times && at >= sharedFlag;
      const isThere = isShared
        ? (at - sharedFlag) >>> sharedOffsetBits < timesPages
        : at >= blocksAt && at < bodyBytes;
      if (!isThere) throw new ByteFormatError(`series ${ordinal} has a block at ${at} of ${bodyBytes}`);
    }
  }
}
