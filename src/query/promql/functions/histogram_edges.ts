/**
 * rate, increase and delta of histograms in anchored and smoothed windows: as extended.ts has it for floats, the
 * difference of the window's edges, resets strictly inside added back.
 */
import { CounterResetHint, type HistogramRow, RowBuilder } from '../../../lib/model/index.ts';
import { type Edge, edgesOf, isBeforeSeries, restartsAt, timeOf } from '../eval/extended.ts';
import { combined, type HistogramSample, interpolateHistograms } from '../eval/histogram_interpolation.ts';
import type { HistogramWindow } from '../eval/mixed_windows.ts';
import type { SeriesNotes } from '../eval/notes.ts';
import type { Extension } from '../eval/windows.ts';

/** Undefined when nothing is inside, or, with a note, when kinds of buckets are mixed. The window must not be empty. */
export function histogramEdgeDifference(
  window: HistogramWindow,
  extension: Extension,
  isCounter: boolean,
  starts: Float64Array | undefined,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const edges = edgesOf(window, extension, starts);
  if (edges === undefined || isBeforeSeries(window, edges)) return undefined;
  if (!isUsable(window, edges.first, edges.last, isCounter, notes)) return undefined;
  const left = histogramAt(edges.left, window, starts, isCounter, notes);
  const right = histogramAt(edges.right, window, starts, isCounter, notes);
  if (!isCounter && (!left.isGauge || !right.isGauge)) notes.notGauge();
  const difference = combined(right, left, -1, notes);
  if (!isCounter) return difference;
  const { first, last, insideFrom, insideTo } = edges;
  // An edge that is made from a sample is not compared with it, since the sample's hint may tell of a reset before it.
  const leftIsOfNext = edges.left.isInterpolated || insideFrom === first;
  const rightIsOfLast = insideTo > last;
  let correction: HistogramRow | undefined;
  for (let i = insideFrom, previous = left; i <= insideTo; i++) {
    const histogram = i < insideTo ? window.at(i) : right;
    const isCompared = !(i === insideFrom && leftIsOfNext) && !(i === insideTo && rightIsOfLast);
    if (restartsAt(i, edges, window, starts) || (isCompared && histogram.detectReset(previous)))
      correction = correction === undefined ? previous : combined(correction, previous, 1, notes);
    previous = histogram;
  }
  return correction === undefined ? difference : combined(difference, correction, 1, notes);
}

function histogramAt(
  edge: Edge,
  window: HistogramWindow,
  starts: Float64Array | undefined,
  isCounter: boolean,
  notes: SeriesNotes,
): HistogramRow {
  const pointAt = (side: 'before' | 'after'): HistogramSample => ({
    histogram:
      edge.zero === side
        ? new RowBuilder().begin(window.at(edge.after).layout, CounterResetHint.Unknown)
        : window.at(edge[side]),
    atMs: timeOf(edge, side, window, starts),
  });
  const before = pointAt('before');
  return edge.isInterpolated
    ? interpolateHistograms(before, pointAt('after'), edge.atMs, isCounter, notes)
    : before.histogram;
}

function isUsable(
  window: HistogramWindow,
  first: number,
  last: number,
  isCounter: boolean,
  notes: SeriesNotes,
): boolean {
  const custom = window.at(first).layout.usesCustomBuckets;
  for (let i = first; i <= last; i++) {
    const histogram = window.at(i);
    if (histogram.layout.usesCustomBuckets !== custom) {
      notes.mixedSchemas();
      return false;
    }
    if (isCounter && histogram.isGauge) notes.notCounter();
  }
  return true;
}
