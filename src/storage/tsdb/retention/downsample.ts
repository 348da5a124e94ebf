/**
 * Replaces the samples of a series by one point for each interval. The result for a day depends on that day's samples
 * alone, so replicas get the same whatever their blocks are. Points of a coarser resolution stay as they are.
 */
import {
  followsPrevious,
  histogramAt,
  isStaleNaN,
  type Points,
  pickPoints,
  RowBuilder,
  Summary,
  sliceSummaries,
  summarizedGapMsMax,
  summaryAt,
  summaryFields,
} from '../../../lib/model/index.ts';
import { compactedBlockRangeMs } from '../block/limits.ts';

const earlier = new RowBuilder();
const later = new RowBuilder();

/** Downsamples the points before `beforeMs`, which is the start of a day. */
export function downsample(points: Points, resolutionMs: number, beforeMs: number): Points {
  const { times, summaries } = points;
  const isAlone = (i: number): boolean =>
    (times[i] as number) >= beforeMs ||
    summaryAt(summaries, i, Summary.ResolutionMs) > resolutionMs ||
    !continuesRun(points, i);
  // The last point of each group.
  const lasts: number[] = [];
  let openEndMs = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < times.length; i++) {
    const timeMs = times[i] as number;
    const mayJoin = !isAlone(i);
    if (mayJoin && timeMs <= openEndMs) lasts[lasts.length - 1] = i;
    else {
      lasts.push(i);
      openEndMs = mayJoin ? Math.ceil(timeMs / resolutionMs) * resolutionMs : Number.NEGATIVE_INFINITY;
    }
  }
  if (lasts.length === times.length) return points;
  const picked = pickPoints(points, lasts);
  const column = new Float64Array(lasts.length * summaryFields);
  if (picked.summaries !== undefined) column.set(picked.summaries);
  for (let k = 1; k < lasts.length; k++) {
    const [previous, last] = [lasts[k - 1] as number, lasts[k] as number];
    if (last - previous > 1) summarize(points, previous + 1, last, resolutionMs, column, k * summaryFields);
  }
  return { ...picked, summaries: sliceSummaries(column, 0, lasts.length) };
}

/**
 * Whether the point may be summarized with what follows the point before it. The first sample of a day, of a series or
 * after a gap stays, and so do staleness markers and the samples around a change that a summary cannot express.
 */
function continuesRun({ times, values, histograms, startTimes, summaries }: Points, i: number): boolean {
  if (i === 0) return false;
  const [previousMs, timeMs] = [times[i - 1] as number, times[i] as number];
  if (Math.floor(previousMs / compactedBlockRangeMs) !== Math.floor(timeMs / compactedBlockRangeMs))
    return false;
  if (summaries !== undefined && summaryAt(summaries, i, Summary.Count) > 0)
    return followsPrevious(times, summaries, i);
  if (timeMs - previousMs > summarizedGapMsMax || startTimes?.[i] !== startTimes?.[i - 1]) return false;
  const histogram = histogramAt(histograms, i, later);
  const previous = histogramAt(histograms, i - 1, earlier);
  if (histogram === null && previous === null) return !isStaleNaN(values, i) && !isStaleNaN(values, i - 1);
  if (histogram === null || previous === null || histogram.isStale || previous.isStale) return false;
  return !histogram.isGauge && !histogram.detectReset(previous);
}

/** Writes the summary of the points from `first` to `last`, some of which may have summaries themselves. */
function summarize(
  { times, values, histograms, summaries }: Points,
  first: number,
  last: number,
  resolutionMs: number,
  out: Float64Array,
  at: number,
): void {
  let count = 0;
  let sum = 0;
  let lost = 0;
  let resets = 0;
  let min = Number.NaN;
  let max = Number.NaN;
  for (let i = first; i <= last; i++) {
    const value = values[i] as number;
    const samples = summaryAt(summaries, i, Summary.Count);
    const isPlain = samples === 0;
    const added = isPlain ? value : summaryAt(summaries, i, Summary.Sum);
    const low = isPlain ? value : summaryAt(summaries, i, Summary.Min);
    const high = isPlain ? value : summaryAt(summaries, i, Summary.Max);
    count += isPlain ? 1 : samples;
    // Neumaier's compensated sum.
    const next = sum + added;
    if (Number.isFinite(next))
      lost += Math.abs(sum) >= Math.abs(added) ? sum - next + added : added - next + sum;
    sum = next;
    // NaN loses to everything, as in min_over_time and max_over_time.
    if (low < min || Number.isNaN(min)) min = low;
    if (high > max || Number.isNaN(max)) max = high;
    if (!isPlain) resets += summaryAt(summaries, i, Summary.Resets);
    else if (value < (values[i - 1] as number)) resets += values[i - 1] as number;
  }
  out[at + Summary.Count] = count;
  out[at + Summary.SpanMs] = (times[last] as number) - (times[first - 1] as number);
  out[at + Summary.ResolutionMs] = resolutionMs;
  if (histograms?.has(last)) return;
  out[at + Summary.Sum] = asDecimal(sum + lost, 1);
  out[at + Summary.Min] = min;
  out[at + Summary.Max] = max;
  out[at + Summary.Resets] = asDecimal(resets, count);
}

/** A sum of decimals without its rounding errors, which would not compress. Any other number is returned unchanged. */
function asDecimal(sum: number, roundings: number): number {
  const tolerance = Math.abs(sum) * Number.EPSILON * 2 * roundings;
  for (let power = 1; Math.abs(sum) * power < 2 ** 42 && power <= 1e12; power *= 10) {
    const decimal = Math.round(sum * power) / power;
    if (Math.abs(decimal - sum) <= tolerance) return decimal;
  }
  return sum;
}
