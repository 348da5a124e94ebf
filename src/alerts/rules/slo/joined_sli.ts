/**
 * An SLI such as `rate(x[30d]) * on (pod) group_left () app_info` joins a month of events with the pods of this moment, and
 * so forgets the errors of every replaced pod. Such a query is evaluated in slices, each joined at its own time.
 */
import { parseDuration } from '../../../lib/model/index.ts';
import {
  anySyntax,
  type BinaryExpr,
  childrenOf,
  dropsLabel,
  type Expr,
  isSetOperator,
  parseExpr,
  printExpr,
  remembered,
  unwrapParens,
} from '../../../lib/promql/index.ts';

const sliceWindow = '5m';
/**
 * The page for an outage waits for this window, and overlapping slices count an event fully only after five minutes. So
 * it is one slice where the joins allow that. The page also needs `sliceWindow`, which has the present state.
 */
const outageWindow = '1h';
/** Up to this window the slices overlap, so that a page does not wait for the end of one. */
const pageWindowMsMax = 6 * 3_600_000;
const clockFunction = /^(time|minute|hour|day_of_\w+|days_in_month|month|year)$/;
/** Their results depend on having a plain selector as an argument. */
const selectorFunctions: readonly string[] = ['timestamp', 'absent', 'info'];

const isRange = ({ kind }: Expr): boolean => kind === 'matrix' || kind === 'subquery';
const hasRange: (expr: Expr) => boolean = remembered(
  (expr) => isRange(expr) || childrenOf(expr).some(hasRange),
);

const readsPresent: (expr: Expr) => boolean = remembered(
  (expr) =>
    expr.kind === 'vector' ||
    (expr.kind === 'call' && clockFunction.test(expr.func)) ||
    (!isRange(expr) && childrenOf(expr).some(readsPresent)),
);

const isState = (expr: Expr): boolean => !hasRange(expr) && readsPresent(expr);

/** `or` only supplies a default. */
const isJoin = (expr: Expr): boolean =>
  hasRange(expr) &&
  (expr.kind === 'binary'
    ? expr.op !== 'or' && childrenOf(expr).some(isState)
    : expr.kind === 'call' && expr.func === 'info');

const hasJoin: (expr: Expr) => boolean = remembered(
  (expr) => isJoin(expr) || (!isRange(expr) && childrenOf(expr).some(hasJoin)),
);

/** Unlike a comparison or the time of day, it holds for a window if its series existed at any time of it. */
const isInfo = (expr: Expr): boolean =>
  expr.kind === 'vector' ||
  ((expr.kind === 'paren' || (expr.kind === 'aggregate' && expr.op !== 'sum' && expr.op !== 'count')) &&
    isInfo(expr.expr));

/** A copied label must not reach the result: after a change, the windows of one alert could have different values. */
function hasOnlyInfoJoins(expr: Expr, ratio: Expr): boolean {
  if (!hasJoin(expr)) return true;
  if (!childrenOf(expr).every((child) => hasOnlyInfoJoins(child, ratio))) return false;
  if (!isJoin(expr)) return true;
  if (expr.kind !== 'binary' || (expr.op !== '*' && expr.op !== 'and')) return false;
  const { labels = [], include = [] } = expr.matching ?? {};
  return (
    labels.length > 0 && childrenOf(expr).some(isInfo) && include.every((label) => dropsLabel(ratio, label))
  );
}

const parse = (text: string): Expr => parseExpr(text, anySyntax);

/** Makes the joins hold for series that ended within the slice. */
function forSlice(expr: Expr, window: string = sliceWindow): Expr {
  const { span } = expr;
  switch (expr.kind) {
    case 'vector': {
      if (expr.extension !== undefined) return expr;
      const range = {
        kind: 'seconds',
        span,
        seconds: parseDuration(window) / 1000,
        isDuration: true,
      } as const;
      return {
        kind: 'call',
        span,
        func: 'last_over_time',
        args: [{ kind: 'matrix', span, selector: expr, range }],
      };
    }
    case 'paren':
    case 'unary':
    case 'aggregate':
      return { ...expr, expr: forSlice(expr.expr, window) };
    case 'call':
      return selectorFunctions.includes(expr.func)
        ? expr
        : { ...expr, args: expr.args.map((arg) => forSlice(arg, window)) };
    case 'binary':
      return { ...expr, lhs: sideOf(expr, 'lhs', window), rhs: sideOf(expr, 'rhs', window) };
    default:
      return expr;
  }
}

/** An info series that changes a label is there twice in one slice, which would fail the join for the whole period. */
function sideOf(join: BinaryExpr, side: 'lhs' | 'rhs', window: string): Expr {
  const { span, op, matching } = join;
  const expr = forSlice(join[side], window);
  const isMany = matching?.cardinality === (side === 'lhs' ? 'many-to-one' : 'one-to-many');
  if (matching === undefined || isSetOperator(op) || isMany || !isState(join[side])) return expr;
  return {
    kind: 'aggregate',
    span,
    op: 'topk',
    param: parse('1'),
    expr,
    grouping: matching.labels,
    without: !matching.on,
  };
}

function overSlices(ratio: Expr, range: string): Expr {
  const expr = unwrapParens(ratio);
  if (!hasRange(expr)) return ratio;
  const sum = (part: Expr): string => `sum_over_time((${printExpr(forSlice(unwrapParens(part)))})[${range}])`;
  if (expr.kind === 'binary' && !isJoin(expr)) {
    const withSides = (map: (side: Expr) => Expr): Expr => ({
      kind: 'paren',
      span: expr.span,
      expr: { ...expr, lhs: map(expr.lhs), rhs: map(expr.rhs) },
    });
    if (!childrenOf(expr).every(hasRange)) return withSides((side) => overSlices(side, range));
    if (expr.op === '/') return withSides((side) => parse(sum(side)));
  }
  // Without a division there are no events to weigh by. The comparison leaves out the NaN of idle slices.
  return parse(`avg_over_time(((${printExpr(forSlice(expr))}) > -Inf)[${range}])`);
}

/** Takes the error ratio as written. Returns the ratio for any window, or undefined if it has no such join. */
export function joinedRatio(written: (window: string) => string): ((window: string) => string) | undefined {
  const ratio = parse(written(sliceWindow));
  if (!hasJoin(ratio)) return undefined;
  return (window) => {
    if (window === sliceWindow || (window === outageWindow && hasOnlyInfoJoins(ratio, ratio)))
      return printExpr(forSlice(parse(written(window)), window));
    const step = parseDuration(window) <= pageWindowMsMax ? '1m' : sliceWindow;
    return printExpr(unwrapParens(overSlices(ratio, `${window}:${step}`)));
  };
}
