/**
 * resets and changes over windows with histograms: steps from one sample to the next, whatever kind either is.
 */
import { HistogramRow } from '../../../lib/model/index.ts';
import type { MixedKernel, MixedWindow } from '../eval/mixed_windows.ts';
import type { Window } from '../eval/windows.ts';
import { startsAnew } from './start_times.ts';

/** Whether the step to the sample at `index` from the one before counts, if both are floats or both are histograms. */
type Counts = (window: MixedWindow, index: number) => boolean;

const earlier = new HistogramRow();
const later = new HistogramRow();

/** Counts pairs of neighbours. A float beside a histogram always counts. */
function countPairs(what: 'resets' | 'changes', ofFloats: Counts, ofHistograms: Counts): MixedKernel {
  return (window) => {
    const { floats, histograms } = window;
    if (histograms.folded !== undefined) return histograms.folded[what];
    let [float, histogram] = [floats.from, histograms.from];
    if (floats.extension !== undefined) {
      const first = anchor(window);
      if (first === undefined) return undefined;
      [float, histogram] = first;
    }
    let wasFloat: boolean | undefined;
    let count = 0;
    while (float < floats.to || histogram < histograms.to) {
      const floatMs = float < floats.to ? (floats.timestamps[float] as number) : Number.POSITIVE_INFINITY;
      const isFloat = histogram >= histograms.to || floatMs < (histograms.timestamps[histogram] as number);
      const index = isFloat ? float++ : histogram++;
      if (
        wasFloat !== undefined &&
        (isFloat !== wasFloat || (isFloat ? ofFloats : ofHistograms)(window, index))
      )
        count++;
      wasFloat = isFloat;
    }
    return count;
  };
}

/** The first float and histogram of an anchored window that count: the newest of either kind at the start, and what follows. */
function anchor({ floats, histograms }: MixedWindow): readonly [number, number] | undefined {
  const float = firstAfterStart(floats);
  const histogram = firstAfterStart(histograms);
  if (float === floats.to && histogram === histograms.to) return undefined;
  const floatMs = float > floats.from ? (floats.timestamps[float - 1] as number) : Number.NEGATIVE_INFINITY;
  const histogramMs =
    histogram > histograms.from ? (histograms.timestamps[histogram - 1] as number) : Number.NEGATIVE_INFINITY;
  if (floatMs === histogramMs) return [float, histogram];
  return floatMs > histogramMs ? [float - 1, histogram] : [float, histogram - 1];
}

function firstAfterStart({ timestamps, from, to, startMs }: Window): number {
  let after = from;
  while (after < to && (timestamps[after] as number) <= startMs) after++;
  return after;
}

export const resetsMixed: MixedKernel = countPairs(
  'resets',
  ({ floats: { timestamps, values }, floatStarts }, i) =>
    startsAnew(floatStarts, timestamps, i) || (values[i] as number) < (values[i - 1] as number),
  ({ histograms: { timestamps, column }, histogramStarts }, i) =>
    startsAnew(histogramStarts, timestamps, i) || column.isReset(i),
);

export const changesMixed: MixedKernel = countPairs(
  'changes',
  ({ floats: { values } }, i) => values[i] !== values[i - 1] && !Object.is(values[i], values[i - 1]),
  ({ histograms: { column } }, i) => !column.row(i, later).equals(column.row(i - 1, earlier)),
);
