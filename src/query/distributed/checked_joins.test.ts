import assert from 'node:assert/strict';
import test from 'node:test';
import { type Random, seededRandom, systemClock } from '../../lib/base/index.ts';
import { HistogramColumn, Labels, placementShard, type SeriesColumns } from '../../lib/model/index.ts';
import { growingHistograms } from '../../lib/model/testing/growing_histograms.ts';
import type { QueryResult } from '../promql/index.ts';
import { GivenStorage } from '../promql/testing/storage.ts';
import { Coordinator } from './coordinator.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

const shards = 32;
const { signal } = new AbortController();
const steps = { startMs: 0, endMs: 600_000, stepMs: 120_000, instant: false };
const instant = { startMs: 600_000, endMs: 600_000, stepMs: 1, instant: true };

/** The values are small whole numbers, so that sums are exact. */
function dataset(random: Random): SeriesColumns[] {
  const sets = [0, 1, 2, 3, 4, 5].flatMap((i): Record<string, string>[] => {
    const [instance, node] = [`i${i}`, `n${i}`];
    return [
      { __name__: 'load', job: 'a', instance, node },
      { __name__: 'h', job: 'a', instance },
      { __name__: 'cpu', job: 'a', instance, mode: 'idle' },
      { __name__: 'cpu', job: 'a', instance, mode: 'user' },
      { __name__: 'info', job: 'b', instance, node },
      { __name__: 'shared', job: `j${i}`, instance: 'i1', node: 'n1' },
      { __name__: 'pods', job: 'spread', instance: 'i0', pod: `p${i}`, node: `n${i % 2}` },
      { __name__: 'recorded', job: 'a', mode: `m${i}`, node },
    ];
  });
  return [...sets, { __name__: 'bare' }]
    .map((record) => {
      const from = random.below(6);
      const timestamps = Float64Array.from({ length: 11 - from }, (_, i) => (from + i) * 60_000);
      const series = {
        labels: Labels.fromRecord(record),
        timestamps,
        values: timestamps.map(() => 1 + random.below(3)),
      };
      if (series.labels.metricName !== 'h') return series;
      const histograms = HistogramColumn.of(Array.from(timestamps, growingHistograms(random)));
      return { ...series, values: series.values.fill(0), histograms };
    })
    .sort((a, b) => a.labels.compare(b.labels));
}

const series = dataset(seededRandom(1));

/** Each shard has a node of its own, so that no evaluation sees two of them. */
function newCluster(): MemoryCluster {
  const shardOf = (labels: Labels): number => placementShard(labels, shards, ['pod']);
  const byShard = [...Map.groupBy(series, ({ labels }) => shardOf(labels)).values()];
  const cluster = new MemoryCluster(
    byShard.map((own, i) => new Map([[`n${i}`, own]])),
    1,
  );
  cluster.nearNode = 'n0';
  cluster.placed = { since: 1, mixed: [], rules: [{ job: 'spread', labels: ['pod'] }], shardOf };
  return cluster;
}

const outcomeOf = (result: Promise<QueryResult>): Promise<unknown> =>
  result.then(({ value, warnings, infos, stats }) => {
    const rows =
      value.type === 'matrix'
        ? value.series.map(
            (one) => `${one.labels} ${one.timestamps} ${one.values} ${one.histograms?.toArray()}`,
          )
        : value.type === 'vector' &&
          value.labels.map((labels, i) => `${labels} ${value.histograms?.[i] ?? value.values[i]}`).sort();
    return { rows, warnings, infos, samples: stats.samples.totalSamples };
  }, String);

const query = { limits: testLimits, subqueryStepMs: 60_000, partialResponse: false, explains: true };

/** Also asserts that the result, annotations, sample count or error equal those of one engine. */
async function isPushedWhole(expr: string, range = instant, cluster = newCluster()): Promise<boolean> {
  const got = new Coordinator(testEngine(), cluster, systemClock).run({ ...query, expr, range }, signal);
  const expected = testEngine().evaluate(expr, range, { storage: new GivenStorage(series) }, signal);
  const [actual, wanted] = await Promise.all([outcomeOf(got), outcomeOf(expected)]);
  assert.deepEqual({ expr, outcome: actual }, { expr, outcome: wanted });
  return got.then(
    ({ explain = '' }) => /^.*\[pushed down/.test(explain),
    () => false,
  );
}

const pushed = [
  'sum(load{job="a"} * on (instance) cpu{job="a", mode="idle"})',
  'cpu{mode="idle"} - ignoring (mode) cpu{mode="user"} > 0',
  'load * on (instance) cpu{mode="idle"}',
  'h * on (job, instance) load',
  'cpu / ignoring (mode) group_left sum without (mode) (cpu)',
  'count(load > 1 or on (instance) cpu)',
  'pods{job="spread"} + on (instance, pod) pods{job="spread"}',
  'sum by (instance) (pods * on (node) group_left (instance) info)',
  'sum by (job) (cpu * on (instance) group_left (job) info)',
  'count by (mode) (cpu or vector(0))',
  'min(nothing or (vector(time())))',
  'bottomk(1, recorded * 2 or vector(1))',
  'sum(h or vector(0))',
];

test('joins within an instance, joins that copy a placing label, and defaults are pushed down', async () => {
  for (const expr of pushed) {
    assert.equal(await isPushedWhole(expr), true, expr);
    await isPushedWhole(expr, steps);
  }
});

test('they run at the coordinator if a check fails, with the result or error of one engine', async () => {
  for (const expr of [
    'load * on (instance) info',
    'sum(shared * on (instance) load)',
    'pods * on (job, instance) pods{pod="p1"}',
    'recorded{mode="m0"} - ignoring (mode, node) recorded{mode="m1"}',
    // The duplicates are in a shard that has nothing on the left.
    'load{instance="i0"} * on (job, instance) cpu{instance="i1"}',
    'sum(load{instance="i0"} * on (job, instance) cpu{instance="i1"})',
    'nothing * on (job, instance) cpu',
    'sum(shared * on (node) group_left (job) info)',
    'sum(pods * on (node) group_left (pod) info)',
    'sum(label_replace(recorded * on (job) group_left (instance) topk(1, load), "mode", "", "", ""))',
    'count(bare or vector(0))',
    'count(cpu or on () vector(0))',
  ])
    for (const range of [instant, steps]) assert.equal(await isPushedWhole(expr, range), false, expr);
});

test('a query whose check has failed is not pushed down for ten minutes', async () => {
  const cluster = newCluster();
  let nowMs = 0;
  const coordinator = new Coordinator(testEngine(), cluster, { ...systemClock, monotonicMs: () => nowMs });
  const tries: boolean[] = [];
  for (nowMs of [0, 599_000, 600_000]) {
    cluster.calls.length = 0;
    await coordinator.run({ ...query, expr: 'load * on (instance) info', range: instant }, signal);
    tries.push(cluster.calls.some((call) => call.includes('partial')));
  }
  assert.deepEqual(tries, [true, false, true]);
});

test('random joins give the result or error of one engine', async () => {
  const random = seededRandom(2);
  const pick = (...texts: string[]): string => texts[random.below(texts.length)] as string;
  const matching = (): string =>
    pick(
      '',
      'on (instance)',
      'on (job, instance)',
      'on (node)',
      'ignoring (mode, node)',
      'ignoring (job, pod)',
    );
  const operand = (depth: number): string => {
    const selector = pick(
      'load',
      'load{job="a"}',
      'cpu',
      'cpu{job="a", mode="idle"}',
      'info',
      'shared',
      'pods',
      'recorded',
    );
    const inner = depth > 0 && random.below(3) === 0 ? `(${join(depth - 1)})` : selector;
    return pick(
      inner,
      inner,
      `(${inner} > 1)`,
      `max by (instance, node) (${inner})`,
      `sum without (mode) (${inner})`,
      `label_replace(${inner}, "node", "n1", "", "")`,
    );
  };
  const join = (depth: number): string => {
    const on = matching();
    const group =
      on &&
      pick(
        '',
        'group_left ()',
        'group_right (mode)',
        `group_left (${on.includes('instance') ? 'pod' : 'instance'})`,
      );
    const operator = pick(`* ${on} ${group}`, `>= ${on} ${group}`, `${pick('and', 'or', 'unless')} ${on}`);
    return `${operand(depth)} ${operator} ${operand(depth)}`;
  };
  const cluster = newCluster();
  let count = 0;
  for (let i = 0; i < 100; i++) {
    const expr = `${pick('', 'sum by (instance)', 'count')}(${join(1)})`;
    if (await isPushedWhole(expr, i % 3 === 0 ? steps : instant, cluster)) count++;
  }
  assert.ok(count >= 15, `${count} were pushed down`);
});
