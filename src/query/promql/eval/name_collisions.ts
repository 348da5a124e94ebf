/**
 * Series that differ only in their name, type or unit become one when a function drops these. A stream cannot take back a
 * series that it has passed on, so such a call is evaluated in full.
 */
import { LabelsIndex, metadataLabels, type SeriesColumns } from '../../../lib/model/index.ts';
import {
  type BinaryExpr,
  type CallExpr,
  type Expr,
  isComparisonOperator,
  isSetOperator,
  typeOf,
} from '../../../lib/promql/index.ts';
import { functionTable } from '../functions/table.ts';
import type { QueryContext } from './context.ts';
import { hasSameMetadata, withoutMetadata } from './values.ts';

/** For a function that can stream its results. */
export function mayMergeSeries(call: CallExpr, context: QueryContext): boolean {
  if (context.options.delayedNameRemoval || functionTable[call.func].keepsName === true) return false;
  return call.args.some((arg) => mayCollide(arg, context));
}

/** Whether two series of the expression may differ in metadata alone. */
function mayCollide(expr: Expr, context: QueryContext): boolean {
  switch (expr.kind) {
    case 'number':
    case 'string':
    case 'unary':
      return false;
    case 'vector':
      return collide(context.data.get(expr) ?? []);
    case 'matrix':
      return mayCollide(expr.selector, context);
    case 'paren':
    case 'subquery':
      return mayCollide(expr.expr, context);
    case 'call': {
      const { perSeries, keepsName } = functionTable[expr.func];
      if (!perSeries) return typeOf(expr) === 'vector';
      return keepsName === true && expr.args.some((arg) => mayCollide(arg, context));
    }
    case 'binary':
      return mayCollideAfter(expr, context);
    case 'aggregate':
      return expr.param !== undefined || (!expr.without && hasMetadata(expr.grouping));
    case 'remote':
      return true;
  }
}

function mayCollideAfter({ op, lhs, rhs, matching, returnBool }: BinaryExpr, context: QueryContext): boolean {
  if (op === 'and' || op === 'unless') return mayCollide(lhs, context);
  const keepsNames =
    isSetOperator(op) || op === '</' || op === '>/' || (isComparisonOperator(op) && !returnBool);
  if (matching !== undefined) return keepsNames || hasMetadata(matching.include);
  return keepsNames && (mayCollide(lhs, context) || mayCollide(rhs, context));
}

const hasMetadata = (names: readonly string[]): boolean => names.some((name) => metadataLabels.has(name));

function collide(series: readonly SeriesColumns[]): boolean {
  const [first] = series;
  if (first === undefined || series.every(({ labels }) => hasSameMetadata(labels, first.labels)))
    return false;
  const distinct = new LabelsIndex();
  return series.some(({ labels }, i) => distinct.add(withoutMetadata(labels)) < i);
}
