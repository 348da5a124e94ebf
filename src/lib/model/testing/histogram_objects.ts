/** The arithmetic of rows, for tests that describe their histograms as objects. */
import type { FloatHistogram } from '../histogram/float_histogram.ts';
import { type HistogramRow, RowBuilder } from '../histogram/row.ts';

export const rowOf = (histogram: FloatHistogram): HistogramRow => new RowBuilder().load(histogram);

export const plus = (a: FloatHistogram, b: FloatHistogram): FloatHistogram =>
  rowOf(a).plus(rowOf(b)).toHistogram();

export const minus = (a: FloatHistogram, b: FloatHistogram): FloatHistogram =>
  rowOf(a).plus(rowOf(b), -1).toHistogram();

export const areEqual = (a: FloatHistogram, b: FloatHistogram): boolean => rowOf(a).equals(rowOf(b));

export const isResetSince = (current: FloatHistogram, previous: FloatHistogram): boolean =>
  rowOf(current).detectReset(rowOf(previous));
