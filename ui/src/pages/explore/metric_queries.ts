/** The queries that suit a metric's type. */
import type { Matcher } from '../../api/types.ts';
import { equals, formatMatchers, quoteName } from '../../lib/matchers.ts';
import { describe, type Metadata, unitOfMetric } from '../query/expression.ts';

export const measureNames = {
  rate: 'Rate',
  value: 'Average',
  percentiles: 'Percentiles',
  mean: 'Mean',
  series: 'Series',
};
export type Measure = keyof typeof measureNames;

export interface Metric {
  name: string;
  /** Without the suffix of a histogram or summary. */
  family: string;
  type: 'plain' | 'classic' | 'summary' | 'native';
  /** The most suitable measure comes first. */
  measures: [Measure, ...Measure[]];
  help: string;
  unit: string;
}

/** `names` are all metric names of the selection. */
export function metricOf(name: string, names: ReadonlySet<string>, metadata: Metadata | undefined): Metric {
  const { type: declared, help = '' } = describe(metadata, name) ?? {};
  const [, stem = name, suffix] = /^(.+)_(bucket|sum|count)$/.exec(name) ?? [];
  const metric = (type: Metric['type'], family: string, ...measures: Metric['measures']): Metric => ({
    name,
    family,
    type,
    help,
    unit: unitOfMetric(family, metadata),
    measures: [...measures, 'series'],
  });
  const isSummed = names.has(`${stem}_sum`) && names.has(`${stem}_count`);
  if (suffix && names.has(`${stem}_bucket`))
    return isSummed
      ? metric('classic', stem, 'percentiles', 'mean', 'rate')
      : metric('classic', stem, 'percentiles');
  if (suffix && isSummed && names.has(stem)) return metric('summary', stem, 'mean', 'percentiles', 'rate');
  if (suffix && isSummed) return metric('summary', stem, 'mean', 'rate');
  if (declared === 'histogram') return metric('native', name, 'percentiles', 'mean', 'rate');
  if (name.endsWith('_info')) return { ...metric('plain', name, 'value'), measures: ['series', 'value'] };
  const isCounter =
    metadata?.[name]?.[0]?.type === 'counter' || (name.endsWith('_total') && declared !== 'gauge');
  return isCounter ? metric('plain', name, 'rate', 'value') : metric('plain', name, 'value', 'rate');
}

/** One entry for each histogram or summary, and none for the creation times of counters. */
export function listMetrics(names: string[], metadata: Metadata | undefined): Metric[] {
  const all = new Set(names);
  const isCreation = (name: string) =>
    name.endsWith('_created') &&
    ['total', 'count'].some((suffix) => all.has(name.replace(/created$/, suffix)));
  const metrics = names.filter((name) => !isCreation(name)).map((name) => metricOf(name, all, metadata));
  // A summary's quantiles have the name of its family, and look like a plain metric.
  const families = Map.groupBy(metrics, (metric) => metric.family);
  return [...families.values()].flatMap((same) => same.find(({ type }) => type !== 'plain') ?? same);
}

export function selectorFor(name: string, matchers: Matcher[]): string {
  const own = matchers.filter((matcher) => matcher.name !== '__name__');
  if (!/^[a-zA-Z_:][\w:]*$/.test(name)) return `{${formatMatchers([equals('__name__', name), ...own])}}`;
  return own.length > 0 ? `${name}{${formatMatchers(own)}}` : name;
}

export interface Drawing {
  /** Keyed by the name of the line in the graph. A single query has the empty name. */
  queries: Record<string, string>;
  unit: string;
}

/** With `by`, there is one line for each value of that label. */
export function drawingOf(metric: Metric, measure: Measure, matchers: Matcher[], by = ''): Drawing {
  const { name, family, type, unit } = metric;
  const grouped = (operator: string, inner: string, ...more: string[]) => {
    const labels = [...more, ...(by ? [quoteName(by)] : [])];
    return labels.length > 0 ? `${operator} by (${labels.join(', ')}) (${inner})` : `${operator}(${inner})`;
  };
  const rate = (suffix: string, ...more: string[]) => {
    const own = type === 'plain' || type === 'native' ? name : family + suffix;
    return grouped('sum', `rate(${selectorFor(own, matchers)}[$__rate_interval])`, ...more);
  };
  const single = (query: string, ownUnit = unit) => ({ queries: { '': query }, unit: ownUnit });
  switch (measure) {
    case 'value':
      return single(grouped('avg', selectorFor(name, matchers)));
    case 'series':
      return single(grouped('count', selectorFor(name, matchers)), '');
    case 'rate':
      if (type === 'native') return single(`histogram_count(${rate('')})`, '/s');
      return single(rate('_count'), type === 'plain' && unit === 'bytes' ? 'bytes/s' : '/s');
    case 'mean':
      return single(type === 'native' ? `histogram_avg(${rate('')})` : `${rate('_sum')} / ${rate('_count')}`);
    case 'percentiles': {
      // The quantiles of several summaries cannot be merged, so the highest is drawn.
      if (type === 'summary')
        return single(grouped('max', selectorFor(family, matchers), ...(by ? [] : ['quantile'])));
      const buckets = type === 'native' ? rate('') : rate('_bucket', 'le');
      const percentile = (rank: number) => `histogram_quantile(${rank / 100}, ${buckets})`;
      if (by) return single(percentile(95));
      return { queries: { p95: percentile(95), p50: percentile(50), p99: percentile(99) }, unit };
    }
  }
}
