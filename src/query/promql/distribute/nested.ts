/**
 * Aggregations and joins inside a fragment, as in `avg(sum by (job, instance, cpu) (x))` and `a / ignoring (mode) b`. If they
 * keep all labels that place their series, each of their groups is whole in one shard and need not be sent.
 */
import { MatchType } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type BinaryExpr,
  childrenOf,
  type Expr,
  remembered,
  selectorsOf,
  typeOf,
  walk,
} from '../../../lib/promql/index.ts';
import type { Dependency } from './dependency.ts';
import { aggregateRefusal, type MaySet, perSeriesRefusal } from './pushable.ts';

/** The labels that place a job's series, besides `job` and `instance`. */
export interface JobRule {
  readonly job: string;
  readonly labels: readonly string[];
}

/** The job that each selector fixes, or undefined. */
function fixedJobs(expr: Expr): Set<string | undefined> {
  return new Set(
    selectorsOf(expr).map(
      ({ matchers }) => matchers.find(({ name, type }) => name === 'job' && type === MatchType.Equal)?.value,
    ),
  );
}

/** Selected series with an instance are in the same shard if they agree in these labels. */
function placingLabels(expr: Expr, rules: readonly JobRule[]): string[] {
  const ofJobs = selectorsOf(expr).map(({ matchers }) => matchers.filter(({ name }) => name === 'job'));
  const fixed = fixedJobs(expr);
  const applying = rules.filter(({ job }) =>
    ofJobs.some((matchers) => matchers.every((one) => one.matches(job))),
  );
  const isOneJob = fixed.size === 1 && !fixed.has(undefined);
  return ['instance', ...(isOneJob ? [] : ['job']), ...applying.flatMap(({ labels }) => labels)];
}

type Combining = AggregateExpr | BinaryExpr;

/** Whether the series that the node combines agree in this label. */
function groupsBy(node: Combining, name: string): boolean {
  if (node.kind === 'aggregate') return node.grouping.includes(name) !== node.without;
  return node.matching === undefined || node.matching.labels.includes(name) === node.matching.on;
}

/** The expression with each aggregation or join that stays within a shard replaced by an operand. */
function flattened(expr: Expr, maySet: MaySet, isLocal: (node: Combining) => boolean): Expr {
  const stripBinary = (node: BinaryExpr): Expr => {
    if (typeOf(node.rhs) === 'scalar') return { ...node, lhs: strip(node.lhs) };
    if (typeOf(node.lhs) === 'scalar') return { ...node, rhs: strip(node.rhs) };
    return isLocal(node) && perSeriesRefusal(strip(node.rhs), maySet) === undefined ? strip(node.lhs) : node;
  };
  const strip = (node: Expr): Expr => {
    if (node.kind === 'paren' || node.kind === 'unary') return { ...node, expr: strip(node.expr) };
    if (node.kind === 'call') return { ...node, args: node.args.map(strip) };
    if (node.kind === 'binary') return stripBinary(node);
    // count_values may overwrite a placing label.
    if (node.kind !== 'aggregate' || node.op === 'count_values' || !isLocal(node)) return node;
    const operand = strip(node.expr);
    return aggregateRefusal({ ...node, expr: operand }, maySet) === undefined ? operand : node;
  };
  return strip(expr);
}

/** The aggregation with each inner one that stays within a shard replaced by its operand. */
export function withoutLocalAggregations(
  expr: AggregateExpr,
  rules: readonly JobRule[],
  maySet: MaySet,
): AggregateExpr {
  let placing: readonly string[] | undefined;
  const isLocal = (node: Combining): boolean => {
    if (node.kind === 'binary') return false;
    placing ??= placingLabels(expr, rules);
    return placing.every((name) => groupsBy(node, name));
  };
  return { ...expr, expr: flattened(expr.expr, maySet, isLocal) };
}

/** The planner asks at every level of a tree, which would take too long for a long chain. */
const joinNodesMax = 200;
const nodeCount: (expr: Expr) => number = remembered((expr: Expr) =>
  childrenOf(expr).reduce((sum, child) => sum + nodeCount(child), 1),
);

/**
 * Undefined unless the aggregation has joins, and each of them matches series of one instance. With a `dependency`, such series
 * may still be in different shards.
 */
export function localJoins(
  expr: AggregateExpr,
  rules: readonly JobRule[],
  maySet: MaySet,
): { readonly dependency?: Dependency } | undefined {
  if (nodeCount(expr.expr) > joinNodesMax) return undefined;
  const nodes: Combining[] = [];
  const flat = flattened(expr.expr, maySet, (node) => {
    nodes.push(node);
    return groupsBy(node, 'instance');
  });
  if (!nodes.some(({ kind }) => kind === 'binary')) return undefined;
  if (aggregateRefusal({ ...expr, expr: flat }, maySet) !== undefined) return undefined;
  const { keys = [], dependents } = Object.groupBy(placingLabels(expr, rules), (name) =>
    nodes.every((node) => groupsBy(node, name)) ? 'keys' : 'dependents',
  );
  if (dependents === undefined) return {};
  // Across jobs, or within a spread target, the check would nearly always fail.
  const jobs = [...fixedJobs(expr)].filter((job) => job !== undefined);
  const isSpread = rules.some(({ job, labels }) => jobs.includes(job) && labels.length > 0);
  return jobs.length > 1 || isSpread ? undefined : { dependency: { keys, dependents } };
}

export function hasInnerAggregation({ expr }: AggregateExpr): boolean {
  let has = false;
  walk(expr, ({ kind }) => {
    has ||= kind === 'aggregate';
  });
  return has;
}
