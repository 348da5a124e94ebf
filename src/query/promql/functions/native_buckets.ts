/**
 * Quantiles, fractions and spread of native histograms. Inside a bucket observations are taken to be spread evenly: on a
 * logarithmic scale in exponential buckets, on a linear one in custom buckets and in the zero bucket.
 */
import { type Bucket, BucketList, type HistogramRow } from '../../../lib/model/index.ts';
import { KahanSum } from '../eval/kahan.ts';
import type { SeriesNotes } from '../eval/notes.ts';

type Bounds = Pick<Bucket, 'lower' | 'upper'>;

const buckets = new BucketList();

function boundsAt(at: number): Bounds {
  return { lower: buckets.lower(at), upper: buckets.upper(at) };
}

/** The q-quantile. NaN observations give an annotation. */
export function histogramQuantile(q: number, histogram: HistogramRow, notes: SeriesNotes): number {
  if (q < 0) return Number.NEGATIVE_INFINITY;
  if (q > 1) return Number.POSITIVE_INFINITY;
  if (histogram.count === 0 || Number.isNaN(q)) return Number.NaN;
  const isCustom = histogram.layout.usesCustomBuckets;
  const mayHoldNaN = Number.isNaN(histogram.sum);
  // Observations of NaN are in no bucket: counted from below, they are above everything.
  const forwards = mayHoldNaN || q < 0.5;
  const { length } = buckets.load(histogram);
  const rank = (forwards ? q : 1 - q) * histogram.count;
  let at = -1;
  let reached = 0;
  let inBucket = 0;
  for (let passed = 0; passed < length; passed++) {
    at = forwards ? passed : length - 1 - passed;
    inBucket = buckets.count(at);
    reached += inBucket;
    if (inBucket !== 0 && reached >= rank) break;
  }
  const found = at < 0 ? { lower: 0, upper: 0 } : boundsAt(at);
  const bucket = withNaturalEnd(found, isCustom);
  if (isCustom) {
    if (found.lower === Number.NEGATIVE_INFINITY && found.upper <= 0) return found.upper;
    if (found.lower !== Number.NEGATIVE_INFINITY && found.upper === Number.POSITIVE_INFINITY)
      return found.lower;
  }
  const count = Math.min(reached, histogram.count);
  if (count < rank) {
    if (!mayHoldNaN) return bucket.upper;
    notes.infoFor('input to histogram_quantile has NaN observations, result is NaN');
    return Number.NaN;
  }
  const inside = forwards ? rank - (count - inBucket) : count - rank;
  if (mayHoldNaN && countFrom(at + 1, count) < histogram.count)
    notes.infoFor('input to histogram_quantile has NaN observations, result is skewed higher');
  return interpolate(bucket, inside / inBucket, isCustom);
}

/** Adds the counts of the buckets from `first` on to `count`. */
function countFrom(first: number, count: number): number {
  let all = count;
  for (let at = first; at < buckets.length; at++) all += buckets.count(at);
  return all;
}

/** A zero bucket ends at zero where there are no buckets beyond; the lowest custom bucket begins there. */
function withNaturalEnd(bucket: Bounds, isCustom: boolean): Bounds {
  const { lower, upper } = bucket;
  if (isCustom) return lower === Number.NEGATIVE_INFINITY && upper > 0 ? { lower: 0, upper } : bucket;
  return lower < 0 && upper > 0 ? endingAtZero(bucket) : bucket;
}

function endingAtZero(bucket: Bounds): Bounds {
  if (buckets.hasNegative === buckets.hasPositive) return bucket;
  return buckets.hasPositive ? { lower: 0, upper: bucket.upper } : { lower: bucket.lower, upper: 0 };
}

/** The value below which `fraction` of a bucket's observations are. */
function interpolate({ lower, upper }: Bounds, fraction: number, isCustom: boolean): number {
  if (isCustom || (lower <= 0 && upper >= 0)) return lower + (upper - lower) * fraction;
  const logLower = Math.log2(Math.abs(lower));
  const logUpper = Math.log2(Math.abs(upper));
  if (lower > 0) return 2 ** (logLower + (logUpper - logLower) * fraction);
  return -(2 ** (logUpper + (logLower - logUpper) * (1 - fraction)));
}

/** The fraction of observations between two bounds. NaN observations, which are in no bucket, give an annotation. */
export function histogramFraction(
  lower: number,
  upper: number,
  histogram: HistogramRow,
  notes: SeriesNotes,
): number {
  if (histogram.count === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return Number.NaN;
  if (lower >= upper) return 0;
  buckets.load(histogram);
  const all = Number.isNaN(histogram.sum) ? countFrom(0, 0) : histogram.count;
  if (all < histogram.count)
    notes.infoFor('input to histogram_fraction has NaN observations, which are excluded from all fractions');
  return (Math.min(rankOf(upper) ?? all, all) - Math.min(rankOf(lower) ?? all, all)) / histogram.count;
}

/** How many observations lie below `bound`; undefined when it is above all buckets. */
function rankOf(bound: number): number | undefined {
  for (let at = 0, rank = 0; at < buckets.length; rank += buckets.count(at++)) {
    const lower = buckets.lower(at);
    const upper = buckets.upper(at);
    if (lower < bound && upper < bound) continue;
    const isCustom = buckets.row.layout.usesCustomBuckets;
    const reachesZero = !isCustom && lower <= 0 && upper >= 0;
    const bucket = reachesZero ? endingAtZero({ lower, upper }) : withNaturalEnd({ lower, upper }, isCustom);
    if (bucket.lower >= bound) return rank;
    if (bucket.upper > bound) {
      const isLinear = isCustom || reachesZero;
      if (isLinear && bucket.lower === Number.NEGATIVE_INFINITY) return buckets.count(at);
      return rank + buckets.count(at) * fractionBelow(bucket, bound, isLinear);
    }
  }
  return undefined;
}

/** The part of a bucket that lies below a value inside of it. */
export function fractionBelow({ lower, upper }: Bounds, value: number, isLinear: boolean): number {
  if (isLinear) return (value - lower) / (upper - lower);
  const logLower = Math.log2(Math.abs(lower));
  const logUpper = Math.log2(Math.abs(upper));
  const logValue = Math.log2(Math.abs(value));
  if (value > 0) return (logValue - logLower) / (logUpper - logLower);
  return 1 - (logValue - logUpper) / (logLower - logUpper);
}

/** The variance, with all observations of a bucket in its middle. */
export function histogramVariance(histogram: HistogramRow): number {
  const mean = histogram.sum / histogram.count;
  const squares = new KahanSum();
  for (let at = 0, { length } = buckets.load(histogram); at < length; at++) {
    const count = buckets.count(at);
    if (count === 0) continue;
    const delta = middleOf(buckets.lower(at), buckets.upper(at), histogram.layout.usesCustomBuckets) - mean;
    squares.add(count * delta * delta);
  }
  return squares.total / histogram.count;
}

function middleOf(lower: number, upper: number, isCustom: boolean): number {
  if (isCustom) return (lower + upper) / 2;
  if (lower <= 0 && upper >= 0) return 0;
  const middle = Math.sqrt(upper * lower);
  return upper < 0 ? -middle : middle;
}
