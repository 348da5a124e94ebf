/** Access to a selector's fetched series, and removal of their staleness markers. */
import {
  isStaleAt,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
  seriesWithin,
} from '../../../lib/model/index.ts';
import { ExecutionError, type VectorSelector } from '../../../lib/promql/index.ts';
import type { Evaluator } from './context.ts';

/** The fetched series of a selector. */
export function seriesOf(node: VectorSelector, evaluator: Evaluator): readonly SeriesColumns[] {
  const columns = evaluator.context.data.get(node);
  if (columns === undefined) throw new ExecutionError('the data of a selector was not fetched');
  return columns;
}

/** The series without its staleness markers; itself when it has none. */
export function withoutStale(columns: SeriesColumns): SeriesColumns {
  const { values, histograms } = columns;
  if (histograms === undefined && !hasNaN(values)) return columns;
  const { length } = values;
  let first = 0;
  while (first < length && !isStaleAt(columns, first)) first++;
  if (first === length) return columns;
  // A series that has ended needs no copy.
  if (first === length - 1)
    return seriesWithin(columns, Number.NEGATIVE_INFINITY, (columns.timestamps[first] as number) - 1);
  const kept: number[] = [];
  for (let i = 0; i < length; i++) if (!isStaleAt(columns, i)) kept.push(i);
  return seriesOfPoints(columns.labels, pickPoints(pointsOf(columns), kept));
}

/**
 * `!(value >= leastNumber)` tests for NaN. Calling Number.isNaN for each value allocates until V8 has fully
 * optimized the caller.
 */
export const leastNumber: number = Number.NEGATIVE_INFINITY;

/** Loops over samples read `length` once: V8's middle tier calls a builtin for it each time. */
export function hasNaN(values: Float64Array): boolean {
  const { length } = values;
  const least = leastNumber;
  for (let i = 0; i < length; i++) if (!((values[i] as number) >= least)) return true;
  return false;
}
