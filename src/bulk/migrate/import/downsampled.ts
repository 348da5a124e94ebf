/**
 * Turns the windows of Thanos' downsampled blocks into points with summaries (src/lib/model/samples/summaries.ts). A point's value should be
 * its last sample, which Thanos does not keep. For a counter it follows from the aggregates. For other series the point has the
 * window's average, which is what Thanos returns.
 */

import type { AggregateChunk, AggregateWindow, TimeRange } from '../../../formats/prometheus_files/index.ts';
import {
  CounterResetHint,
  type FloatHistogram,
  HistogramColumn,
  type Labels,
  lowerBound,
  RowBuilder,
  type SeriesColumns,
  Summary,
  seriesOfPoints,
  sliceSummaries,
  summaryFields,
} from '../../../lib/model/index.ts';

export interface Point {
  readonly timeMs: number;
  readonly resolutionMs: number;
  readonly value: number;
  readonly histogram?: FloatHistogram;
  /** 1 for a point without a summary. */
  readonly count: number;
  readonly summary?: {
    readonly sum: number;
    readonly min: number;
    readonly max: number;
    readonly resets: number;
  };
}

/** The relative rounding error that Thanos' running total gathers within a window. */
const totalError = 1e-12;
/** A later replica replaces a window if it has this many times as many samples there. */
const fullerMin = 1.5;

/** What precedes a window in its chunk. */
interface Previous {
  readonly value: number;
  readonly total: number;
}

export function chunkPoints({ windows, first, last }: AggregateChunk, resolutionMs: number): Point[] {
  const points: Point[] = [];
  let previous: Previous | undefined = first && { value: first.value, total: first.value };
  // As a point of its own, the first sample shows where the series starts, and a reset between two chunks.
  if (first !== undefined) points.push({ ...first, resolutionMs, count: 1 });
  for (const [at, whole] of windows.entries()) {
    const window =
      at === 0 && first !== undefined
        ? { ...whole, count: whole.count - 1, sum: whole.sum - first.value }
        : whole;
    const { timeMs, count, sum, min, max, total, histograms } = window;
    if (count === 0) continue;
    if (histograms !== undefined) {
      const isGauge = histograms.total.counterResetHint === CounterResetHint.Gauge;
      const histogram = isGauge ? meanOf(histograms.sum, count) : histograms.total;
      points.push({ timeMs, resolutionMs, value: 0, histogram, count });
      continue;
    }
    const value =
      (at === windows.length - 1 ? last : undefined) ?? lastValueOf(window, previous, windows[at + 1]);
    const resets = previous === undefined ? 0 : total - previous.total - (value - previous.value);
    const hasResets = Math.abs(resets) > errorOf(window);
    points.push({
      timeMs,
      resolutionMs,
      value,
      count,
      summary: { sum, min, max, resets: hasResets ? resets : 0 },
    });
    previous = { value, total };
  }
  return points;
}

function errorOf({ total, max }: AggregateWindow): number {
  return totalError * Math.max(Math.abs(total), Math.abs(max));
}

function lastValueOf(
  window: AggregateWindow,
  previous: Previous | undefined,
  next: AggregateWindow | undefined,
): number {
  const { count, sum, min, max, total } = window;
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= errorOf(next ?? window);
  const onlyRose =
    previous !== undefined && previous.value <= min && isNear(previous.value + total - previous.total, max);
  if (min === max || onlyRose) return max;
  // If the series only rose in the next window, its increase there leads back to this value.
  const derived = count === 1 ? sum : (next?.max ?? Number.NaN) - ((next?.total ?? 0) - total);
  const value = [min, max].find((extreme) => isNear(derived, extreme)) ?? derived;
  return count === 1 || (value >= min && value <= Math.min(max, next?.min as number)) ? value : sum / count;
}

/**
 * `candidates` are the points of each block that has the series, in the order of preference. Each window is taken from one of
 * them, so replicas and overlapping blocks fill each other's gaps. Undefined if there is no point in `range`.
 */
export function downsampledColumns(
  labels: Labels,
  candidates: readonly (readonly Point[])[],
  range: TimeRange,
  rawTimes: Float64Array,
): SeriesColumns | undefined {
  const all = finestPoints(candidates, rawTimes);
  const from = all.findIndex(({ timeMs }) => timeMs >= range.minMs);
  const points = all.filter(({ timeMs }) => timeMs >= range.minMs && timeMs <= range.maxMs);
  if (points.length === 0) return undefined;
  const summaries = new Float64Array(points.length * summaryFields);
  for (const [at, point] of points.entries()) {
    const { timeMs, resolutionMs, count, summary } = point;
    if (count < 2) continue;
    const startMs = startOf(point);
    // A summary hides every sample within its span.
    const rawMs = rawTimes[lowerBound(rawTimes, 0, rawTimes.length, timeMs) - 1] ?? -Infinity;
    const previousMs = Math.max(rawMs, all[from + at - 1]?.timeMs ?? -Infinity);
    const row = summaries.subarray(at * summaryFields);
    row[Summary.Count] = count;
    row[Summary.SpanMs] = timeMs - (previousMs >= startMs - resolutionMs ? previousMs : startMs - 1);
    row[Summary.ResolutionMs] = resolutionMs;
    if (summary === undefined) continue;
    row[Summary.Sum] = summary.sum;
    row[Summary.Min] = summary.min;
    row[Summary.Max] = summary.max;
    row[Summary.Resets] = summary.resets;
  }
  return seriesOfPoints(labels, {
    times: Float64Array.from(points, ({ timeMs }) => timeMs),
    values: Float64Array.from(points, ({ value }) => value),
    histograms: points.some(({ histogram }) => histogram)
      ? HistogramColumn.of(points.map(({ histogram }) => histogram ?? null))
      : undefined,
    summaries: sliceSummaries(summaries, 0, points.length),
  });
}

function startOf({ timeMs, resolutionMs }: Pick<Point, 'timeMs' | 'resolutionMs'>): number {
  return Math.floor(timeMs / resolutionMs) * resolutionMs;
}

/** Ascending in time, without the windows in which the series has raw samples or finer points. */
function finestPoints(candidates: readonly (readonly Point[])[], rawTimes: Float64Array): Point[] {
  const byResolution = Map.groupBy(candidates, (points) => points[0]?.resolutionMs ?? 0);
  let taken: Point[] = [];
  for (const [resolutionMs, own] of [...byResolution].sort(([a], [b]) => a - b)) {
    const times = [...rawTimes, ...taken.map(({ timeMs }) => timeMs)];
    const finer = new Set(times.map((timeMs) => startOf({ timeMs, resolutionMs })));
    taken = taken.concat(chosenPoints(own).filter((point) => !finer.has(startOf(point))));
  }
  return taken.sort((a, b) => a.timeMs - b.timeMs);
}

/** Merges candidates that have the same resolution. The result is ascending in time and has no duplicates. */
function chosenPoints(candidates: readonly (readonly Point[])[]): Point[] {
  const samplesOf = (points: readonly Point[]): number => points.reduce((sum, { count }) => sum + count, 0);
  const byWindow = new Map<number, readonly Point[]>();
  for (const points of candidates.length > 1 ? candidates : []) {
    for (const [window, own] of Map.groupBy(points, startOf))
      if (samplesOf(own) >= fullerMin * samplesOf(byWindow.get(window) ?? [])) byWindow.set(window, own);
  }
  const sorted = (candidates.length > 1 ? [...byWindow.values()] : candidates)
    .flat()
    .sort((a, b) => a.timeMs - b.timeMs);
  return sorted.filter(({ timeMs }, at) => timeMs !== sorted[at - 1]?.timeMs);
}

function meanOf(sum: FloatHistogram, count: number): FloatHistogram {
  const builder = new RowBuilder();
  builder.load(sum);
  return builder.divide(count).toHistogram();
}
