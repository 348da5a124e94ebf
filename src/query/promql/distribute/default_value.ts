/**
 * Aggregations such as `sum(x or vector(0))`. The constant has no labels, so only a series with nothing but a name can suppress it.
 * The shards aggregate `x` and refuse such a series, and the coordinator adds the constant once.
 */
import { type Labels, metadataLabels } from '../../../lib/model/index.ts';
import { type AggregateExpr, unwrapParens } from '../../../lib/promql/index.ts';
import { isConstant, isMatchedByAll } from './pushable.ts';

/** The aggregation over each operand of `or`. Undefined if it has another form. */
export function splitDefault(
  expr: AggregateExpr,
): { readonly stored: AggregateExpr; readonly constant: AggregateExpr } | undefined {
  const node = unwrapParens(expr.expr);
  if (node.kind !== 'binary' || node.op !== 'or' || !isMatchedByAll(node)) return undefined;
  const rhs = unwrapParens(node.rhs);
  if (rhs.kind !== 'call' || rhs.func !== 'vector' || !rhs.args.every(isConstant)) return undefined;
  return { stored: { ...expr, expr: node.lhs }, constant: { ...expr, expr: node.rhs } };
}

export function hasOnlyMetadata({ flat }: Labels): boolean {
  for (let i = 0; i < flat.length; i += 2) if (!metadataLabels.has(flat[i] as string)) return false;
  return true;
}
