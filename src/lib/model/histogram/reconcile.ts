/**
 * Brings histograms to one scale before they are added or compared. Exponential ones meet at the lower schema and at a zero
 * bucket that cuts no populated bucket, and custom ones at the bounds that both have.
 */
import { HistogramError } from '../errors.ts';
import { bucketBound, exponentialBound, intersectBounds, targetIndex } from './bounds.ts';
import { BucketLayout, type BucketScale, baseOfKey, HistogramCell } from './layout.ts';

const { Count, Sum, Zero, Buckets } = HistogramCell;

interface Counts {
  readonly layout: BucketLayout;
  readonly cells: Float64Array;
  readonly offset: number;
}

/** Throws HistogramError if one has exponential and the other custom buckets. */
export function commonScale(a: Counts, b: Counts): BucketScale {
  const [left, right] = [a.layout, b.layout];
  if (left.usesCustomBuckets !== right.usesCustomBuckets)
    throw new HistogramError(
      'histogram_incompatible_schema',
      'cannot apply this operation on histograms with a mix of exponential and custom bucket schemas',
    );
  let [zeroThreshold, other] = [left.zeroThreshold, right.zeroThreshold];
  // Each round passes a populated bucket. Unlike `!==`, this condition is false for NaN.
  while (zeroThreshold < other || zeroThreshold > other) {
    if (zeroThreshold > other) other = uncutThreshold(b, zeroThreshold);
    else zeroThreshold = uncutThreshold(a, other);
  }
  const customValues = intersectBounds(left.customValues, right.customValues);
  return { schema: Math.min(left.schema, right.schema), zeroThreshold, customValues };
}

/** The threshold, or the far end of a populated bucket that it would cut. */
function uncutThreshold({ layout: { keys, schema }, cells, offset }: Counts, threshold: number): number {
  for (const [i, key] of keys.entries()) {
    const index = key - baseOfKey(key);
    if (cells[offset + Buckets + i] === 0 || exponentialBound(index - 1, schema) >= threshold) continue;
    const upper = exponentialBound(index, schema);
    if (upper > threshold) return upper;
  }
  return threshold;
}

export interface Regrouping {
  readonly layout: BucketLayout;
  /** For each cell of the source, the cell of `layout` that it is added to, or -1. */
  readonly targets: readonly number[];
}

/** Whether a bucket stays although it lies wholly inside the zero bucket of its own histogram. */
export type KeepsHidden = (isNegative: boolean) => boolean;

/** `scale` must be no finer than that of `from`. */
export function regrouping(from: BucketLayout, scale: BucketScale, keepsHidden?: KeepsHidden): Regrouping {
  if (from.usesCustomBuckets) return customRegrouping(from, scale);
  const { schema, zeroThreshold } = scale;
  const targets: number[] = [Count, Sum, Zero];
  const keys: number[] = [];
  for (const key of from.keys) {
    const base = baseOfKey(key);
    const index = targetIndex(key - base, from.schema, schema);
    if (zeroThreshold > from.zeroThreshold && exponentialBound(key - base - 1, from.schema) < zeroThreshold)
      targets.push(Zero);
    else if (
      !keepsHidden?.(base !== 0) &&
      zeroThreshold > 0 &&
      exponentialBound(index, schema) <= zeroThreshold
    )
      targets.push(-1);
    else {
      if (keys.at(-1) !== base + index) keys.push(base + index);
      targets.push(Buckets + keys.length - 1);
    }
  }
  return { layout: BucketLayout.ofKeys(scale, keys), targets };
}

/** The layout has every bucket of the bounds. */
function customRegrouping(from: BucketLayout, scale: BucketScale): Regrouping {
  const bounds = scale.customValues;
  const targets: number[] = [Count, Sum, Zero];
  let index = 0;
  for (const key of from.keys) {
    const upper = bucketBound(key, from.schema, from.customValues);
    while (index < bounds.length && (bounds[index] as number) < upper) index++;
    targets.push(Buckets + index);
  }
  return { layout: BucketLayout.ofKeys(scale, [...bounds.keys(), bounds.length]), targets };
}

/** The same observations at another scale, in new cells. */
export function rescaled(from: Counts, scale: BucketScale, keepsHidden?: KeepsHidden): Counts {
  const { layout, targets } = regrouping(from.layout, scale, keepsHidden);
  const cells = new Float64Array(layout.width);
  for (let i = 0; i < targets.length; i++) {
    const target = targets[i] as number;
    const count = from.cells[from.offset + i] as number;
    if (i < Buckets) cells[i] = count;
    else if (target >= 0) (cells[target] as number) += count;
  }
  return { layout, cells, offset: 0 };
}
