/**
 * An SLI such as `rate(x[30d]) * on (pod) group_left () app_info` joins a month of events with the pods of this moment, and
 * so forgets the errors of every replaced pod. Such a query is evaluated in slices, each joined at its own time.
 */
import { parseDuration } from '../../../lib/model/index.ts';
import {
  anySyntax,
  type BinaryExpr,
  childrenOf,
  type Expr,
  isSetOperator,
  parseExpr,
  printExpr,
  remembered,
  unwrapParens,
} from '../../../lib/promql/index.ts';

export const sliceWindow = '5m';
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

const parse = (text: string): Expr => parseExpr(text, anySyntax);

/** Makes the joins hold for series that ended within the slice. */
function forSlice(expr: Expr): Expr {
  const { span } = expr;
  switch (expr.kind) {
    case 'vector': {
      if (expr.extension !== undefined) return expr;
      const range = {
        kind: 'seconds',
        span,
        seconds: parseDuration(sliceWindow) / 1000,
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
      return { ...expr, expr: forSlice(expr.expr) };
    case 'call':
      return selectorFunctions.includes(expr.func) ? expr : { ...expr, args: expr.args.map(forSlice) };
    case 'binary':
      return { ...expr, lhs: sideOf(expr, 'lhs'), rhs: sideOf(expr, 'rhs') };
    default:
      return expr;
  }
}

/** An info series that changes a label is there twice in one slice, which would fail the join for the whole period. */
function sideOf(join: BinaryExpr, side: 'lhs' | 'rhs'): Expr {
  const { span, op, matching } = join;
  const expr = forSlice(join[side]);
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

/** Takes the error ratio over `sliceWindow`. Returns the ratio for any window, or undefined if it has no such join. */
export function joinedRatio(text: string): ((window: string) => string) | undefined {
  const ratio = parse(text);
  if (!hasJoin(ratio)) return undefined;
  return (window) => {
    const step = parseDuration(window) <= pageWindowMsMax ? '1m' : sliceWindow;
    return printExpr(
      window === sliceWindow ? forSlice(ratio) : unwrapParens(overSlices(ratio, `${window}:${step}`)),
    );
  };
}
