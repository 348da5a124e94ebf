import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Counter, Gauge, Histogram, Registry, Summary } from '../../lib/base/index.ts';
import { selfMetrics } from './self_metrics.ts';

test('each type of metric has the JSON form of its protobuf message', async () => {
  const registry = new Registry();
  const options = { help: 'Help.', registers: [registry] };
  new Gauge({ ...options, name: 'g' }).set(Number.NaN);
  new Counter({ ...options, name: 'c_total', labelNames: ['b', 'a'] }).inc({ b: 200, a: 'x' }, 2);
  new Counter({ ...options, name: 'without_series', labelNames: ['a'] });
  new Counter({ ...options, name: 'unwanted' }).inc();
  new Histogram({ ...options, name: 'h', labelNames: ['a'], buckets: [1, 2] }).observe({ a: 'x' }, 1.5);
  new Summary({ ...options, name: 's', percentiles: [0.5] }).observe(3);
  const a = { name: 'a', value: 'x' };
  const bucket = [
    { cumulativeCount: '0', upperBound: 1 },
    { cumulativeCount: '1', upperBound: 2 },
  ];
  const family = (name: string, type: string, metric: object): object => ({
    name,
    help: 'Help.',
    type,
    metric: [metric],
  });
  assert.deepEqual(await selfMetrics(registry, (name) => name !== 'unwanted'), [
    family('c_total', 'COUNTER', { label: [a, { name: 'b', value: '200' }], counter: { value: 2 } }),
    family('g', 'GAUGE', { gauge: { value: 'NaN' } }),
    family('h', 'HISTOGRAM', { label: [a], histogram: { sampleCount: '1', sampleSum: 1.5, bucket } }),
    family('s', 'SUMMARY', {
      summary: { sampleCount: '1', sampleSum: 3, quantile: [{ quantile: 0.5, value: 3 }] },
    }),
  ]);
});
