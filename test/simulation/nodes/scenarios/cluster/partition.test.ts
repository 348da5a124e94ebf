import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { instances, orders, Split } from './partition_scene.ts';

for (const [name, order] of Object.entries(orders)) {
  test(`conflicting samples from the sides of a partition resolve to one value on every node: ${name}`, async () => {
    for (const seed of [1, 2]) await new Split(seed).run(order);
  });
}

test('a completed handoff of a cut-off node does not become pending again when the owners change', () => {
  const cluster = new VirtualCluster({ seed: 1, nodes: 4, copies: 2, shards: 8 });
  const run = async (): Promise<void> => {
    await cluster.start();
    const [first, second, , apart] = cluster.nodes as [VirtualNode, VirtualNode, VirtualNode, VirtualNode];
    cluster.network.cut(apart.id);
    await cluster.until('it takes over', () => apart.cluster?.shards.isProvisional === true);
    await cluster.pause(10_000);
    const timeMs = Math.floor(cluster.world.clock.nowMs());
    assert.equal((await apart.ingest(ledgerBatch(instances, timeMs))).unavailable, 0);
    cluster.network.mend(apart.id);
    await cluster.pause(30_000);
    await cluster.whole();
    const traced = cluster.trace.length;
    await second.stop();
    await cluster.pause(10_000);
    assert.deepEqual(
      cluster.trace.slice(traced).filter((line) => /holders \d/.test(line)),
      [],
    );
    await second.start();
    await cluster.pause(5 * 60_000);
    assert.equal((await first.query('ledger', timeMs))?.length, instances.length);
    for (const [shard, { replicas }] of cluster.table.shards.entries())
      if (!replicas.includes(apart.id)) assert.deepEqual(await apart.copyOf(shard, timeMs), []);
  };
  return cluster.world.runUntil(run());
});
