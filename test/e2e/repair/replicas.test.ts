/** Three node processes, one damaged disk after another. No query may return less than was written without saying so. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import type { TestNode } from '../../harness/node.ts';
import { cutOff, flipBit, largestFile, overwrite, quarantinedName } from './damage.ts';
import { count, ProbeCluster, untilProblem, verify } from './probe_cluster.ts';

const cluster = new ProbeCluster();
const blockMs = 2 * 3_600_000;
let nextMs = (Math.floor(Date.now() / blockMs) - 10) * blockMs;

/** The default step is too short to fill a block. */
async function writeMore(steps: number, stepMs = 1_000): Promise<void> {
  await cluster.fill(nextMs, steps, stepMs);
  nextMs += steps * stepMs;
}

async function untilVerified(): Promise<void> {
  await until('a verification without findings', async () => {
    const { code, out } = await verify(cluster.node(0));
    assert.doesNotMatch(out, /differs|quarantined/);
    if (code !== 0) throw new Error(out);
    assert.match(out, /No damage found/);
    return true;
  });
}

async function assertRepaired(node: TestNode, problem = 'data_quarantined'): Promise<void> {
  await cluster.assertComplete();
  await untilProblem(node, problem);
  await cluster.untilInSync();
  await cluster.assertComplete();
  await untilVerified();
  await cluster.finishMaintenance();
}

const clearQuarantine = ({ data }: TestNode): void => rmSync(join(data, 'quarantine'), { recursive: true });

before(
  cluster.logged(async () => {
    await cluster.start(3);
    await writeMore(60, blockMs / 20);
    await cluster.finishMaintenance();
    await writeMore(40);
  }),
);
after(() => cluster.close());

test(
  'a flipped bit in the WAL is detected, quarantined and repaired',
  cluster.logged(async () => {
    const node = cluster.node(0);
    await node.kill();
    const wal = largestFile(join(node.data, 'store-0'), /\.log$/);
    flipBit(wal, 0.7);
    const damaged = readFileSync(wal);
    node.start();
    await assertRepaired(node);
    assert.equal(cluster.written, 50_000);
    assert.ok((await node.metric('prometheus_tsdb_wal_corruptions_total')) > 0);
    const [kept = ''] = globSync(
      join(node.data, 'quarantine', '*', quarantinedName(join(node.data, 'store-0'), wal)),
    );
    assert.deepEqual(readFileSync(kept), damaged);
    clearQuarantine(node);
  }),
);

test(
  'a lost WAL tail is repaired, and a deletion in it stays in force',
  cluster.logged(async () => {
    const node = cluster.node(1);
    await until(
      'the series are written',
      async () => (await cluster.write(nextMs, node, 'secret')) === 204 || undefined,
    );
    const wal = largestFile(join(node.data, 'store-1'), /\.log$/);
    const { size } = statSync(wal);
    const deletion = await fetch(`${node.url}/api/v1/admin/tsdb/delete_series?match[]=secret`, {
      method: 'POST',
    });
    assert.equal(deletion.status, 204);
    await writeMore(3);
    await node.kill();
    truncateSync(wal, size);
    node.start();
    await assertRepaired(node);
    for (const each of cluster.nodes) assert.equal((await count(each, 'secret')).samples, 0);
    clearQuarantine(node);
  }),
);

test(
  'verify finds a table that was damaged under a running node, which then repairs it',
  cluster.logged(async () => {
    const node = cluster.node(0);
    overwrite(largestFile(join(node.data, 'store-1'), /\.ldb$/), 0.4);
    const { code, out, progress } = await verify(cluster.node(2));
    assert.match(out, /n0: store-1: \S+\.ldb /);
    assert.match(progress, /Verifying: n0 \d+%/);
    assert.equal(code, 3);
    await writeMore(2);
    await assertRepaired(node);
  }),
);

test(
  'a missing block file is fetched from a replica, and only its shard is repaired',
  cluster.logged(async () => {
    const node = cluster.node(1);
    const file = largestFile(join(node.data, 'store-0'), /\.block$/);
    const before = (await node.view()).shards;
    rmSync(file);
    assert.match((await verify(cluster.node(2))).out, /n1: store-0: block file \S+ it is missing/);
    await assertRepaired(node);
    const { shards } = await node.view();
    const changed = [...before.keys()].filter((shard) => before[shard]?.epoch !== shards[shard]?.epoch);
    assert.ok(changed.includes(Number(basename(dirname(file)))));
    // Ownership may be rebalanced meanwhile, which changes an epoch too.
    assert.ok(before.some(({ inSync }, shard) => inSync.includes(node.id) && !changed.includes(shard)));
  }),
);

test(
  'a node with a damaged Raft log rejoins and votes again',
  cluster.logged(async () => {
    const node = cluster.node(2);
    const { controlGroup } = await node.view();
    await node.kill();
    cutOff(largestFile(join(node.data, 'control'), /\.log$/), 0.5);
    node.start();
    await assertRepaired(node, 'raft_log_quarantined');
    await until('it leads', async () => {
      await changeCluster(`${node.url}/api/v1/cluster/transfer?id=${node.id}`);
      return (await node.view()).leader === node.id || undefined;
    });
    assert.equal((await node.view()).controlGroup?.id, controlGroup?.id);
  }),
);

const skip = spawnSync('prlimit', ['--version']).status === 0 ? false : 'needs prlimit';

test(
  'a leader whose disk is full serves reads, gives up its shards, and recovers',
  { skip },
  cluster.logged(async () => {
    const node = cluster.node(2);
    execFileSync('prlimit', [`--pid=${node.pid}`, '--fsize=0:']);
    await writeMore(3);
    await untilProblem(node, 'disk_full');
    assert.ok((await cluster.node(0).view()).shards.every(({ owner }) => owner !== node.id));
    await cluster.assertComplete();
    execFileSync('prlimit', [`--pid=${node.pid}`, '--fsize=unlimited:']);
    await cluster.untilInSync();
    await cluster.assertComplete();
    await untilVerified();
  }),
);
