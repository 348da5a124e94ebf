/**
 * `smoothed` instant selectors of series that have native histograms: the histogram at the step, between the samples
 * around it. Where floats are among those nothing is.
 */
import {
  HistogramColumn,
  HistogramFlag,
  HistogramRow,
  lowerBound,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import type { StepSeries } from '../types.ts';
import type { DownsamplingNotes } from './downsampling_notes.ts';
import { interpolate } from './extended.ts';
import { type Grid, lookupMs, type Shift } from './grid.ts';
import { interpolateHistograms } from './histogram_interpolation.ts';
import type { SeriesNotes } from './notes.ts';

/** The series must have no staleness markers. */
export function smoothMixed(
  columns: SeriesColumns,
  grid: Grid,
  shift: Shift,
  lookbackMs: number,
  notes: SeriesNotes,
  downsampling: DownsamplingNotes,
): StepSeries {
  const { labels, timestamps } = columns;
  const values = new Float64Array(grid.steps);
  const present = new Uint8Array(grid.steps);
  const histograms = new HistogramColumn(grid.steps);
  let from = 0;
  let to = 0;
  for (let step = 0; step < grid.steps; step++) {
    const atMs = lookupMs(grid, shift, step);
    while (to < timestamps.length && (timestamps[to] as number) <= atMs + lookbackMs) to++;
    while (from < to && (timestamps[from] as number) <= atMs - lookbackMs) from++;
    const next = lowerBound(timestamps, from, to, atMs + 1);
    const value = downsampling.continuesTo(columns, next, atMs, lookbackMs)
      ? smoothedAt(columns, next - 1, next + 1, atMs, notes)
      : smoothedAt(columns, from, to, atMs, notes);
    if (value === undefined) continue;
    present[step] = 1;
    if (typeof value === 'number') values[step] = value;
    else histograms.set(step, value);
  }
  return { labels, values, present, histograms };
}

function smoothedAt(
  columns: SeriesColumns,
  from: number,
  to: number,
  atMs: number,
  notes: SeriesNotes,
): number | HistogramRow | undefined {
  const { timestamps, values, histograms } = columns;
  let count = 0;
  let next = to;
  for (let i = from; i < to; i++) {
    if (histograms?.has(i)) count++;
    if (next === to && (timestamps[i] as number) >= atMs) next = i;
  }
  if (count > 0 && count < to - from) return void notes.mixedTypes();
  const isExact = next < to && timestamps[next] === atMs;
  if (from === to || (next === from && !isExact)) return undefined;
  if (count > 0) return smoothedHistogram(columns, next, to, atMs, notes);
  if (isExact) return values[next];
  return next === to ? values[next - 1] : interpolate(columns, next - 1, atMs, false);
}

/** `next` is the first sample at or after the time, `to` when there is none. */
function smoothedHistogram(
  { timestamps, histograms }: SeriesColumns,
  next: number,
  to: number,
  atMs: number,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const after = next < to ? histograms?.row(next, new HistogramRow()) : undefined;
  if (after && timestamps[next] === atMs) return after;
  const before = histograms?.row(next - 1, new HistogramRow());
  if (!before) return undefined;
  if (!after) {
    // Its hint refers to the previous sample, not to the previous step.
    before.flags &= ~HistogramFlag.Hint;
    return before;
  }
  if (before.layout.usesCustomBuckets !== after.layout.usesCustomBuckets) return void notes.mixedSchemas();
  const isCounter = !before.isGauge || !after.isGauge;
  return interpolateHistograms(
    { histogram: before, atMs: timestamps[next - 1] as number },
    { histogram: after, atMs: timestamps[next] as number },
    atMs,
    isCounter,
    notes,
  );
}
