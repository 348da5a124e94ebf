import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom, systemClock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { Engine } from '../promql/index.ts';
import { Coordinator } from './coordinator.ts';
import { type BatchOutcome, runBatch } from './query_batch.ts';
import { MemoryCluster, scatter, testEngine, testLimits } from './testing/memory_cluster.ts';

const { signal } = new AbortController();
/** No slice ends, however busy the machine is. */
const clock = { ...systemClock, monotonicMs: () => 0 };
const hourMs = 3_600_000;
const range = { startMs: 10 * hourMs, endMs: 10 * hourMs, stepMs: 1, instant: true };
const shared = {
  range,
  limits: { ...testLimits, isEssential: true },
  subqueryStepMs: 60_000,
  partialResponse: true,
};

/** `up` has samples now, `old` two hours ago, and `next` in an hour. */
function newCluster(): MemoryCluster {
  const series = Object.entries({ up: 10, old: 8, next: 11 }).flatMap(([name, hour]) =>
    Array.from({ length: 12 }, (_, i) => ({
      labels: Labels.fromRecord({ __name__: name, job: 'a', instance: `i${i}` }),
      timestamps: Float64Array.of(hour * hourMs - 60_000),
      values: Float64Array.of(i),
    })),
  );
  const shards = scatter(series, { nodes: 1, shards: 9, random: seededRandom(1) });
  const cluster = new MemoryCluster(
    shards.map((one, i) => new Map([[`n${i % 3}`, one.get('n0') ?? []]])),
    2,
  );
  cluster.nearNode = 'n0';
  return cluster;
}

function batch(replicas: MemoryCluster, exprs: readonly string[]): Promise<BatchOutcome[]> {
  const queries = exprs.map((expr) => ({ expr, wasEmpty: true }));
  return runBatch(
    queries,
    shared,
    { engine: new Engine({ limits: testLimits, clock }), replicas, clock },
    signal,
  );
}

const skipped = [
  'none > 1',
  'old',
  'up{job="b"} == 0',
  'sum by (job) (rate(none[5m])) / sum by (job) (rate(other[5m])) > 0.1',
  'topk(3, -none) or max_over_time(old[1h:1m])',
  'none and on () hour() > 5',
  'count({"a.b", "c d"="\\""})',
];

const evaluated = [
  'up > 3',
  'sum(up) by (job)',
  'none or up',
  'absent(none)',
  'absent_over_time(none[1m])',
  'none or vector(1)',
  'vector(1) unless none',
  'scalar(none)',
  'last_over_time(old[3h])',
  'old offset 2h',
  'last_over_time(old[119m:1m])',
  'last_over_time((old offset 1h)[1h:1m])',
  'next offset -1h',
  'old @ 28800',
  'last_over_time(none[1m:] @ 28800) or old @ 28800',
];

test('a batch gives each query its own result, and skips those that have no series to read', async () => {
  const cluster = newCluster();
  const outcomes = await batch(cluster, [...skipped, ...evaluated]);
  const alone = new Coordinator(testEngine(), cluster, systemClock);
  for (const [i, expr] of [...skipped, ...evaluated].entries()) {
    const { value } = await alone.run({ ...shared, expr }, signal);
    const outcome = outcomes[i];
    const isEmpty = value.type === 'vector' && value.labels.length === 0;
    assert.equal(isEmpty, i < skipped.length, expr);
    assert.deepEqual(typeof outcome === 'object' ? outcome.value : outcome, isEmpty ? 'empty' : value, expr);
  }
});

test('a batch sends each node one lookup and one request', async () => {
  const cluster = newCluster();
  await batch(cluster, ['none > 1', 'up > 1', 'sum(up)', 'up', 'max(up) - min(up)']);
  const requests = cluster.calls.filter((call) => call.startsWith('n1 '));
  assert.deepEqual(requests, ['n1 presence 1,4,7', 'n1 batch 1,4,7']);
});

test('a query that fails leaves the others their results', async () => {
  const [failed, good] = await batch(newCluster(), [
    'sum(label_replace(up, "x", "", "y", "("))',
    'count(up)',
  ]);
  assert.equal(failed, 'failed');
  assert.ok(typeof good === 'object' && good.value.type === 'vector' && good.value.values[0] === 12);
});

test('nothing counts as absent while a shard cannot be read', async () => {
  const faults: ((cluster: MemoryCluster) => void)[] = [
    (cluster) => cluster.away.set('n1', { isSettled: false }),
    (cluster) => cluster.failing.set('n2', new Error('refused')),
    (cluster) => cluster.unreadable.set('n0', { shards: [0], kind: 'unreadable', reason: 'disk' }),
    (cluster) => cluster.unreadable.set('n1', { shards: [1], kind: 'unreadable', reason: 'disk' }),
  ];
  for (const fault of faults) {
    const cluster = newCluster();
    fault(cluster);
    for (const outcome of await batch(cluster, ['none > 1', 'up > 1']))
      assert.ok(typeof outcome === 'object' && outcome.isUnsettled, `${fault}`);
  }
});

test('a batch follows a shard table that moves', async () => {
  const cluster = newCluster();
  const labels = Labels.fromRecord({ __name__: 'none' });
  cluster.move([
    new Map([['n2', [{ labels, timestamps: Float64Array.of(range.endMs), values: Float64Array.of(7) }]]]),
  ]);
  const [outcome] = await batch(cluster, ['none > 1']);
  assert.ok(typeof outcome === 'object' && outcome.value.type === 'vector' && outcome.value.values[0] === 7);
});

test('a query that has never run leaves the batch if it is large', async () => {
  const large = 'count_over_time(up[1m:5ms])';
  const queries = [{ expr: large, isNew: true }, { expr: large }, { expr: 'sum(up)', isNew: true }].map(
    (query) => ({ ...query, wasEmpty: false }),
  );
  const outcomes = await runBatch(
    queries,
    shared,
    { engine: testEngine(), replicas: newCluster(), clock },
    signal,
  );
  assert.deepEqual(
    outcomes.map((outcome) => outcome === 'failed'),
    [true, false, false],
  );
});
