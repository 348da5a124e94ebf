import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { GapView } from '../../../src/server/api/index.ts';
import { query } from '../../harness/api.ts';
import { currentProgram } from '../../harness/node.ts';
import { write } from '../../stress/replication/client.ts';
import { assertSilenceExists, fireAlert, startReceiver } from './alerting.ts';
import {
  assertHistory,
  clusterNames,
  clusterShards,
  cookiesFile,
  startFixtureCluster,
  userOf,
  writtenAtMs,
} from './cluster_fixture.ts';
import {
  archivesSince,
  assertGroupExists,
  assertSamples,
  backupOf,
  batchOf,
  fixtureFlags,
  fixtureGapNode,
  fixtureNode,
  fixturePushNode,
  gapsFile,
  gapsOf,
  metricsOfTenant,
  runCommand,
  steps,
  unpack,
  untilBlocksAreFiles,
} from './fixture.ts';

for (const archive of archivesSince('0.1.0')) {
  test(`the released data directory ${archive} opens whole and accepts more samples`, async (context) => {
    const nodes = unpack(context, archive);
    const { flag, received } = await startReceiver(context, nodes);
    const node = await nodes.start({ name: fixtureNode, flags: [...fixtureFlags, flag] });
    await node.ready();
    await assertSamples(node, steps);
    await assertSilenceExists(node);
    // A head snapshot that cannot be read only shows here, because the WAL replaces it.
    assert.deepEqual(
      node.logLines().filter((line) => /damaged|corrupt/i.test(line)),
      [],
    );

    await untilBlocksAreFiles(node);
    await assertSamples(node, steps);

    // The notification log says that Paged was sent. Its group is flushed before that of the later alert.
    await fireAlert(node, 'Paged');
    await fireAlert(node, 'New');
    await node.waitFor('the new alert is sent', () => received.includes('firing New'));
    assert.equal(await write(node.url, batchOf(steps, steps + 10)), 204);
    assert.equal(await node.stop(), 0);
    assert.deepEqual(received, ['firing New']);

    node.start();
    await node.ready();
    await assertSamples(node, steps + 10);
  });

  if (archive.startsWith('0.1.')) continue;
  const hasCluster = !archive.startsWith('0.2.');
  test(`the released pushed group in ${archive} opens, and its backups restore whole`, async (context) => {
    const nodes = unpack(context, archive);
    const { flag } = await startReceiver(context, nodes);
    const pushed = await nodes.start({ name: fixturePushNode, flags: [...fixtureFlags, flag] });
    await assertGroupExists(pushed);
    const node = await nodes.start({ name: 'restored', flags: [...fixtureFlags, flag] });
    await node.ready();
    for (const name of [fixtureNode, fixturePushNode, ...(hasCluster ? [clusterNames[0]] : [])])
      await runCommand(currentProgram, node, 'restore', join(nodes.directory, backupOf(name)));
    await assertSamples(node, steps);
    await assertSilenceExists(node);
    await assertGroupExists(node);
    if (hasCluster) await assertHistory(node);
  });

  if (!hasCluster) continue;
  test(`the released cluster in ${archive} keeps its history, placement, policy and logins, and finishes a deletion`, async (context) => {
    const nodes = unpack(context, archive);
    const nowMs = writtenAtMs + 3_600_000;
    // One of two nodes is not a majority, so only the stored policy and placement rules can be in force.
    const [first, second] = await startFixtureCluster(nodes, {
      nowMs,
      configured: ['first'],
      program: currentProgram,
    });
    await assertHistory(first);
    // The replica that missed the deletion has a different block, which it may have handed off by now.
    const extraBlocks = Number(await first.metric('prometheus_tsdb_blocks_loaded')) - clusterShards;
    assert.ok(extraBlocks === 0 || extraBlocks === 1, `one long block per shard, and ${extraBlocks} more`);
    await second.waitFor(
      'the stored policy',
      async () => (await metricsOfTenant(second, 'shop')) === 'coarse',
    );
    await second.waitFor('the stored placement rules', async () =>
      (await second.view()).placement.some(
        ({ job, labels, settled }) => job === 'gateway' && labels.join() === 'path' && settled,
      ),
    );
    const { lasting, ended } = JSON.parse(readFileSync(join(nodes.directory, cookiesFile), 'utf8'));
    await second.waitFor('the login', async () => (await userOf(second, lasting)) === 'visitor');
    assert.equal(await userOf(second, ended), null);

    await untilBlocksAreFiles(second);
    // The stored table lists both as in sync. That is current only once a write has reached every shard.
    await first.waitFor('a write', async () => (await write(first.url, batchOf(0, 1))) === 204);
    await first.waitFor('both are in sync', async () =>
      (await first.view()).shards.every(({ inSync }) => inSync.length === 2),
    );
    // Only the replicas that missed the deletion remain.
    assert.equal(await first.stop(), 0);
    await assertHistory(second);
  });
}

for (const archive of archivesSince('0.5.0')) {
  test(`the gap in ${archive} keeps its ID, and warns until it is accepted`, async (context) => {
    const nodes = unpack(context, archive);
    const released: [GapView] = JSON.parse(readFileSync(join(nodes.directory, gapsFile), 'utf8'));
    const [{ id, maxTime }] = released;
    const node = await nodes.start({ name: fixtureGapNode, flags: fixtureFlags });
    await node.ready();
    const warnings = async () => (await query(node.url, 'archived[1d]', maxTime / 1000)).warnings;
    await node.waitFor('the warning', async () => String(await warnings()).includes(`see gap ${id}`));
    // The node was stopped before its store had noted the gap's ID. The store must not commit the gap again.
    assert.partialDeepStrictEqual(await gapsOf(node), released);
    await runCommand(currentProgram, node, 'cluster', 'gaps', '--accept', id);
    await node.waitFor('the warning ends', async () => (await warnings()) === undefined);
  });
}
