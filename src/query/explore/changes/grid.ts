/** The steps at which metrics are read: the baseline, and then the range. */
import type { Range } from '../types.ts';
import { baselineSteps, baselineValuesMin } from './baseline.ts';
import { rangeSteps } from './score.ts';

const shortStepMs = 15_000;

export interface Grid extends Range {
  readonly rangeStartMs: number;
}

export const stepsOf = ({ startMs, endMs, stepMs }: Range): number => (endMs - startMs) / stepMs + 1;

export const timeOf = ({ startMs, stepMs }: Range, step: number): number => startMs + step * stepMs;

/**
 * `firstMs` is when the series began, if that was recently. The steps then get shorter. If too little precedes the range,
 * it starts in the middle of the series' life.
 */
export function gridOf(
  { startMs, endMs }: Pick<Range, 'startMs' | 'endMs'>,
  intervalMs: number,
  firstMs: number = Number.NEGATIVE_INFINITY,
): Grid {
  const neededMs = Math.max((endMs - startMs) / 4, (baselineValuesMin + 1) * intervalMs);
  const middleMs = endMs - 1000 * Math.max(1, Math.floor((endMs - firstMs) / 2000));
  const rangeStartMs = startMs - firstMs >= neededMs ? startMs : Math.max(startMs, middleMs);
  const shorterMs = Math.min(endMs - rangeStartMs, rangeStartMs - firstMs);
  const fineMs = shorterMs / rangeSteps;
  // A short range gets fewer steps, or an earlier incident of a few minutes would fill most of the baseline.
  const wantedMs = Number.isFinite(firstMs) ? fineMs : Math.max(fineMs, Math.min(shortStepMs, 3 * fineMs));
  const stepMs = Math.max(intervalMs, 1000 * Math.ceil(wantedMs / 1000));
  const steps = baselineSteps + Math.ceil((endMs - rangeStartMs) / stepMs);
  return { startMs: endMs - (steps - 1) * stepMs, endMs, stepMs, instant: false, rangeStartMs };
}
