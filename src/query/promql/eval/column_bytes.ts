/** Estimates of the memory that evaluated series take. */
import { seriesObjectBytes } from '../../../formats/series/index.ts';
import type { StepSeries } from '../types.ts';
import { histogramSize } from './values.ts';

/** A value at a step, and the byte that marks it present. */
export const cellBytes = 9;
/** The objects of a histogram, without its buckets. */
const histogramObjectBytes = 600;

/** A histogram that several steps share counts at each of them, since the next operator makes a copy per step. */
export function columnBytes({ present, histograms }: StepSeries): number {
  let bytes = seriesObjectBytes + present.length * cellBytes;
  if (histograms === undefined) return bytes;
  for (const histogram of histograms)
    bytes += histogram ? histogramObjectBytes + histogramSize(histogram) * 16 : 8;
  return bytes;
}

export function vectorBytes(series: readonly StepSeries[]): number {
  let bytes = 0;
  for (const one of series) bytes += columnBytes(one);
  return bytes;
}
