/** The parts of a series that a reader may do without. */
import { CounterResetHint, FloatHistogram, type SeriesColumns } from '../../lib/model/index.ts';

/**
 * Bit flags for the columns of a series other than its timestamps. Staleness markers are kept even without
 * `values`, and counter reset hints even without `buckets`.
 */
export const Column = { values: 1, buckets: 2, startTimes: 4 } as const;

/** The same samples, with each histogram reduced to its count, sum and counter reset hint. */
export function withoutBuckets(series: SeriesColumns): SeriesColumns {
  if (series.histograms === undefined) return series;
  let previous: FloatHistogram | undefined;
  const histograms = series.histograms.map((histogram) => {
    if (histogram === null || histogram.isStale) return histogram;
    const { schema, count, sum } = histogram;
    const counterResetHint = hintOf(histogram, previous);
    previous = histogram.withHint(counterResetHint);
    return new FloatHistogram({ schema, count, sum, counterResetHint });
  });
  return { ...series, histograms };
}

function hintOf(histogram: FloatHistogram, previous: FloatHistogram | undefined): CounterResetHint {
  const { Unknown, Reset, NotReset } = CounterResetHint;
  if (histogram.counterResetHint !== Unknown || previous === undefined) return histogram.counterResetHint;
  return histogram.detectReset(previous) ? Reset : NotReset;
}
