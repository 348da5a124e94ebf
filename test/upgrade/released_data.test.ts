import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitMs } from '../../src/lib/base/testing/until.ts';
import { currentProgram } from '../harness/node.ts';
import { TestNodes } from '../harness/nodes.ts';
import { write } from '../replication/client.ts';
import { assertSilenceExists, fireAlert, startReceiver } from './alerting.ts';
import {
  assertGroupExists,
  assertSamples,
  backupOf,
  batchOf,
  fixtureFlags,
  fixtureNode,
  fixturePushNode,
  fixturesDirectory,
  steps,
} from './fixture.ts';

for (const archive of readdirSync(fixturesDirectory)) {
  test(`the released data directory ${archive} opens whole and accepts more samples`, async (context) => {
    const nodes = new TestNodes(context);
    execFileSync('tar', ['-xzf', join(fixturesDirectory, archive), '-C', nodes.directory]);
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

    // This runs a round of maintenance, which otherwise comes once a minute.
    await node.waitFor('the blocks are files', async () => {
      await node.post('/api/v1/admin/tsdb/clean_tombstones');
      return (
        globSync('store-*/blocks/*/*.block', { cwd: node.data }).length > 0 &&
        !(await node.hasProblem('storage_migrating'))
      );
    });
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
  test(`the released pushed group in ${archive} opens, and its backups restore whole`, async (context) => {
    const nodes = new TestNodes(context);
    execFileSync('tar', ['-xzf', join(fixturesDirectory, archive), '-C', nodes.directory]);
    const { flag } = await startReceiver(context, nodes);
    const pushed = await nodes.start({ name: fixturePushNode, flags: [...fixtureFlags, flag] });
    await assertGroupExists(pushed);
    const node = await nodes.start({ name: 'restored', flags: [...fixtureFlags, flag] });
    await node.ready();
    for (const name of [fixtureNode, fixturePushNode]) {
      const restore = [currentProgram, 'restore', join(nodes.directory, backupOf(name)), `--url=${node.url}`];
      execFileSync(process.execPath, restore, { timeout: waitMs });
    }
    await assertSamples(node, steps);
    await assertSilenceExists(node);
    await assertGroupExists(node);
  });
}
