import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { BlockSet } from '../block_set.ts';
import { blockRangeMs } from '../limits.ts';
import { blockDeps, oneSeries } from '../testing/fixtures.ts';
import { enforceSize } from './size_retention.ts';

test('the oldest blocks of all shards go until the rest fits', async () => {
  const deps = await blockDeps(new MemoryDisk());
  const sets = [await BlockSet.open(1, deps), await BlockSet.open(2, deps)];
  for (const [shard, set] of sets.entries()) {
    for (const block of [shard, shard + 2]) {
      const startMs = block * blockRangeMs;
      await set.flush({ startMs, epoch: 1, series: [oneSeries({ a: 'b' }, [startMs, 1])] });
    }
  }
  const bytes = (): number => sets.reduce((sum, set) => sum + set.bytes, 0);
  const total = bytes();
  assert.equal(await enforceSize(sets, total), 0);
  const dropped = await enforceSize(sets, total * 0.6);
  assert.equal(bytes(), total - dropped);
  const starts = sets.map((set) => set.blocks().map(({ startMs }) => startMs / blockRangeMs));
  assert.deepEqual(starts, [[2], [3]]);
  await enforceSize(sets, -1);
  assert.equal(bytes(), 0);
});
