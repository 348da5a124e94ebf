/**
 * Consecutive native histograms of one series, compressed along time: each layout once, and a column for the flags, the count, the
 * sum, the zero bucket and each other bucket. A bucket's column continues through changes of the layout, and has an element only
 * for the samples with that bucket, so every sample keeps its exact layout. docs/formats/histograms.md draws a chunk.
 */
import { ByteFormatError, ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import {
  BucketLayout,
  type FloatHistogram,
  HistogramCell,
  HistogramColumn,
  HistogramFlag,
  type HistogramMatrix,
  readLayout,
  type Span,
  sampleFlags,
  writeLayout,
} from '../../../lib/model/index.ts';
import { ByteCursor } from './byte_cursor.ts';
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
const cursor = new ByteCursor(new Uint8Array(0), 0);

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

/**
 * Numbers the columns in the order in which their buckets appear. `columnOf` has the column of each cell of each run, and
 * `starts` the position of each column's first element, followed by the end of the last.
 */
function planColumns(runs: readonly Run[]): { columnOf: number[]; starts: number[] } {
  const columnOf: number[] = [];
  const lengths = [0, 0, 0];
  const known = runs.length > 1 ? new Map<number, number>() : undefined;
  const add = (column: number, rows: number): void => {
    columnOf.push(column);
    (lengths[column] as number) += rows;
  };
  const addSide = (spans: readonly Span[], sideAndSchema: number, rows: number): void => {
    let index = 0;
    for (const { offset, length } of spans) {
      index += offset;
      for (let left = length; left > 0; left--) {
        const key = index++ * 256 + sideAndSchema;
        let column = known?.get(key);
        if (column === undefined) {
          column = lengths.push(0) - 1;
          known?.set(key, column);
        }
        add(column, rows);
      }
    }
  };
  for (const { layout, rows } of runs) {
    for (let cell = 0; cell < HistogramCell.Buckets; cell++) add(cell, rows);
    addSide(layout.positiveSpans, layout.schema & 127, rows);
    addSide(layout.negativeSpans, (layout.schema & 127) | 128, rows);
  }
  const starts = [0];
  for (const length of lengths) starts.push((starts.at(-1) as number) + length);
  return { columnOf, starts };
}

/**
 * Decodes part of a chunk. The result does not refer to `bytes`. A histogram directly before the target must be the series'
 * previous sample. Throws ByteFormatError and PageFormatError.
 */
export function decodeHistogramChunk(bytes: Uint8Array, target: ChunkTarget, read: HistogramRead = {}): void {
  const { column, index, from, to } = target;
  const { skipsBuckets = false, arena } = read;
  const reader = new ByteReader(bytes);
  const runs = readRuns(reader, skipsBuckets);
  if (runs.length === 0) return;
  const { columnOf, starts: next } = planColumns(runs);
  const all = readColumns(bytes, reader.offset, next, skipsBuckets);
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
      for (let i = first, at = offset + cell; i < first + count; i++, at += width)
        cells[at] = all[i] as number;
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

function lazySamples(bytes: Uint8Array): (position: number) => FloatHistogram {
  return (position) => {
    const column = new HistogramColumn(1);
    decodeHistogramChunk(bytes, { column, index: 0, from: position, to: position + 1 });
    return column.at(0) as FloatHistogram;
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
    else cursor.at = decodeValues(bytes, cursor.at, count, all, start);
  }
  return all;
}
