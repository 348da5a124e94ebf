import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { hashMod, Labels, type SeriesColumns, xxHash64Words } from '../../lib/model/index.ts';
import type { QueryResult } from '../promql/index.ts';
import { GivenStorage } from '../promql/testing/storage.ts';
import { Coordinator } from './coordinator.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

const shards = 64;
const signal = new AbortController().signal;
const range = { startMs: 60_000, endMs: 120_000, stepMs: 30_000, instant: false };

/** The jobs share their instances. `recorded` has none. */
const series: SeriesColumns[] = ['a', 'b', 'spread'].flatMap((job, j) =>
  Array.from({ length: 30 }, (_, i) => {
    const own = i < 24 ? { __name__: 'm', instance: `i${Math.floor(i / 6)}` } : { __name__: 'recorded' };
    return {
      labels: Labels.fromRecord({ ...own, job, cpu: `${i % 2}`, pod: `${i % 3}` }),
      timestamps: Float64Array.of(30_000, 60_000, 90_000, 120_000),
      values: Float64Array.of(i, i + j, 100 - i, (i * 7) % 31),
    };
  }),
);

function shardOf(labels: Labels): number {
  const ofTarget = labels.get('job') === 'spread' ? ['instance', 'pod'] : ['instance'];
  const names = ['job', ...(labels.has('instance') ? ofTarget : ['cpu', 'pod'])];
  return hashMod(xxHash64Words(names.map((name) => labels.get(name))), shards);
}

function rowsOf({ value }: QueryResult): string[] {
  assert.equal(value.type, 'matrix');
  assert.ok(value.series.length > 0);
  return value.series.map(({ labels, timestamps, values }) => `${labels} ${timestamps} ${values}`);
}

/** Also asserts that the result equals that of a single engine. */
async function isPushedWhole(expr: string, canCheck = true): Promise<boolean> {
  const byShard = Map.groupBy(series, ({ labels }) => shardOf(labels));
  const cluster = new MemoryCluster(
    Array.from({ length: shards }, (_, shard) => new Map([[`n${shard % 3}`, byShard.get(shard) ?? []]])),
  );
  cluster.nearNode = 'n0';
  cluster.placed = {
    since: 1,
    mixed: [],
    rules: [{ job: 'spread', labels: ['pod'] }],
    ...(canCheck && { shardOf }),
  };
  const query = { expr, range, limits: testLimits, subqueryStepMs: 60_000, partialResponse: false };
  const run = (explains: boolean) =>
    new Coordinator(testEngine(), cluster, systemClock).run({ ...query, explains }, signal);
  const expected = await testEngine().evaluate(expr, range, { storage: new GivenStorage(series) }, signal);
  const got = await run(false);
  assert.deepEqual(rowsOf(got), rowsOf(expected), expr);
  assert.equal(got.stats.samples.totalSamples, expected.stats.samples.totalSamples, expr);
  assert.equal(got.stats.samples.samplesRead, expected.stats.samples.samplesRead, expr);
  return (await run(true)).explain?.includes('not pushed down') === false;
}

test('an aggregation over groups that are whole in one shard is pushed down', async () => {
  for (const expr of [
    'max(sum by (instance, cpu) (m{job="a"}))',
    'count by (job) (sum without (cpu) (m) > 30)',
    'sum by (cpu) (topk by (job, instance) (2, sum_over_time(m{job!="spread"}[1m])))',
    'topk(3, -abs(2 * max by (instance, pod) (m{job="spread"})))',
    'quantile(0.5, min by (instance) (sum by (instance, cpu) (m{job="b"} + m{job="b"})))',
    'sum by (pod) (limitk by (instance) (1, m{job="a"}))',
  ])
    assert.equal(await isPushedWhole(expr), true, expr);
});

test('groups that may span shards are merged before the outer aggregation', async () => {
  for (const expr of [
    'count(sum by (instance) (m{job=~"a|b"}))',
    'count(sum by (instance) (m{job="a"} or m{job="b"}))',
    'count(sum by (job, instance) (m))',
    'count(sum without (instance) (m{job="a"}))',
    'count(sum without (cpu) (recorded))',
    'count(sum by (instance) (label_replace(m{job="a"} == 0 or m{job="a"} == 7, "instance", "x", "", "")))',
    'count(count_values by (instance) ("instance", m{job="a"} * 0))',
    'count(topk by (instance) (scalar(count(m)) / 36, m{job="a"}))',
    'count(m{job="a"} > scalar(sum by (instance) (m{job="a", instance="i0"})))',
  ])
    assert.equal(await isPushedWhole(expr), false, expr);
});

test('aggregations are not nested while a node cannot check that series have an instance', async () => {
  assert.equal(await isPushedWhole('max(sum by (instance) (m{job="a"}))', false), false);
});
