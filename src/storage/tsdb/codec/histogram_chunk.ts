/**
 * Consecutive native histograms of one series, compressed along time: each layout once, and a column for the flags, the count, the
 * sum, the zero bucket and each other bucket. A bucket's column continues through changes of the layout, and has an element only
 * for the samples with that bucket, so every sample keeps its exact layout. docs/formats/histograms.md draws a chunk.
 */
import { ByteFormatError, ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import {
  BucketLayout,
  CounterResetHint,
  HistogramCell,
  HistogramColumn,
  HistogramFlag,
  type HistogramMatrix,
  HistogramRow,
  readLayout,
  type Span,
  sampleFlags,
  writeLayout,
} from '../../../lib/model/index.ts';
import { decodeIntegers, encodeIntegers, encodeShortCounter, integerMax, planIntegers } from './integers.ts';
import { Scratch } from './scratch.ts';
import { decodeValues, encodeValues } from './values.ts';

/** A read decodes whole chunks, so this bounds its waste. */
export const chunkSamplesMax = 512;

const resetFlags = HistogramFlag.Continues | HistogramFlag.Resets;
const Counts = { Integers: 0, Values: 1 } as const;

/** Adjacent samples with one layout. */
interface Run {
  /** The position of the first one in the chunk. */
  readonly start: number;
  rows: number;
  readonly layout: BucketLayout;
}

export interface HistogramRead {
  /** Only counts, sums and flags are needed. */
  readonly skipsBuckets?: boolean | undefined;
  /** Provides the memory for the cells. */
  readonly arena?: { take(length: number): Float64Array } | undefined;
}

/** The samples `[from, to)` of a chunk go to `column` from `index` on. */
export interface ChunkTarget {
  readonly column: HistogramColumn;
  readonly index: number;
  readonly from: number;
  readonly to: number;
}

/** All columns of a chunk, one after the other. */
const columnScratch = new Scratch();
const flags = new Float64Array(chunkSamplesMax);
const flagBytes = new Uint8Array(chunkSamplesMax);
const cursor = new ByteReader(new Uint8Array(0));

/** `Continues` or `Resets` for sample `i`, or 0 if that is unknown. */
export function resetFlagOf(column: HistogramColumn, i: number): number {
  if (i === 0 || !column.has(i - 1) || column.isStale(i - 1) || column.isStale(i)) return 0;
  return column.isReset(i) ? HistogramFlag.Resets : HistogramFlag.Continues;
}

/** Appends the samples `[from, to)`. Equal samples give equal bytes. `firstReset` is the reset flag of sample 0 of the column. */
export function encodeHistogramChunk(
  column: HistogramColumn,
  from: number,
  to: number,
  out: ByteWriter,
  firstReset = 0,
): void {
  const runs = writeRuns(column, from, to, out);
  if (runs.length === 0) return;
  const { columnOf, starts } = planColumns(runs);
  const all = columnScratch.bounded(starts.at(-1) as number);
  const next = starts.slice();
  let [row, firstCell] = [0, 0];
  for (const { start, rows, layout } of runs) {
    const { width } = layout;
    const firsts: number[] = [];
    for (let cell = 0; cell < width; cell++) {
      const own = columnOf[firstCell + cell] as number;
      firsts.push(next[own] as number);
      (next[own] as number) += rows;
    }
    for (let k = 0, i = from + start; k < rows; k++, i++) {
      const { cells } = column.matrices[i] as HistogramMatrix;
      const offset = column.offsets[i] as number;
      for (let cell = 0; cell < width; cell++)
        all[(firsts[cell] as number) + k] = cells[offset + cell] as number;
      flags[row++] =
        ((column.flags[i] as number) & sampleFlags) | (i === 0 ? firstReset : resetFlagOf(column, i));
    }
    firstCell += layout.width;
  }
  encodeIntegers(flags, planIntegers(flags, row), out);
  writeColumns(all, starts, out);
}

function writeRuns(column: HistogramColumn, from: number, to: number, out: ByteWriter): Run[] {
  const runs: Run[] = [];
  for (let i = from, last: Run | undefined; i < to; i++) {
    const own = column.matrices[i]?.layout;
    if (own === undefined) continue;
    const layout = last !== undefined && (last.layout === own || last.layout.fits(own)) ? last.layout : own;
    if (last?.layout === layout && last.start + last.rows === i - from) last.rows++;
    else {
      last = { start: i - from, rows: 1, layout };
      runs.push(last);
    }
  }
  out.varint(runs.length);
  let previous: Run | undefined;
  for (const run of runs) {
    out.varint(run.start - (previous === undefined ? 0 : previous.start + previous.rows));
    out.varint(run.rows);
    if (run.layout === previous?.layout) out.varint(0);
    else writeLayout(out, run.layout);
    previous = run;
  }
  return runs;
}

function writeColumns(all: Float64Array, starts: readonly number[], out: ByteWriter): void {
  const start = out.length;
  if (writeAsIntegers(all, starts, out)) return;
  out.truncate(start);
  out.u8(Counts.Values);
  for (let k = 0; k + 1 < starts.length; k++)
    encodeValues(all, starts[k] as number, starts[k + 1] as number, out);
}

/** False at the first count that is no integer. */
function writeAsIntegers(all: Float64Array, starts: readonly number[], out: ByteWriter): boolean {
  out.u8(Counts.Integers);
  for (let k = 0; k + 1 < starts.length; k++) {
    const from = starts[k] as number;
    const to = starts[k + 1] as number;
    if (k === HistogramCell.Sum) encodeValues(all, from, to, out);
    else if (!encodeShortCounter(all, from, to, out)) {
      const counts = all.subarray(from, to);
      if (!areIntegers(counts)) return false;
      encodeIntegers(counts, planIntegers(counts, counts.length), out);
    }
  }
  return true;
}

function areIntegers(counts: Float64Array): boolean {
  for (let i = 0; i < counts.length; i++) {
    const count = counts[i] as number;
    if (Math.floor(count) !== count || Math.abs(count) > integerMax || Object.is(count, -0)) return false;
  }
  return true;
}

/** Gives each new bucket the next column. A run mostly repeats the buckets of the one before, so few need a lookup. */
class BucketColumns {
  readonly #keys: number[] = [];
  #highest = Number.NEGATIVE_INFINITY;
  #next = 0;
  #byKey: Map<number, number> | undefined;

  get count(): number {
    return HistogramCell.Buckets + this.#keys.length;
  }

  of(key: number): number {
    const keys = this.#keys;
    let at = this.#next < keys.length ? this.#next : 0;
    if (key > this.#highest) at = keys.length;
    else if (keys[at] !== key) at = this.#find(key);
    if (at === keys.length) {
      keys.push(key);
      this.#byKey?.set(key, at);
      this.#highest = Math.max(this.#highest, key);
    }
    this.#next = at + 1;
    return HistogramCell.Buckets + at;
  }

  #find(key: number): number {
    this.#byKey ??= new Map(this.#keys.map((known, at) => [known, at]));
    return this.#byKey.get(key) ?? this.#keys.length;
  }
}

/**
 * Numbers the columns in the order in which their buckets appear. `columnOf` has the column of each cell of each run, and
 * `starts` the position of each column's first element, followed by the end of the last.
 */
function planColumns(runs: readonly Run[]): { columnOf: number[]; starts: number[] } {
  if (runs.length === 1) return planOfRun(runs[0] as Run);
  const columnOf = new Array<number>(runs.reduce((sum, { layout }) => sum + layout.width, 0));
  const numbers = new BucketColumns();
  let cell = 0;
  const addSide = (spans: readonly Span[], sideAndSchema: number): void => {
    let index = 0;
    for (const { offset, length } of spans) {
      index += offset;
      for (let left = length; left > 0; left--, cell++)
        columnOf[cell] = numbers.of(index++ * 256 + sideAndSchema);
    }
  };
  for (const { layout } of runs) {
    for (let total = 0; total < HistogramCell.Buckets; total++) columnOf[cell++] = total;
    addSide(layout.positiveSpans, layout.schema & 127);
    addSide(layout.negativeSpans, (layout.schema & 127) | 128);
  }
  const starts = new Array<number>(numbers.count + 1).fill(0);
  let at = 0;
  for (const { layout, rows } of runs)
    for (const end = at + layout.width; at < end; at++)
      (starts[(columnOf[at] as number) + 1] as number) += rows;
  for (let k = 1; k < starts.length; k++) (starts[k] as number) += starts[k - 1] as number;
  return { columnOf, starts };
}

function planOfRun({ layout: { width }, rows }: Run): ReturnType<typeof planColumns> {
  const columnOf = new Array<number>(width);
  const starts = new Array<number>(width + 1);
  for (let cell = 0; cell < width; cell++) {
    columnOf[cell] = cell;
    starts[cell] = cell * rows;
  }
  starts[width] = width * rows;
  return { columnOf, starts };
}

/**
 * Decodes part of a chunk. The result does not refer to `bytes`. A histogram directly before the target must be the series'
 * previous sample. Throws ByteFormatError.
 */
export function decodeHistogramChunk(bytes: Uint8Array, target: ChunkTarget, read: HistogramRead = {}): void {
  const { column, index, from, to } = target;
  const { skipsBuckets = false, arena } = read;
  const reader = new ByteReader(bytes);
  const runs = readRuns(reader, skipsBuckets);
  if (runs.length === 0) return;
  const { columnOf, starts: next } = planColumns(runs);
  const all = readColumns(bytes, reader.offset, next, skipsBuckets);
  if (forgetHintedFlags(next[1] as number) && skipsBuckets) {
    // Otherwise each comparison would decode the chunk again.
    decodeHistogramChunk(bytes, target, { arena });
    return;
  }
  const wantedRows = ({ start, rows }: Run): number =>
    Math.max(0, Math.min(to, start + rows) - Math.max(from, start));
  const size = runs.reduce((sum, run) => sum + wantedRows(run) * run.layout.width, 0);
  const cells = arena?.take(size) ?? new Float64Array(size);
  const sampleAt = skipsBuckets ? lazySamples(bytes.slice()) : undefined;
  let [row, firstCell, offset] = [0, 0, 0];
  for (const run of runs) {
    const { start, rows, layout } = run;
    const { width } = layout;
    const skipped = Math.max(0, from - start);
    const count = wantedRows(run);
    for (let cell = 0; cell < width; cell++) {
      const own = columnOf[firstCell + cell] as number;
      const first = (next[own] as number) + skipped;
      spread(all, first, count, cells, offset + cell, width);
      (next[own] as number) += rows;
    }
    if (count > 0) {
      const place = index + start + skipped - from;
      if (place === 0 || !column.has(place - 1)) (flagBytes[row + skipped] as number) &= ~resetFlags;
      const origin = start + skipped - offset / width;
      const matrix: HistogramMatrix =
        sampleAt === undefined
          ? { layout, cells }
          : { layout, cells, whole: (at) => sampleAt(origin + at / width) };
      column.setRun(place, count, matrix, offset, flagBytes, row + skipped);
    }
    row += rows;
    firstCell += width;
    offset += count * width;
  }
}

/** In some stored chunks, `Continues` may only repeat a sender's hint. Returns whether any sample must be compared again. */
function forgetHintedFlags(rows: number): boolean {
  const hinted = CounterResetHint.NotReset | HistogramFlag.Continues;
  let isAny = false;
  for (let row = 0; row < rows; row++) {
    if (((flagBytes[row] as number) & (HistogramFlag.Hint | resetFlags)) !== hinted) continue;
    (flagBytes[row] as number) &= ~resetFlags;
    isAny = true;
  }
  return isAny;
}

/** Copies a column into rows, four elements at a time, which saves most of the loop's checks. */
function spread(
  column: Float64Array,
  first: number,
  count: number,
  rows: Float64Array,
  start: number,
  width: number,
): void {
  const end = first + count;
  let i = first;
  let at = start;
  for (; i + 4 <= end; i += 4, at += 4 * width) {
    rows[at] = column[i] as number;
    rows[at + width] = column[i + 1] as number;
    rows[at + 2 * width] = column[i + 2] as number;
    rows[at + 3 * width] = column[i + 3] as number;
  }
  for (; i < end; i++, at += width) rows[at] = column[i] as number;
}

function lazySamples(bytes: Uint8Array): (position: number) => HistogramRow {
  return (position) => {
    const column = new HistogramColumn(1);
    decodeHistogramChunk(bytes, { column, index: 0, from: position, to: position + 1 });
    return column.row(0, new HistogramRow());
  };
}

function readRuns(reader: ByteReader, skipsBuckets: boolean): Run[] {
  const runs: Run[] = [];
  let layout: BucketLayout | undefined;
  for (let left = reader.varint(), end = 0; left > 0; left--) {
    const start = end + reader.varint();
    const rows = reader.varint();
    const length = reader.varint();
    if (length > 0 || layout === undefined) layout = readLayout(reader, length);
    end = start + rows;
    // Every column takes some bytes, so damage cannot make the cells huge.
    if (rows === 0 || end > chunkSamplesMax || layout.width > reader.remaining)
      throw new ByteFormatError(`${rows} histograms of ${layout.width} cells at sample ${start} of a chunk`);
    runs.push({ start, rows, layout: skipsBuckets ? BucketLayout.totals(layout.schema) : layout });
  }
  return runs;
}

/** Also fills `flagBytes`. */
function readColumns(
  bytes: Uint8Array,
  at: number,
  starts: readonly number[],
  skipsBuckets: boolean,
): Float64Array {
  const rows = starts[1] as number;
  decodeIntegers(cursor.moveTo(bytes, at), rows, flags, 0);
  for (let row = 0; row < rows; row++) flagBytes[row] = (flags[row] as number) & (sampleFlags | resetFlags);
  const kind = cursor.u8();
  if (kind > Counts.Values) throw new ByteFormatError(`kind ${kind} of histogram counts is not known`);
  const all = columnScratch.bounded(starts.at(-1) as number);
  for (let k = 0; k + 1 < starts.length; k++) {
    const start = starts[k] as number;
    const count = (starts[k + 1] as number) - start;
    if (skipsBuckets && k === HistogramCell.Zero) all.fill(0, start, start + count);
    else if (kind === Counts.Integers && k !== HistogramCell.Sum) decodeIntegers(cursor, count, all, start);
    else cursor.seek(decodeValues(bytes, cursor.offset, count, all, start));
  }
  return all;
}
