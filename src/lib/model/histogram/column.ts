/**
 * The native histograms of a series, decoded. A run of samples with one layout is a matrix with a row for each. Rows are
 * never changed, so slicing, joining and picking samples copy no counts.
 */
import { CounterResetHint } from './fields.ts';
import type { FloatHistogram } from './float_histogram.ts';
import { BucketLayout, HistogramCell } from './layout.ts';
import { copyCells, HistogramFlag, HistogramRow, RowBuilder } from './row.ts';

export interface HistogramMatrix {
  readonly layout: BucketLayout;
  /** Rows of `layout.width` cells. Matrices may share one array. */
  readonly cells: Float64Array;
  /** Set if the rows were read without their buckets. Decodes the sample whose row is at `offset`. */
  readonly whole?: (offset: number) => HistogramRow;
}

const comparedFlags = HistogramFlag.Continues | HistogramFlag.Resets;
const sizeShift = 7;
const rowFlags = ((1 << sizeShift) - 1) & ~comparedFlags;
/** A sample's entries in the three lists, and the objects of a run and of a column. */
const overheadBytes = { sample: 24, run: 200, column: 200 } as const;
const bufferCells = 1 << 13;

/** Rows that are cut from larger buffers, since allocating a typed array costs more than filling a row. */
export class RowMemory {
  cells: Float64Array;
  #used = 0;
  #sinceReuse = 0;

  constructor(cells = 0) {
    this.cells = new Float64Array(cells);
  }

  /** Returns an offset in `cells`, which it may replace. */
  take(width: number): number {
    if (this.#used + width > this.cells.length) {
      this.cells = new Float64Array(Math.max(width, bufferCells));
      this.#used = 0;
    }
    this.#sinceReuse += width;
    this.#used += width;
    return this.#used - width;
  }

  /** Invalidates all rows, and makes room for as many in one buffer. */
  reuse(): this {
    if (this.#sinceReuse > this.cells.length)
      this.cells = new Float64Array(Math.ceil(this.#sinceReuse * 1.25));
    this.#used = 0;
    this.#sinceReuse = 0;
    return this;
  }
}

/** Never reused. A column that outlives its request should be `owned`, or it retains whole buffers. */
const threadMemory = new RowMemory();
const builder = new RowBuilder();
const current = new HistogramRow();
const before = new HistogramRow();

export class HistogramColumn {
  readonly length: number;
  /** Null where the sample is a float. */
  readonly matrices: (HistogramMatrix | null)[];
  /** Where each sample's row begins in the cells of its matrix. */
  readonly offsets: number[];
  /**
   * Each entry holds `HistogramFlag` bits. The bits from `sizeShift` on cache the size of a compact row, once it has
   * been counted.
   */
  readonly flags: number[];
  readonly #memory: RowMemory;
  /** 0 until they are counted. */
  #bytes = 0;
  #lastWritten: HistogramMatrix | undefined;

  /** All samples are floats at first. `set` copies its histograms into `memory`. */
  constructor(length: number, memory: RowMemory = threadMemory) {
    this.length = length;
    this.matrices = new Array<HistogramMatrix | null>(length);
    this.offsets = new Array<number>(length);
    this.flags = new Array<number>(length);
    for (let i = 0; i < length; i++) this.setRow(i, null, 0, 0);
    this.#memory = memory;
  }

  static of(histograms: readonly (FloatHistogram | null | undefined)[]): HistogramColumn {
    const column = new HistogramColumn(histograms.length);
    for (let i = 0; i < histograms.length; i++) column.set(i, histograms[i] ?? null);
    return column;
  }

  get isEmpty(): boolean {
    return this.matrices.every((matrix) => matrix === null);
  }

  /** A row that several samples share counts for each, since the next operator makes a row for each. */
  get bytes(): number {
    if (this.#bytes > 0) return this.#bytes;
    let bytes = overheadBytes.column + this.length * overheadBytes.sample;
    let previous: HistogramMatrix | undefined;
    for (let i = 0; i < this.length; i++) {
      const matrix = this.matrices[i] ?? null;
      if (matrix === null) continue;
      bytes += matrix.layout.width * 8 + (matrix === previous ? 0 : overheadBytes.run);
      previous = matrix;
    }
    this.#bytes = bytes;
    return bytes;
  }

  has(index: number): boolean {
    return (this.matrices[index] ?? null) !== null;
  }

  isStale(index: number): boolean {
    return ((this.flags[index] as number) & HistogramFlag.Stale) !== 0;
  }

  /** Points `into` at the sample, which must be a histogram. */
  row(index: number, into: HistogramRow): HistogramRow {
    const { layout, cells } = this.matrices[index] as HistogramMatrix;
    into.layout = layout;
    into.cells = cells;
    into.offset = this.offsets[index] as number;
    into.flags = (this.flags[index] as number) & rowFlags;
    return into;
  }

  /** See `HistogramRow.size`. A float counts as 1. */
  sizeAt(index: number): number {
    const matrix = this.matrices[index] ?? null;
    if (matrix === null) return 1;
    const flags = this.flags[index] as number;
    if ((flags & HistogramFlag.Compact) === 0) return matrix.layout.size;
    const size = flags >> sizeShift || this.row(index, current).size;
    this.flags[index] = flags | (size << sizeShift);
    return size;
  }

  /** The sample as an object of its own, which is slow. Null for a float. */
  at(index: number): FloatHistogram | null {
    return this.has(index) ? this.row(index, current).toHistogram() : null;
  }

  toArray(): (FloatHistogram | null)[] {
    return this.matrices.map((_, index) => this.at(index));
  }

  /** Whether the counter was reset between two histograms. */
  isReset(index: number, previous: number = index - 1): boolean {
    const known = previous === index - 1 ? (this.flags[index] as number) & comparedFlags : 0;
    if (known !== 0) return known === HistogramFlag.Resets;
    const isReset = this.#detectReset(index, previous);
    if (previous === index - 1)
      this.flags[index] =
        (this.flags[index] as number) | (isReset ? HistogramFlag.Resets : HistogramFlag.Continues);
    return isReset;
  }

  /** Whether a histogram and the one before differ by more than growth: a reset, or another kind of buckets or of metric. */
  isBreak(index: number): boolean {
    if (this.isReset(index)) return true;
    const { matrices, flags } = this;
    const hasSameHint =
      (((flags[index] as number) ^ (flags[index - 1] as number)) & HistogramFlag.Hint) === 0;
    if (hasSameHint && matrices[index] === matrices[index - 1]) return false;
    return !this.row(index, current).isOfSameKind(this.row(index - 1, before));
  }

  #detectReset(index: number, previous: number): boolean {
    return this.#whole(index, current).detectReset(this.#whole(previous, before));
  }

  setRow(index: number, matrix: HistogramMatrix | null, offset: number, flags: number): void {
    this.#bytes = 0;
    this.matrices[index] = matrix;
    this.offsets[index] = offset;
    this.flags[index] = flags;
  }

  /** Sets `count` samples to consecutive rows, with the same flags or with those from `flagsAt` on. */
  setRun(
    index: number,
    count: number,
    matrix: HistogramMatrix,
    offset: number,
    flags: number | ArrayLike<number>,
    flagsAt = 0,
  ): void {
    for (let i = 0, { width } = matrix.layout; i < count; i++) {
      const own = typeof flags === 'number' ? flags : (flags[flagsAt + i] as number);
      this.setRow(index + i, matrix, offset + i * width, own);
    }
  }

  set(index: number, histogram: FloatHistogram | HistogramRow | null): void {
    if (histogram === null) this.setRow(index, null, 0, 0);
    else {
      const row = histogram instanceof HistogramRow ? histogram : builder.load(histogram);
      const offset = this.#newRow(index, row.layout, row.flags);
      copyCells(row.cells, row.offset, this.#memory.cells, offset, row.layout.width);
    }
  }

  /** Takes consecutive samples of another column, or floats if there is none, and shares their rows. */
  copy(index: number, from: HistogramColumn | undefined, fromIndex: number, count = 1): void {
    for (let i = 0; i < count; i++) {
      const at = fromIndex + i;
      if (from === undefined) this.setRow(index + i, null, 0, 0);
      else {
        // The first one may follow another sample now.
        const flags = (from.flags[at] as number) & (i === 0 ? ~comparedFlags : -1);
        this.setRow(index + i, from.matrices[at] ?? null, from.offsets[at] as number, flags);
      }
    }
  }

  slice(from = 0, to: number = this.length): HistogramColumn {
    const column = new HistogramColumn(Math.max(0, Math.min(to, this.length) - from));
    column.copy(0, this, from, column.length);
    return column;
  }

  /** A pick `i >= 0` selects sample `i` of `a`, and a negative pick selects sample `~i` of `b`. */
  static pick(
    a: HistogramColumn | undefined,
    picks: readonly number[],
    b?: HistogramColumn,
  ): HistogramColumn {
    const column = new HistogramColumn(picks.length);
    for (let at = 0, count = 1; at < picks.length; at += count) {
      const pick = picks[at] as number;
      count = 1;
      while (picks[at + count] === (pick < 0 ? pick - count : pick + count)) count++;
      column.copy(at, pick < 0 ? b : a, pick < 0 ? ~pick : pick, count);
    }
    return column;
  }

  /** A copy in a buffer of its own, for a column that outlives the memory that it was read into. */
  owned(): HistogramColumn {
    const cells = this.matrices.reduce((sum, matrix) => sum + (matrix?.layout.width ?? 0), 0);
    const column = new HistogramColumn(this.length, new RowMemory(cells));
    for (let i = 0; i < this.length; i++) {
      if (this.has(i)) column.set(i, this.row(i, current));
      column.flags[i] = this.flags[i] as number;
    }
    return column;
  }

  /** Only counts, sums and hints. A counter's hint says whether the buckets showed a reset. */
  withoutBuckets(): HistogramColumn {
    const { Gauge, Reset, NotReset } = CounterResetHint;
    const column = new HistogramColumn(this.length);
    let totals: BucketLayout | undefined;
    for (let i = 0, previous = -1; i < this.length; i++) {
      if (!this.has(i) || this.isStale(i)) {
        column.copy(i, this, i);
        continue;
      }
      const { layout, count, sum, hint } = this.row(i, current);
      const found = hint === Gauge || previous < 0 ? hint : this.isReset(i, previous) ? Reset : NotReset;
      if (totals?.schema !== layout.schema) totals = BucketLayout.totals(layout.schema);
      const offset = column.#newRow(i, totals, found);
      const { cells } = column.#memory;
      cells[offset + HistogramCell.Count] = count;
      cells[offset + HistogramCell.Sum] = sum;
      cells[offset + HistogramCell.Zero] = 0;
      previous = i;
    }
    return column;
  }

  /** Forgets all that the samples say about resets. Gauges stay gauges. */
  forgetResets(): void {
    const { flags } = this;
    for (let i = 0; i < flags.length; i++) {
      const own = (flags[i] as number) & ~comparedFlags;
      flags[i] = (own & HistogramFlag.Hint) === CounterResetHint.Gauge ? own : own & ~HistogramFlag.Hint;
    }
  }

  #newRow(index: number, layout: BucketLayout, flags: number): number {
    const offset = this.#memory.take(layout.width);
    const { cells } = this.#memory;
    if (this.#lastWritten?.layout !== layout || this.#lastWritten.cells !== cells)
      this.#lastWritten = { layout, cells };
    this.setRow(index, this.#lastWritten, offset, flags);
    return offset;
  }

  #whole(index: number, into: HistogramRow): HistogramRow {
    return this.matrices[index]?.whole?.(this.offsets[index] as number) ?? this.row(index, into);
  }
}
