/** Faults that random histories have found, each staged directly. `npm test -- mutations` runs them with their fix removed. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClockMonitor } from '../../../../../src/cluster/clocks/clock_monitor.ts';
import type { ShardEntry } from '../../../../../src/cluster/index.ts';
import { encodeRemoteWrite } from '../../../../../src/formats/remote/testing/encode_write.ts';
import { Labels } from '../../../../../src/lib/model/index.ts';
import { ReplicaPeer } from '../../../../../src/storage/replication/replica_peer.ts';
import { BlockIntake } from '../../../../../src/storage/tsdb/block/copy/block_intake.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { partLabel } from '../../simulator/targets.ts';
import { transferClient } from '../../simulator/workload/bulk.ts';

const instances = Array.from({ length: 16 }, (_, i) => `i${i}`);

function stage(
  shape: Partial<ClusterShape>,
  script: (cluster: VirtualCluster, follower: VirtualNode) => Promise<void>,
): Promise<void> {
  const pace = { lateMs: 3, copyMs: 0, diskMs: 0 };
  const cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 2, shards: 4, pace, ...shape });
  const run = async (): Promise<void> => {
    await cluster.start();
    await cluster.pause(3_000);
    await script(cluster, cluster.nodes.find((node) => !node.cluster?.raft.isLeader()) as VirtualNode);
    assert.deepEqual(cluster.faults, []);
  };
  return cluster.world.runUntil(run());
}

test('scrapes that are deleted just before their target moves are not taken for missed ones', () =>
  stage({ targets: 8 }, async (cluster, node) => {
    await cluster.pause(60_000);
    const nowMs = cluster.world.clock.nowMs();
    await node.use(({ admin }) => admin.deleteSeries(['{job="targets"}'], nowMs - 50_000, nowMs));
    await node.cluster?.admin.setMember(node.id, 'draining');
    await cluster.pause(25_000);
    assert.deepEqual([...cluster.gaps.values()], []);
  }));

test('a node that starts with a wrong clock refuses no sample before it has compared it', ({ mock }) =>
  stage({}, async (cluster, node) => {
    const reading = mock.method(ClockMonitor.prototype, 'reading', () => {
      throw new Error('no response');
    });
    cluster.world.clock.after(4_000, () => reading.mock.restore());
    node.kill();
    node.clockOffsetMs = -86_400_000;
    await node.start();
    const statuses = new Set<number | undefined>();
    for (let i = 0; i < 30; i++) {
      const body = encodeRemoteWrite(ledgerBatch(instances, cluster.world.clock.nowMs()));
      const response = node.receive((backend) => backend.write(body, 1, new AbortController().signal, {}));
      statuses.add((await response.catch(() => undefined))?.status);
      await cluster.pause(200);
    }
    assert.deepEqual([statuses.has(204), statuses.has(400)], [true, false]);
  }));

test('records that a returning node does not take are not sent again at every tick', ({ mock }) =>
  stage({}, async (cluster, node) => {
    const other = cluster.nodes.find((one) => one !== node) as VirtualNode;
    node.kill();
    await cluster.pause(5_000);
    await other.ingest(ledgerBatch(instances, cluster.world.clock.nowMs()));
    const sends = mock.method(ReplicaPeer.prototype, 'sendBulk', async () => {
      throw new Error('refused');
    });
    await node.start();
    await cluster.pause(10_000);
    const shards = cluster.table.shards.filter(({ replicas }) => replicas.includes(node.id));
    const attempts = sends.mock.callCount() / shards.length;
    assert.ok(attempts >= 4 && attempts <= 10, `${attempts} attempts`);
    sends.mock.restore();
    await cluster.pause(3_500);
    assert.ok(cluster.table.shards.every(({ inSync }) => inSync.length === 2));
  }));

test('a node that wakes cut off warns that its shard table may be old', () =>
  stage({ copies: 3 }, async (cluster, node) => {
    const other = cluster.nodes.find((one) => one !== node) as VirtualNode;
    node.pause();
    cluster.network.cut(node.id);
    await cluster.pause(20_000);
    const atMs = cluster.world.clock.nowMs();
    assert.equal((await other.ingest(ledgerBatch(instances, atMs))).unavailable, 0);
    node.resume();
    const { warnings } = await node.answer('ledger', {
      startMs: atMs,
      endMs: atMs,
      stepMs: 1,
      instant: true,
    });
    assert.match(String(warnings), /has no quorum/);
  }));

test('a returning replica gets an import that was on its way to the next owner when the owner died', ({
  mock,
}) =>
  stage({ nodes: 5, copies: 3, shards: 1 }, async (cluster) => {
    const entry = () => cluster.table.shards[0] as ShardEntry;
    await cluster.whole();
    const replica = (at: number) => cluster.node(entry().replicas[at] ?? '');
    const [owner, next, away] = [replica(0), replica(1), replica(2)];
    away.pause();
    await cluster.until('it is out of sync', () => !entry().inSync.includes(away.id));
    let asked = owner;
    const { end } = BlockIntake.prototype;
    mock.method(
      BlockIntake.prototype,
      'end',
      async function (this: BlockIntake, head?: Uint8Array) {
        owner.kill();
        await cluster.until('the shard has moved', () => entry().owner === next.id);
        await cluster.pause(500);
        // The client repeats the import after the block has arrived.
        return end.call(this, head).finally(() => (asked = next));
      },
      { times: 1 },
    );
    const writer = (await transferClient(cluster, () => asked)).writer();
    const nowMs = cluster.world.clock.nowMs();
    await writer.add({
      labels: Labels.fromRecord({ __name__: 'imported' }),
      timestamps: Float64Array.of(nowMs - 86_400_000),
      values: Float64Array.of(1),
    });
    await writer.flush();
    away.resume();
    await cluster.until('it is in sync again', () => entry().inSync.includes(away.id));
    assert.equal((await away.copyOf(0, nowMs)).length, 1);
  }));

/** The nodes have no quorum, but each accepts writes for all shards, and every target is scraped. */
async function assertNoShardIsIdle(cluster: VirtualCluster, running: readonly VirtualNode[]): Promise<void> {
  await cluster.pause(15_000);
  const nowMs = cluster.world.clock.nowMs();
  for (const [i, node] of running.entries()) {
    assert.equal(node.cluster?.raft.lacksQuorum, true);
    assert.equal((await node.ingest(ledgerBatch(instances, nowMs + i))).unavailable, 0);
  }
  await cluster.until('all targets are scraped', () => cluster.targets.areScrapedSince(nowMs));
}

test('without a quorum, a node that starts from an older copy of its disk leaves no shard idle', () =>
  stage({ targets: 8 }, async (cluster, node) => {
    const [other, third] = cluster.nodes.filter((one) => one !== node) as [VirtualNode, VirtualNode];
    const owns = (): boolean => cluster.table.shards.some(({ owner }) => owner === node.id);
    await cluster.until('all targets are scraped', () => cluster.targets.areScrapedSince(0));
    await node.stop();
    const copy = node.disk.copy();
    await node.start();
    await cluster.whole();
    await cluster.until('it owns shards again', owns);
    await cluster.pause(10_000);
    node.loseDisk(copy);
    third.kill();
    await cluster.until('the quorum is lost', () => other.cluster?.raft.lacksQuorum === true);
    await node.start();
    await assertNoShardIsIdle(cluster, [other, node]);
  }));

for (const isRestarted of [false, true])
  test(`without a quorum, a node that returns to a ${isRestarted ? 'restarted' : 'running'} one leaves no shard idle`, () =>
    stage({ nodes: 5, shards: 16, targets: 16 }, async (cluster, away) => {
      await cluster.until('all targets are scraped', () => cluster.targets.areScrapedSince(0));
      away.kill();
      await cluster.until('its shards have moved', () =>
        cluster.table.shards.every(({ inSync }) => !inSync.includes(away.id)),
      );
      await cluster.pause(1_000);
      // A leader would send its table to the returning node.
      const other = cluster.nodes.find((one) => one.cluster?.raft.isLeader() === false) as VirtualNode;
      const lost = cluster.nodes.filter((one) => one !== away && one !== other);
      for (const node of lost) node.kill();
      if (isRestarted) {
        other.kill();
        await other.start();
      }
      await away.start();
      await assertNoShardIsIdle(cluster, [other, away]);

      other.kill();
      await assertNoShardIsIdle(cluster, [away]);

      for (const node of [other, ...lost]) await node.start();
      await cluster.whole();
      assert.ok(other.cluster?.members.all().every(({ meta }) => !meta.frozenTableVersion));
    }));

test('the scrapes of spread targets outlast a worker that is away for as long as a demotion may take', () =>
  stage({ nodes: 1, copies: 1, workers: 2, targets: 8 }, async (cluster) => {
    const { targets, world } = cluster;
    const node = cluster.node('node-1');
    targets.addParts(cluster.table.shards.length, undefined);
    const sections: { scrape_configs?: object[] } = targets.configSections;
    const spread = sections.scrape_configs?.map((job) => ({ ...job, placement_labels: [partLabel] }));
    await cluster.reload({ sections: { ...sections, scrape_configs: spread } });
    await cluster.pause(15_000);
    const fromMs = world.clock.nowMs();
    node.crashWorker(1, 30_000);
    await cluster.pause(50_000);
    const isMeanwhile = ({ startMs }: { startMs: number }) => startMs > fromMs && startMs < fromMs + 30_000;
    assert.ok(targets.served.some(isMeanwhile));
    const series = await node.query('scraped[1d]', world.clock.nowMs());
    const lost = targets.unstored(series ?? []).filter(isMeanwhile);
    assert.deepEqual(
      lost.map(({ instance, startMs }) => `${instance} after ${startMs - fromMs} ms`),
      [],
    );
  }));

test('a replica does not leave the in-sync set before one that is down', () =>
  stage({ copies: 3 }, async (cluster, node) => {
    // The table lists a dead leader until the election is over.
    const dead = cluster.nodes.find((one) => one.cluster?.raft.isLeader()) as VirtualNode;
    const { members, shards } = node.cluster ?? assert.fail();
    const shard = cluster.table.shards.findIndex(({ owner }) => owner !== node.id);
    dead.kill();
    while (members.get(dead.id)?.state !== 'dead') await cluster.pause(1);
    await assert.rejects(
      shards.reportData({ shards: [shard] }, cluster.world.clock.nowMs()),
      /is down, but still counts as in sync/,
    );
  }));
