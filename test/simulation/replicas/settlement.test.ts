import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settlementOf } from './settlement.ts';

test('data stored without a quorum is declared by the node that has it, whichever node owns the shard by then', () => {
  const entry = { owner: 'a', epoch: 2, replicas: ['a', 'b', 'c'], inSync: ['a', 'b', 'c'], holders: [] };
  const together = { sharers: ['a', 'b'], version: 7 };
  for (const self of together.sharers) {
    assert.deepEqual(settlementOf(entry, self, together), { leaving: ['c'], isHolder: false });
  }
  const alone = { sharers: ['c'], version: 7 };
  assert.deepEqual(settlementOf(entry, 'c', alone), { leaving: [], isHolder: true });
  const failedOver = { ...entry, owner: 'c', epoch: 3, inSync: ['c', 'b'] };
  assert.deepEqual(settlementOf(failedOver, 'b', together), { leaving: [], isHolder: true });
  const withoutC = { ...entry, inSync: ['a', 'b'] };
  assert.deepEqual(settlementOf(withoutC, 'a', together), { leaving: ['c'], isHolder: false }, 'it may join');
  assert.equal(settlementOf({ ...withoutC, lastLeave: 8 }, 'a', together), undefined);
  assert.equal(settlementOf({ ...entry, inSync: ['a'], holders: ['c'] }, 'c', alone), undefined);
});
