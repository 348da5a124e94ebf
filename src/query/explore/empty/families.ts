/** Corrects a query that uses a classic histogram or a summary as if it were one series, or a native histogram. */
import { Matcher, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  childrenOf,
  type Expr,
  printExpr,
  type VectorSelector,
  walk,
} from '../../../lib/promql/index.ts';
import type { Reader } from '../reader.ts';
import type { Range } from '../types.ts';
import { type Family, type Finding, ifWorking } from './finding.ts';

export const readsBuckets: RegExp = /^histogram_(quantiles?|fraction)$/;

export function keepingLe(node: AggregateExpr): AggregateExpr {
  const others = node.grouping.filter((name) => name !== 'le');
  return { ...node, grouping: node.without ? others : [...others, 'le'] };
}

/** Whether the operator makes a histogram of a histogram. */
const keepsHistogram = (node: Expr): boolean =>
  node.kind === 'paren' ||
  (node.kind === 'call' && /^(i?rate|increase)$/.test(node.func)) ||
  (node.kind === 'aggregate' && (node.op === 'sum' || node.op === 'avg'));

function renamed(node: VectorSelector, name: string): VectorSelector {
  const named = Matcher.create(MatchType.Equal, metricNameLabel, name);
  const matchers = node.matchers.map((one) => (one.name === metricNameLabel ? named : one));
  return { ...node, matchers, name: node.name && name };
}

/** A selector and the operators around it, for another metric of the family. */
function reading(node: Expr, name: string): Expr {
  if (node.kind === 'vector') return renamed(node, name);
  if (node.kind === 'matrix') return { ...node, selector: renamed(node.selector, name) };
  if (node.kind === 'call') return { ...node, args: node.args.map((one) => reading(one, name)) };
  if (node.kind === 'paren') return { ...node, expr: reading(node.expr, name) };
  if (node.kind !== 'aggregate') return node;
  return { ...(name.endsWith('_bucket') ? keepingLe(node) : node), expr: reading(node.expr, name) };
}

/** Adds a replacement to the finding of a selector. */
export async function withFamily(
  finding: Finding,
  { name, hasBuckets }: Family,
  root: Expr,
  range: Range,
  reader: Reader,
): Promise<Finding> {
  const parents = new Map<Expr, Expr>();
  walk(root, (node) => {
    for (const child of childrenOf(node)) parents.set(child, node);
  });
  let histogram = finding.node;
  let user = parents.get(histogram);
  while (user !== undefined && keepsHistogram(user)) [histogram, user] = [user, parents.get(user)];
  const of = (suffix: string): string => printExpr(reading(histogram, `${name}_${suffix}`));
  const offer = async (replaced: Expr, text: string, hint = ''): Promise<Finding> => {
    const replacement = await ifWorking(text, range, reader);
    return replacement === undefined
      ? finding
      : { ...finding, message: finding.message + hint, replaced, replacement };
  };
  const mean = `(${of('sum')} / ${of('count')})`;
  if (user?.kind === 'call') {
    if (readsBuckets.test(user.func)) return offer(histogram, of('bucket'));
    if (user.func === 'histogram_avg') return offer(user, mean);
    if (user.func === 'histogram_count') return offer(user, of('count'));
    if (user.func === 'histogram_sum') return offer(user, of('sum'));
    if (user.func.startsWith('histogram_')) return finding;
  }
  return hasBuckets
    ? offer(
        histogram,
        `histogram_quantile(0.95, ${of('bucket')})`,
        ' Its buckets give a quantile, such as the 95th percentile.',
      )
    : offer(histogram, mean, ' Their ratio is the mean.');
}
