import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EntryUpdate, type KeyedEntry, ProposalError, proposalErrorCodes } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { systemClock as clock, silentLogger } from '../../lib/base/index.ts';
import type { Change } from './changes.ts';
import { Committer } from './committer.ts';
import { encodeGroup } from './group.ts';
import { removedGroupIds } from './removals.ts';

const emptyGroup = (job: string): Buffer =>
  encodeGroup({ labels: [['job', job]], families: [], pushedMs: 0, failedMs: 0 });

const pushOf = (job: string): Change => ({
  kind: 'replace',
  group: emptyGroup(job).toString('base64'),
  ttlMs: 0,
  limits: { groups: 1, series: 1 },
});

/** A leader in term 2. With `fault`, its first push times out, and is lost or committed with the next proposal. */
function leader(fault?: 'lost' | 'late'): Committer {
  const entries = new Map<string, KeyedEntry>();
  const log: EntryUpdate[] = [];
  let isFaultDue = fault !== undefined;
  return new Committer({
    clock,
    log: silentLogger,
    cluster: fakeCluster({
      raft: {
        isLeader: () => true,
        term: () => 2,
        keyed: () => ({ get: (key) => entries.get(key), entries: () => entries.values() }),
        proposer: {
          proposeAsLeader: async (command) => {
            assert.equal(command.kind, 'updateEntries');
            log.push(...command.updates.filter(({ space }) => space === 'push'));
            if (isFaultDue && log.length > 0) {
              isFaultDue = false;
              if (fault === 'lost') log.length = 0;
              throw new ProposalError(proposalErrorCodes.uncertain, 'timeout');
            }
            for (const update of log) if ('put' in update) entries.set(update.put.key, update.put);
          },
        },
      },
    }),
  });
}

test('a push from an earlier term is dropped, and concurrent pushes are checked against each other', async () => {
  const committer = leader();
  const outcomes = await Promise.all(
    [2, 1, 2].map((term, index) => committer.submit(pushOf(`job-${index}`), term)),
  );
  assert.deepEqual(
    outcomes.map(({ kind }) => kind),
    ['committed', 'retry', 'refused'],
  );
});

test('a proposal that timed out counts towards the limits only if it was committed', async () => {
  for (const [fault, expected] of [
    ['lost', 'committed'],
    ['late', 'refused'],
  ] as const) {
    const committer = leader(fault);
    assert.equal((await committer.submit(pushOf('a'), 2)).kind, 'retry');
    assert.equal((await committer.submit(pushOf('b'), 2)).kind, expected);
  }
});

test('the record of removed groups from before cluster version 0.5 is read', () => {
  const entry = { key: 'removed', payload: Buffer.from('[[20000,["b"]],[0,["a"]]]'), expiresAtMs: 1 };
  const cluster = fakeCluster({ raft: { keyed: () => ({ get: () => entry, entries: () => [].values() }) } });
  assert.deepEqual(removedGroupIds(cluster.raft), ['b', 'a']);
});
