/**
 * A fold is what a family of range functions needs to know about consecutive samples of a series. The folds of
 * adjacent time ranges combine without loss, so a long window can be evaluated without reading most of its samples again.
 */
import type { HistogramColumn } from '../histogram/column.ts';
import {
  type FoldKind,
  foldHistograms,
  type HistogramFold,
  histogramFoldBytes,
  joinHistogramFolds,
} from '../histogram/fold.ts';
import { isStaleNaN } from './stale.ts';

export interface FoldRequest {
  readonly kind: FoldKind;
  /** If set, series with start timestamps are needed sample by sample. */
  readonly usesStartTimes: boolean;
}

/** The fields of a fold. Those from 5 on depend on its kind. */
export const Fold = {
  Count: 0,
  FirstMs: 1,
  First: 2,
  LastMs: 3,
  Last: 4,

  Changes: 5,
  Resets: 6,
  /** The sample before the last. */
  PreviousMs: 7,
  Previous: 8,

  /** The rounded sum, and what the rounding lost. */
  Sum: 5,
  SumRest: 6,
  /** The sum of the absolute values. */
  Magnitude: 7,
  /** The smallest absolute value that is not a whole number; 0 if there is none. */
  LeastFraction: 8,

  /** If several samples share the extreme, its value comes from the first (0 equals -0) and its time from the last. */
  Min: 5,
  MinMs: 6,
  Max: 7,
  MaxMs: 8,
} as const;
export type Fold = (typeof Fold)[keyof typeof Fold];

const noResets: readonly number[] = [];
/** About what an array and its entry in a map take. */
const resetListBytes = 100;

/** The folds of many series, one per row. Samples must be added to a row in the order of time. */
export class Folds {
  readonly kind: FoldKind;
  readonly rows: number;
  readonly #width: number;
  readonly #fields: Float64Array;
  /** Lists are shared between tables, and never changed. */
  readonly #resets = new Map<number, readonly number[]>();
  #resetCount = 0;
  /** The fields of a row describe only its floats. */
  readonly #histograms = new Map<number, HistogramFold>();
  #histogramBytes = 0;

  constructor(kind: FoldKind, rows: number) {
    this.kind = kind;
    this.rows = rows;
    this.#width = kind === 'ends' || kind === 'counter' ? 5 : 9;
    this.#fields = new Float64Array(rows * this.#width);
  }

  get bytes(): number {
    return (
      this.#fields.byteLength +
      this.#resets.size * resetListBytes +
      this.#resetCount * 8 +
      this.#histogramBytes
    );
  }

  get(row: number, field: Fold): number {
    return this.#fields[row * this.#width + field] as number;
  }

  histograms(row: number): HistogramFold | undefined {
    return this.#histogramBytes === 0 ? undefined : this.#histograms.get(row);
  }

  isEmpty(row: number): boolean {
    return this.get(row, Fold.Count) === 0 && this.histograms(row) === undefined;
  }

  firstMs(row: number): number {
    return this.histograms(row)?.kept[0]?.timeMs ?? this.get(row, Fold.FirstMs);
  }

  /** A counter's value before each reset. Their sum would round differently from adding them to the increase one by one. */
  valuesBeforeResets(row: number): readonly number[] {
    return (this.#resetCount > 0 && this.#resets.get(row)) || noResets;
  }

  /**
   * False for a mix of floats and histograms, and for a sum that may depend on the order of addition.
   * A pair of floats adds without loss while the values span at
   * most 103 bits. The other bounds are those within which the query engine sums samples in such pairs too.
   */
  isExact(row: number): boolean {
    if (this.histograms(row) !== undefined) return this.get(row, Fold.Count) === 0;
    if (this.kind !== 'sum') return true;
    const magnitude = this.get(row, Fold.Magnitude);
    const fraction = this.get(row, Fold.LeastFraction);
    if (Number.isNaN(magnitude) || (fraction === 0 && magnitude <= Number.MAX_SAFE_INTEGER)) return true;
    return (
      magnitude <= (fraction || 2 ** 53) * 2 ** 50 &&
      Math.abs(this.get(row, Fold.Sum)) > magnitude * 2 ** -29 &&
      this.get(row, Fold.Count) <= 2 ** 20
    );
  }

  /** Adds the samples from index `from` on, except staleness markers. The value at `times[i]` is `values[offset + i]`. */
  addSamples(
    row: number,
    times: Float64Array,
    values: Float64Array,
    histograms: HistogramColumn | undefined,
    from = 0,
    offset = 0,
  ): void {
    if (histograms !== undefined) {
      this.#addMixed(row, times, values, histograms, from, offset);
      return;
    }
    const { length } = times;
    for (let begin = from; begin < length;) {
      const end = nextStale(values, offset + begin, offset + length) - offset;
      if (end > begin) this.#addRun(row, times, values, offset + begin, offset + end, offset);
      begin = end + 1;
    }
  }

  /** Adds the samples that a row of another table stands for. */
  addFold(row: number, other: Folds, otherRow: number): void {
    const histograms = other.histograms(otherRow);
    if (histograms !== undefined) this.#addHistograms(row, histograms);
    const own = this.#fields;
    const next = other.#fields;
    const at = row * this.#width;
    const from = otherRow * this.#width;
    const count = next[from + Fold.Count] as number;
    if (count === 0) return;
    if (own[at + Fold.Count] === 0) {
      for (let field = 0; field < this.#width; field++) own[at + field] = next[from + field] as number;
    } else {
      if (this.kind === 'counter') this.#findResets(row, next, from + Fold.First, from + Fold.First + 1);
      else if (this.kind === 'steps') joinSteps(own, at, next, from);
      else if (this.kind === 'sum') joinSums(own, at, next, from);
      else if (this.kind === 'extremes') {
        takeExtreme(own, at + Fold.Min, -1, next, from + Fold.Min, next, from + Fold.MinMs);
        takeExtreme(own, at + Fold.Max, 1, next, from + Fold.Max, next, from + Fold.MaxMs);
      }
      increase(own, at + Fold.Count, count);
      own[at + Fold.LastMs] = next[from + Fold.LastMs] as number;
      own[at + Fold.Last] = next[from + Fold.Last] as number;
    }
    this.#addResets(row, other.valuesBeforeResets(otherRow));
  }

  #addMixed(
    row: number,
    times: Float64Array,
    values: Float64Array,
    histograms: HistogramColumn,
    from: number,
    offset: number,
  ): void {
    for (let begin = from; begin < times.length;) {
      let end = begin;
      while (end < times.length && histograms.has(end) && !histograms.isStale(end)) end++;
      if (end > begin) this.#addHistograms(row, foldHistograms(this.kind, times, histograms, begin, end));
      if (end < times.length && !histograms.has(end) && !isStaleNaN(values, offset + end))
        this.#addRun(row, times, values, offset + end, offset + end + 1, offset);
      begin = end + 1;
    }
  }

  #addHistograms(row: number, next: HistogramFold): void {
    const own = this.#histograms.get(row);
    const joined = own === undefined ? next : joinHistogramFolds(this.kind, own, next);
    this.#histograms.set(row, joined);
    this.#histogramBytes += histogramFoldBytes(joined) - (own === undefined ? 0 : histogramFoldBytes(own));
  }

  /** Adds `values[from, to)`, none of which is a staleness marker. */
  #addRun(
    row: number,
    times: Float64Array,
    values: Float64Array,
    from: number,
    to: number,
    offset: number,
  ): void {
    const own = this.#fields;
    const at = row * this.#width;
    if (own[at + Fold.Count] === 0) {
      own[at + Fold.FirstMs] = times[from - offset] as number;
      own[at + Fold.First] = own[at + Fold.Last] = values[from] as number;
      if (this.kind === 'extremes') own[at + Fold.Min] = own[at + Fold.Max] = Number.NaN;
    }
    if (this.kind === 'counter') this.#findResets(row, values, from, to);
    else if (this.kind === 'sum') {
      addToSum(own, at, values, from, to);
      addToMagnitude(own, at, values, from, to);
    } else if (this.kind === 'steps') {
      countSteps(own, at, values, from, to);
      own[at + Fold.PreviousMs] = (to - from > 1 ? times[to - 2 - offset] : own[at + Fold.LastMs]) as number;
      own[at + Fold.Previous] = (to - from > 1 ? values[to - 2] : own[at + Fold.Last]) as number;
    } else if (this.kind === 'extremes') {
      for (let i = from; i < to; i++) {
        takeExtreme(own, at + Fold.Min, -1, values, i, times, i - offset);
        takeExtreme(own, at + Fold.Max, 1, values, i, times, i - offset);
      }
    }
    increase(own, at + Fold.Count, to - from);
    own[at + Fold.LastMs] = times[to - 1 - offset] as number;
    own[at + Fold.Last] = values[to - 1] as number;
  }

  #findResets(row: number, values: Float64Array, from: number, to: number): void {
    let found: number[] | undefined;
    let previous = this.get(row, Fold.Last);
    for (let i = from; i < to; i++) {
      const value = values[i] as number;
      if (value < previous) {
        found ??= [];
        found.push(previous);
      }
      previous = value;
    }
    if (found !== undefined) this.#addResets(row, found);
  }

  #addResets(row: number, values: readonly number[]): void {
    if (values.length === 0) return;
    this.#resets.set(row, this.#resets.get(row)?.concat(values) ?? values);
    this.#resetCount += values.length;
  }
}

/** `to` if there is no staleness marker before it. */
function nextStale(values: Float64Array, from: number, to: number): number {
  for (let i = from; i < to; i++)
    if (!((values[i] as number) >= -Infinity) && isStaleNaN(values, i)) return i;
  return to;
}

function increase(fields: Float64Array, at: number, amount: number): void {
  fields[at] = (fields[at] as number) + amount;
}

function countSteps(own: Float64Array, at: number, values: Float64Array, from: number, to: number): void {
  let previous = own[at + Fold.Last] as number;
  let changes = 0;
  let resets = 0;
  for (let i = from; i < to; i++) {
    const value = values[i] as number;
    if (value !== previous && !(Number.isNaN(value) && Number.isNaN(previous))) changes++;
    if (value < previous) resets++;
    previous = value;
  }
  increase(own, at + Fold.Changes, changes);
  increase(own, at + Fold.Resets, resets);
}

function joinSteps(own: Float64Array, at: number, next: Float64Array, from: number): void {
  countSteps(own, at, next, from + Fold.First, from + Fold.First + 1);
  increase(own, at + Fold.Changes, next[from + Fold.Changes] as number);
  increase(own, at + Fold.Resets, next[from + Fold.Resets] as number);
  const isSingle = next[from + Fold.Count] === 1;
  own[at + Fold.PreviousMs] = (isSingle ? own[at + Fold.LastMs] : next[from + Fold.PreviousMs]) as number;
  own[at + Fold.Previous] = (isSingle ? own[at + Fold.Last] : next[from + Fold.Previous]) as number;
}

/** Knuth's TwoSum, twice: the second one keeps `sum` the nearest float to the pair. */
function addToSum(own: Float64Array, at: number, values: Float64Array, from: number, to: number): void {
  let sum = own[at + Fold.Sum] as number;
  let rest = own[at + Fold.SumRest] as number;
  for (let i = from; i < to; i++) {
    const value = values[i] as number;
    const total = sum + value;
    const shifted = total - sum;
    rest += sum - (total - shifted) + (value - shifted);
    sum = total;
    if (rest === 0) continue;
    sum += rest;
    const moved = sum - total;
    rest = total - (sum - moved) + (rest - moved);
  }
  own[at + Fold.Sum] = sum;
  own[at + Fold.SumRest] = rest;
}

function addToMagnitude(own: Float64Array, at: number, values: Float64Array, from: number, to: number): void {
  let magnitude = 0;
  let least = own[at + Fold.LeastFraction] as number;
  for (let i = from; i < to; i++) {
    const size = Math.abs(values[i] as number);
    magnitude += size;
    if ((least === 0 || size < least) && Math.floor(size) < size) least = size;
  }
  increase(own, at + Fold.Magnitude, magnitude);
  own[at + Fold.LeastFraction] = least;
}

function joinSums(own: Float64Array, at: number, next: Float64Array, from: number): void {
  addToSum(own, at, next, from + Fold.Sum, from + Fold.SumRest + 1);
  increase(own, at + Fold.Magnitude, next[from + Fold.Magnitude] as number);
  const a = own[at + Fold.LeastFraction] as number;
  const b = next[from + Fold.LeastFraction] as number;
  own[at + Fold.LeastFraction] = Math.min(a || b, b || a);
}

/** Updates the extreme in `own[at]` and its time in the next field. `sign` is 1 for a maximum. NaN loses to everything. */
function takeExtreme(
  own: Float64Array,
  at: number,
  sign: number,
  values: Float64Array,
  valueAt: number,
  times: Float64Array,
  timeAt: number,
): void {
  const value = values[valueAt] as number;
  const best = own[at] as number;
  if (!(value * sign >= best * sign || Number.isNaN(best))) return;
  if (value !== best) own[at] = value;
  own[at + 1] = times[timeAt] as number;
}
