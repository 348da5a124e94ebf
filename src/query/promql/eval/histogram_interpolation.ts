/**
 * Histograms between two samples, for smoothed selectors: every count and the sum on a straight line.
 */
import type { HistogramRow } from '../../../lib/model/index.ts';
import type { SeriesNotes } from './notes.ts';

export interface HistogramSample {
  readonly histogram: HistogramRow;
  readonly atMs: number;
}

/** A counter that was reset in between starts at zero. Throws HistogramError for two of different kinds. */
export function interpolateHistograms(
  before: HistogramSample,
  after: HistogramSample,
  atMs: number,
  isCounter: boolean,
  notes: SeriesNotes,
): HistogramRow {
  if (atMs === before.atMs) return before.histogram;
  if (atMs === after.atMs) return after.histogram;
  const fraction = (atMs - before.atMs) / (after.atMs - before.atMs);
  if (isCounter && after.histogram.detectReset(before.histogram)) return after.histogram.times(fraction);
  const difference = combined(after.histogram, before.histogram, -1, notes);
  return combined(difference.times(fraction), before.histogram, 1, notes);
}

/** `a + sign * b` in a new row. Contradicting hints are not noted, since the callers handle resets. */
export function combined(a: HistogramRow, b: HistogramRow, sign: 1 | -1, notes: SeriesNotes): HistogramRow {
  if (!a.hasSameBounds(b)) notes.reconciledBounds(sign > 0 ? 'addition' : 'subtraction');
  return a.plus(b, sign);
}
