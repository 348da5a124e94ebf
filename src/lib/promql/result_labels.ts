import { MatchType } from '../model/index.ts';
import { typeOf } from './check.ts';
import { type BinaryExpr, type CallExpr, type Expr, selectorsOf, unwrapParens, walk } from './tree.ts';

/** Whether the expression's form shows that it has results without the label, whatever labels its inputs have. */
export function dropsLabel(expr: Expr, label: string): boolean {
  if (typeOf(expr) === 'scalar') return true;
  switch (expr.kind) {
    case 'paren':
    case 'unary':
    case 'subquery':
      return dropsLabel(expr.expr, label);
    case 'aggregate': {
      if (expr.param?.kind === 'string' && expr.param.value === label) return false;
      const keepsSeries = ['topk', 'bottomk', 'limitk', 'limit_ratio'].includes(expr.op);
      return (!keepsSeries && expr.grouping.includes(label) === expr.without) || dropsLabel(expr.expr, label);
    }
    case 'binary':
      return binaryDrops(expr, label);
    case 'call':
      return callDrops(expr, label);
    default:
      return false;
  }
}

function binaryDrops({ op, lhs, rhs, matching }: BinaryExpr, label: string): boolean {
  if (typeOf(lhs) === 'scalar') return dropsLabel(rhs, label);
  if (op === 'or') return dropsLabel(lhs, label) || dropsLabel(rhs, label);
  if (matching === undefined || typeOf(rhs) === 'scalar' || op === 'and' || op === 'unless')
    return dropsLabel(lhs, label);
  if (matching.cardinality === 'one-to-one')
    return matching.labels.includes(label) !== matching.on || dropsLabel(lhs, label);
  const [many, one] = matching.cardinality === 'one-to-many' ? [rhs, lhs] : [lhs, rhs];
  return dropsLabel(matching.include.includes(label) ? one : many, label);
}

function callDrops({ func, args }: CallExpr, label: string): boolean {
  const input = args.find((arg) => ['vector', 'matrix'].includes(typeOf(arg)));
  if (input === undefined) return true;
  if (func === 'absent' || func === 'absent_over_time') {
    const matchers =
      input.kind === 'vector' || input.kind === 'matrix' ? selectorsOf(input)[0]?.matchers : [];
    return !matchers?.some(({ type, name }) => type === MatchType.Equal && name === label);
  }
  const target = args[1];
  const setsLabel =
    func === 'info' || (func.startsWith('label_') && target?.kind === 'string' && target.value === label);
  return !setsLabel && dropsLabel(input, label);
}

/** The labels that the expression can set, whatever its inputs have. A value is undefined if it depends on them. */
export function assignedLabels(expr: Expr): { name: string; value: string | undefined }[] {
  const assigned: { name: string; value: string | undefined }[] = [];
  const textOf = (arg: Expr | undefined): string | undefined => {
    const inner = arg && unwrapParens(arg);
    return inner?.kind === 'string' ? inner.value : undefined;
  };
  const add = (name: string | undefined, value?: string): void => {
    if (name !== undefined) assigned.push({ name, value: value?.includes('$') ? undefined : value });
  };
  walk(expr, (node) => {
    if (node.kind === 'aggregate') add(textOf(node.param));
    if (node.kind !== 'call') return;
    const { func, args } = node;
    if (func === 'label_replace') add(textOf(args[1]), textOf(args[2]));
    else if (func === 'label_join' || func === 'histogram_quantiles') add(textOf(args[1]));
    else if (func.startsWith('absent'))
      assigned.push(
        ...selectorsOf(node).flatMap(({ matchers }) =>
          matchers.filter(({ type }) => type === MatchType.Equal),
        ),
      );
  });
  return assigned;
}
