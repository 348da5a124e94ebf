import assert from 'node:assert/strict';
import { test } from 'node:test';
import { singleEntry } from '../../cluster/index.ts';
import { headroomProblems, ReplicaRoom } from './replica_room.ts';

const limitBytes = 8 * 2 ** 30;

test('a node takes the replicas that fit, counting those under way, and then names the rest', () => {
  const shards = Array.from({ length: 30 }, (_, i) => ({
    ...singleEntry('b', 1),
    replicas: ['b', 'a'],
    inSync: i < 20 ? ['b', 'a'] : ['b'],
  }));
  const use = { limitBytes, share: 0.65 };
  const room = new ReplicaRoom({ self: 'a', table: { version: 1, shards } }, use, 1);
  const accepted = () => [...shards.keys()].filter((shard) => room.accepts(shard)).length;
  assert.deepEqual([accepted(), room.problems()], [23, []]);
  for (const { inSync } of shards.slice(20, 23)) inSync.push('a');
  use.share = 0.745;
  assert.equal(accepted(), 23);
  assert.match(room.problems()[0]?.message ?? '', /no memory for 7 of the replicas/);
  use.share = 0.4;
  assert.deepEqual([accepted(), room.problems()], [30, []]);
});

test('the warning depends on how many nodes would share the replicas of a lost one', () => {
  const warns = (share: number, nodes: number) => headroomProblems({ limitBytes, share }, nodes, 2).length;
  assert.deepEqual([warns(0.45, 3), warns(0.65, 3), warns(0.65, 10), warns(0.9, 2)], [0, 1, 0, 0]);
});
