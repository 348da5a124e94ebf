/** A node without replicas: it keeps what it can, says what it lost, and goes on. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { largestFile, overwrite } from './damage.ts';
import { count, ProbeCluster, seriesCount, untilProblem } from './probe_cluster.ts';

const cluster = new ProbeCluster();
const stepMs = 6 * 60_000;

before(
  cluster.logged(async () => {
    await cluster.start(1);
    await cluster.fill(Date.now() - 100 * stepMs, 100, stepMs);
  }),
);
after(() => cluster.close());

const skip = spawnSync('prlimit', ['--version']).status === 0 ? false : 'needs prlimit';

test(
  'blocks stay readable while the disk refuses writes',
  { skip },
  cluster.logged(async () => {
    const node = cluster.node(0);
    const timeMs = Date.now();
    execFileSync('prlimit', [`--pid=${node.pid}`, '--fsize=0:']);
    assert.equal(await cluster.write(timeMs, node, 'refused'), 503);
    await until(
      'both stores have retried',
      async () => (await node.metric('torchring_tsdb_failed_writes_total')) >= 4 || undefined,
    );
    assert.deepEqual(await count(node), { samples: 50_000, warnings: '' });
    execFileSync('prlimit', [`--pid=${node.pid}`, '--fsize=unlimited:']);
    await cluster.fill(timeMs, 1, 1);
    await until('the log file is written again', async () =>
      node.logLines().find((line) => line.includes('Disk writes recovered')),
    );
  }),
);

test(
  'after damage to a block it accepts writes and names the lost range until that is accepted',
  cluster.logged(async () => {
    const node = cluster.node(0);
    await cluster.finishMaintenance();
    await node.kill();
    overwrite(largestFile(join(node.data, 'store-0'), /\.block$/), 0.3, 100);
    node.start();
    await until('a query runs into the damage', async () => (await count(node)).warnings !== '');
    assert.match(await untilProblem(node, 'data_lost'), /samples from \d{4}-\S+ to \d{4}-\S+ may be missing/);
    const { samples, warnings } = await count(node);
    assert.ok(samples < cluster.written && samples > cluster.written / 2, `${samples} samples are left`);
    assert.match(warnings, /lost samples to disk damage \(\d{4}-\S+ to /);
    assert.equal(await cluster.write(Date.now()), 204);
    rmSync(join(node.data, 'quarantine'), { recursive: true });
    cluster.written = samples + seriesCount;
    await cluster.assertComplete();
  }),
);

test('below the minimum of free space it refuses samples and serves queries', async (context) => {
  const full = new ProbeCluster();
  context.after(() => full.close());
  await full.start(1, { flags: ['--storage.min-free-space=1000TB'] });
  assert.match(await untilProblem(full.node(0), 'disk_full'), /almost full/);
  assert.equal(await full.write(Date.now()), 503);
  await full.assertComplete();
});
