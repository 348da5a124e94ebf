/**
 * rate, increase, delta, irate and idelta of windows with histograms, or with start times, which show resets that values
 * hide and since when the first sample counts.
 */
import { CounterResetHint, HistogramRow, RowBuilder } from '../../../lib/model/index.ts';
import { combined } from '../eval/histogram_interpolation.ts';
import type { HistogramWindow, MixedKernel, MixedWindow } from '../eval/mixed_windows.ts';
import type { SeriesNotes } from '../eval/notes.ts';
import type { Window } from '../eval/windows.ts';
import {
  betweenEdges,
  extrapolation,
  extrapolationBetween,
  extrapolationFromStart,
  ofLastTwo,
} from './extrapolation.ts';
import { histogramChange } from './histogram_change.ts';
import { histogramEdgeDifference } from './histogram_edges.ts';
import { noteOverlap, startsAnew } from './start_times.ts';

const builder = new RowBuilder();
const earlier = new HistogramRow();
const later = new HistogramRow();

/** Windows of histograms, or of floats with start times. */
export function extrapolatedMixed(isCounter: boolean, isRate: boolean): MixedKernel {
  return (window, _args, notes) => {
    const { floats, histograms } = window;
    if (floats.count > 0 && histograms.count > 0) return void notes.mixedTypes();
    if (histograms.count > 0) return histogramRate(window, isCounter, isRate, notes);
    const starts = isCounter ? window.floatStarts : undefined;
    if (floats.extension !== undefined) {
      return betweenEdges(floats, floats.extension, isCounter, isRate, starts) ? floats.result : undefined;
    }
    return floatRate(floats, starts, isCounter, isRate, notes);
  };
}

function floatRate(
  window: Window,
  starts: Float64Array | undefined,
  isCounter: boolean,
  isRate: boolean,
  notes: SeriesNotes,
): number | undefined {
  const { timestamps, values, from, to } = window;
  const first = values[from] as number;
  let change = (values[to - 1] as number) - first;
  if (isCounter) {
    noteOverlap(starts, timestamps, from, to, notes);
    for (let i = from + 1; i < to; i++) {
      const previous = values[i - 1] as number;
      if ((values[i] as number) < previous || startsAnew(starts, timestamps, i)) change += previous;
    }
  }
  const startTimeMs = startInside(window, starts);
  if (startTimeMs !== undefined) {
    return (change + first) * extrapolationFromStart(window, timestamps, from, to, startTimeMs, isRate);
  }
  if (to - from < 2) return undefined;
  const share = isCounter && change > 0 && first >= 0 ? first / change : undefined;
  return change * extrapolation(window, timestamps, from, to, share, isRate);
}

function histogramRate(
  { histograms: window, histogramStarts }: MixedWindow,
  isCounter: boolean,
  isRate: boolean,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const { timestamps, from, to, extension } = window;
  const starts = isCounter ? histogramStarts : undefined;
  if (extension !== undefined) {
    const difference = histogramEdgeDifference(window, extension, isCounter, starts, notes);
    if (difference === undefined) return undefined;
    builder.copy(difference);
    builder.compact(CounterResetHint.Gauge);
    return isRate ? builder.divide((window.endMs - window.startMs) / 1000) : builder.row;
  }
  const first = window.column.row(from, earlier);
  let change: HistogramRow | undefined;
  if (to - from > 1) {
    change = histogramChange(window, starts, isCounter, notes, builder);
    if (change === undefined) return undefined;
  }
  const startTimeMs = startInside(window, starts);
  if (startTimeMs !== undefined) {
    const whole = change === undefined ? builder.copy(first) : withFirst(change, first, notes);
    return whole && builder.scale(extrapolationFromStart(window, timestamps, from, to, startTimeMs, isRate));
  }
  if (change === undefined) return undefined;
  const share = isCounter && change.count > 0 && first.count >= 0 ? first.count / change.count : undefined;
  const firstMs = timestamps[from] as number;
  const lastMs = timestamps[to - 1] as number;
  return builder.scale(extrapolationBetween(window, firstMs, lastMs, window.sampleCount, share, isRate));
}

function withFirst(change: HistogramRow, first: HistogramRow, notes: SeriesNotes): HistogramRow | undefined {
  if (change.layout.usesCustomBuckets !== first.layout.usesCustomBuckets) return void notes.mixedSchemas();
  return builder.copy(combined(change, first, 1, notes));
}

/** When the first sample started to count, if that is known and inside the window. */
function startInside(
  { timestamps, from, startMs }: Window,
  starts: Float64Array | undefined,
): number | undefined {
  const start = starts?.[from] ?? 0;
  return start !== 0 && start > startMs && start < (timestamps[from] as number) ? start : undefined;
}

/** The last two samples, whether floats or histograms. */
export function ofLastTwoMixed(isRate: boolean): MixedKernel {
  return ({ floats, histograms, floatStarts, histogramStarts }, _args, notes) => {
    if (floats.count + histograms.count < 2) return undefined;
    const lastFloatMs = (back: number): number =>
      floats.count < back ? Number.NEGATIVE_INFINITY : (floats.timestamps[floats.to - back] as number);
    const lastHistogramMs = (back: number): number =>
      histograms.count < back
        ? Number.NEGATIVE_INFINITY
        : (histograms.timestamps[histograms.to - back] as number);
    if (lastFloatMs(2) > lastHistogramMs(1)) {
      const anew = isRate && startsAnew(floatStarts, floats.timestamps, floats.to - 1);
      if (!anew) return ofLastTwo(isRate)(floats, noArgs) ? floats.result : undefined;
      return (floats.values[floats.to - 1] as number) / ((lastFloatMs(1) - lastFloatMs(2)) / 1000);
    }
    if (lastHistogramMs(2) <= lastFloatMs(1)) return void notes.mixedTypes();
    return lastTwoHistograms(histograms, histogramStarts, isRate, notes);
  };
}

const noArgs = new Float64Array(0);

function lastTwoHistograms(
  window: HistogramWindow,
  starts: Float64Array | undefined,
  isRate: boolean,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const { column, timestamps } = window;
  const at = window.to - 1;
  const last = column.row(at, later);
  const previous = column.row(at - 1, earlier);
  if (isRate && (last.isGauge || previous.isGauge)) notes.notCounter();
  if (!isRate && !(last.isGauge && previous.isGauge)) notes.notGauge();
  if (isRate && (startsAnew(starts, timestamps, at) || column.isReset(at))) builder.copy(last);
  else if (last.layout.alignsWith(previous.layout)) builder.combine(last, previous, -1);
  else if (last.layout.usesCustomBuckets !== previous.layout.usesCustomBuckets)
    return void notes.mixedSchemas();
  else builder.copy(combined(last, previous, -1, notes));
  const change = builder.compact(CounterResetHint.Gauge);
  return isRate
    ? builder.divide(((timestamps[at] as number) - (timestamps[at - 1] as number)) / 1000)
    : change;
}
