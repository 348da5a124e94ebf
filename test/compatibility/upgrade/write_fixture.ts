/**
 * Runs the release named in release.ts and saves its data directories in `fixtures/`. Run once per release.
 */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { bucketStatus, emptyCache } from '../../e2e/bucket/bucket_cluster.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { createSilence, fireAlert, type Receiver, startReceiver } from './alerting.ts';
import {
  assertHistory,
  clusterNames,
  clusterShards,
  compactedSamples,
  cookiesFile,
  historyText,
  loginToken,
  startFixtureCluster,
  writtenAtMs,
} from './cluster_fixture.ts';
import { doubtNames, doubtsFile, writeDoubtCluster } from './doubt_fixture.ts';
import {
  assertSamples,
  backupOf,
  batchOf,
  deletion,
  fixtureFlags,
  fixtureGapNode,
  fixtureHeldNode,
  fixtureNode,
  fixturePushNode,
  fixturesDirectory,
  gapsFile,
  gapsOf,
  pushGroup,
  runCommand,
  steps,
} from './fixture.ts';
import { histogramBucket, histogramNames, resultsFile } from './histogram_fixture.ts';
import { localFolder, writeLocalDirectory } from './local_fixture.ts';
import { installRelease, release } from './release.ts';
import {
  acknowledge,
  archivedText,
  assertAcknowledged,
  assertArchived,
  assertRuleGroupRuns,
  bucketFolder,
  createRuleGroup,
  splitNames,
  startSplitCluster,
} from './split_fixture.ts';
import { takeoverFile, takeoverNode, writeTakeoverNode } from './takeover_fixture.ts';
import { teamNames } from './team_fixture.ts';
import { writeHistogramCluster } from './write_histograms.ts';
import { writeTeamCluster } from './write_teams.ts';

const stepsPerBatch = 20;

const program = installRelease();

const backUp = (node: TestNode): Promise<string> => runCommand(program, node, 'backup', backupOf(node.data));

async function writeSamples(node: TestNode, nearTheEnd?: () => Promise<void>): Promise<void> {
  const lastBatch = steps - stepsPerBatch;
  for (let step = 0; step < lastBatch; step += stepsPerBatch) {
    if (step === steps - 12 * stepsPerBatch) await nearTheEnd?.();
    assert.equal(await write(node.url, batchOf(step, step + stepsPerBatch)), 204);
  }
  await node.waitFor('blocks', async () => (await node.metric('prometheus_tsdb_blocks_loaded')) >= 2);
  assert.equal((await node.post(`/api/v1/admin/tsdb/delete_series?${deletion}`)).status, 204);
  assert.equal(await write(node.url, batchOf(lastBatch, steps)), 204);
  await assertSamples(node, steps);
}

async function writeSingleNodes(nodes: TestNodes, { flag, received }: Receiver): Promise<void> {
  const node = await nodes.start({
    name: fixtureNode,
    flags: [...fixtureFlags, flag],
    program,
  });
  await node.ready();
  await fireAlert(node, 'Paged');
  await node.waitFor('the notification', () => received.includes('firing Paged'));
  await createSilence(node);

  await writeSamples(node);

  const pushed = await nodes.start({ ...node.spec, name: fixturePushNode });
  await pushed.ready();
  await pushGroup(pushed);
  await backUp(node);
  await backUp(pushed);
  assert.deepEqual([await node.stop(), await pushed.stop()], [0, 0]);
}

async function logIn({ url }: TestNode): Promise<string> {
  const body = new URLSearchParams({ secret: loginToken });
  const response = await fetch(`${url}/api/v1/access/login`, { method: 'POST', body });
  assert.equal(response.status, 204);
  return response.headers.get('set-cookie')?.split(';')[0] ?? '';
}

async function writeCluster(nodes: TestNodes): Promise<void> {
  const [first, second, witness] = await startFixtureCluster(nodes, {
    nowMs: writtenAtMs,
    configured: clusterNames,
    program,
  });
  await first.replicated(2);
  await first.waitFor('the job is spread', async () => (await first.view()).placement[0]?.settled === true);
  await runCommand(program, first, 'import', 'openmetrics', nodes.file('history.txt', historyText()));
  for (const node of [first, second]) {
    const isCompacted = async (): Promise<boolean> => {
      await node.post('/api/v1/admin/tsdb/clean_tombstones');
      const blocks = await node.metric('prometheus_tsdb_blocks_loaded');
      const samples = await node.metric('torchring_tsdb_sealed_samples');
      if (blocks === clusterShards && samples === compactedSamples) return true;
      throw new Error(`${samples} samples in ${blocks} blocks`);
    };
    await node.waitFor(`${compactedSamples} samples in one block per shard`, isCompacted, waitMs, 1000);
  }
  const [lasting, ended] = [await logIn(first), await logIn(first)];
  await fetch(`${first.url}/api/v1/access/logout`, { method: 'POST', headers: { cookie: ended } });
  nodes.file(cookiesFile, JSON.stringify({ lasting, ended }));

  assert.equal(await second.stop(), 0);
  await first.waitFor(
    'the deletion is accepted',
    async () => (await first.post('/api/v1/admin/tsdb/delete_series?match[]=doomed')).ok,
  );
  await assertHistory(first);
  await backUp(first);
  assert.deepEqual([await first.stop(), await witness.stop()], [0, 0]);
}

async function writeHeldNode(nodes: TestNodes): Promise<void> {
  const flags = [...fixtureFlags, '--cluster.hold-version'];
  const node = await nodes.start({ name: fixtureHeldNode, flags, program });
  await node.ready();
  await writeSamples(node);
  assert.ok(await node.hasProblem('version_held'));
  assert.equal(await node.stop(), 0);
}

async function writeGapNode(nodes: TestNodes): Promise<void> {
  const node = await nodes.start({ name: fixtureGapNode, flags: fixtureFlags, program });
  await node.ready();
  await runCommand(program, node, 'import', 'openmetrics', nodes.file('lost.txt', archivedText()));
  assert.equal(await node.stop(), 0);
  rmSync(globSync(join(node.data, 'store-*/blocks/*/*.block'))[0] as string);
  node.start();
  await node.waitFor('the gap', async () => (await gapsOf(node)).length === 1);
  nodes.file(gapsFile, JSON.stringify(await gapsOf(node)));
  assert.equal(await node.stop(), 0);
}

async function writeSplitCluster(nodes: TestNodes, { flag }: Receiver): Promise<void> {
  mkdirSync(join(nodes.directory, bucketFolder));
  const members = await startSplitCluster(nodes, { nowMs: writtenAtMs, program, flag });
  const [left, right] = members;
  await left.replicated(2);
  await runCommand(program, left, 'import', 'openmetrics', nodes.file('archived.txt', archivedText()));
  const isInBucket = async (): Promise<boolean> => {
    await left.post('/api/v1/admin/tsdb/clean_tombstones');
    const { bucketBlocks, pendingBytes } = await bucketStatus(left);
    return bucketBlocks === 2 && pendingBytes === 0;
  };
  await left.waitFor('the blocks are in the bucket', isInBucket, 3 * waitMs, 1000);
  await writeSamples(left, async () => {
    await left.waitFor('the split', async () => (await left.post('/api/v1/cluster/split?shards=4')).ok);
    await left.replicated(2);
  });
  await createRuleGroup(left);
  await assertRuleGroupRuns(left);
  await acknowledge(left);
  await assertAcknowledged(left);
  await assertArchived(left);
  await backUp(left);
  assert.deepEqual(await Promise.all([left.stop(), right.stop()]), [0, 0]);
  for (const { data } of members) emptyCache(data);
}

test(`release ${release.version} writes its fixture`, async (context) => {
  const nodes = new TestNodes(context);
  const receiver = await startReceiver(context, nodes);
  await writeLocalDirectory(context, nodes, program);
  await writeDoubtCluster(nodes, program);
  await writeTeamCluster(context, nodes, program);
  await Promise.all([
    writeHistogramCluster(nodes, program),
    writeGapNode(nodes),
    writeTakeoverNode(context, nodes, program),
  ]);
  await Promise.all([
    writeSingleNodes(nodes, receiver),
    writeCluster(nodes),
    writeHeldNode(nodes),
    writeSplitCluster(nodes, receiver),
  ]);
  const archive = join(fixturesDirectory, `${release.version}.tar.gz`);
  const contents = [fixtureNode, fixturePushNode].flatMap((name) => [name, backupOf(name)]);
  contents.push(...clusterNames, backupOf(clusterNames[0]), cookiesFile);
  contents.push(fixtureHeldNode, ...splitNames, backupOf(splitNames[0]), bucketFolder);
  contents.push(
    fixtureGapNode,
    gapsFile,
    ...histogramNames,
    backupOf(histogramNames[0]),
    histogramBucket,
    resultsFile,
  );
  contents.push(...teamNames, backupOf(teamNames[0]));
  contents.push(...doubtNames, backupOf(doubtNames[0]), doubtsFile, localFolder);
  contents.push(takeoverNode, takeoverFile);
  execFileSync('tar', [
    '-czf',
    archive,
    '--exclude=LOG*',
    '--exclude=node-?.log',
    '--exclude=exporter.log',
    '-C',
    nodes.directory,
    ...contents,
  ]);
});
