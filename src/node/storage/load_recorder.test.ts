import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeShards, unbalancedWorkers } from './load_recorder.ts';

test('a restart is recommended for idle workers or a busy one, with the last failure', () => {
  const layout = { shards: 4, stores: 2, workers: 2 };
  const text = (workersWanted: number, series: number[], failure?: string): string =>
    unbalancedWorkers({ layout, workersWanted, failure }, series)[0]?.message ?? '';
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
  assert.deepEqual(unbalancedWorkers({ layout, workersWanted: 2, failure: undefined }, series), []);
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
