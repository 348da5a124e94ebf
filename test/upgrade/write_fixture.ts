/** Has the release named in release.ts write its data directory into `fixtures/`. Run once per release. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitMs } from '../../src/lib/base/testing/until.ts';
import { TestNodes } from '../harness/nodes.ts';
import { write } from '../replication/client.ts';
import { createSilence, fireAlert, startReceiver } from './alerting.ts';
import {
  assertSamples,
  backupOf,
  batchOf,
  deletion,
  fixtureFlags,
  fixtureNode,
  fixturePushNode,
  fixturesDirectory,
  pushGroup,
  steps,
} from './fixture.ts';
import { installRelease, release } from './release.ts';

const stepsPerBatch = 20;

test(`release ${release.version} writes its fixture`, async (context) => {
  const nodes = new TestNodes(context);
  const { flag, received } = await startReceiver(context, nodes);
  const node = await nodes.start({
    name: fixtureNode,
    flags: [...fixtureFlags, flag],
    program: installRelease(),
  });
  await node.ready();
  await fireAlert(node, 'Paged');
  await node.waitFor('the notification', () => received.length > 0);
  await createSilence(node);

  const lastBatch = steps - stepsPerBatch;
  for (let step = 0; step < lastBatch; step += stepsPerBatch)
    assert.equal(await write(node.url, batchOf(step, step + stepsPerBatch)), 204);
  await node.waitFor('blocks', async () => (await node.metric('prometheus_tsdb_blocks_loaded')) >= 2);
  await node.waitFor(
    'head snapshots',
    async () => (await node.metric('torchring_tsdb_head_image_seconds_count')) > 0,
  );
  assert.equal((await node.post(`/api/v1/admin/tsdb/delete_series?${deletion}`)).status, 204);
  // Too small for another head snapshot, so these samples are only in the WAL.
  assert.equal(await write(node.url, batchOf(lastBatch, steps)), 204);
  await assertSamples(node, steps);
  context.diagnostic(`${await node.metric('torchring_tsdb_sealed_samples')} samples are in blocks`);

  const pushed = await nodes.start({ ...node.spec, name: fixturePushNode });
  await pushed.ready();
  await pushGroup(pushed);
  for (const { spec, url } of [node, pushed]) {
    const backup = [installRelease(), 'backup', join(nodes.directory, backupOf(spec.name)), `--url=${url}`];
    execFileSync(process.execPath, backup, { timeout: waitMs });
  }
  assert.deepEqual([await node.stop(), await pushed.stop()], [0, 0]);

  const archive = join(fixturesDirectory, `${release.version}.tar.gz`);
  const contents = [fixtureNode, fixturePushNode].flatMap((name) => [name, backupOf(name)]);
  execFileSync('tar', ['-czf', archive, '--exclude=LOG*', '-C', nodes.directory, ...contents]);
});
