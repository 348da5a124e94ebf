/** One histogram as a row of cells. A loop points one `HistogramRow` at each sample in turn, and so allocates nothing. */
import { sameBounds } from './bounds.ts';
import { CounterResetHint, type HistogramFields, mergeHints, type Span } from './fields.ts';
import { FloatHistogram } from './float_histogram.ts';
import { BucketLayout, type BucketScale, fillCells, HistogramCell, sizeOfWords } from './layout.ts';
import { commonScale, type KeepsHidden, rescaled } from './reconcile.ts';

export const HistogramFlag = {
  /** The mask of the `CounterResetHint`. */
  Hint: 3,
  Integer: 4,
  Stale: 8,
  /** The histogram has only those buckets of its layout that are not 0. */
  Compact: 16,
  /** Whether the counter was reset since the sample directly before, in a column. With neither, that is not known yet. */
  Continues: 32,
  Resets: 64,
} as const;

const { Count, Sum, Zero, Buckets } = HistogramCell;
const noCells = new Float64Array(0);
const noLayout = BucketLayout.totals(0);

export class HistogramRow {
  layout: BucketLayout = noLayout;
  cells: Float64Array = noCells;
  offset = 0;
  flags = 0;

  get count(): number {
    return this.cells[this.offset + Count] as number;
  }

  get sum(): number {
    return this.cells[this.offset + Sum] as number;
  }

  get zeroCount(): number {
    return this.cells[this.offset + Zero] as number;
  }

  get hint(): CounterResetHint {
    return (this.flags & HistogramFlag.Hint) as CounterResetHint;
  }

  get isCompact(): boolean {
    return (this.flags & HistogramFlag.Compact) !== 0;
  }

  get isStale(): boolean {
    return (this.flags & HistogramFlag.Stale) !== 0;
  }

  /** See `sizeOfWords`. */
  get size(): number {
    const { positiveSpans, negativeSpans, customValues, positiveCount, width } = this.layout;
    if (!this.isCompact) return this.layout.size;
    const positive = this.#populatedWords(positiveSpans, Buckets, Buckets + positiveCount);
    const negative = this.#populatedWords(negativeSpans, Buckets + positiveCount, width);
    return sizeOfWords(positive + negative + customValues.length);
  }

  /** The number of populated buckets of one side, and of the spans that they form. */
  #populatedWords(spans: readonly Span[], from: number, to: number): number {
    const { cells } = this;
    let words = 0;
    let at = this.offset + from;
    for (let span = 0, previous = 0; span < spans.length; span++) {
      const { offset, length } = spans[span] as Span;
      if (offset !== 0) previous = 0;
      for (const end = Math.min(at + length, this.offset + to); at < end; at++) {
        const populated = cells[at] === 0 ? 0 : 1;
        words += populated + (populated & ~previous);
        previous = populated;
      }
    }
    return words;
  }

  get isGauge(): boolean {
    return this.hint === CounterResetHint.Gauge;
  }

  /** Whether only counts and the set of buckets may differ. */
  isOfSameKind(other: HistogramRow): boolean {
    const { layout } = this;
    return (
      this.isGauge === other.isGauge &&
      layout.schema === other.layout.schema &&
      (layout.alignsWith(other.layout) || layout.fits(other.layout))
    );
  }

  /** Whether both have the same buckets and values. -0 differs from 0, NaN equals NaN, and the hint does not count. */
  equals(other: HistogramRow): boolean {
    if (!Object.is(this.count, other.count) || !Object.is(this.sum, other.sum)) return false;
    const a = this.exact();
    const b = other.exact();
    if (a.isStale !== b.isStale || !a.layout.hasSameBuckets(b.layout)) return false;
    for (let i: number = Zero; i < a.layout.width; i++)
      if (!Object.is(a.cells[a.offset + i], b.cells[b.offset + i])) return false;
    return true;
  }

  /** A copy with cells of its own. It overwrites `reused`, which must be an earlier result of this method. */
  owned(reused: HistogramRow = new HistogramRow()): HistogramRow {
    const { layout } = this;
    if (reused.cells.length < layout.width) reused.cells = new Float64Array(layout.width);
    copyCells(this.cells, this.offset, reused.cells, 0, layout.width);
    reused.layout = layout;
    reused.flags = this.flags;
    return reused;
  }

  /** A row whose layout has only the histogram's buckets: this one, unless it is compact. */
  exact(): HistogramRow {
    if (!this.isCompact) return this;
    const row = this.owned();
    const { cells, layout } = row;
    const keys = layout.keys.filter((_, i) => cells[Buckets + i] !== 0);
    for (let i: number = Buckets, kept = i; i < layout.width; i++)
      if (cells[i] !== 0) cells[kept++] = cells[i] as number;
    row.layout = BucketLayout.ofKeys(layout, keys);
    row.flags &= ~HistogramFlag.Compact;
    return row;
  }

  /** As `RowBuilder.combine`, in a new row. Empty buckets stay, unless the custom bounds differ. */
  plus(other: HistogramRow, sign: 1 | -1 = 1): HistogramRow {
    const sum = new RowBuilder().combine(this.exact(), other.exact(), sign);
    if (this.hasSameBounds(other)) sum.flags &= ~HistogramFlag.Compact;
    return sum.exact();
  }

  /** As `RowBuilder.scale`, in a new row. */
  times(factor: number): HistogramRow {
    const builder = new RowBuilder();
    builder.copy(this);
    return builder.scale(factor);
  }

  /** False if a sum would have only the custom bounds that both share. */
  hasSameBounds(other: HistogramRow): boolean {
    return sameBounds(this.layout.customValues, other.layout.customValues);
  }

  /** An object that shares no cells. */
  toHistogram(): FloatHistogram {
    if (this.isCompact) return this.view();
    return this.#withBuckets(this.cells.slice(this.offset + Buckets, this.offset + this.layout.width));
  }

  /** Several times faster than `toHistogram`, but valid only as long as the cells are. */
  view(): FloatHistogram {
    const row = this.exact();
    return row.#withBuckets(row.cells.subarray(row.offset + Buckets, row.offset + row.layout.width));
  }

  #withBuckets(buckets: Float64Array): FloatHistogram {
    const { layout, flags } = this;
    return new FloatHistogram({
      schema: layout.schema,
      zeroThreshold: layout.zeroThreshold,
      zeroCount: this.zeroCount,
      count: this.count,
      sum: this.sum,
      positiveSpans: layout.positiveSpans,
      positiveBuckets: layout.negativeCount === 0 ? buckets : buckets.subarray(0, layout.positiveCount),
      negativeSpans: layout.negativeSpans,
      negativeBuckets: layout.negativeCount === 0 ? noCells : buckets.subarray(layout.positiveCount),
      customValues: layout.customValues,
      counterResetHint: this.hint,
      isInteger: (flags & HistogramFlag.Integer) !== 0,
      isStale: this.isStale,
    });
  }

  /**
   * Whether the counter was reset since `previous`: a count fell, a populated bucket is gone, or the scale became finer. A hint
   * of a reset is trusted. "No reset" proves nothing, because a sum keeps that hint when one of its series disappears.
   */
  detectReset(previous: HistogramRow): boolean {
    const { layout, hint } = this;
    if (hint === CounterResetHint.Reset) return true;
    if (this.count < previous.count || layout.schema > previous.layout.schema) return true;
    if (layout.alignsWith(previous.layout)) return this.#fellSince(previous);
    if (layout.usesCustomBuckets !== previous.layout.usesCustomBuckets) return true;
    const scale = commonScale(this, previous);
    return (
      scale.zeroThreshold !== layout.zeroThreshold ||
      atScale(this, scale).#fellSince(atScale(previous, scale))
    );
  }

  #fellSince(previous: HistogramRow): boolean {
    const { layout } = this;
    if (this.zeroCount < previous.zeroCount && !layout.usesCustomBuckets) return true;
    if (layout !== previous.layout || this.isCompact || previous.isCompact)
      return this.#lacksCountsOf(previous);
    const { cells, offset } = this;
    const { cells: before, offset: beforeAt } = previous;
    for (let i = Buckets, { width } = layout; i < width; i++)
      if ((cells[offset + i] as number) < (before[beforeAt + i] as number)) return true;
    return false;
  }

  #lacksCountsOf(previous: HistogramRow): boolean {
    const { keys, schema } = this.layout;
    const keysBefore = previous.layout.keysAt(schema);
    for (let i = 0, at = 0; i < keysBefore.length;) {
      const key = keysBefore[i] as number;
      let before = 0;
      let existed = !previous.isCompact;
      do {
        before += previous.cells[previous.offset + Buckets + i++] as number;
        existed ||= before !== 0;
      } while (i < keysBefore.length && keysBefore[i] === key);
      while (at < keys.length && (keys[at] as number) < key) at++;
      const isInLayout = at < keys.length && keys[at] === key;
      const now = isInLayout ? (this.cells[this.offset + Buckets + at] as number) : 0;
      const exists = isInLayout && (now !== 0 || !this.isCompact);
      if (existed && (exists ? now < before : before !== 0)) return true;
    }
    return false;
  }
}

function atScale(row: HistogramRow, scale: BucketScale, keepsHidden?: KeepsHidden): HistogramRow {
  return Object.assign(new HistogramRow(), rescaled(row.exact(), scale, keepsHidden), { flags: row.hint });
}

export function flagsOf({ counterResetHint, isInteger, isStale }: HistogramFields): number {
  return counterResetHint | (isInteger ? HistogramFlag.Integer : 0) | (isStale ? HistogramFlag.Stale : 0);
}

/** Computes one histogram after the other in the same cells. */
export class RowBuilder {
  /** Valid until the builder starts the next one. */
  readonly row: HistogramRow = new HistogramRow();
  #memory: Float64Array = noCells;

  /** Starts a histogram whose cells are all 0. */
  begin(layout: BucketLayout, flags: number): HistogramRow {
    const { cells } = this.#start(layout, flags);
    for (let i = 0, { width } = layout; i < width; i++) cells[i] = 0;
    return this.row;
  }

  #start(layout: BucketLayout, flags: number): HistogramRow {
    const { row } = this;
    const { width } = layout;
    if (this.#memory.length < width) this.#memory = row.cells = new Float64Array(width);
    else if (row.cells.length !== width) row.cells = this.#memory.subarray(0, width);
    row.layout = layout;
    row.flags = flags;
    return row;
  }

  /** Starts with a copy of another row. */
  copy({ layout, flags, cells, offset }: HistogramRow): HistogramRow {
    const row = this.#start(layout, flags);
    copyCells(cells, offset, row.cells, 0, layout.width);
    return row;
  }

  /** Starts with a copy of the histogram. */
  load(histogram: HistogramFields): HistogramRow {
    const { cells } = this.#start(BucketLayout.of(histogram, this.row.layout), flagsOf(histogram));
    fillCells(cells, histogram);
    return this.row;
  }

  /** Starts with the counts of `first`, in a layout that is a union with its own. */
  #widen(first: HistogramRow, layout: BucketLayout, flags: number): HistogramRow {
    const isSame = layout === first.layout;
    const { cells } = isSame ? this.#start(layout, flags) : this.begin(layout, flags);
    copyCells(first.cells, first.offset, cells, 0, isSame ? layout.width : Buckets);
    if (!isSame) this.#addBuckets(first, 1);
    return this.row;
  }

  /** The layout of the result must be a union with that of `other`. */
  add(other: HistogramRow, sign: 1 | -1): void {
    const { row } = this;
    row.cells[Count] = row.count + sign * other.count;
    row.cells[Sum] = row.sum + sign * other.sum;
    if (!row.layout.usesCustomBuckets) row.cells[Zero] = row.zeroCount + sign * other.zeroCount;
    this.#addBuckets(other, sign);
  }

  /** Multiplies all counts and the sum. A negative factor makes a gauge. */
  scale(factor: number): HistogramRow {
    const { cells, layout, isCompact } = this.row;
    const { width } = layout;
    if (Number.isFinite(factor) || !isCompact)
      for (let i = 0; i < width; i++) cells[i] = (cells[i] as number) * factor;
    else
      for (let i = 0; i < width; i++)
        if (i < Buckets || cells[i] !== 0) cells[i] = (cells[i] as number) * factor;
    return this.#scaled(factor);
  }

  /** As `scale`. Division by zero leaves no buckets, and infinite or NaN totals. */
  divide(divisor: number): HistogramRow {
    const { row } = this;
    if (divisor === 0) row.layout = BucketLayout.ofKeys(row.layout, []);
    const { cells, layout, isCompact } = row;
    for (let i = 0, { width } = layout; i < width; i++)
      if (!isCompact || i < Buckets || cells[i] !== 0) cells[i] = (cells[i] as number) / divisor;
    return this.#scaled(divisor);
  }

  /** Drops the empty buckets. */
  compact(hint: CounterResetHint = this.row.hint): HistogramRow {
    this.row.flags = (this.row.flags & ~HistogramFlag.Hint) | hint | HistogramFlag.Compact;
    return this.row;
  }

  /** Starts with `a + sign * b` without empty buckets. Throws HistogramError if only one has custom buckets. */
  combine(a: HistogramRow, b: HistogramRow, sign: 1 | -1): HistogramRow {
    if (a.layout.alignsWith(b.layout)) return this.combineIn(a.layout.union(b.layout), a, b, sign);
    const scale = commonScale(a, b);
    const right = atScale(b, scale);
    const { positiveCount, negativeCount } = b.exact().layout;
    const isUntouched = (isNegative: boolean): boolean =>
      scale.schema === a.layout.schema && (isNegative ? negativeCount : positiveCount) === 0;
    const left = atScale(a, scale, isUntouched);
    return this.combineIn(left.layout.union(right.layout), left, right, sign);
  }

  /** As `combine`, in a layout that is a union with those of both. */
  combineIn(layout: BucketLayout, a: HistogramRow, b: HistogramRow, sign: 1 | -1): HistogramRow {
    const flags = HistogramFlag.Compact | (a.hint === b.hint ? a.hint : mergeHints(a.hint, b.hint).hint);
    if (a.layout !== layout || b.layout !== layout) {
      this.#widen(a, layout, flags);
      this.add(b, sign);
      return this.row;
    }
    const { cells } = this.#start(layout, flags);
    const { cells: left, offset: leftAt } = a;
    const { cells: right, offset: rightAt } = b;
    for (let i = 0, { width } = layout; i < width; i++)
      cells[i] = (left[leftAt + i] as number) + sign * (right[rightAt + i] as number);
    if (layout.usesCustomBuckets) cells[Zero] = a.zeroCount;
    return this.row;
  }

  #scaled(by: number): HistogramRow {
    const { row } = this;
    row.flags = (row.flags & HistogramFlag.Compact) | (by < 0 ? CounterResetHint.Gauge : row.hint);
    return row;
  }

  #addBuckets({ layout: from, cells: source, offset }: HistogramRow, sign: 1 | -1): void {
    const { cells, layout } = this.row;
    const { keys } = layout;
    const added = from.keysAt(layout.schema);
    for (let i = 0, at = 0; i < added.length;) {
      const key = added[i] as number;
      let count = 0;
      do count += source[offset + Buckets + i++] as number;
      while (i < added.length && added[i] === key);
      while ((keys[at] as number) < key) at++;
      cells[Buckets + at] = (cells[Buckets + at] as number) + sign * count;
    }
  }
}

/** For one row, `set` is faster than a loop only if it needs no new view. */
export function copyCells(
  from: Float64Array,
  fromAt: number,
  to: Float64Array,
  at: number,
  count: number,
): void {
  if (count === from.length && count > 8) to.set(from, at);
  else for (let i = 0; i < count; i++) to[at + i] = from[fromAt + i] as number;
}
