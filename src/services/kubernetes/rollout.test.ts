import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitedNodes, type RolloutCluster, Rollouts, type StatefulSet } from './rollout.ts';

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
  const finished = { ...steady, status: { currentRevision: 'new', updateRevision: 'new' } };
  /** The node sees one state every ten minutes. */
  const waits = (stopMinute: number, ...states: (StatefulSet | undefined)[]): boolean => {
    const rollouts = new Rollouts();
    for (const [at, set] of states.entries()) rollouts.observe(set, at * 600_000);
    return rollouts.causedStop(stopMinute * 60_000);
  };
  assert.ok(waits(10, steady, updated) && waits(0, updated) && waits(10, finished, steady));
  assert.ok(waits(10, steady, updated, steady), 'rolled back during the wait');
  assert.ok(waits(10.2, steady, updated, steady), 'rolled back during the preStop hook');
  assert.ok(!waits(20, steady, updated, steady) && !waits(0, steady));
  const deleted = { ...updated, metadata: { name: 't', deletionTimestamp: '2026-01-01T00:00:00Z' } };
  for (const set of [undefined, deleted, { ...updated, spec: { replicas: 0 } }])
    assert.equal(waits(10, steady, updated, set), false);
});
