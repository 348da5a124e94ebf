/** What the text of an expression says: its unit, its metrics and an alert's threshold. */
import { parser } from '@prometheus-io/lezer-promql';
import { quoteName } from '../../lib/matchers.ts';

type Node = ReturnType<typeof parser.parse>['topNode'];

export type Metadata = Record<string, { type: string; help: string; unit?: string }[]>;

const comparisons = ['Eql', 'Neq', 'Gtr', 'Gte', 'Lss', 'Lte'];
const knownUnits = [
  'bytes',
  'seconds',
  'ratio',
  'percent',
  'celsius',
  'hertz',
  'volts',
  'amperes',
  'watts',
  'joules',
];

const textOf = (expr: string, node: Node) => expr.slice(node.from, node.to);
const operandsOf = (node: Node) => node.getChildren('Expr');

function rootOf(expr: string): Node | undefined {
  return operandsOf(parser.parse(expr).topNode)[0];
}

export const describe = (metadata: Metadata | undefined, name: string) =>
  (metadata?.[name] ?? metadata?.[name.replace(/_(bucket|count|sum|total)$/, '')])?.[0];

/** The metric's name if the expression is only a selector. */
export function plainMetric(expr: string): string | undefined {
  const name = rootOf(expr)?.name === 'VectorSelector' && rootOf(expr)?.getChild('Identifier');
  return name ? textOf(expr, name) : undefined;
}

export function metricsOf(expr: string): string[] {
  const names = new Set<string>();
  parser.parse(expr).iterate({
    enter({ name, node }) {
      if (name === 'Identifier' && node.parent?.name === 'VectorSelector') names.add(textOf(expr, node));
    },
  });
  return [...names];
}

/** A useful way to draw a metric whose raw values only grow. */
export function suggestion(name: string, selector: string, type: string | undefined) {
  const rate = `rate(${selector}[5m])`;
  const isSuffixed = /_(count|sum|total)$/.test(name);
  if (name.endsWith('_bucket'))
    return { label: '95th percentile', expr: `histogram_quantile(0.95, sum by (le) (${rate}))` };
  if (type === 'histogram' && !isSuffixed)
    return { label: '95th percentile', expr: `histogram_quantile(0.95, sum(${rate}))` };
  const grows = type === 'counter' || (isSuffixed && type !== 'gauge');
  return grows ? { label: 'Rate', expr: rate } : undefined;
}

export function unitOfMetric(name: string, metadata: Metadata | undefined): string {
  if (name.endsWith('_count') || /_(timestamp|time)_seconds$/.test(name)) return '';
  const words = name.replace(/_(bucket|sum|total)$/, '').split('_');
  const unit = describe(metadata, name)?.unit || (words.at(-1) ?? '');
  return knownUnits.includes(unit) ? unit : '';
}

/** Empty unless all expressions have the same unit. */
export function commonUnit(exprs: string[], metadata?: Metadata): string {
  const [unit = '', ...others] = new Set(exprs.map((expr) => unitOf(expr, metadata)));
  return others.length === 0 ? unit : '';
}

/** Such as `bytes` or `bytes/s`; empty unless the unit is certain. */
export function unitOf(expr: string, metadata?: Metadata): string {
  const visit = (node: Node | undefined, inQuantile = false): string => {
    if (node === undefined) return '';
    const [first, second] = operandsOf(node.getChild('FunctionCallBody') ?? node);
    switch (node.name) {
      case 'VectorSelector': {
        const identifier = node.getChild('Identifier');
        const name = identifier ? textOf(expr, identifier) : '';
        return name.endsWith('_bucket') && !inQuantile ? '' : unitOfMetric(name, metadata);
      }
      case 'AggregateExpr':
        return /^(count|group|stdvar)/i.test(textOf(expr, node)) ? '' : visit(second ?? first, inQuantile);
      case 'FunctionCall':
        return unitOfCall(textOf(expr, node).replace(/\s*\(.*/s, ''), first, second, inQuantile);
      case 'BinaryExpr': {
        if (node.getChild('BoolModifier')) return '';
        const left = visit(first, inQuantile);
        if ([...comparisons, 'And', 'Unless'].some((name) => node.getChild(name))) return left;
        return ['Add', 'Sub', 'Or'].some((name) => node.getChild(name)) && left === visit(second, inQuantile)
          ? left
          : '';
      }
      default:
        return visit(first, inQuantile);
    }
  };
  const unitOfCall = (
    name: string,
    first: Node | undefined,
    second: Node | undefined,
    inQuantile: boolean,
  ) => {
    if (name === 'histogram_quantile') return visit(second, true);
    if (name === 'histogram_avg') return visit(first, true);
    if (name === 'quantile_over_time') return visit(second, inQuantile);
    const unit = visit(first, inQuantile);
    if (/^(i?rate|deriv)$/.test(name)) return inQuantile ? unit : unit === 'bytes' ? 'bytes/s' : '';
    const keeps =
      /^((avg|min|max|sum|last)_over_time|increase|i?delta|abs|round|ceil|floor|clamp.*|sort.*|label_.*|predict_linear)$/;
    return keeps.test(name) ? unit : '';
  };
  return visit(rootOf(expr));
}

/**
 * Splits an alert's condition at its first comparison, so that the value can be drawn where the condition is false too.
 * `isPartial`: other conditions follow `and`, `or` or `unless`.
 */
export function conditionOf(expr: string): {
  value: string;
  threshold?: string;
  operator?: string;
  isPartial: boolean;
} {
  let isPartial = false;
  for (let node = rootOf(expr); node?.name === 'ParenExpr' || node?.name === 'BinaryExpr';) {
    const current: Node = node;
    const [left, right] = operandsOf(current);
    const operator = comparisons.map((name) => current.getChild(name)).find((child) => child !== null);
    if (operator && left && right && !current.getChild('BoolModifier')) {
      const sides = [left, right].map((side) => textOf(expr, side));
      const sign = textOf(expr, operator);
      const isMirrored = left.name === 'NumberDurationLiteral';
      const [value = expr, threshold] = isMirrored ? sides.reverse() : sides;
      return {
        value,
        threshold,
        operator: isMirrored ? sign.replace(/[<>]/, (one) => (one === '<' ? '>' : '<')) : sign,
        isPartial,
      };
    }
    const isSet = ['And', 'Or', 'Unless'].some((name) => current.getChild(name));
    if (current.name === 'BinaryExpr' && !isSet) break;
    isPartial ||= isSet;
    node = left;
  }
  return { value: expr, isPartial: false };
}

/** `value operator threshold`, with the parentheses or line break that the value needs. */
export function compared(value: string, operator: string, threshold: string): string {
  const root = rootOf(value);
  const text = value.slice(root?.to).includes('#') ? `${value}\n` : value;
  const bindsLess = [...comparisons, 'And', 'Or', 'Unless'].some((name) => root?.getChild(name));
  return `${bindsLess ? `(${text})` : text} ${operator} ${threshold}`;
}

export interface SelectorUse {
  selector: string;
  /** The text in the brackets of a range selector, or empty. */
  range: string;
  /** The names of the functions around it, the innermost first. */
  calls: string[];
}

export function selectorsOf(expr: string): SelectorUse[] {
  const uses: SelectorUse[] = [];
  parser.parse(expr).iterate({
    enter({ name, node }) {
      if (name !== 'VectorSelector') return;
      const calls: string[] = [];
      for (let outer = node.parent; outer; outer = outer.parent)
        if (outer.name === 'FunctionCall') calls.push(textOf(expr, outer).replace(/\s*\(.*/s, ''));
      const brackets = node.parent?.name === 'MatrixSelector' ? expr.slice(node.to, node.parent.to) : '';
      uses.push({ selector: textOf(expr, node), range: brackets.trim().slice(1, -1), calls });
    },
  });
  return uses;
}

/** A vector comes from a selector outside `scalar()`. */
function readsSeries(expr: string): boolean {
  let isFound = false;
  parser.parse(expr).iterate({
    enter({ name, node }) {
      isFound ||= name === 'VectorSelector';
      return !node.getChild('FunctionIdentifier')?.getChild('Scalar');
    },
  });
  return isFound;
}

/**
 * Keeps the results that contradict none of the labels. Matchers in the selectors would change the value of a sum over
 * the fleet, so it filters afterwards.
 */
export function withinLabels(expr: string, labels: Record<string, string>): string {
  if (!readsSeries(expr)) return expr;
  const filters = Object.entries(labels).map(([name, value]) => {
    const label = [name, value.replaceAll('$', () => '$$')].map((text) => JSON.stringify(text)).join(', ');
    return ` and on (${quoteName(name)}) (label_replace(vector(1), ${label}, "", "") or vector(1))`;
  });
  // The expression may end with a comment.
  return filters.length > 0 ? `(${expr}\n)${filters.join('')}` : expr;
}
