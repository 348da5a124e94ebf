/** The parts of a series that a reader may do without. */
import { BucketLayout, type SeriesColumns } from '../../lib/model/index.ts';

/**
 * Bit flags for the columns of a series other than its timestamps. Staleness markers are kept even without
 * `values`, and counter reset hints even without `buckets`.
 */
export const Column = { values: 1, buckets: 2, startTimes: 4 } as const;

/** The same samples, with each histogram reduced to its count, sum and counter reset hint. */
export function withoutBuckets(series: SeriesColumns): SeriesColumns {
  if (series.histograms === undefined) return series;
  const histograms = series.histograms.withoutBuckets();
  const folded = series.foldedHistograms;
  if (folded === undefined) return { ...series, histograms };
  return {
    ...series,
    histograms,
    foldedHistograms: { ...folded, size: folded.count * BucketLayout.totals(0).size },
  };
}
