/**
 * The coordinator's part in a pushed-down join: it evaluates the sides to broadcast. If a side is too large or the join fails, the
 * query runs again without broadcasting, so its errors are those of evaluation in one place.
 */
import { HistogramUse } from '../../lib/promql/index.ts';
import {
  type Expr,
  encodeSide,
  type Fragment,
  type PartialAggregate,
  type QueryResult,
  withSideStats,
} from '../promql/index.ts';
import { PushdownRefusedError } from './refused_pushdown.ts';

/** Runs `fetch` with the encoded sides of the fragment, if it has any. */
export async function withBroadcastSides(
  fragment: Fragment,
  evaluate: (side: Expr) => Promise<QueryResult>,
  fetch: (sides: Uint8Array[]) => Promise<PartialAggregate>,
): Promise<PartialAggregate> {
  if (fragment.sides === undefined) return fetch([]);
  const results = await Promise.all(fragment.sides.map(evaluate));
  // A side is evaluated with its buckets, which selectors below histogram_count and the like do not have.
  const takesHistograms = fragment.histogramUse !== HistogramUse.totals;
  const sides = results.map(({ value, warnings, infos }) => {
    // Annotations would lose their place among those of the whole query.
    const side =
      warnings.length + infos.length === 0 ? encodeSide(value, fragment, takesHistograms) : undefined;
    if (side === undefined) throw new PushdownRefusedError('broadcast');
    return side;
  });
  return results.reduce((partial, { stats }) => withSideStats(partial, stats.samples), await fetch(sides));
}
