/**
 * Selectors that need only the counts and sums of histograms: those below histogram_count, histogram_sum or
 * histogram_avg, unless an operator reads buckets. As in Prometheus, they return histograms without buckets, so
 * incompatible buckets cause no annotations. Counter resets detected in the buckets are kept as hints.
 */
import { childrenOf, type Expr, HistogramUse, type VectorSelector } from '../../../lib/promql/index.ts';

const readsTotals: ReadonlySet<string> = new Set(['histogram_count', 'histogram_sum', 'histogram_avg']);
const readsBuckets: ReadonlySet<string> = new Set([
  'histogram_quantile',
  'histogram_quantiles',
  'histogram_fraction',
]);

/** How a node uses its operands' histograms, given the `use` of its own result. */
export function useBelow(node: Expr, use: HistogramUse): HistogramUse {
  const func = node.kind === 'call' ? node.func : '';
  const isTrim = node.kind === 'binary' && (node.op === '</' || node.op === '>/');
  // A subquery skips samples, so resets must be looked for in the buckets of those that it has.
  if (node.kind === 'subquery' || isTrim || readsBuckets.has(func)) return HistogramUse.buckets;
  return use === HistogramUse.unknown && readsTotals.has(func) ? HistogramUse.totals : use;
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
