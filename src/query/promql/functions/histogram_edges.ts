/**
 * rate, increase and delta of histograms in anchored and smoothed windows: as extended.ts has it for floats, the
 * difference of the window's edges, resets strictly inside added back.
 */
import type { HistogramRow } from '../../../lib/model/index.ts';
import { firstEdge, lastEdge } from '../eval/extended.ts';
import { combined, interpolateHistograms } from '../eval/histogram_interpolation.ts';
import type { HistogramWindow } from '../eval/mixed_windows.ts';
import type { SeriesNotes } from '../eval/notes.ts';
import type { Extension } from '../eval/windows.ts';

interface Edges {
  /** Indexes of the first and the last histogram that count. */
  readonly first: number;
  readonly last: number;
  readonly left: HistogramRow;
  readonly right: HistogramRow;
}

/** Undefined when nothing is inside, or, with a note, when kinds of buckets are mixed. The window must not be empty. */
export function histogramEdgeDifference(
  window: HistogramWindow,
  extension: Extension,
  isCounter: boolean,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const edges = edgesOf(window, extension, isCounter, notes);
  if (edges === undefined) return undefined;
  const { left, right } = edges;
  if (!isCounter && (!left.isGauge || !right.isGauge)) notes.notGauge();
  let result = combined(right, left, -1, notes);
  if (isCounter) {
    const correction = resetCorrection(window, edges, extension, notes);
    if (correction !== undefined) result = combined(result, correction, 1, notes);
  }
  return result;
}

function edgesOf(
  window: HistogramWindow,
  extension: Extension,
  isCounter: boolean,
  notes: SeriesNotes,
): Edges | undefined {
  const { timestamps, from, startMs, endMs } = window;
  const smoothed = extension === 'smoothed';
  const first = firstEdge(window);
  const last = lastEdge(window, smoothed);
  if ((timestamps[last] as number) <= startMs) return undefined;
  if (smoothed && (timestamps[first] as number) > endMs) return undefined;
  if (!isUsable(window, first, last, isCounter, notes)) return undefined;
  const between = (index: number, atMs: number): HistogramRow =>
    interpolateHistograms(
      { histogram: window.at(index), atMs: timestamps[index] as number },
      { histogram: window.at(index + 1), atMs: timestamps[index + 1] as number },
      atMs,
      isCounter,
      notes,
    );
  const interpolatesLeft = smoothed && (timestamps[first] as number) < startMs;
  const interpolatesRight = smoothed && last > from && (timestamps[last] as number) > endMs;
  return {
    first,
    last,
    left: interpolatesLeft ? between(first, startMs) : window.at(first),
    right: interpolatesRight ? between(last - 1, endMs) : window.at(last),
  };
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

/** What the counter had reached before each reset between the edges; undefined when there was none. */
function resetCorrection(
  window: HistogramWindow,
  { first, last, left, right }: Edges,
  extension: Extension,
  notes: SeriesNotes,
): HistogramRow | undefined {
  let at = first + 1;
  let previous = left;
  const interpolated = extension === 'smoothed' && (window.timestamps[first] as number) < window.startMs;
  if (interpolated && window.column.isReset(first + 1)) {
    // The left edge lies behind that reset already.
    previous = window.at(first + 1);
    at++;
  }
  // The last histogram is, or is behind, the right edge, which is looked at by itself.
  if (at > last) return undefined;
  let correction: HistogramRow | undefined;
  const addBack = (histogram: HistogramRow): void => {
    correction = correction === undefined ? histogram : combined(correction, histogram, 1, notes);
  };
  for (; at < last; at++) {
    if (window.at(at).detectReset(previous)) addBack(previous);
    previous = window.at(at);
  }
  if (right.detectReset(previous)) addBack(previous);
  return correction;
}
