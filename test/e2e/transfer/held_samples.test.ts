import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const program = join(import.meta.dirname, '../../../bin/torchring');

test("a backup and an export have a standby sender's sample that was held at their start", async (context) => {
  const nodes = new TestNodes(context);
  const policy = nodes.file('policy.yml', 'ha_senders: {replica_label: __replica__}');
  const flags = [`--policy.file=${policy}`, '--web.enable-admin-api', '--cluster.shards=2'];
  const node = await nodes.start({ name: 'node', flags });
  await node.ready();
  const startMs = Date.now() - 3_000;
  for (const [sender, offsetsMs] of Object.entries({ a: [0, 1000, 2000], b: [800, 1800, 2800] })) {
    const builder = new WriteBatchBuilder();
    const labels = Labels.fromRecord({ __name__: 'paired', __replica__: sender });
    for (const offsetMs of offsetsMs) builder.add(labels, startMs + offsetMs, offsetMs);
    const batch = builder.finish();
    await node.waitFor('the write', async () => (await write(node.url, batch)) === 204);
  }

  const run = (...words: string[]) =>
    promisify(execFile)(process.execPath, [program, ...words, `--url=${node.url}`]);
  const [backup, exported] = await Promise.all([
    run('backup', join(nodes.directory, 'backups')),
    run('export', '--output=-'),
  ]);
  assert.match(backup.stdout, /\b4 samples/);
  assert.deepEqual(exported.stdout.match(/(?<=^paired )\d+/gm), ['0', '1000', '2000', '2800']);
});
