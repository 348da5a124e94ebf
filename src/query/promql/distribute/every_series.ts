/**
 * Per-series expressions as fragments. Their result is the state of an aggregation that picks every series
 * (limit_ratio with ratio 1), so it is encoded and merged like any other.
 */
import type { AggregateExpr, Expr } from '../../../lib/promql/index.ts';

/** All series of `expr`. */
export function everySeries(expr: Expr): AggregateExpr {
  const { span } = expr;
  const param = { kind: 'number', value: 1, isDuration: false, span } as const;
  return { kind: 'aggregate', op: 'limit_ratio', span, expr, param, grouping: [], without: false };
}

/** The inverse of `everySeries`. Undefined for any other aggregation, including a user's own `limit_ratio`. */
export function seriesOfEvery(expr: AggregateExpr): Expr | undefined {
  const isWrapped = expr.op === 'limit_ratio' && expr.span === expr.expr.span;
  return isWrapped ? expr.expr : undefined;
}
