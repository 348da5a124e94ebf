import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom, systemClock } from '../../lib/base/index.ts';
import { Labels, type SeriesColumns, setStaleNaN } from '../../lib/model/index.ts';
import type { QueryResult } from '../promql/index.ts';
import { GivenStorage } from '../promql/testing/storage.ts';
import { Coordinator } from './coordinator.ts';
import { decodePayload } from './payload.ts';
import type { ShardOf } from './placement_check.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

const minute = 60_000;
const shards = 8;
const signal = new AbortController().signal;
const hour = { startMs: 20 * minute, endMs: 80 * minute, stepMs: minute, instant: false };
const changedMs = 50 * minute;

const shardOf: ShardOf = (series, labels) =>
  labels.reduce((sum, name) => sum + Number(series.get(name)), Number(series.get('instance'))) % shards;

/** Each pod has a staleness marker near the change. */
const everything: SeriesColumns[] = [
  ['a', 'big'],
  ['b', 'big'],
  ['a', 'small'],
  ['c', 'small'],
].flatMap(([name = '', job = '']) =>
  Array.from({ length: 6 }, (_, pod) => {
    const values = Float64Array.from({ length: 90 }, (_, i) => i * (pod + 1));
    setStaleNaN(values, 47 + pod);
    return {
      labels: Labels.fromRecord({ __name__: name, job, instance: `${pod % 2}`, pod: `${pod}`, zone: '3' }),
      timestamps: Float64Array.from(values, (_, i) => i * minute),
      values,
    };
  }),
);

type RuleAt = (timeMs: number) => readonly string[];
const spreadAt =
  (atMs: number): RuleAt =>
  (timeMs) =>
    timeMs < atMs ? [] : ['pod'];

/** `ruleAt` gives the labels that placed the samples of the job `big`. A moving shard has every other sample on a second node. */
function clusterOf(ruleAt: RuleAt, movingShard = -1): MemoryCluster {
  const replicas = Array.from({ length: shards }, (_, shard) => {
    const nodes = shard === movingShard ? ['n1', 'n2'] : [`n${shard % 3}`];
    const seriesOf = (node: number): SeriesColumns[] =>
      everything
        .map(({ labels, timestamps, values }) => {
          const isHere = (_: unknown, i: number): boolean =>
            i % nodes.length === node &&
            shardOf(labels, labels.get('job') === 'big' ? ruleAt(i * minute) : []) === shard;
          const bits = new BigUint64Array(values.buffer).filter(isHere);
          return { labels, timestamps: timestamps.filter(isHere), values: new Float64Array(bits.buffer) };
        })
        .filter(({ values }) => values.length > 0);
    return new Map(nodes.map((name, node) => [name, seriesOf(node)]));
  });
  const cluster = new MemoryCluster(replicas, 2);
  const mixed = [{ job: 'big', labels: ['pod'], changedMs, mixedUntilMs: changedMs + 12 * minute }];
  cluster.placed = { since: 1, rules: mixed, mixed, shardOf };
  return cluster;
}

function rowsOf({ value }: QueryResult): string[] {
  if (value.type === 'vector') return value.labels.map((labels, i) => `${labels} ${value.values[i]}`).sort();
  assert.equal(value.type, 'matrix');
  return value.series.map(({ labels, timestamps, values }) => `${labels} ${timestamps} ${values}`);
}

/** Asserts that the result equals a single engine's. Resolves with the minute ranges that were read raw. */
async function run(cluster: MemoryCluster, expr: string, range = hour): Promise<string[]> {
  const raw = new Set<string>();
  cluster.execute = (at, kind, payload, abort) => {
    const { part } = decodePayload(payload);
    if (part.case === 'select')
      raw.add([part.value.fromMs, part.value.toMs].map((ms) => Math.round(Number(ms) / minute)).join('-'));
    return MemoryCluster.prototype.execute.call(cluster, at, kind, payload, abort);
  };
  const query = { expr, range, limits: testLimits, subqueryStepMs: minute, partialResponse: false };
  const got = await new Coordinator(testEngine(), cluster, systemClock).run(query, signal);
  const expected = await testEngine().evaluate(
    expr,
    range,
    { storage: new GivenStorage(everything) },
    signal,
  );
  assert.deepEqual(rowsOf(got), rowsOf(expected), `${expr} over ${JSON.stringify(range)}`);
  return [...raw];
}

test('only the steps whose window crosses a change of placement read raw series', async () => {
  const cluster = clusterOf(spreadAt(changedMs));
  assert.deepEqual(await run(cluster, 'sum(a)'), ['44-54']);
  assert.deepEqual(await run(cluster, 'sum(sum_over_time(a[2m] offset 10m))'), ['47-51']);
  assert.deepEqual(await run(cluster, 'sum(a)', { ...hour, endMs: 45 * minute }), []);
  assert.deepEqual(await run(cluster, 'sum(a)', { ...hour, startMs: 55 * minute }), []);
});

test('a selector that could match the changed job, but does not, is pushed down with one request per node', async () => {
  const cluster = clusterOf(spreadAt(changedMs));
  assert.deepEqual(await run(cluster, 'sum(c)'), []);
  assert.equal(cluster.calls.length, 3);
});

test('a selector of new samples is pushed down beside one of old samples', async () => {
  const range = { ...hour, startMs: 75 * minute };
  assert.deepEqual(await run(clusterOf(spreadAt(changedMs)), 'sum(a) / sum(b offset 40m)', range), ['30-40']);
});

test('the other requests of a plan are cancelled when its check fails, and the next run does not fail', async () => {
  const cluster = clusterOf(spreadAt(changedMs));
  const signals: AbortSignal[] = [];
  cluster.execute = (at, kind, payload, abort) => {
    signals.push(abort);
    return MemoryCluster.prototype.execute.call(cluster, at, kind, payload, abort);
  };
  const query = {
    expr: 'sum(c) / sum(a)',
    range: hour,
    limits: testLimits,
    subqueryStepMs: minute,
    partialResponse: false,
  };
  const coordinator = new Coordinator(testEngine(), cluster, systemClock);
  await coordinator.run(query, signal);
  assert.deepEqual([signals[0]?.aborted, signals.at(-1)?.aborted], [true, false]);
  signals.length = 0;
  await coordinator.run(query, signal);
  assert.ok(signals.length > 0 && signals.every(({ aborted }) => !aborted));
});

test('the planner assumes nothing about placement while a node cannot check it', async () => {
  const cluster = clusterOf(spreadAt(changedMs));
  cluster.placed = { ...cluster.placed, shardOf: undefined };
  assert.deepEqual(await run(cluster, 'sum(a)'), ['15-80']);
});

test('results are exact after backfills, late writers and earlier rules, also during a shard move', async () => {
  const histories: RuleAt[] = [
    spreadAt(changedMs),
    spreadAt(30 * minute),
    spreadAt(60 * minute),
    (timeMs) => (timeMs === 25 * minute ? ['pod'] : spreadAt(changedMs)(timeMs)),
    (timeMs) => (timeMs < changedMs && timeMs > 30 * minute ? ['zone'] : spreadAt(changedMs)(timeMs)),
    (timeMs) => (timeMs % (7 * minute) === 0 ? ['pod'] : spreadAt(60 * minute)(timeMs)),
  ];
  const queries = [
    'a',
    'count(sum without (zone) (a))',
    'count(sum by (job, instance) (a))',
    'count by (job) (a)',
    'sum_over_time(a[7m])',
    'sum(a + b offset 15m)',
    'count(a unless b offset -4m)',
    'sum(a @ end())',
    'sum(b * on (pod) group_left () max by (pod) (a))',
    'max_over_time(count(a)[9m:2m])',
    'absent(b{pod="3"})',
  ];
  for (let seed = 0; seed < 12; seed++) {
    const random = seededRandom(seed + 1);
    const cluster = clusterOf(histories[seed % histories.length] as RuleAt, random.below(shards) - 3);
    cluster.combines = random.next() < 0.5;
    if (random.next() < 0.5) cluster.nearNode = `n${random.below(2)}`;
    if (random.next() < 0.3)
      cluster.placed = {
        ...cluster.placed,
        mixed: [{ job: 'big', labels: ['pod'], mixedUntilMs: Number.MAX_SAFE_INTEGER }],
      };
    for (const expr of queries) {
      const startMs = 20 * minute + random.below(45 * minute);
      const instant = random.next() < 0.25;
      const endMs = instant ? startMs : startMs + random.below(50 * minute);
      await run(cluster, expr, { startMs, endMs, stepMs: 20_000 + random.below(6 * minute), instant });
    }
  }
});
