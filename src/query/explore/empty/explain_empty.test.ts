import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exploreIn } from '../testing/in_memory.ts';
import { counter, seriesOf } from '../testing/series.ts';
import type { EmptyReason, Range } from '../types.ts';

const endMs = Date.UTC(2027, 0, 15, 12);
const timing = { endMs, intervalMs: 10_000, minutes: 20 };
const series = [
  ...['a', 'b'].flatMap((host, at) => [
    seriesOf(`node_load1{job="node", instance="${host}:9100"}`, () => 1 + at, timing),
    ...['idle', 'user'].map((mode) =>
      seriesOf(
        `node_cpu_seconds_total{job="node", instance="${host}:9100", cpu="0", mode="${mode}"}`,
        counter(1),
        timing,
      ),
    ),
    ...['sda', 'sdb'].map((device) =>
      seriesOf(`node_disk_io_now{job="node", instance="${host}:9100", device="${device}"}`, () => 1, timing),
    ),
    seriesOf(`probe_success{job="probe", instance="${host}:9100"}`, () => 1, timing),
  ]),
  ...['1', '+Inf'].map((le) => seriesOf(`latency_bucket{le="${le}"}`, counter(1), timing)),
  ...['latency_sum', 'latency_count', 'pause_sum', 'pause_count'].map((name) =>
    seriesOf(name, counter(1), timing),
  ),
  ...['200', '500'].map((code) =>
    seriesOf(`http_requests_total{code="${code}", from="a", to="a"}`, counter(1), timing),
  ),
  ...[1, 2, 3, 4].map((port) => seriesOf(`up{instance="127.0.0.1:900${port}"}`, () => 1, timing)),
  seriesOf('stopped', () => 1, { ...timing, endMs: endMs - 26 * 3_600_000 }),
  seriesOf('future', () => 1, { ...timing, endMs: endMs + 3_600_000 }),
  seriesOf('young_total', () => 1, { ...timing, minutes: 0 }),
];

const instant = { startMs: endMs, endMs, stepMs: 1, instant: true };
const graph = { startMs: endMs - 600_000, endMs, stepMs: 60_000, instant: false };

const explain = async (expr: string, range: Range = instant, options = {}) =>
  (await exploreIn<EmptyReason | null>(series, { kind: 'empty', expr, ...range }, options)).data;

/** The query, the part that is named, the cause, the message, and the suggestion. */
type Case = [string, string, EmptyReason['cause'], RegExp, string?];

const cases: Case[] = [
  [
    '2 * sum(node_laod1{job="node"})  # load',
    'node_laod1{job="node"}',
    'metric',
    /nearest name is node_load1/,
    '2 * sum(node_load1{job="node"})  # load',
  ],
  [
    'rate(node_cpu_seconds[5m] offset 1m)',
    'node_cpu_seconds[5m] offset 1m',
    'metric',
    /is node_cpu_seconds_total/,
    'rate(node_cpu_seconds_total[5m] offset 1m)',
  ],
  ['max_over_time(cpu[10m:1m])', 'cpu', 'metric', /contain it: node_cpu_seconds_total/],
  ['{__name__=~"mysql.*"}', '', 'metric', /No metric name matches/],
  [
    'node_load1{job="nod"}',
    '',
    'matcher',
    /job="nod" excludes all series of node_load1\. The values of job are "node"/,
    'node_load1{job="node"}',
  ],
  [
    'node_load1{job="node", instance="b"}',
    '',
    'matcher',
    /instance="b" excludes .*"a:9100", "b:9100"/,
    'node_load1{instance="b:9100",job="node"}',
  ],
  ['node_load1{instance="a.*"}', '', 'matcher', /needs =~/, 'node_load1{instance=~"a.*"}'],
  ['node_load1{jbo="node"}', '', 'matcher', /no label jbo, only instance, job/, 'node_load1{job="node"}'],
  ['node_load1{job=~"$job"}', '', 'matcher', /dashboard variable/, 'node_load1'],
  ['node_load1{job!="node"}', '', 'matcher', /job!="node" excludes/],
  ['{mode!="x", job="db"}', '', 'matcher', /job="db" excludes all series\. .*"node", "probe"/],
  ['rate(stopped[5m])', 'stopped[5m]', 'time', /last sample is from 2027-01-14 10:00:00 UTC, 1d2h before/],
  ['future', '', 'time', /first sample is from 2027-01-15 12:(39:59|40:00) UTC/],
  [
    'sum(rate(node_cpu_seconds_total[10s]))',
    'rate(node_cpu_seconds_total[10s])',
    'range',
    /two samples .* 10s apart\. Use \[40s\]/,
    'sum(rate(node_cpu_seconds_total[40s]))',
  ],
  [
    'rate(node_cpu_seconds_total[2s] offset 3s)',
    '',
    'range',
    /10s apart/,
    'rate(node_cpu_seconds_total[40s] offset 3s)',
  ],
  ['rate(young_total[5m])', '', 'range', /no series has more than one/],
  ['deriv(node_load1[1m:1m])', '', 'range', /subquery has one step/],
  [
    'node_load1 / node_cpu_seconds_total',
    '',
    'matching',
    /Only the right side has cpu, mode\. They match with on \(instance, job\) group_right/,
    'node_load1 / on (instance, job) group_right () node_cpu_seconds_total',
  ],
  [
    'node_disk_io_now * node_load1',
    '',
    'matching',
    /ignoring \(device\) group_left/,
    'node_disk_io_now * ignoring (device) group_left () node_load1',
  ],
  [
    'node_load1 and probe_success',
    '',
    'matching',
    /job is "node" on the left, and "probe" on the right/,
    'node_load1 and on (instance) probe_success',
  ],
  [
    'node_disk_io_now / node_cpu_seconds_total',
    '',
    'matching',
    /Aggregate both sides/,
    'sum by (instance, job) (node_disk_io_now) / sum by (instance, job) (node_cpu_seconds_total)',
  ],
  ['node_load1 > 5', '', 'filter', /between 1 and 2, so the comparison is never true/],
  ['node_load1 > node_load1', '', 'filter', /false for every pair/],
  ['node_load1 unless node_load1', '', 'filter', /has a match on the right/],
  ['node_load1 + (nothing or stopped)', 'nothing', 'metric', /No metric is named nothing/],
  ['absent(node_load1)', '', 'function', /while its argument has series/],
  [
    'histogram_quantile(0.9, sum(rate(latency_bucket[5m])))',
    '',
    'function',
    /sum must keep le/,
    'histogram_quantile(0.9, sum by (le) (rate(latency_bucket[5m])))',
  ],
  ['http_requests_total{status="500"}', '', 'matcher', /occurs in code/, 'http_requests_total{code="500"}'],
  ['http_requests_total{status="5.."}', '', 'matcher', /occurs in code/, 'http_requests_total{code=~"5.."}'],
  ['http_requests_total{status="404"}', '', 'matcher', /no label status/],
  ['http_requests_total{zone="a"}', '', 'matcher', /occurs in from, to/],
  ['http_requests_total{code="400"}', '', 'matcher', /are "200", "500"/],
  ['{code="5.."}', '', 'matcher', /needs =~/, '{code=~"5.."}'],
  ['up{instance=~"127.0.0.1"}', '', 'matcher', /anchored/, 'up{instance=~"127.0.0.1.*"}'],
  ['up{instance=~"9001|9002"}', '', 'matcher', /anchored/, 'up{instance=~".*(9001|9002)"}'],
  ['up{instance="127.0.0.1"}', '', 'matcher', /4 values/, String.raw`up{instance=~"127\\.0\\.0\\.1:.*"}`],
  ['{__name__=~"probe"}', '', 'metric', /anchored/, '{__name__=~"probe.*"}'],
  ...[
    ['rate(latency[5m])', 'histogram_quantile(0.95, rate(latency_bucket[5m]))'],
    [
      'sum by (job) (rate(latency[5m])) > 0',
      'histogram_quantile(0.95, sum by (job, le) (rate(latency_bucket[5m]))) > 0',
    ],
    [
      'histogram_quantile(0.5, sum(rate(latency[5m])))',
      'histogram_quantile(0.5, sum by (le) (rate(latency_bucket[5m])))',
    ],
    ['histogram_count(rate(latency[5m]))', 'rate(latency_count[5m])'],
  ].map(
    ([query = '', suggestion = '']): Case => [
      query,
      'latency[5m]',
      'metric',
      /classic histogram/,
      suggestion,
    ],
  ),
  ['max_over_time(latency[5m])', 'latency[5m]', 'metric', /end in _bucket, _count, _sum\.$/],
  ['rate(pause[5m])', 'pause[5m]', 'metric', /summary/, '(rate(pause_sum[5m]) / rate(pause_count[5m]))'],
  ['topk(0, node_load1)', '', 'function', /Check its parameter/],
];

for (const [query, part, cause, message, suggestion] of cases) {
  test(`the reason for an empty ${query}`, async () => {
    for (const range of [instant, graph]) {
      const { message: text = '', ...reason } = (await explain(query, range)) ?? {};
      assert.deepEqual(reason, { expr: part || query, cause, ...(suggestion && { suggestion }) });
      assert.match(text, message);
      if (suggestion) assert.equal(await explain(suggestion, range), null);
    }
  });
}

test('samples between the steps of a graph are not taken for missing ones', async () => {
  const range = { startMs: endMs - 48.5 * 3_600_000, endMs, stepMs: 6 * 3_600_000, instant: false };
  assert.match((await explain('stopped', range))?.message ?? '', /use a shorter step/);
});

test('an incomplete result is not blamed on the query', async () => {
  const onQuery = (): string[] => ['incomplete answer: node b is down'];
  assert.equal((await explain('node_laod1', instant, { onQuery }))?.cause, 'incomplete');
  const withGap = {
    onQuery: (): string[] => ['incomplete answer: nobody scraped shard 1; see gap 3f9a61c2'],
  };
  assert.match((await explain('node_laod1', graph, withGap))?.message ?? '', /nearest name .* known gap/);
});
