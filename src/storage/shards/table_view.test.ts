import assert from 'node:assert/strict';
import test from 'node:test';
import { type ShardEntry, type ShardTable, singleEntry } from '../../cluster/index.ts';
import { assignmentOf, shardsMoved } from './table_view.ts';

const entry = (owner: string, others: readonly string[], epoch = 1): ShardEntry =>
  singleEntry(owner, epoch, others);
const table: ShardTable = {
  version: 7,
  shards: [
    entry('a', []),
    entry('b', ['a']),
    entry('b', ['dead']),
    entry('a', ['b', 'dead']),
    entry('dead', []),
    entry('a', []),
  ],
};
const live = new Set(['a', 'b']);

test('a shard on one live node is read whole, on several as raw series with the owner first, and a down node is missing', () => {
  const { tableVersion, whole, scattered, missing } = assignmentOf(table, {
    live,
    isSettled: (shard) => shard === 2,
  });
  assert.equal(tableVersion, 7);
  assert.deepEqual(whole, [
    { nodeId: 'a', shards: [0, 5] },
    { nodeId: 'b', shards: [2] },
  ]);
  assert.deepEqual(scattered, [
    { nodeId: 'b', shards: [1] },
    { nodeId: 'a', shards: [3] },
    { nodeId: 'a', shards: [1] },
    { nodeId: 'b', shards: [3] },
  ]);
  assert.deepEqual(missing, [
    { nodeId: 'dead', shards: [2], isSettled: true },
    { nodeId: 'dead', shards: [3, 4], isSettled: false },
  ]);
});

test('a node with samples that the table does not list is read too, or named as missing', () => {
  const members = { live, isSettled: () => true, unlisted: ['b', 'dead'] };
  const { scattered, missing } = assignmentOf({ version: 1, shards: [entry('a', [])] }, members);
  assert.deepEqual(scattered, [
    { nodeId: 'a', shards: [0] },
    { nodeId: 'b', shards: [0] },
  ]);
  assert.deepEqual(missing, [{ nodeId: 'dead', shards: [0], isSettled: true, isMereDoubt: true }]);
});

test('without a quorum, a shard is replicated only if the down node was in sync with a live one', () => {
  const shards = [{ ...entry('a', ['dead']), wereInSync: ['dead'] }, entry('a', ['dead'])];
  assert.deepEqual(assignmentOf({ version: 1, shards }, { live, isSettled: () => false }).missing, [
    { nodeId: 'dead', shards: [1], isSettled: false },
    { nodeId: 'dead', shards: [0], isSettled: false, isMereDoubt: true },
  ]);
});

test('no shard is read whole on one node and raw on another', () => {
  const { whole, scattered } = assignmentOf(table, { live, isSettled: () => true });
  const raw = new Set(scattered.flatMap(({ shards }) => shards));
  assert.ok(whole.every(({ shards }) => shards.every((shard) => !raw.has(shard))));
});

test('a shard has moved when its epoch changes, not when its pending handoffs do', () => {
  const after = {
    version: 8,
    shards: [entry('a', ['b']), entry('a', ['b'], 2), ...table.shards.slice(2)],
  };
  assert.equal(shardsMoved(table, after, [0, 2, 5]), false);
  assert.equal(shardsMoved(table, after, [0, 1]), true);
});
