import assert from 'node:assert/strict';
import test from 'node:test';
import { linesOf } from './shard_reads.ts';

test('the most-read shards are listed, and the rest are summed', () => {
  const read = (shard: number, samples: number) => ({ shard, series: 1, samples, ms: 0.5 });
  assert.deepEqual(linesOf([]), []);
  assert.deepEqual(linesOf([read(1, 10), read(2, 20)]), [
    '  shard 2  series=1 samples=20 ms=0.5',
    '  shard 1  series=1 samples=10 ms=0.5',
  ]);
  const many = Array.from({ length: 128 }, (_, shard) => read(shard, shard));
  assert.deepEqual(linesOf(many), [
    '  shard 127  series=1 samples=127 ms=0.5',
    '  shard 126  series=1 samples=126 ms=0.5',
    '  shard 125  series=1 samples=125 ms=0.5',
    '  125 others  series=125 samples=7750 ms=62.5',
  ]);
});
