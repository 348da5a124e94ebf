/** Failures after which a query is planned again with less pushdown. */

import { isMemoryError, SeriesApartError } from '../../lib/promql/index.ts';
import { type DistributedPlan, hasInnerAggregation, QueryError } from '../promql/index.ts';

export class PushdownRefusedError extends QueryError {
  override readonly name = 'PushdownRefusedError';
  readonly pushdown: 'broadcast' | 'nest';

  constructor(pushdown: 'broadcast' | 'nest') {
    super('internal', 'a part of the query has to be evaluated at the coordinator');
    this.pushdown = pushdown;
  }
}

export function throwForPlan(error: unknown, { fragments }: DistributedPlan): never {
  // An inner aggregation needs its shard at once. Pushed down alone, it reads the shard in batches.
  const mayBeOfNesting = error instanceof SeriesApartError || isMemoryError(error);
  if (mayBeOfNesting && fragments.some(({ expr, sides }) => sides === undefined && hasInnerAggregation(expr)))
    throw new PushdownRefusedError('nest');
  // Which series a matching error names depends on all of them, so a node's error is not the query's.
  const isOfData = error instanceof QueryError && error.errorType === 'execution';
  throw isOfData && fragments.some(({ sides }) => sides !== undefined)
    ? new PushdownRefusedError('broadcast')
    : error;
}
