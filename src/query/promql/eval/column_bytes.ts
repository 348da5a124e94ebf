/** Estimates of the memory that evaluated series take. */
import { seriesObjectBytes } from '../../../formats/series/index.ts';
import type { StepSeries } from '../types.ts';

/** A value at a step, and the byte that marks it present. */
export const cellBytes = 9;

export function columnBytes({ present, histograms }: StepSeries): number {
  return seriesObjectBytes + present.length * cellBytes + (histograms?.bytes ?? 0);
}

export function vectorBytes(series: readonly StepSeries[]): number {
  let bytes = 0;
  for (const one of series) bytes += columnBytes(one);
  return bytes;
}
