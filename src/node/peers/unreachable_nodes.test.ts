import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ControlMember, Member } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { unreachableInfos } from './unreachable_nodes.ts';

test('results name the nodes that may be accepting samples on the other side of a partition', () => {
  const nodes = {
    alive: { state: 'alive' },
    dead: { state: 'dead' },
    forgotten: { state: 'dead', status: 'forgotten' },
    left: { state: 'left' },
    slow: { state: 'suspect', sinceMs: 9_000 },
    suspect: { state: 'suspect', sinceMs: 8_000 },
    unknown: undefined,
    witness: { state: 'dead', role: 'witness' },
  };
  const cluster = fakeCluster({
    members: {
      committed: () =>
        Object.entries(nodes).map(
          ([id, node]) => ({ id, role: 'node', status: 'active', ...node }) as ControlMember,
        ),
      get: (id: string) => nodes[id as keyof typeof nodes] as Member | undefined,
    },
  });
  assert.deepEqual(unreachableInfos(cluster.members, 10_000), [
    'nodes dead, suspect, unknown are unreachable; if they are running behind a network partition, samples accepted there are missing until it heals',
  ]);
});
