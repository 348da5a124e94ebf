import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equals } from '../../lib/matchers.ts';
import { drawingOf, listMetrics } from './metric_queries.ts';

test('each metric is listed once, with the query and unit of its type', () => {
  const names =
    'a.b build_info gc_seconds_count gc_seconds_sum handles_total latency_seconds_bucket latency_seconds_count latency_seconds_sum native_bytes sent_bytes_created sent_bytes_total thread_count';
  const metadata = {
    handles_total: [{ type: 'gauge', help: '' }],
    native_bytes: [{ type: 'histogram', help: '' }],
  };
  const drawn = listMetrics(names.split(' '), metadata).map((metric) => {
    const { queries, unit } = drawingOf(metric, metric.measures[0], [equals('j', 'x')], 'pod');
    return `${Object.values(queries)} ${unit}`.replaceAll('{j="x"}[$__rate_interval]', '…').trim();
  });
  assert.deepEqual(drawn, [
    'avg by (pod) ({__name__="a.b", j="x"})',
    'count by (pod) (build_info{j="x"})',
    'sum by (pod) (rate(gc_seconds_sum…)) / sum by (pod) (rate(gc_seconds_count…)) seconds',
    'avg by (pod) (handles_total{j="x"})',
    'histogram_quantile(0.95, sum by (le, pod) (rate(latency_seconds_bucket…))) seconds',
    'histogram_quantile(0.95, sum by (pod) (rate(native_bytes…))) bytes',
    'sum by (pod) (rate(sent_bytes_total…)) bytes/s',
    'avg by (pod) (thread_count{j="x"})',
  ]);
});

test('a summary with quantiles has one card, from which they can be drawn', () => {
  const metrics = listMetrics(['gc_seconds', 'gc_seconds_count', 'gc_seconds_sum'], {});
  assert.deepEqual(
    metrics.map((metric) => [metric.measures, drawingOf(metric, 'percentiles', []).queries]),
    [[['mean', 'percentiles', 'rate', 'series'], { '': 'max by (quantile) (gc_seconds)' }]],
  );
});
