import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitedNodes, isRollingOut, type RolloutCluster } from './rollout.ts';

test('a node waits only if its stop would take the quorum or the last in-sync replica', () => {
  // Each letter is a node, and "a" stops.
  for (const [voters, down, replicas, inSync, awaited] of [
    ['abc', '', 'ab', 'ab', ''],
    ['abc', 'c', 'ab', 'ab', 'c'],
    ['abc', '', 'ac', 'a', 'c'],
    ['abcde', 'c', 'ab', 'ab', ''],
    ['abcde', 'c', 'ac', 'ac', 'c'],
    ['abcde', 'cd', 'ab', 'ab', 'cd'],
    ['bcd', 'c', 'ca', 'c', ''],
    ['ab', '', 'ab', 'ab', ''],
    ['a', '', 'a', 'a', ''],
  ] as const) {
    const cluster = {
      nodeId: 'a',
      members: { get: (id: string) => ({ state: down.includes(id) ? 'dead' : 'alive', meta: {} }) },
      raft: { group: () => ({ voters: [...voters] }) },
      shards: { committed: { shards: [{ replicas: [...replicas], inSync: [...inSync] }] } },
    } as unknown as RolloutCluster;
    assert.deepEqual(awaitedNodes(cluster), [...awaited], [voters, down, replicas, inSync].join());
  }
});

test('an update and its rollback are rollouts; an uninstall, scaling to zero and a deleted pod are not', () => {
  const steady = {
    metadata: { name: 't' },
    spec: { replicas: 3 },
    status: { currentRevision: 'old', updateRevision: 'old' },
  };
  const updated = { ...steady, status: { currentRevision: 'old', updateRevision: 'new' } };
  assert.ok(isRollingOut(updated, 'old') && isRollingOut(updated, 'new') && isRollingOut(steady, 'new'));
  const deleted = { ...updated, metadata: { name: 't', deletionTimestamp: '2026-01-01T00:00:00Z' } };
  for (const set of [undefined, deleted, { ...updated, spec: { replicas: 0 } }, steady])
    assert.equal(isRollingOut(set, 'old'), false);
});
