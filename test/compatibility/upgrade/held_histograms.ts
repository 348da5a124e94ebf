/** Native histograms beside nodes of the last release, and in the backups of both releases' commands. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { runCommand } from './fixture.ts';
import {
  assertHistograms,
  histogramBatches,
  type Period,
  periods,
  readHistograms,
} from './histogram_fixture.ts';
import { installRelease } from './release.ts';

const program = installRelease();
const flags = ['--cluster.shards=4', '--storage.tsdb.retention.time=100y', '--web.enable-admin-api'];

async function send(node: TestNode, ...sent: Period[]): Promise<void> {
  for (const batch of sent.flatMap(histogramBatches))
    await node.waitFor('a write', async () => (await write(node.url, batch)) === 204);
}

const untilInSync = (node: TestNode): Promise<void> =>
  node.waitFor('all replicas are in sync', async () => {
    const { shards, movements } = await node.view();
    const isCaughtUp = (await node.get('/-/in-sync')).ok;
    return (
      isCaughtUp &&
      shards.length > 0 &&
      shards.every(({ inSync }) => inSync.length === 2) &&
      movements.length === 0
    );
  });

test('the last release reads the histograms that a held node has restored, flushed, logged and sent', async (context) => {
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', 'storage: {tsdb: {out_of_order_time_window: 1d}}');
  const [newBackup, oldBackup] = [join(nodes.directory, 'new-backup'), join(nodes.directory, 'old-backup')];
  const upgraded = await nodes.start({ name: 'upgraded', flags });
  await upgraded.ready();
  await send(upgraded, periods.bucket);
  await runCommand(program, upgraded, 'backup', oldBackup);
  await send(upgraded, periods.compacted);
  await runCommand(currentProgram, upgraded, 'backup', newBackup);
  await send(upgraded, periods.flushed, periods.snapshot, periods.wal);
  const expected = await readHistograms(upgraded);
  assert.equal(await upgraded.stop(), 0);

  const specs = [
    { flags: [...flags, '--cluster.hold-version'] },
    { program, flags },
    { program, flags: [...flags, '--cluster.role=witness'] },
  ];
  const members = await nodes.addCluster(3, (index) => specs[index] ?? {});
  const [held, old] = members as [TestNode, TestNode];
  await Promise.all(members.map((node) => node.restart()));
  await untilInSync(held);
  await runCommand(program, old, 'restore', oldBackup);
  await runCommand(currentProgram, held, 'restore', newBackup);
  await send(held, periods.flushed, periods.snapshot);
  await send(old, periods.wal);
  await held.waitFor('a flush', async () => {
    await held.post('/api/v1/admin/tsdb/clean_tombstones');
    return (await held.metric('prometheus_tsdb_head_min_time')) >= periods.snapshot.startMs;
  });

  assert.equal(await old.stop(), 0);
  rmSync(old.data, { recursive: true });
  await old.restart();
  await untilInSync(old);
  assert.equal(await held.stop(), 0);
  await assertHistograms(old, expected);

  const unheld = held.spec.flags?.filter((flag) => flag !== '--cluster.hold-version') ?? [];
  const returned = await nodes.add({ ...held.spec, program, flags: unheld }, held.ports).restart();
  await untilInSync(returned);
  assert.equal(await old.stop(), 0);
  await assertHistograms(returned, expected);
  assert.deepEqual(
    nodes.all.flatMap((node) => node.logLines()).filter((line) => /damaged|corrupt/i.test(line)),
    [],
  );
});
