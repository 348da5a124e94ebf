/**
 * Joins below an aggregation, such as `sum(x * on (instance) group_left (version) info)`. Each result depends on one series of the
 * "many" side and on the whole other side. So the coordinator evaluates the other side, which is usually small, and broadcasts it
 * with the fragment.
 */
import { metadataLabels } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type BinaryExpr,
  type Expr,
  HistogramUse,
  type RemoteExpr,
  typeOf,
  unwrapParens,
  walk,
} from '../../../lib/promql/index.ts';
import { functionTable } from '../functions/table.ts';
import type { QueryRange, RemoteSource, StepMatrix, Storage } from '../types.ts';
import { refusingStorage } from '../wrapped_storage.ts';
import type { Dependency } from './dependency.ts';
import { everySeries } from './every_series.ts';

export interface Join {
  /** The operand that is broadcast. */
  readonly side: Expr;
  /** The labels that the results take from it. */
  readonly include: readonly string[];
  /** The labels of its `on` clause. */
  readonly on: readonly string[];
}

/** The operand that can be broadcast. None for a one-to-one match, since checking it needs all series. */
function broadcastOperand({ op, matching }: BinaryExpr): 'lhs' | 'rhs' | undefined {
  if (matching === undefined || matching.fillLeft !== undefined || matching.fillRight !== undefined)
    return undefined;
  // Whether a series still has these depends on when names are dropped.
  if ([...matching.labels, ...matching.include].some((name) => metadataLabels.has(name))) return undefined;
  if (op === 'and' || op === 'unless') return matching.on || matching.labels.length > 0 ? 'rhs' : undefined;
  if (matching.cardinality === 'many-to-one') return 'rhs';
  return matching.cardinality === 'one-to-many' ? 'lhs' : undefined;
}

/**
 * Rebuilds the aggregation with `replace` applied to its joins, innermost first. `withSide` gives the join with another expression
 * in place of its broadcast side; `many` is the other operand. Coordinator and executors must find the same joins.
 */
export function mapJoins(
  expr: AggregateExpr,
  replace: (join: Join, many: Expr, withSide: (side: Expr) => Expr) => Expr,
): AggregateExpr {
  const map = (node: Expr): Expr => {
    if (node.kind === 'paren' || node.kind === 'unary') return { ...node, expr: map(node.expr) };
    if (node.kind === 'call')
      return { ...node, args: node.args.map((arg) => (typeOf(arg) === 'vector' ? map(arg) : arg)) };
    if (node.kind !== 'binary') return node;
    if (typeOf(node.rhs) === 'scalar') return { ...node, lhs: map(node.lhs) };
    if (typeOf(node.lhs) === 'scalar') return { ...node, rhs: map(node.rhs) };
    const operand = broadcastOperand(node);
    if (operand === undefined) return node;
    const other = operand === 'lhs' ? 'rhs' : 'lhs';
    const many = map(node[other]);
    const { include = [], on = false, labels = [] } = node.matching ?? {};
    const join = { side: node[operand], include, on: on ? labels : [] };
    return replace(join, many, (side) => ({ ...node, [other]: many, [operand]: side }));
  };
  return { ...expr, expr: map(expr.expr) };
}

/**
 * For joins that copy a placing label, which could make series of different shards equal. That cannot happen if labels that stay
 * determine all those that are overwritten. `spine` is the aggregation without its joins.
 */
export function overwriteDependency(spine: AggregateExpr, joins: readonly Join[]): Dependency {
  const dependents = joins.flatMap(({ include }) => include);
  walk(spine, (node) => {
    if (node.kind !== 'call' || functionTable[node.func].setsLabel !== true) return;
    const label = unwrapParens(node.args[1] ?? node);
    if (label.kind === 'string') dependents.push(label.value);
  });
  return { keys: joins.flatMap(({ on }) => on).filter((name) => !dependents.includes(name)), dependents };
}

/**
 * The storage for a fragment with joins. Series without an instance are placed by all their labels, so two of them in different
 * shards could become equal when a join overwrites a label: reading one that has such a label throws SeriesApartError.
 */
export function joinedStorage(
  storage: Storage,
  joins: readonly Join[],
  sides: readonly StepMatrix[],
): Storage {
  const included = joins.flatMap(({ include }) => include);
  const guarded = refusingStorage(
    storage,
    (labels) => included.some((name) => labels.has(name)) && !labels.has('instance'),
  );
  // A join looks through its whole side for each part.
  const seriesMin = 4 * Math.max(...sides.map(({ series }) => series.length));
  return { ...guarded, parts: (plan) => guarded.parts({ ...plan, seriesMin }) };
}

/** The leaf that stands for the side of the join with this index. */
export function sideLeaf(index: number, side: Expr, { startMs, endMs, stepMs }: QueryRange): RemoteExpr {
  const histogramUse = HistogramUse.unknown;
  const fragment = {
    id: -1 - index,
    text: '',
    expr: everySeries(side),
    histogramUse,
    startMs,
    endMs,
    stepMs,
  };
  return { kind: 'remote', span: side.span, fragment, isBroadcast: true };
}

/** Gives each `sideLeaf` its rows. */
export function sideSource(sides: readonly StepMatrix[]): RemoteSource {
  return {
    async fetch({ id }) {
      const matrix = sides[-1 - id];
      if (matrix === undefined) throw new RangeError('a fragment has more joins than sides');
      return { matrix, warnings: [], infos: [] };
    },
  };
}
