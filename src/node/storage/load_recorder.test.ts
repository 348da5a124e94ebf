import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BusyWorkers, largeShards, unbalancedWorkers } from './load_recorder.ts';

test('a restart is recommended for idle workers or a busy one, with the last failure', () => {
  const layout = { shards: 4, stores: 2, workers: 2 };
  const text = (workersWanted: number, series: number[], failure?: string): string =>
    unbalancedWorkers({ layout, workersWanted, failure }, series, [0])[0]?.message ?? '';
  assert.equal(text(2, [1e5, 1, 1e5, 1]), '');
  assert.match(text(2, [4e5, 1, 4e5, 1]), /from 800000 series to 400001/);
  assert.match(text(4, [1, 1, 1, 1], 'no space'), /over 4 workers instead of 2.*failed: no space/);
});

test('no restart is recommended if it would add series to the busiest worker', () => {
  const series = Array.from({ length: 32 }, () => 15_000).with(31, 600_000);
  const layout = {
    shards: 32,
    stores: 2,
    workers: 2,
    storeOf: series.map((_, shard) => Number(shard === 31)),
  };
  assert.deepEqual(unbalancedWorkers({ layout, workersWanted: 2, failure: undefined }, series, [0, 1]), []);
});

test('no restart is recommended while the worker with the most series has CPU time to spare', () => {
  const deps = { layout: { shards: 32, stores: 3, workers: 3 }, workersWanted: 3, failure: undefined };
  // Ten million series on three nodes. By chance, 11 of this node's 21 shards belong to its first worker.
  const series = Array.from({ length: 32 }, (_, shard) => (shard % 3 === 0 || shard < 15 ? 312_500 : 0));
  assert.deepEqual(unbalancedWorkers(deps, series, []), []);
  assert.deepEqual(unbalancedWorkers(deps, series, [1]), []);
  assert.match(unbalancedWorkers(deps, series, [0])[0]?.message ?? '', /from 3437500 series to 2187500/);
});

test('a worker is busy after five minutes at 70% of a core, and no longer after one quiet minute', () => {
  const workers = new BusyWorkers();
  const after = (minutes: number, busyMinutes = minutes): number[] =>
    workers.next([busyMinutes * 45_000, minutes * 40_000], minutes * 60_000);
  for (const minutes of [0, 1, 2, 3, 4]) assert.deepEqual(after(minutes), []);
  assert.deepEqual(after(5), [0]);
  assert.deepEqual(after(6, 5), []);
  assert.deepEqual(after(7, 6), []);
});

test('a split is recommended when most shards are large, but not for one large target', () => {
  const count = (series: number[], shardCount: number, bytes = 0): number =>
    largeShards(
      series.map((one, shard) => ({ shard, series: one, bytes })),
      shardCount,
    ).length;
  assert.equal(count([6e5, 6e5, 10], 8), 1);
  assert.equal(count([10, 10], 8, 300e9), 1);
  assert.equal(count([2e6, 0, 0], 8), 0);
  assert.equal(count([6e5, 6e5, 10, 10], 8), 0);
  assert.equal(count([6e5, 6e5], 4096), 0);
});
