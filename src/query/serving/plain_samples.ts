/**
 * Remote read has no summaries, so downsampled points become the samples that the client's function needs,
 * or the read fails: the protocol has no warnings.
 */

import { type ReadQuery, RemoteRequestError, remoteErrorCodes } from '../../formats/remote/index.ts';
import {
  followsPrevious,
  formatDuration,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  Summary,
  seriesOfPoints,
  summarizedAfterMs,
  summaryAt,
} from '../../lib/model/index.ts';
import { functionSignatures } from '../../lib/promql/index.ts';

/** Limit per series, since a series is expanded without a pause: two years at a 30 s interval. */
const expandedSamplesMax = 2_200_000;

const rangeFunctions: ReadonlySet<string> = new Set(
  Object.entries(functionSignatures).flatMap(([name, { args }]) => (args.includes('matrix') ? name : [])),
);
/** The range functions that a summary can serve. A native histogram's summary has no sum. */
const servedForHistograms: ReadonlySet<string> = new Set([
  ...['rate', 'increase', 'count_over_time', 'min_over_time', 'max_over_time'],
  ...['last_over_time', 'present_over_time', 'absent_over_time'],
]);
const servedForFloats: ReadonlySet<string> = new Set([
  ...servedForHistograms,
  'sum_over_time',
  'avg_over_time',
]);

/** These get samples at their original density, so any range works. */
const expandedFunctions: ReadonlySet<string> = new Set(['count_over_time', 'sum_over_time', 'avg_over_time']);

/** Less than the client's default lookback. */
const repeatMs = 240_000;
/** A longer read without a step or function is a data export, not an instant query. */
const instantMsMax = 900_000;

type Range = Pick<ReadQuery, 'fromMs' | 'toMs' | 'hints'>;

/** A selection also has the point on either side of its range, whose samples may all be outside it. */
function checkServed(func: string, series: SeriesColumns, summaries: Float64Array, range: Range): void {
  const { labels, timestamps, histograms } = series;
  if (!rangeFunctions.has(func)) return;
  const rangeMs = range.hints?.rangeMs || Number.POSITIVE_INFINITY;
  const pointsMin = func === 'rate' || func === 'increase' ? 2 : Number(!expandedFunctions.has(func));
  const isServed = (i: number): boolean =>
    (histograms?.has(i) ? servedForHistograms : servedForFloats).has(func) &&
    rangeMs >= pointsMin * summaryAt(summaries, i, Summary.ResolutionMs);
  const point = timestamps.findIndex(
    (timeMs, i) =>
      summaryAt(summaries, i, Summary.Count) > 0 &&
      timeMs >= range.fromMs &&
      summarizedAfterMs(timestamps, summaries, i) < range.toMs &&
      !isServed(i),
  );
  if (point < 0) return;
  const resolution = formatDuration(summaryAt(summaries, point, Summary.ResolutionMs));
  const what = servedForHistograms.has(func) ? `${func} over ${formatDuration(rangeMs)}` : func;
  const message = `${what} needs raw samples, but ${labels} is downsampled to ${resolution} in this time range; read a later range, or use the query API for an approximate result`;
  throw new RemoteRequestError(remoteErrorCodes.downsampled, message);
}

/**
 * `func` is the PromQL function that the client applies to the series, from the hints of its request. Throws
 * RemoteRequestError if its result over `range` would be wrong.
 */
export function plainSamplesFor(
  func: string | undefined,
  series: SeriesColumns,
  range: Range = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY },
): SeriesColumns {
  const { summaries, histograms } = series;
  if (summaries === undefined) return series;
  if (isPlainSelector(func, range)) return repeated(series, summaries, range);
  if (func === undefined) return series;
  checkServed(func, series, summaries, range);
  if (func === 'rate' || func === 'increase') return withResets(series);
  if (expandedFunctions.has(func)) return expanded(series, summaries);
  if (func !== 'min_over_time' && func !== 'max_over_time') return series;
  const values = series.values.slice();
  for (let i = 0; i < values.length; i++) {
    if (summaryAt(summaries, i, Summary.Count) > 0 && !histograms?.has(i))
      values[i] = summaryAt(summaries, i, func === 'min_over_time' ? Summary.Min : Summary.Max);
  }
  return { ...series, values };
}

function isPlainSelector(func: string | undefined, { fromMs, toMs, hints }: Range): boolean {
  if (hints === undefined || hints.rangeMs > 0 || func === 'series' || rangeFunctions.has(func ?? ''))
    return false;
  return func !== undefined || hints.stepMs > 0 || toMs - fromMs <= instantMsMax;
}

/** Repeats each point until the next one, because the client does not look back that far. */
function repeated(series: SeriesColumns, summaries: Float64Array, { fromMs, toMs }: Range): SeriesColumns {
  const { labels, timestamps, values, histograms } = series;
  const [picks, times]: [number[], number[]] = [[], []];
  for (const [point, timeMs] of timestamps.entries()) {
    picks.push(point);
    times.push(timeMs);
    if (point + 1 === timestamps.length || !followsPrevious(timestamps, summaries, point + 1)) continue;
    const endMs = Math.min(timestamps[point + 1] as number, toMs + 1);
    for (let atMs = Math.max(timeMs + repeatMs, fromMs); atMs < endMs; atMs += repeatMs) {
      picks.push(point);
      times.push(atMs);
    }
  }
  const all = pickPoints({ times: timestamps, values, histograms }, picks);
  all.times.set(times);
  return seriesOfPoints(labels, all);
}

/**
 * Gives each interval as many samples as it had, evenly spaced and with the same sum. The points keep their values, since
 * a subquery of the function sends the same hint. Throws RemoteRequestError if that makes too many samples.
 */
function expanded(series: SeriesColumns, summaries: Float64Array): SeriesColumns {
  const { labels, timestamps, values, histograms } = series;
  const countAt = (point: number): number => summaryAt(summaries, point, Summary.Count) || 1;
  const total = timestamps.reduce((sum, _, point) => sum + countAt(point), 0);
  if (total - timestamps.length > expandedSamplesMax) {
    const message = `the downsampled series ${labels} stands for more than ${expandedSamplesMax} samples; read a shorter time range`;
    throw new RemoteRequestError(remoteErrorCodes.sampleLimit, message);
  }
  const picks: number[] = [];
  for (let point = 0; point < timestamps.length; point++)
    for (let left = countAt(point); left > 0; left--) picks.push(point);
  const all = pickPoints({ times: timestamps, values, histograms }, picks);
  for (let point = 0, at = 0; point < timestamps.length; point++, at++) {
    const added = countAt(point) - 1;
    const timeMs = timestamps[point] as number;
    const roomMs = timeMs - summarizedAfterMs(timestamps, summaries, point) - 1;
    const stepMs = Math.min(summaryAt(summaries, point, Summary.SpanMs) / (added + 1), roomMs / added);
    const sum = summaryAt(summaries, point, Summary.Sum);
    const value = Number.isFinite(sum) ? (sum - (values[point] as number)) / added : sum;
    for (let left = added; left > 0; left--, at++) {
      all.times[at] = timeMs - Math.round(left * stepMs);
      all.values[at] = value;
    }
  }
  return seriesOfPoints(labels, all);
}

/**
 * Represents an interval's resets as one reset, at the time that a steady increase implies. The points keep their
 * values, so they stay consistent with the client's own samples.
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
