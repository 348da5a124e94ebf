/** Remote read has no summaries, so downsampled points become the samples that the client's function needs. */
import {
  pickPoints,
  pointsOf,
  type SeriesColumns,
  Summary,
  seriesOfPoints,
  summaryAt,
} from '../../lib/model/index.ts';

/** `func` is the PromQL function that the client applies to the series, from the hints of its request. */
export function plainSamplesFor(func: string | undefined, series: SeriesColumns): SeriesColumns {
  const { summaries, histograms } = series;
  if (summaries === undefined) return series;
  if (func === 'rate' || func === 'increase') return withResets(series);
  if (func !== 'min_over_time' && func !== 'max_over_time') return series;
  const values = series.values.slice();
  for (let i = 0; i < values.length; i++) {
    if (summaryAt(summaries, i, Summary.Count) > 0 && !histograms?.[i])
      values[i] = summaryAt(summaries, i, func === 'min_over_time' ? Summary.Min : Summary.Max);
  }
  return { ...series, values };
}

/**
 * Shows the resets of an interval as one, at the time that a steady increase implies. The points keep their values, so
 * they still fit the client's own samples.
 */
function withResets(series: SeriesColumns): SeriesColumns {
  const { labels, timestamps, values, summaries } = series;
  const picks: number[] = [];
  const [addedTimes, addedValues]: [number[], number[]] = [[], []];
  const add = (timeMs: number, value: number): void => {
    picks.push(~addedTimes.length);
    addedTimes.push(timeMs);
    addedValues.push(value);
  };
  for (let i = 0; i < timestamps.length; i++) {
    const peak = summaryAt(summaries, i, Summary.Resets);
    const [timeMs, value] = [timestamps[i] as number, values[i] as number];
    const spanMs = Math.min(summaryAt(summaries, i, Summary.SpanMs), timeMs - (timestamps[i - 1] ?? timeMs));
    if (peak > 0 && spanMs > 2) {
      const before = Math.max(0, peak - (values[i - 1] as number));
      const shareAfter = value / (before + value) || 0;
      const peakMs = timeMs - Math.max(2, Math.min(spanMs - 1, Math.round(spanMs * shareAfter)));
      if (before > 0) add(peakMs, peak);
      if (value >= peak) add(peakMs + 1, 0);
    }
    picks.push(i);
  }
  const added = { times: Float64Array.from(addedTimes), values: Float64Array.from(addedValues) };
  return seriesOfPoints(labels, pickPoints({ ...pointsOf(series), summaries: undefined }, picks, added));
}
