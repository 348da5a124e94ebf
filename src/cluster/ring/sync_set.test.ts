import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardEntry } from './shard_table.ts';
import { changeSync, readersOf, withLastLeave, withoutDisk, withoutPower } from './sync_set.ts';

const entry: ShardEntry = {
  owner: 'a',
  epoch: 3,
  replicas: ['a', 'b', 'c'],
  inSync: ['a', 'b'],
  holders: [],
};
const joins = (nodeId: string, version: number) => ({ nodeId, isInSync: true, epoch: 3, version });
const leaves = (nodeId: string, version: number) => ({ nodeId, isInSync: false, epoch: 3, version });

test('a replica leaves the in-sync set and joins again', () => {
  const without = changeSync(entry, leaves('b', 10), 11);
  assert.deepEqual(without, { ...entry, inSync: ['a'], lastLeave: 11 });
  assert.deepEqual(changeSync(without, joins('b', 11), 12), { ...without, inSync: ['a', 'b'] });
});

test('a join that was requested before the last leave has no effect, whichever replica left', () => {
  const joined = changeSync(entry, joins('c', 10), 11);
  assert.deepEqual(joined.inSync, ['a', 'b', 'c']);
  const without = changeSync(joined, leaves('c', 11), 12);
  assert.equal(changeSync(without, joins('c', 10), 13), without, 'the same command, late');
  assert.equal(changeSync(without, joins('c', 11), 13), without);
});

test('a replica that leaves while its join is in flight does not join afterwards', () => {
  const without = changeSync(entry, leaves('c', 10), 11);
  assert.deepEqual(without, { ...entry, lastLeave: 11 });
  assert.equal(changeSync(without, joins('c', 10), 12), without);
  assert.equal(changeSync(without, leaves('c', 10), 12), without, 'said twice');
});

test('a change has no effect in another epoch, on the owner, on a non-replica, or on a node with a pending handoff', () => {
  for (const void_ of [
    { ...joins('c', 10), epoch: 2 },
    { ...leaves('b', 10), epoch: 4 },
    leaves('a', 10),
    joins('d', 10),
    leaves('d', 10),
    joins('b', 10),
  ]) {
    assert.equal(changeSync(entry, void_, 11), entry, JSON.stringify(void_));
  }
  const holding = { ...entry, holders: ['c'] };
  assert.equal(changeSync(holding, joins('c', 10), 11), holding);
});

test('a former replica that others still wait for can leave', () => {
  const moving = { ...entry, replicas: ['a', 'c'] };
  assert.deepEqual(changeSync(moving, leaves('b', 10), 11).inSync, ['a']);
});

test('a table that drops a replica outdates what was asked for before it, within one ownership', () => {
  assert.equal(withLastLeave(entry, { ...entry, inSync: ['a'] }, 11).lastLeave, 11);
  assert.equal(withLastLeave(entry, { ...entry, replicas: ['a', 'b'] }, 11).lastLeave, 11);
  const left = { ...entry, lastLeave: 7 };
  assert.equal(withLastLeave(left, { ...entry, replicas: ['a', 'b', 'c', 'd'] }, 11).lastLeave, 7);
  assert.deepEqual(withLastLeave(left, { ...left, owner: 'b', epoch: 4 }, 11), {
    ...entry,
    owner: 'b',
    epoch: 4,
  });
});

test('a shard is read from its owner or another in-sync replica, and from every node with a pending handoff', () => {
  const read = (from: ShardEntry, ...live: string[]) => readersOf(from, (id) => live.includes(id));
  assert.deepEqual(read(entry, 'a', 'b'), { readers: ['a'], missing: [] });
  assert.deepEqual(read(entry, 'b', 'c'), { readers: ['b'], missing: [] });
  assert.deepEqual(read(entry, 'c'), { readers: [], missing: ['a'] });
  const holding = { ...entry, holders: ['d', 'e'] };
  assert.deepEqual(read(holding, 'b', 'd'), { readers: ['b', 'd'], missing: ['e'] });
  const orphan = { owner: '', epoch: 0, replicas: [], inSync: [], holders: ['d'] };
  assert.deepEqual(read(orphan, 'd'), { readers: ['d'], missing: [] });
});

test('a node that lost its disk leaves the in-sync set, and its changes in flight have no effect', () => {
  const held = { ...entry, holders: ['d'] };
  assert.deepEqual(withoutDisk(held, 'b'), { ...held, epoch: 4, replicas: ['a', 'c'], inSync: ['a'] });
  const moved = { owner: 'b', epoch: 4, replicas: ['b', 'c'], inSync: ['b'], holders: ['d'] };
  assert.deepEqual(withoutDisk(held, 'a'), moved);
  assert.deepEqual(withoutDisk(entry, 'a', true), { ...moved, replicas: ['b', 'a', 'c'], holders: [] });
  assert.deepEqual(withoutDisk(held, 'a', true), moved);
  assert.deepEqual(withoutDisk(held, 'd'), entry);
  assert.equal(withoutDisk(held, 'e'), held);
  const alone = { ...entry, inSync: ['a'], holders: ['d'] };
  const byHolder = { owner: 'd', epoch: 4, replicas: ['d', 'b', 'c'], inSync: ['d'], holders: ['b', 'c'] };
  assert.deepEqual(withoutDisk(alone, 'a'), byHolder, 'b and c may have most of it');
  const byReplica = { owner: 'b', epoch: 4, replicas: ['b', 'c'], inSync: ['b'], holders: ['c'] };
  assert.deepEqual(withoutDisk({ ...alone, holders: [] }, 'a'), byReplica);
  const nobody = { owner: '', epoch: 4, replicas: [], inSync: [], holders: [] };
  assert.deepEqual(withoutDisk({ ...alone, replicas: ['a'], holders: [] }, 'a'), nobody);
});

test('a node that lost power gets a pending handoff; if it was the last in sync, the other replicas do', () => {
  assert.deepEqual(withoutPower(entry, 'b'), { ...entry, epoch: 4, inSync: ['a'], holders: ['b'] });
  const moved = { owner: 'b', epoch: 4, replicas: ['b', 'a', 'c'], inSync: ['b'], holders: ['a'] };
  assert.deepEqual(withoutPower(entry, 'a'), moved);
  assert.deepEqual(withoutPower(moved, 'b'), { ...moved, epoch: 5, holders: ['a', 'c'] });
  const only = { ...entry, replicas: ['a'], inSync: ['a'] };
  assert.equal(withoutPower(only, 'a'), only);
  assert.deepEqual(withoutPower(entry, 'c'), { ...entry, epoch: 4 }, 'its joining is void');
  assert.equal(withoutPower(entry, 'd'), entry);
});
