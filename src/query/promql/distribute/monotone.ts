/**
 * Monotone expressions: further series never remove a series from their result, nor change its value. What such an expression
 * returns for a part of the series, it also returns for all of them.
 */
import { childrenOf, type Expr, unwrapParens, walk } from '../../../lib/promql/index.ts';
import { functionTable } from '../functions/table.ts';
import { emptyWithout } from './empty_without.ts';
import { isConstant, isMatchedByAll, perSeriesRefusal, setsNone } from './pushable.ts';

export interface MonotoneReads {
  /** How far the expression reads back from the evaluation time, excluding the lookback of its last samples. */
  readonly reachMs: number;
  /** Whether each result depends only on series with its own labels, which are in one shard. */
  readonly isPerSeries: boolean;
}

/** Undefined unless the expression is monotone. */
export function monotoneReads(expr: Expr, lookbackMs: number): MonotoneReads | undefined {
  const selectors = areAlternativesMonotone(expr) ? emptyWithout(expr) : undefined;
  if (selectors === undefined) return undefined;
  let hasInnerLookback = false;
  walk(expr, ({ kind }) => {
    hasInnerLookback ||= kind === 'subquery';
  });
  return {
    reachMs: Math.max(...selectors.map(({ reachMs }) => reachMs)) + (hasInnerLookback ? lookbackMs : 0),
    isPerSeries: perSeriesRefusal(expr, setsNone) === undefined,
  };
}

/** The left side of `or` can replace the value of the right side. That is harmless only if nothing computes with it. */
function areAlternativesMonotone(expr: Expr): boolean {
  const node = unwrapParens(expr);
  const isOr = node.kind === 'binary' && node.op === 'or' && isMatchedByAll(node);
  return isOr ? childrenOf(node).every(areAlternativesMonotone) : isMonotone(node);
}

function isMonotone(expr: Expr): boolean {
  if (isConstant(expr)) return true;
  if (expr.kind === 'aggregate') return false;
  // A window over a join could lose steps to the series that are missing from its other side.
  if (expr.kind === 'subquery' && perSeriesRefusal(expr, setsNone) !== undefined) return false;
  if (expr.kind === 'call' && !(functionTable[expr.func].perSeries || functionTable[expr.func].setsLabel))
    return false;
  if (expr.kind === 'binary') {
    const { op, matching } = expr;
    if (op === 'or' || op === 'unless' || (matching?.fillLeft ?? matching?.fillRight) !== undefined)
      return false;
  }
  return childrenOf(expr).every(isMonotone);
}
