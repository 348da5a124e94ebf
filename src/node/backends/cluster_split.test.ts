import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import type { ClusterOverview } from '../../server/api/index.ts';
import type { SplitStatus } from '../../storage/shards/index.ts';
import { planSplit, type SplitCapacity, type SplitParts, startSplit } from './cluster_split.ts';

interface Changes {
  readonly view?: object;
  readonly worker?: Partial<SplitStatus>;
  readonly capacity?: Partial<SplitCapacity>;
}

/** One node with two workers and four shards. */
function partsOf({ view, worker, capacity }: Changes, proposed: unknown[]): SplitParts {
  const idle = { isDividing: false, isMigrating: false, walCopies: 0, sharedBlocks: 0, sharedBytes: 0 };
  const usual: SplitStatus = { ...idle, shards: 4, walBytes: 10e6, blockBytes: 100e6 };
  const members = [{ id: 'a', role: 'node', status: 'active', state: 'alive' }];
  const healthy = { members, movements: [], verdict: { problems: [] }, shards: { length: 4 } };
  const workers = [usual, { ...usual, ...worker }];
  return {
    status: { view: async () => ({ ...healthy, ...view }) as unknown as ClusterOverview },
    calls: { node: async () => ({ workers, freeBytes: 120e6, idleWorkers: 0, ...capacity }) as never },
    cluster: fakeCluster({
      members: { all: () => [], hasUnlistedData: () => false },
      raft: { propose: async (command) => void proposed.push(command) },
    }),
  };
}

test('only a request for twice the shards proposes a split', async () => {
  const proposed: unknown[] = [];
  const parts = partsOf({ worker: { sharedBlocks: 3 } }, proposed);
  const [node] = (await planSplit(parts)).nodes;
  assert.deepEqual([node?.state, node?.neededBytes], ['rewriting', 120e6]);
  await startSplit(parts, 4);
  await assert.rejects(startSplit(parts, 16), /a split gives 8, not 16/);
  await startSplit(parts, 8);
  assert.deepEqual(proposed, [{ kind: 'split', from: 4 }]);
});

test('each unmet requirement refuses the split by name', async () => {
  const cases: [Changes, RegExp][] = [
    [{ view: { verdict: { problems: [{ code: 'node_down', reason: 'b is down' }] } } }, /b is down/],
    [{ view: { movements: [{}] } }, /transfers are pending: 1/],
    [{ worker: { shards: 2 } }, /a is still applying the last split/],
    [{ worker: { walCopies: 1 } }, /a is still applying the last split/],
    [{ worker: { isMigrating: true } }, /storage migration/],
    [{ worker: { unopenedShards: 1 } }, /cannot open/],
    [{ capacity: { linkError: 'EPERM' } }, /hard links.*EPERM/],
    [{ capacity: { freeBytes: 100e6 } }, /a needs 20 MB more/],
  ];
  const proposed: unknown[] = [];
  for (const [changes, message] of cases)
    await assert.rejects(startSplit(partsOf(changes, proposed), 8), { code: 'bad_data', message });
  await assert.rejects(
    startSplit(partsOf({ view: { shards: { length: 4096 } } }, proposed), 8192),
    /at most 4096/,
  );
  assert.deepEqual(proposed, []);
});
