/**
 * Aggregations inside a fragment, as in `avg(sum by (job, instance, cpu) (x))`. If the inner one keeps all labels that
 * place its series, each of its groups is whole in one shard and need not be sent.
 */
import { MatchType } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type Expr,
  SeriesApartError,
  selectorsOf,
  typeOf,
  walk,
} from '../../../lib/promql/index.ts';
import type { Storage } from '../types.ts';
import { wrappedStorage } from '../wrapped_storage.ts';
import { aggregateRefusal, type MaySet } from './pushable.ts';

/** The labels that place a job's series, besides `job` and `instance`. */
export interface JobRule {
  readonly job: string;
  readonly labels: readonly string[];
}

/** Selected series with an instance are in the same shard if they agree in these labels. */
function placingLabels(expr: Expr, rules: readonly JobRule[]): string[] {
  const ofJobs = selectorsOf(expr).map(({ matchers }) => matchers.filter(({ name }) => name === 'job'));
  const fixed = new Set(
    ofJobs.map((matchers) => matchers.find(({ type }) => type === MatchType.Equal)?.value),
  );
  const applying = rules.filter(({ job }) =>
    ofJobs.some((matchers) => matchers.every((one) => one.matches(job))),
  );
  const isOneJob = fixed.size === 1 && !fixed.has(undefined);
  return ['instance', ...(isOneJob ? [] : ['job']), ...applying.flatMap(({ labels }) => labels)];
}

/** The aggregation with each inner one that stays within a shard replaced by its operand. */
export function withoutLocalAggregations(
  expr: AggregateExpr,
  rules: readonly JobRule[],
  maySet: MaySet,
): AggregateExpr {
  let placing: readonly string[] | undefined;
  const strip = (node: Expr): Expr => {
    if (node.kind === 'paren' || node.kind === 'unary') return { ...node, expr: strip(node.expr) };
    if (node.kind === 'call') return { ...node, args: node.args.map(strip) };
    if (node.kind === 'binary' && typeOf(node.rhs) === 'scalar') return { ...node, lhs: strip(node.lhs) };
    if (node.kind === 'binary' && typeOf(node.lhs) === 'scalar') return { ...node, rhs: strip(node.rhs) };
    // count_values may overwrite a placing label.
    if (node.kind !== 'aggregate' || node.op === 'count_values') return node;
    placing ??= placingLabels(expr, rules);
    if (!placing.every((name) => node.grouping.includes(name) !== node.without)) return node;
    const operand = strip(node.expr);
    return aggregateRefusal({ ...node, expr: operand }, maySet) === undefined ? operand : node;
  };
  return { ...expr, expr: strip(expr.expr) };
}

export function hasInnerAggregation({ expr }: AggregateExpr): boolean {
  let has = false;
  walk(expr, ({ kind }) => {
    has ||= kind === 'aggregate';
  });
  return has;
}

/** Series without an instance are placed by all their labels, so reading one throws SeriesApartError. */
export function storageWithInstances(storage: Storage): Storage {
  return wrappedStorage(storage, async (inner, request, signal) => {
    const series = await inner.select(request, signal);
    if (series.some(({ labels }) => !labels.has('instance'))) throw new SeriesApartError();
    return series;
  });
}
