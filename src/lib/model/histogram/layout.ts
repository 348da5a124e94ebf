/** Which buckets a run of histograms has. Whatever follows from that is computed once for the run, on first use. */
import { exponentialBound, isCustomSchema, sameBounds, targetIndex } from './bounds.ts';
import type { HistogramFields, Span } from './fields.ts';
import { spansOf } from './spans.ts';

/** The cells of a histogram's row. From `Buckets` on come the absolute counts of the positive buckets, then the negative. */
export const HistogramCell = { Count: 0, Sum: 1, Zero: 2, Buckets: 3 } as const;

/** What gives a bucket index its bounds. */
export type BucketScale = Pick<HistogramFields, 'schema' | 'zeroThreshold' | 'customValues'>;
export type LayoutFields = BucketScale & Pick<HistogramFields, 'positiveSpans' | 'negativeSpans'>;

/** Added to the index of a negative bucket, so that the keys of a row ascend. */
export const negativeKey: number = 2 ** 40;

/**
 * The number of samples that a histogram counts as: its size in Prometheus' memory, in units of 16 bytes. Its fixed fields and
 * its time take 22 words, and each span, bucket and custom bound one more.
 */
export const sizeOfWords = (words: number): number => (22 + words) >> 1;

const noBounds = new Float64Array(0);
const totalsBySchema = new Map<number, BucketLayout>();

export class BucketLayout implements LayoutFields {
  readonly schema: number;
  readonly zeroThreshold: number;
  readonly customValues: Float64Array;
  readonly positiveSpans: readonly Span[];
  readonly negativeSpans: readonly Span[];
  readonly positiveCount: number;
  readonly negativeCount: number;
  /** The cells of a row. */
  readonly width: number;
  /** The number of samples that a histogram with all these buckets counts as; see `sizeOfWords`. */
  readonly size: number;
  #keys: readonly number[] | undefined;
  #isRegular: boolean | undefined;
  #reduced: { readonly keys: readonly number[]; readonly layout: BucketLayout } | undefined;

  constructor(
    fields: LayoutFields,
    positiveCount: number = bucketsIn(fields.positiveSpans),
    negativeCount: number = bucketsIn(fields.negativeSpans),
  ) {
    this.schema = fields.schema;
    this.zeroThreshold = fields.zeroThreshold;
    this.customValues = fields.customValues;
    this.positiveSpans = fields.positiveSpans;
    this.negativeSpans = fields.negativeSpans;
    this.positiveCount = positiveCount;
    this.negativeCount = negativeCount;
    this.width = HistogramCell.Buckets + positiveCount + negativeCount;
    const spans = this.positiveSpans.length + this.negativeSpans.length;
    this.size = sizeOfWords(spans + positiveCount + negativeCount + this.customValues.length);
  }

  /** Returns `likely` if it fits. */
  static of(histogram: HistogramFields, likely?: BucketLayout): BucketLayout {
    const positive = histogram.positiveBuckets.length;
    const negative = histogram.negativeBuckets.length;
    if (likely?.positiveCount === positive && likely.negativeCount === negative && likely.fits(histogram))
      return likely;
    return new BucketLayout(histogram, positive, negative);
  }

  /** `keys` must ascend. */
  static ofKeys({ schema, zeroThreshold, customValues }: BucketScale, keys: readonly number[]): BucketLayout {
    let positives = keys.length;
    while (positives > 0 && isNegative(keys[positives - 1] as number)) positives--;
    const positiveSpans = spansOf(positives === keys.length ? keys : keys.slice(0, positives));
    const negativeSpans = spansOf(keys.slice(positives).map((key) => key - negativeKey));
    const layout = new BucketLayout({ schema, zeroThreshold, customValues, positiveSpans, negativeSpans });
    layout.#keys = keys;
    return layout;
  }

  /** The layout of histograms that are read without their buckets. */
  static totals(schema: number): BucketLayout {
    let layout = totalsBySchema.get(schema);
    if (layout === undefined) {
      layout = BucketLayout.ofKeys({ schema, zeroThreshold: 0, customValues: noBounds }, []);
      totalsBySchema.set(schema, layout);
    }
    return layout;
  }

  /** Whether the spans describe exactly the buckets of a row. */
  get matchesSpans(): boolean {
    return (
      bucketsIn(this.positiveSpans) === this.positiveCount &&
      bucketsIn(this.negativeSpans) === this.negativeCount
    );
  }

  get usesCustomBuckets(): boolean {
    return isCustomSchema(this.schema);
  }

  /** For each bucket of a row, its index, plus `negativeKey` if it is negative. */
  get keys(): readonly number[] {
    if (this.#keys === undefined) {
      const keys: number[] = [];
      addKeys(keys, this.positiveSpans, this.positiveCount, 0);
      addKeys(keys, this.negativeSpans, this.negativeCount, negativeKey);
      this.#keys = keys;
    }
    return this.#keys;
  }

  fits(fields: LayoutFields): boolean {
    return (
      this.schema === fields.schema &&
      Object.is(this.zeroThreshold, fields.zeroThreshold) &&
      sameSpans(this.positiveSpans, fields.positiveSpans) &&
      sameSpans(this.negativeSpans, fields.negativeSpans) &&
      (this.customValues === fields.customValues || sameBits(this.customValues, fields.customValues))
    );
  }

  /** Unlike `fits`, ignores how the buckets are divided into spans. */
  hasSameBuckets(other: BucketLayout): boolean {
    return (
      this === other ||
      (this.schema === other.schema &&
        this.zeroThreshold === other.zeroThreshold &&
        this.width === other.width &&
        sameBounds(this.customValues, other.customValues) &&
        contains(this.keys, other.keys))
    );
  }

  /**
   * Whether rows of the two combine bucket by bucket, at the lower of their schemas. Other histograms have to be
   * reconciled one by one, because the width of their common zero bucket depends on their counts.
   */
  alignsWith(other: BucketLayout): boolean {
    if (!this.#regular()) return false;
    return (
      this === other ||
      (other.#regular() &&
        this.usesCustomBuckets === other.usesCustomBuckets &&
        this.zeroThreshold === other.zeroThreshold &&
        sameBounds(this.customValues, other.customValues))
    );
  }

  /** Like `keys`, at this schema or a lower one, where neighbours may have the same key. */
  keysAt(schema: number): readonly number[] {
    return schema === this.schema ? this.keys : this.#reducedTo(schema).keys;
  }

  /** The buckets of both, at the lower schema. Returns one of the two if it has them all. */
  union(other: BucketLayout): BucketLayout {
    if (other === this) return this;
    if (other.schema > this.schema) return this.union(other.#reducedTo(this.schema).layout);
    if (other.schema < this.schema) return other.union(this);
    if (contains(this.keys, other.keys)) return this;
    if (contains(other.keys, this.keys)) return other;
    return BucketLayout.ofKeys(this, unitedKeys(this.keys, other.keys));
  }

  /** At this schema or a lower one. */
  atSchema(schema: number): BucketLayout {
    return schema === this.schema ? this : this.#reducedTo(schema).layout;
  }

  #reducedTo(schema: number): { readonly keys: readonly number[]; readonly layout: BucketLayout } {
    if (this.#reduced?.layout.schema === schema) return this.#reduced;
    const keys = this.keys.map((key) => {
      const base = baseOfKey(key);
      return base + targetIndex(key - base, this.schema, schema);
    });
    const scale = { schema, zeroThreshold: this.zeroThreshold, customValues: this.customValues };
    const distinct = keys.filter((key, i) => i === 0 || key !== keys[i - 1]);
    this.#reduced = { keys, layout: BucketLayout.ofKeys(scale, distinct) };
    return this.#reduced;
  }

  /** No bucket lies wholly inside the zero bucket, where arithmetic drops it. */
  #regular(): boolean {
    this.#isRegular ??= this.usesCustomBuckets
      ? this.negativeCount === 0
      : this.zeroThreshold >= 0 &&
        this.#startsOutside(this.positiveSpans) &&
        this.#startsOutside(this.negativeSpans);
    return this.#isRegular;
  }

  #startsOutside(spans: readonly Span[]): boolean {
    const first = spans[0];
    return first === undefined || exponentialBound(first.offset, this.schema) > this.zeroThreshold;
  }
}

function isNegative(key: number): boolean {
  return key > negativeKey / 2;
}

/** What was added to the bucket's index. */
export function baseOfKey(key: number): number {
  return isNegative(key) ? negativeKey : 0;
}

/** Copies the histogram into the first cells. */
export function fillCells(cells: Float64Array, histogram: HistogramFields): Float64Array {
  const { positiveBuckets, negativeBuckets } = histogram;
  cells[HistogramCell.Count] = histogram.count;
  cells[HistogramCell.Sum] = histogram.sum;
  cells[HistogramCell.Zero] = histogram.zeroCount;
  cells.set(positiveBuckets, HistogramCell.Buckets);
  if (negativeBuckets.length > 0) cells.set(negativeBuckets, HistogramCell.Buckets + positiveBuckets.length);
  return cells;
}

function bucketsIn(spans: readonly Span[]): number {
  let count = 0;
  for (const { length } of spans) count += length;
  return count;
}

/** Adds exactly `count` keys, whatever the spans claim. */
function addKeys(keys: number[], spans: readonly Span[], count: number, base: number): void {
  const end = keys.length + count;
  let key = base;
  for (const { offset, length } of spans) {
    key += offset;
    for (let left = length; left > 0 && keys.length < end; left--) keys.push(key++);
  }
  while (keys.length < end) keys.push(key++);
}

function sameSpans(a: readonly Span[], b: readonly Span[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++)
    if (a[i]?.offset !== b[i]?.offset || a[i]?.length !== b[i]?.length) return false;
  return true;
}

/** Unlike `sameBounds`, tells a bound of -0 from one of 0. */
function sameBits(a: Float64Array, b: Float64Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (!Object.is(a[i], b[i])) return false;
  return true;
}

function contains(all: readonly number[], some: readonly number[]): boolean {
  if (some.length > all.length) return false;
  let found = 0;
  for (let at = 0; at < all.length && found < some.length; at++) if (all[at] === some[found]) found++;
  return found === some.length;
}

function unitedKeys(a: readonly number[], b: readonly number[]): number[] {
  const keys: number[] = [];
  let j = 0;
  for (const key of a) {
    for (; j < b.length && (b[j] as number) <= key; j++) if (b[j] !== key) keys.push(b[j] as number);
    keys.push(key);
  }
  while (j < b.length) keys.push(b[j++] as number);
  return keys;
}
