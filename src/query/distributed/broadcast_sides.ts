/**
 * The coordinator's part in a pushed-down join: it evaluates the sides to broadcast. If a side is too large or the join fails, the
 * query runs again without broadcasting, so its errors are those of evaluation in one place.
 */
import {
  type DistributedPlan,
  type Expr,
  encodeSide,
  type Fragment,
  type PartialAggregate,
  QueryError,
  type QueryResult,
  withSideStats,
} from '../promql/index.ts';

export class BroadcastRefusedError extends QueryError {
  override readonly name = 'BroadcastRefusedError';
  constructor() {
    super('internal', 'a join has to be evaluated at the coordinator');
  }
}

/** Runs `fetch` with the encoded sides of the fragment, if it has any. */
export async function withBroadcastSides(
  fragment: Fragment,
  evaluate: (side: Expr) => Promise<QueryResult>,
  fetch: (sides: Uint8Array[]) => Promise<PartialAggregate>,
): Promise<PartialAggregate> {
  if (fragment.sides === undefined) return fetch([]);
  const results = await Promise.all(fragment.sides.map(evaluate));
  const sides = results.map(({ value, warnings, infos }) => {
    // Annotations would lose their place among those of the whole query.
    const side = warnings.length + infos.length === 0 ? encodeSide(value, fragment) : undefined;
    if (side === undefined) throw new BroadcastRefusedError();
    return side;
  });
  return results.reduce((partial, { stats }) => withSideStats(partial, stats.samples), await fetch(sides));
}

/** Which series a matching error names depends on all of them, so a node's error is not the query's. */
export function throwForPlan(error: unknown, { fragments }: DistributedPlan): never {
  const isOfData = error instanceof QueryError && error.errorType === 'execution';
  throw isOfData && fragments.some(({ sides }) => sides !== undefined) ? new BroadcastRefusedError() : error;
}
