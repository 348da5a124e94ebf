import type { FloatHistogram } from './histogram/float_histogram.ts';
import type { Labels } from './labels.ts';

/**
 * One series' samples as columns of equal length, ascending in time, at most one sample per timestamp.
 * `values` keeps NaN bits (stale markers), so move it with `set`/`subarray`/`slice`, never through arithmetic.
 */
export interface SeriesColumns {
  readonly labels: Labels;
  /** Milliseconds since the epoch; integers. */
  readonly timestamps: Float64Array;
  /** Ignored (0) where `histograms` holds one. */
  readonly values: Float64Array;
  /** Present when at least one sample is a native histogram; null where the sample is a float. */
  readonly histograms?: readonly (FloatHistogram | null)[];
  /** Milliseconds since when a cumulative sample counts, 0 where unknown; absent when none is known. */
  readonly startTimes?: Float64Array;
  /** Only for a reader that takes totals: the number of samples whose exact sum is the only value listed. */
  readonly summedSamples?: number;
}

/** The steps at which a reader looks up the newest sample at or before the step. It needs no other samples. */
export interface Lookups {
  readonly firstMs: number;
  readonly stepMs: number;
  /** At least 1. */
  readonly steps: number;
}

/** The first position in `[from, to)` of ascending times that is not before `timeMs`; `to` when there is none. */
export function lowerBound(times: Float64Array, from: number, to: number, timeMs: number): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((times[middle] as number) < timeMs) low = middle + 1;
    else high = middle;
  }
  return low;
}
