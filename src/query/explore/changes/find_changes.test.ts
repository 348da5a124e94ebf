import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FloatHistogram, HistogramColumn, type SeriesColumns } from '../../../lib/model/index.ts';
import { QueryTimeoutError } from '../../promql/index.ts';
import { exploreIn } from '../testing/in_memory.ts';
import { counter, seriesOf } from '../testing/series.ts';
import type { ChangesView } from '../types.ts';

const endMs = 1_800_000_000_000;
const pods = ['a', 'b', 'c', 'd', 'e', 'f'];

/** One series for each pod. */
const perPod = (
  name: string,
  valueAt: (ago: number, pod: string) => number | undefined,
  more = '',
  intervalMs = 15_000,
) =>
  pods.map((pod) =>
    seriesOf(`${name}{job="shop", instance="${pod}"${more}}`, (ago) => valueAt(ago, pod), {
      endMs,
      intervalMs,
    }),
  );

const quiet = [
  ...perPod('wave', (ago) => 100 + 50 * Math.sin(ago / 2)),
  ...perPod('uptime_seconds', counter(1)),
  ...perPod('rare_total', (ago, pod) => Number(pod === 'a' && ago < 5)),
];

function find(
  series: SeriesColumns[],
  options?: Parameters<typeof exploreIn>[2],
  types = new Map<string, string>(),
) {
  const task = { selector: '{job="shop"}', startMs: endMs - 900_000, endMs, limit: 20, types };
  return exploreIn<ChangesView>([...quiet, ...series], { kind: 'changes', ...task }, options);
}

const lines = ({ data }: { data: ChangesView }): string[] =>
  data.changes.map(
    ({ metric, measure, labels, before, after, similar }) =>
      `${measure} of ${metric}${JSON.stringify(labels)}: ${+before.toFixed(2)} to ${+after.toFixed(2)}${similar ? ` and ${similar} more` : ''}`,
  );

test('oscillation, steady growth and a single event are not reported as changes', async () => {
  const found = await find([]);
  assert.deepEqual([lines(found), found.data.metrics, found.data.series, found.warnings], [[], 3, 18, []]);
});

test('errors that replace successes are found although the total stays, with a query that draws them', async () => {
  const found = await find([
    ...perPod('requests_total', (ago, pod) => counter(99, pod === 'c' ? 90 : 99)(ago), ', code="200"'),
    ...perPod('requests_total', (ago, pod) => counter(1, pod === 'c' ? 10 : 1)(ago), ', code="500"'),
  ]);
  assert.deepEqual(lines(found), ['rate of requests_total{"code":["500"],"instance":["c"]}: 1 to 10']);
  assert.equal(
    found.data.changes[0]?.query,
    'sum(rate(requests_total{job="shop", code="500", instance="c"}[1m30s]))',
  );
});

test('each metric type has its own measure, and a change in all pods names no pod', async () => {
  const series = [
    ...perPod('latency_seconds_count', counter(10)),
    ...perPod('latency_seconds_sum', (ago, pod) => counter(1, 'be'.includes(pod) ? 5 : 1)(ago)),
    ...perPod('latency_seconds_bucket', counter(10, 1), ', le="1"'),
    ...perPod('untyped_retransmits', counter(10, 30)),
    ...perPod('handles_total', (ago) => (ago < 10 ? 3 : 8)),
    ...perPod('process_start_time_seconds', (ago, pod) => 1.7e9 + (pod === 'f' && ago < 10 ? 5_000 : 0)),
    ...perPod('slow_total', counter(1, 4), '', 180_000),
  ];
  assert.deepEqual(lines(await find(series, {}, new Map([['handles_total', 'gauge']]))).sort(), [
    'mean of latency_seconds_sum{"instance":["b","e"]}: 0.1 to 0.5',
    'rate of slow_total{}: 6 to 24',
    'rate of untyped_retransmits{}: 60 to 180',
    'value of handles_total{}: 8 to 3',
    'value of process_start_time_seconds{"instance":["f"]}: 1700000000 to 1700005000',
  ]);
});

test('a native histogram is compared by its mean, also without metadata', async () => {
  const series = perPod('native_seconds', (ago) => ago).map(({ labels, timestamps, values }) => {
    const histograms = Array.from(values, (ago) => {
      const [count, sum] = [counter(10)(ago), counter(1, labels.get('instance') === 'b' ? 4 : 1)(ago)];
      return new FloatHistogram({ count, sum, zeroCount: count });
    });
    return { labels, timestamps, histograms: HistogramColumn.of(histograms), values: values.map(() => 0) };
  });
  for (const types of [new Map(), new Map([['native_seconds', 'histogram']])])
    assert.deepEqual(lines(await find(series, {}, types)), [
      'mean of native_seconds{"instance":["b"]}: 0.1 to 0.4',
    ]);
});

test('a target that goes down ranks first, and the series that stop with it share one entry', async () => {
  const isDown = (ago: number, pod: string): boolean => pod === 'd' && ago < 8;
  const found = await find([
    ...perPod('scrape_samples_scraped', (ago, pod) => (isDown(ago, pod) ? 0 : 100)),
    ...perPod('up', (ago, pod) => (isDown(ago, pod) ? 0 : 1)),
    ...['x', 'y', 'z'].flatMap((name) => perPod(name, (ago, pod) => (isDown(ago, pod) ? undefined : 0))),
  ]);
  assert.deepEqual(lines(found), [
    'value of up{"instance":["d"]}: 1 to 0',
    'value of scrape_samples_scraped{"instance":["d"]}: 100 to 0',
    'series of x{"instance":["d"]}: 1 to 0 and 2 more',
  ]);
});

test('a replaced pod ranks below a new error code', async () => {
  const lives = (ago: number, pod: string): boolean => (pod === 'a' ? ago > 9 : pod !== 'b' || ago <= 9);
  const found = await find([
    ...perPod('memory', (ago, pod) => (lives(ago, pod) ? 5 : undefined)),
    ...perPod('calls_total', counter(1), ', code="200"'),
    ...perPod('calls_total', (ago) => (ago < 6 ? 0 : undefined), ', code="503"'),
  ]);
  assert.deepEqual(lines(found), [
    'series of calls_total{"code":["503"]}: 0 to 6',
    'series of memory{"instance":["a"]}: 1 to 0',
  ]);
});

test('what is not compared, or compared coarsely, is named in a warning', async () => {
  const large = ['1', '2', '3', '4', '5', '6', '7', '8'].flatMap((path) =>
    perPod('large', (ago, pod) => (pod === 'a' && ago < 10 ? 9 : 1), `, path="${path}"`),
  );
  const coarse = await find(large, { limits: { samplesMax: 2_000 } });
  assert.match(String(coarse.warnings), /large has too many series/);
  const onQuery = (expr: string): string[] => {
    if (expr.includes('(wave')) throw new QueryTimeoutError('expression evaluation');
    return [];
  };
  assert.deepEqual((await find([], { onQuery })).warnings, [
    '1 of 3 metrics were not compared (wave): the request reached --query.timeout',
  ]);
  const task = { selector: '{job="shop"}', startMs: endMs - 90 * 60_000, endMs, limit: 5, types: new Map() };
  const young = await exploreIn<ChangesView>(quiet, { kind: 'changes', ...task });
  assert.deepEqual(lines(young), []);
  assert.match(String(young.warnings), /too few samples before the range/);
});

test('no query starts after a cancellation', async () => {
  const abort = new AbortController();
  let later = 0;
  const onQuery = (expr: string): string[] => {
    if (abort.signal.aborted) later++;
    if (expr.includes('rare_total') && expr.startsWith('rate')) abort.abort(new Error('cancelled'));
    return [];
  };
  await assert.rejects(find([], { signal: abort.signal, onQuery }), /cancel/);
  assert.equal(later, 0);
});
