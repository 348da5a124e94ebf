import { MatchType } from '../model/index.ts';
import { typeOf } from './check.ts';
import { type BinaryExpr, type CallExpr, type Expr, selectorsOf } from './tree.ts';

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
