/** The split cluster in the fixtures, and its backup. The nodes' clocks show a fixed date. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bucketStatus } from '../../e2e/bucket/bucket_cluster.ts';
import { query } from '../../harness/api.ts';
import { currentProgram } from '../../harness/node.ts';
import { type Series, write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';
import { startReceiver } from './alerting.ts';
import { clockAt, writtenAtMs } from './cluster_fixture.ts';
import {
  archivesSince,
  assertSamples,
  backupOf,
  fixtureFlags,
  runCommand,
  steps,
  unpack,
} from './fixture.ts';
import {
  assertAcknowledged,
  assertArchived,
  assertRuleGroupRuns,
  postIncident,
  splitNames,
  startSplitCluster,
} from './split_fixture.ts';

const nowMs = writtenAtMs + 3_600_000;

for (const archive of archivesSince('0.4.0')) {
  test(`the split cluster in ${archive} keeps its samples, bucket, rule group and acknowledgement`, async (context) => {
    const nodes = unpack(context, archive);
    for (const name of splitNames)
      for (const pattern of ['store-*/blocks/*/*.block', 'store-*/wal/*'])
        assert.notDeepEqual(globSync(pattern, { cwd: join(nodes.directory, name) }), [], pattern);
    const { flag } = await startReceiver(context, nodes);
    const members = await startSplitCluster(nodes, { nowMs, program: currentProgram, flag });
    const [left, right] = members;
    await left.replicated(2);
    assert.equal((await left.view()).shards.length, 4);
    // Write new series. The old ones cannot be continued, because the rule's results have advanced their
    // shards by months.
    const ledger = new Ledger();
    const { batch, acknowledge } = ledger.next('sender', nowMs);
    assert.equal(await write(left.url, batch), 204);
    acknowledge(left.id);
    for (const node of members) {
      await assertArchived(node);
      await assertSamples(node, steps);
      const { result } = (await query(node.url, 'ledger[1m]', nowMs / 1000)).data;
      assert.deepEqual(ledger.faults(result as unknown as Series[], ledger.expected(undefined)), []);
    }
    // The unpacked bucket has a new path, which each node announces after its start.
    await right.waitFor('the bucket is active', async () => (await bucketStatus(right)).state === 'active');
    const { state, bucketBlocks, cacheMisses } = await bucketStatus(right);
    assert.equal(state, 'active');
    assert.ok(bucketBlocks > 0 && cacheMisses > 0, 'the old samples are read from the bucket');
    await assertRuleGroupRuns(right);
    await assertAcknowledged(right);
  });

  test(`the backup of the split cluster in ${archive} restores whole, without the bucket`, async (context) => {
    const nodes = unpack(context, archive);
    const { flag } = await startReceiver(context, nodes);
    const flags = [...fixtureFlags, flag, '--web.enable-rules-api'];
    const node = await nodes.start({ name: 'restored', flags, preload: clockAt(nodes, nowMs) });
    await node.ready();
    // A backup has no alerts, and the leader expires an acknowledgement whose alert does not fire.
    await postIncident(node);
    await runCommand(currentProgram, node, 'restore', join(nodes.directory, backupOf(splitNames[0])));
    await assertArchived(node);
    await assertSamples(node, steps);
    await assertRuleGroupRuns(node);
    await assertAcknowledged(node);
  });
}
