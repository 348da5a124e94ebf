/**
 * Merges series that several nodes sent for one shard. Samples form a grow-only set, so the merge is a union; for
 * equal timestamps the first node's value wins. Values are copied as bits.
 */

import { floatColumn } from '../../formats/series/index.ts';
import { assert, atOnce, endsStep, type Steps } from '../../lib/base/index.ts';
import {
  type Lookups,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
  sortByLabels,
  unitePoints,
} from '../../lib/model/index.ts';

const isPlain = (series: SeriesColumns): boolean =>
  (series.histograms ?? series.startTimes ?? series.summaries) === undefined;

const precedes = (a: SeriesColumns, b: SeriesColumns): boolean =>
  (a.timestamps[a.timestamps.length - 1] as number) < (b.timestamps[0] as number);

function joinedColumn(earlier: Float64Array, later: Float64Array): Float64Array {
  const column = floatColumn(earlier.length + later.length);
  column.set(earlier);
  column.set(later, earlier.length);
  return column;
}

/** The usual case for a series that has moved to another shard. */
function concatenated(earlier: SeriesColumns, later: SeriesColumns, newestAt?: Lookups): SeriesColumns {
  if (newestAt !== undefined && (later.timestamps[0] as number) <= newestAt.firstMs) return later;
  return {
    labels: earlier.labels,
    timestamps: joinedColumn(earlier.timestamps, later.timestamps),
    values: joinedColumn(earlier.values, later.values),
  };
}

/** Merges two columns of one series into one, ascending in time without repeats. */
function mergeColumns(a: SeriesColumns, b: SeriesColumns, newestAt?: Lookups): SeriesColumns {
  assert(
    (a.folds ?? b.folds ?? a.foldedHistograms ?? b.foldedHistograms) === undefined,
    'a series that is merged has not been folded',
  );
  if (isPlain(a) && isPlain(b)) {
    if (precedes(a, b)) return concatenated(a, b, newestAt);
    if (precedes(b, a)) return concatenated(b, a, newestAt);
  }
  return seriesOfPoints(a.labels, unitePoints(pointsOf(a), pointsOf(b)));
}

/** One entry per label set, sorted by labels, as each of the lists is. `newestAt` is as in SelectRequest. */
export function* mergeSeries(
  lists: readonly (readonly SeriesColumns[])[],
  newestAt?: Lookups,
): Steps<readonly SeriesColumns[]> {
  const filled = lists.filter((list) => list.length > 0);
  const [only = []] = filled;
  return filled.length <= 1 ? only : yield* sortAndJoin(([] as SeriesColumns[]).concat(...filled), newestAt);
}

/** One entry per label set, sorted by labels. May reorder `series`. */
export function* sortAndJoin(series: SeriesColumns[], newestAt?: Lookups): Steps<readonly SeriesColumns[]> {
  let hasRepeats = false;
  const sorted = yield* sortByLabels(
    series,
    ({ labels }) => labels,
    () => {
      hasRepeats = true;
    },
  );
  return hasRepeats ? yield* joinInSteps(sorted, newestAt) : sorted;
}

/** Merges equal label sets in series sorted by labels. Returns the same array if there are no duplicates. */
export function joinRepeated(sorted: readonly SeriesColumns[]): readonly SeriesColumns[] {
  return atOnce(joinInSteps(sorted));
}

function* joinInSteps(sorted: readonly SeriesColumns[], newestAt?: Lookups): Steps<readonly SeriesColumns[]> {
  const joined: SeriesColumns[] = [];
  for (let at = 0; at < sorted.length; at++) {
    const last = joined.at(-1);
    const series = sorted[at] as SeriesColumns;
    if (last?.labels.equals(series.labels) === true)
      joined[joined.length - 1] = mergeColumns(last, series, newestAt);
    else joined.push(series);
    if (endsStep(at)) yield;
  }
  return joined.length === sorted.length ? sorted : joined;
}
