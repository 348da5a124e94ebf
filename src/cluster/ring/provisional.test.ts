import assert from 'node:assert/strict';
import { test } from 'node:test';
import { provisionalTable } from './provisional.ts';
import { dataNodes, emptyTable, type ShardEntry, sampleEpoch, singleEntry } from './shard_table.ts';
import { computeTable, type RingMember } from './table.ts';

const present = (...ids: string[]): RingMember[] =>
  ids.map((id) => ({ id, zone: '', availability: 'present' }));

test('a side of a partition takes over the unreachable shards, and keeps its own', () => {
  const committed = computeTable(emptyTable(128), present('a', 'b', 'c', 'd', 'e'), 1);
  const table = provisionalTable(committed, ['d', 'b']);
  assert.deepEqual(provisionalTable(committed, ['b', 'd']), table, 'each member computes the same');
  const loads = { b: 0, d: 0 };
  for (const [shard, { owner, epoch, holders }] of table.shards.entries()) {
    const before = committed.shards[shard];
    assert.ok(before !== undefined && (owner === 'b' || owner === 'd'));
    loads[owner]++;
    assert.equal(epoch, before.epoch);
    if (before.owner === 'b' || before.owner === 'd') assert.equal(owner, before.owner);
    else assert.deepEqual(holders, [before.owner], 'its past is still there');
  }
  assert.equal(loads.b, 64);
  assert.equal(table.version, committed.version);
});

test('a node with data of a shard takes it over', () => {
  const committed = { version: 3, shards: [singleEntry('a', 2, ['c']), singleEntry('a', 1)] };
  const table = provisionalTable(committed, ['b', 'c']);
  assert.deepEqual(table.shards[0], { ...singleEntry('c', 2, ['a']), standIn: 2 });
  assert.deepEqual(
    table.shards.map((entry) => dataNodes(entry).includes('a')),
    [true, true],
  );
});

test('with nobody to take over the table stays', () => {
  const committed = computeTable(emptyTable(4), present('a'), 1);
  assert.equal(provisionalTable(committed, []), committed);
});

test('the in-sync replicas on one side continue together, and unreachable ones may have more data', () => {
  const entry = { owner: 'a', epoch: 2, replicas: ['a', 'b', 'c'], inSync: ['a', 'b', 'c'], holders: ['d'] };
  const sideOf = (...side: string[]) => provisionalTable({ version: 3, shards: [entry] }, side).shards[0];
  assert.equal(sideOf('a', 'b', 'c'), entry);
  const ofTwo = {
    ...entry,
    replicas: ['a', 'b'],
    inSync: ['a', 'b'],
    holders: ['c', 'd'],
    wereInSync: ['c'],
  };
  assert.deepEqual(sideOf('a', 'b', 'd'), ofTwo);
  const taken = {
    ...ofTwo,
    owner: 'b',
    replicas: ['b', 'c'],
    inSync: ['b', 'c'],
    holders: ['a', 'd'],
    wereInSync: ['a'],
    standIn: 2,
  };
  assert.deepEqual(sideOf('b', 'c'), taken);
  assert.deepEqual(sideOf('d'), { ...singleEntry('d', 2, ['a', 'b', 'c']), standIn: 4 });
});

test('each side of a partition stores under its own epochs, below those of the committed owner', () => {
  const entry = { ...singleEntry('b', 2), replicas: ['a', 'b', 'c'], inSync: ['a', 'b', 'c'] };
  const committed = { version: 3, shards: [entry, singleEntry('d', 1)] };
  const epochOf = (...side: string[]): number =>
    sampleEpoch(provisionalTable(committed, side).shards[0] as ShardEntry);
  const epochs = [
    sampleEpoch({ ...entry, epoch: 1 }),
    epochOf('newcomer'),
    epochOf('a'),
    epochOf('c', 'd'),
    epochOf('d'),
    epochOf('b', 'newcomer'),
    sampleEpoch({ ...entry, epoch: 3 }),
  ];
  assert.deepEqual(
    epochs,
    [...new Set(epochs)].sort((a, b) => a - b),
  );
  assert.equal(epochOf('b'), sampleEpoch(entry));
});
