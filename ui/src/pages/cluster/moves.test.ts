import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routesOf } from './moves.ts';

test('moves are one row for each pair of nodes', () => {
  const progress = { bytesDone: 1, bytesTotal: 10, bytesPerSecond: 3, secondsLeft: 7 };
  const moves = Array.from({ length: 86 }, (_, shard) => ({
    shard,
    from: 'a',
    to: shard < 80 ? 'b' : 'c',
    handover: shard === 0,
    waiting: false,
    progress: shard < 2 ? progress : null,
  }));
  assert.deepEqual(routesOf(moves), [
    {
      from: 'a',
      to: 'b',
      shards: 80,
      handoffs: 1,
      waiting: false,
      progress: { bytesDone: 2, bytesTotal: 20, bytesPerSecond: 3, secondsLeft: 7 },
    },
    { from: 'a', to: 'c', shards: 6, handoffs: 0, waiting: false, progress: null },
  ]);
});
