/** Failures after which a query is planned again with less pushdown. */

import { isMemoryError, SeriesApartError } from '../../lib/promql/index.ts';
import { type DistributedPlan, type Expr, hasInnerAggregation, QueryError } from '../promql/index.ts';

export class PushdownRefusedError extends QueryError {
  override readonly name = 'PushdownRefusedError';
  readonly pushdown: 'broadcast' | 'nest' | 'checkJoins';

  constructor(pushdown: PushdownRefusedError['pushdown']) {
    super('internal', 'a part of the query has to be evaluated at the coordinator');
    this.pushdown = pushdown;
  }
}

export function throwForPlan(error: unknown, { fragments, hasCheckedJoins }: DistributedPlan): never {
  // An inner aggregation needs its shard at once. Pushed down alone, it reads the shard in batches.
  const mayBeOfNesting = error instanceof SeriesApartError || isMemoryError(error);
  // Which series a matching error names depends on all of them, so a node's error is not the query's.
  const isOfData = error instanceof QueryError && error.errorType === 'execution';
  if (hasCheckedJoins && (mayBeOfNesting || isOfData)) throw new PushdownRefusedError('checkJoins');
  if (mayBeOfNesting && fragments.some(({ expr, sides }) => sides === undefined && hasInnerAggregation(expr)))
    throw new PushdownRefusedError('nest');
  throw isOfData && fragments.some(({ sides }) => sides !== undefined)
    ? new PushdownRefusedError('broadcast')
    : error;
}

const rememberedMs = 10 * 60_000;
const refusedAtMs = new WeakMap<Expr, number>();

/** A rule or a dashboard whose checked joins were refused would otherwise be evaluated twice each time. */
export const refusedJoins = {
  has: (query: Expr, nowMs: number): boolean =>
    nowMs - (refusedAtMs.get(query) ?? Number.NEGATIVE_INFINITY) < rememberedMs,
  add: (query: Expr, nowMs: number): void => void refusedAtMs.set(query, nowMs),
};
