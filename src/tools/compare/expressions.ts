/** What a comparison needs to know of a query's syntax. A query that does not parse is left to the servers. */
import {
  anySyntax,
  type DurationNode,
  type Expr,
  parseExpr,
  printExpr,
  selectorsOf,
  walk,
} from '../../lib/promql/index.ts';

function parsed(text: string): Expr | undefined {
  try {
    return parseExpr(text, anySyntax);
  } catch {
    return undefined;
  }
}

/** The operands of an alert's conditions. The whole expression is empty while all is well, which proves little. */
export function conditionOperands(text: string): string[] {
  const operands = (expr: Expr, isOperand: boolean): string[] => {
    if (expr.kind === 'paren') return operands(expr.expr, isOperand);
    if (expr.kind === 'binary' && /^(and|or|unless)$/.test(expr.op) && !isOperand)
      return [expr.lhs, expr.rhs].flatMap((side) => operands(side, false));
    if (expr.kind === 'binary' && /^([=!<>]=|[<>])$/.test(expr.op) && !expr.returnBool)
      return [expr.lhs, expr.rhs].flatMap((side) => operands(side, true));
    let hasSelector = false;
    walk(expr, ({ kind }) => {
      hasSelector ||= kind === 'vector';
    });
    return isOperand && hasSelector ? [printExpr(expr)] : [];
  };
  const expr = parsed(text);
  return expr === undefined ? [] : operands(expr, false);
}

export interface Traits {
  /** About how far before its evaluation time the query reads. */
  readonly reachMs: number;
  /** Whether it chooses among series, so that equal values allow several right results. */
  readonly hasTies: boolean;
}

/** `recorded`: the expressions of recording rules by name. A recorded series reads what its rule reads. */
export function traitsOf(text: string, recorded: ReadonlyMap<string, string> = new Map()): Traits {
  const traits = ownTraits(text);
  let reachMs = 0;
  const names = new Set(traits.metrics);
  for (const name of names) {
    const inner = ownTraits(recorded.get(name) ?? '');
    reachMs = Math.max(reachMs, inner.reachMs);
    for (const metric of inner.metrics) names.add(metric);
  }
  return { reachMs: traits.reachMs + reachMs, hasTies: traits.hasTies };
}

function ownTraits(text: string): Traits & { metrics: string[] } {
  const ms = (node: DurationNode | undefined): number => (node?.kind === 'seconds' ? node.seconds * 1000 : 0);
  let [selectorMs, subqueryMs, hasTies] = [0, 0, false];
  const expr = parsed(text);
  if (expr !== undefined)
    walk(expr, (node) => {
      if (node.kind === 'vector') selectorMs = Math.max(selectorMs, ms(node.offset));
      if (node.kind === 'matrix')
        selectorMs = Math.max(selectorMs, ms(node.range) + ms(node.selector.offset));
      if (node.kind === 'subquery') subqueryMs = Math.max(subqueryMs, ms(node.range) + ms(node.offset));
      hasTies ||= node.kind === 'aggregate' && /^(top|bottom|limit)k$/.test(node.op);
    });
  return {
    reachMs: selectorMs + subqueryMs,
    hasTies,
    metrics: expr === undefined ? [] : selectorsOf(expr).map(({ name }) => name),
  };
}

export const metricSelector = (name: string): string =>
  /^[a-zA-Z_:][\w:]*$/.test(name) && parsed(name)?.kind === 'vector'
    ? name
    : `{__name__=${JSON.stringify(name)}}`;

/** Releases of Prometheus print the same expression differently. */
export function canonical(text: string): string {
  const expr = parsed(text);
  return expr === undefined ? text : printExpr(expr);
}
