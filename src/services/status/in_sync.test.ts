import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InSyncProbe, type SyncingCluster } from './in_sync.ts';

test('a node is in sync once its own transfers have ended, and then stays in sync', async () => {
  let nowMs = 0;
  const probe = new InSyncProbe({ monotonicMs: () => nowMs });
  const pending = (inSync: string[], holders: string[] = [], hasLeader = true) => {
    nowMs += 5_000;
    return probe.pending({
      nodeId: 'b',
      health: { demoted: [], excluded: [] },
      raft: { catchUp: async () => hasLeader },
      members: { all: () => ['a', 'b', 'c'].map((id) => ({ state: 'alive', meta: { id } })) },
      shards: {
        table: () => ({
          shards: [
            { owner: 'a', replicas: ['a', 'b', 'c'], inSync, holders },
            { owner: 'b', replicas: ['b', 'down'], inSync: ['b'], holders: [] },
          ],
        }),
      },
    } as unknown as SyncingCluster);
  };
  assert.equal(await pending(['a', 'b'], [], false), 'the Raft leader');
  assert.equal(await pending(['a', 'b']), 'the shard table to settle');
  assert.equal(await pending(['a']), 'shard transfers (1 left)');
  assert.equal(await pending(['a'], ['b']), 'shard transfers (1 left)');
  assert.equal(await pending(['a', 'b']), 'the shard table to settle');
  assert.equal(await pending(['a', 'b']), undefined);
  assert.equal(await pending(['a'], [], false), undefined);
});
