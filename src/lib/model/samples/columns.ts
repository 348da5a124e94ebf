import type { HistogramColumn } from '../histogram/column.ts';
import { type FoldedHistograms, keptHistograms } from '../histogram/fold.ts';
import type { Labels } from '../labels/labels.ts';
import { Fold, type Folds } from './folds.ts';
import { type Points, sliceSummaries } from './summaries.ts';

/**
 * One series' samples as columns of equal length, ascending in time, at most one sample per timestamp.
 * `values` keeps NaN bits (stale markers), so move it with `set`/`subarray`/`slice`, never through arithmetic.
 * Series may share columns, so they are read-only.
 */
export interface SeriesColumns {
  readonly labels: Labels;
  /** Milliseconds since the epoch; integers. */
  readonly timestamps: Float64Array;
  /** Ignored (0) where `histograms` holds one. */
  readonly values: Float64Array;
  /** Present when at least one sample is a native histogram. */
  readonly histograms?: HistogramColumn;
  /** Start timestamps of cumulative samples in milliseconds, 0 where unknown. Absent if none is known. */
  readonly startTimes?: Float64Array;
  /** Present when at least one point is downsampled: `summaryFields` elements for each. */
  readonly summaries?: Float64Array;
  /** Set only if the reader requested a fold. Row `foldRow` then replaces the samples, and the columns are empty. */
  readonly folds?: Folds;
  readonly foldRow?: number;
  /** The same for a series of histograms. Its columns keep the few samples that the kind of fold needs. */
  readonly foldedHistograms?: FoldedHistograms;
}

const noSamples = new Float64Array(0);

export function foldedSeries(labels: Labels, folds: Folds, foldRow: number): SeriesColumns {
  const fold = folds.histograms(foldRow);
  if (fold === undefined) return { labels, timestamps: noSamples, values: noSamples, folds, foldRow };
  return {
    labels,
    timestamps: new Float64Array(fold.kept.map(({ timeMs }) => timeMs)),
    values: new Float64Array(fold.kept.length),
    histograms: keptHistograms(fold),
    foldedHistograms: fold,
  };
}

/** Includes the samples that a fold summarizes. */
export function sampleCountOf({ timestamps, folds, foldRow = 0, foldedHistograms }: SeriesColumns): number {
  return folds?.get(foldRow, Fold.Count) ?? foldedHistograms?.count ?? timestamps.length;
}

/** The steps at which a reader looks up the newest sample at or before the step. It needs no other samples. */
export interface Lookups {
  readonly firstMs: number;
  readonly stepMs: number;
  /** At least 1. */
  readonly steps: number;
}

/** The only time ranges that a reader needs: `lengthMs` long, starting at `firstMs` and repeating every `stepMs`. */
export interface SampledRanges {
  readonly firstMs: number;
  readonly lengthMs: number;
  readonly stepMs: number;
}

/** Without the optional columns that are undefined. */
export function seriesOfPoints(labels: Labels, points: Points): SeriesColumns {
  const { times: timestamps, values, histograms, startTimes, summaries } = points;
  if (histograms === undefined && startTimes === undefined && summaries === undefined)
    return { labels, timestamps, values };
  return {
    labels,
    timestamps,
    values,
    ...(histograms && { histograms }),
    ...(startTimes && { startTimes }),
    ...(summaries && { summaries }),
  };
}

export function pointsOf({ timestamps, values, histograms, startTimes, summaries }: SeriesColumns): Points {
  return { times: timestamps, values, histograms, startTimes, summaries };
}

/** The samples between the two times, both included, as views of the same columns. */
export function seriesWithin(series: SeriesColumns, fromMs: number, toMs: number): SeriesColumns {
  const { labels, timestamps, values, histograms, startTimes, summaries } = series;
  const from = lowerBound(timestamps, 0, timestamps.length, fromMs);
  const to = lowerBound(timestamps, from, timestamps.length, toMs + 1);
  if (to - from === timestamps.length) return series;
  return seriesOfPoints(labels, {
    times: timestamps.subarray(from, to),
    values: values.subarray(from, to),
    histograms: histograms?.slice(from, to),
    startTimes: startTimes?.subarray(from, to),
    summaries: sliceSummaries(summaries, from, to),
  });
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
