import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Cluster, Member, Shard } from '../../api/types.ts';
import { clusterProblems, shardHealth } from './health.ts';

const members = ['a', 'b', 'c', 'down'].map(
  (id) => ({ id, state: id === 'down' ? 'dead' : 'alive' }) as Member,
);
const shard: Shard = { shard: 0, owner: 'a', holders: ['a'], replicas: ['a', 'b'], inSync: ['a', 'b'] };

test('shard health counts the reachable in-sync replicas', () => {
  const health = (change: Partial<Shard>) => shardHealth({ ...shard, ...change }, members);
  assert.equal(health({}), 'healthy');
  assert.equal(health({ replicas: ['a', 'c'] }), 'healthy', 'b is draining');
  assert.equal(health({ inSync: ['a'] }), 'degraded');
  assert.equal(health({ replicas: ['a', 'down'], inSync: ['a', 'down'] }), 'degraded');
  assert.equal(health({ holders: ['a', 'down'] }), 'incomplete');
  assert.equal(health({ owner: 'down', inSync: ['down'] }), 'incomplete');
});

test('errors come first, and a problem of several nodes appears once', () => {
  const problems = [
    ...['a', 'b'].map((node) => ({ node, code: 'clock_skew', severity: 'warning', message: 'Check NTP' })),
    { node: 'c', code: 'disk_full', severity: 'error', message: 'Free some space' },
  ];
  const titles = clusterProblems({ members, shards: [shard], problems, frozen: true } as Cluster).map(
    ({ title }) => title,
  );
  assert.deepEqual(titles, ['No quorum', 'down is down', 'Disk full (c)', 'Clock skew (a, b)']);
});
