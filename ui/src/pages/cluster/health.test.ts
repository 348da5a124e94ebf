import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Member, Shard } from '../../api/types.ts';
import { shardHealth } from './health.ts';

const members = ['a', 'b', 'c', 'down'].map(
  (id) => ({ id, state: id === 'down' ? 'dead' : 'alive' }) as Member,
);
const shard: Shard = { shard: 0, owner: 'a', holders: ['a'], replicas: ['a', 'b'], inSync: ['a', 'b'] };

test('shard health counts the reachable in-sync replicas', () => {
  const health = (change: Partial<Shard>) => shardHealth({ ...shard, ...change }, members);
  assert.equal(health({}), 'fully replicated');
  assert.equal(shardHealth(shard, members, true), 'under-replicated', 'without a quorum');
  assert.equal(health({ replicas: ['a', 'c'] }), 'fully replicated', 'b is draining');
  assert.equal(health({ inSync: ['a'] }), 'under-replicated');
  assert.equal(health({ replicas: ['a', 'down'], inSync: ['a', 'down'] }), 'under-replicated');
  assert.equal(health({ holders: ['a', 'down'] }), 'unavailable');
  assert.equal(health({ owner: 'down', inSync: ['down'] }), 'unavailable');
});
