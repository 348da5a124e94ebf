/**
 * Selectors that need only the counts and sums of histograms: those below histogram_count, histogram_sum or
 * histogram_avg, if everything in between is known not to read buckets. As in Prometheus, they return histograms without
 * buckets, so incompatible buckets cause no annotations. Counter resets detected in the buckets are kept as hints.
 */
import { childrenOf, type Expr, HistogramUse, type VectorSelector } from '../../../lib/promql/index.ts';

const readsTotals: ReadonlySet<string> = new Set(['histogram_count', 'histogram_sum', 'histogram_avg']);
/** Functions, aggregations and operators. `+` and `-` are missing, because the added hints would look like conflicting resets. */
const ignoresBuckets: ReadonlySet<string> = new Set([
  ...['rate', 'increase', 'irate', 'delta', 'idelta'],
  ...['sum', 'avg', 'first', 'last', 'count', 'present', 'absent', 'ts_of_first', 'ts_of_last'].map(
    (name) => `${name}_over_time`,
  ),
  ...['label_replace', 'label_join', 'sort_by_label', 'sort_by_label_desc', 'info'],
  ...['sum', 'avg', 'count', 'group', 'limitk', 'limit_ratio'],
  ...['*', '/', 'and', 'or', 'unless'],
]);

/** How a node uses its operands' histograms, given the `use` of its own result. */
export function useBelow(node: Expr, use: HistogramUse): HistogramUse {
  // A subquery skips samples, so resets must be looked for in the buckets of those that it has.
  if (node.kind === 'subquery' || use === HistogramUse.buckets) return HistogramUse.buckets;
  if (node.kind !== 'call' && node.kind !== 'aggregate' && node.kind !== 'binary') return use;
  const name = node.kind === 'call' ? node.func : node.op;
  if (readsTotals.has(name)) return HistogramUse.totals;
  return ignoresBuckets.has(name) ? use : HistogramUse.unknown;
}

/** The selectors below `expr` whose buckets nobody reads. */
export function bucketlessSelectors(
  expr: Expr,
  around: HistogramUse = HistogramUse.unknown,
): Set<VectorSelector> {
  const found = new Set<VectorSelector>();
  const open = [{ node: expr, use: around }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { node } = next;
    if (node.kind === 'vector' && next.use === HistogramUse.totals) found.add(node);
    const use = useBelow(node, next.use);
    for (const child of childrenOf(node)) open.push({ node: child, use });
  }
  return found;
}
