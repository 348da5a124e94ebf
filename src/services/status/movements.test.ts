import assert from 'node:assert/strict';
import test from 'node:test';
import type { Member, ShardEntry } from '../../cluster/index.ts';
import { movementsOf, withProgress } from './movements.ts';

const members = ['a', 'b', 'c'].map((id) => ({
  meta: { id },
  state: id === 'c' ? 'dead' : 'alive',
})) as unknown as Member[];

const entry = (changes: Partial<ShardEntry>): ShardEntry => ({
  owner: 'a',
  epoch: 1,
  replicas: ['a', 'b'],
  inSync: ['a', 'b'],
  holders: [],
  ...changes,
});

test('owners send shards to new replicas, and nodes with a pending handoff send to the owner', () => {
  const shards = [
    entry({}),
    entry({ inSync: ['a'] }),
    entry({ replicas: ['a', 'c'] }),
    entry({ inSync: ['a'], holders: ['b'] }),
  ];
  const movements = movementsOf(shards, members);
  assert.deepEqual(
    movements.map(({ shard, from, to, handover, waiting }) => [shard, from, to, handover, waiting]),
    [
      [1, 'a', 'b', false, false],
      [2, 'a', 'c', false, true],
      [3, 'b', 'a', true, false],
    ],
  );
  const sent = { from: 'a', to: 'b', bytesTotal: 100, bytesPerSecond: 20 };
  const progress = withProgress(movements, [
    { ...sent, shard: 1, bytesDone: 40, secondsLeft: 3, worker: 1, bytesPerSecond: 20 },
    { ...sent, shard: 5, bytesDone: 0, secondsLeft: 3, worker: 1, bytesPerSecond: 20 },
    { ...sent, shard: 9, bytesDone: 0, secondsLeft: 8, worker: 9, bytesPerSecond: 20 },
  ]).map((movement) => movement.progress);
  assert.deepEqual(progress, [
    { bytesDone: 40, bytesTotal: 100, bytesPerSecond: 40, secondsLeft: 8 },
    null,
    null,
  ]);
});
