/**
 * Decides which expressions can be evaluated per shard: those whose result series each depend only on series of one
 * shard. These are per-series functions, operations with constants, operations matched on all labels but the name
 * (series that differ only in name share a shard), and label functions that set no placement label.
 */
import { isValidLabelName, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type BinaryExpr,
  type CallExpr,
  childrenOf,
  type DurationNode,
  type Expr,
  isSetOperator,
  remembered,
  resolveDuration,
  typeOf,
  unwrapParens,
  walk,
} from '../../../lib/promql/index.ts';
import { functionTable } from '../functions/table.ts';

/** Whether a fragment may set a label. */
export type MaySet = (label: string) => boolean;

export const setsNone: MaySet = () => false;

/** The reason why the aggregation cannot be computed per shard, or undefined. */
export function aggregateRefusal(expr: AggregateExpr, maySet: MaySet): string | undefined {
  if (expr.param !== undefined && !isSameEverywhere(expr.param)) {
    return `the parameter of ${expr.op} is not the same everywhere`;
  }
  // Shards without series would report the parameter error, while others report errors in the series, which take
  // precedence.
  if (isNeverAllowed(expr)) return `${expr.op} takes no such parameter`;
  return perSeriesRefusal(expr.expr, maySet);
}

/** Why series of the expression depend on more than one series of one selector; undefined when they don't. */
export function perSeriesRefusal(expr: Expr, maySet: MaySet): string | undefined {
  switch (expr.kind) {
    case 'vector':
      return durationRefusal([], expr.offset);
    case 'matrix':
      return durationRefusal([expr.range], expr.selector.offset);
    case 'subquery':
      return durationRefusal([expr.range, expr.step], expr.offset) ?? perSeriesRefusal(expr.expr, maySet);
    case 'unary':
    case 'paren':
      return perSeriesRefusal(expr.expr, maySet);
    case 'call':
      return callRefusal(expr, maySet);
    case 'binary': {
      if (isConstant(expr.rhs)) return perSeriesRefusal(expr.lhs, maySet);
      if (isConstant(expr.lhs)) return perSeriesRefusal(expr.rhs, maySet);
      return matchRefusal(expr);
    }
    case 'aggregate':
      return `${expr.op} inside combines series`;
    case 'number':
    case 'string':
    case 'remote':
      return 'it selects no series';
  }
}

export function isMatchedByAll({ op, matching }: BinaryExpr): boolean {
  return (
    matching === undefined ||
    (!matching.on &&
      matching.labels.length === 0 &&
      matching.include.length === 0 &&
      (matching.cardinality === 'one-to-one' || isSetOperator(op)))
  );
}

/** Long chains are left-deep, so checking the right operand first finds a refusal soonest. */
const matchRefusal = remembered((expr: BinaryExpr): string | undefined => {
  const { op, lhs, rhs } = expr;
  if (typeOf(lhs) !== 'vector' || typeOf(rhs) !== 'vector') return `${op} has no side that is constant`;
  if (!isMatchedByAll(expr)) return `${op} matches series that may be in different shards`;
  // A shard cannot report a duplicate match: that depends on the other side's series in other shards.
  if (!isSetOperator(op) && !(hasOneOfEach(lhs) && hasOneOfEach(rhs))) {
    return `${op} may match several series that differ only in name`;
  }
  // A relabeled series may match one in another shard.
  return perSeriesRefusal(rhs, setsNone) ?? perSeriesRefusal(lhs, setsNone);
});

/** For a per-series expression: true if no two of its series can differ only in name. */
const hasOneOfEach = remembered((expr: Expr): boolean => {
  switch (expr.kind) {
    case 'vector':
      return expr.matchers.some(({ type, name }) => type === MatchType.Equal && name === metricNameLabel);
    case 'matrix':
      return hasOneOfEach(expr.selector);
    case 'subquery':
    case 'unary':
    case 'paren':
      return hasOneOfEach(expr.expr);
    case 'call':
      return expr.args.every((arg) => isConstant(arg) || hasOneOfEach(arg));
    case 'binary':
      if (expr.op === 'or') return false;
      return isConstant(expr.lhs) ? hasOneOfEach(expr.rhs) : hasOneOfEach(expr.lhs);
    default:
      return false;
  }
});

function callRefusal(expr: CallExpr, maySet: MaySet): string | undefined {
  const { perSeries, setsLabel } = functionTable[expr.func];
  if (setsLabel === true) {
    const label = unwrapParens(expr.args[1] ?? expr);
    if (label.kind !== 'string' || !maySet(label.value))
      return `${expr.func}() may merge series from different shards`;
  } else if (!perSeries) return `${expr.func}() combines several series`;
  const series = expr.args.filter((arg) => typeOf(arg) === 'vector' || typeOf(arg) === 'matrix');
  const [only] = series;
  if (only === undefined || series.length > 1) return `${expr.func}() is not of one series`;
  const others = expr.args.filter((arg) => arg !== only);
  if (!others.every(isConstant)) return `${expr.func}() has a parameter that is not constant`;
  return perSeriesRefusal(only, maySet);
}

/** The same on every node: numbers, strings, the time of the step, and arithmetic on them. */
export const isConstant: (expr: Expr) => boolean = remembered((expr: Expr): boolean => {
  switch (expr.kind) {
    case 'number':
    case 'string':
      return true;
    case 'call':
      return expr.func === 'time' || expr.func === 'pi';
    case 'paren':
    case 'unary':
      return isConstant(expr.expr);
    case 'binary':
      return isConstant(expr.lhs) && isConstant(expr.rhs);
    default:
      return false;
  }
});

/**
 * Every executor evaluates the parameter at each step, so it may depend on the time, but not on series or on the
 * query's range.
 */
function isSameEverywhere(expr: Expr): boolean {
  let isSame = true;
  walk(expr, (node) => {
    if (node.kind === 'vector' || node.kind === 'remote') isSame = false;
    if (node.kind === 'subquery' && durationRefusal([node.range, node.step], node.offset) !== undefined) {
      isSame = false;
    }
    // A fragment of an instant query runs as a range of one step, where step() has another value.
    if (node.kind === 'call' && node.func === 'step') isSame = false;
  });
  return isSame;
}

/** A literal parameter that is invalid for any input: not a label name, series count or ratio. */
function isNeverAllowed({ op, param }: AggregateExpr): boolean {
  if (param === undefined || op === 'quantile') return false;
  const node = unwrapParens(param);
  if (node.kind === 'string') return !isValidLabelName(node.value);
  return node.kind === 'number' && (Number.isNaN(node.value) || node.value >= 2 ** 63);
}

/**
 * A fragment of an instant query runs as a range of one step, where step() would have another value. The error of an invalid
 * duration would name its position in the fragment.
 */
function durationRefusal(
  lengths: readonly (DurationNode | undefined)[],
  offset: DurationNode | undefined,
): string | undefined {
  if ([...lengths, offset].some(usesQueryTimes))
    return 'a duration depends on the step or range of the query';
  const noTimes = { stepMs: 0, rangeMs: 0 };
  try {
    for (const length of lengths) if (length !== undefined) resolveDuration(length, noTimes, 'positive');
    if (offset !== undefined) resolveDuration(offset, noTimes, 'any');
    return undefined;
  } catch {
    return 'a duration is invalid';
  }
}

function usesQueryTimes(node: DurationNode | undefined): boolean {
  if (node === undefined) return false;
  if ('operand' in node) return usesQueryTimes(node.operand);
  if ('left' in node) return usesQueryTimes(node.left) || usesQueryTimes(node.right);
  return node.kind !== 'seconds';
}

/** Whether it uses the query's start, end or range, for which a fragment would substitute its own. */
export const namesQueryRange: (expr: Expr) => boolean = remembered((expr: Expr): boolean => {
  if ('at' in expr && expr.at !== undefined && expr.at.kind !== 'timestamp') return true;
  if (expr.kind === 'call' && ['start', 'end', 'range'].includes(expr.func)) return true;
  return childrenOf(expr).some(namesQueryRange);
});
