/** Pushed groups change just before the node that stores them stops. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import type { Gateway } from '../../../../../src/services/pushgateway/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const shape = {
  shards: 8,
  copies: 2,
  flags: { 'web.enable-pushgateway': 'true' },
  sections: { global: { scrape_interval: '5s' } },
};

interface Scene {
  readonly leader: VirtualNode;
  readonly gateway: Gateway;
  /** Replaces one group and deletes another. */
  readonly change: () => Promise<void>;
}

async function changeUnstored({ gateway, change }: Scene): Promise<void> {
  gateway.replica.sample = async () => undefined;
  await change();
}

async function run(cluster: VirtualCluster, end: (scene: Scene) => Promise<VirtualNode>): Promise<void> {
  await cluster.start();
  const leader = cluster.nodes.find((node) => node.cluster?.raft.isLeader()) as VirtualNode;
  const gateway = await leader.services?.pushgateway();
  assert.ok(gateway);
  const push = (path: string, text: string, ttl?: string): Promise<void> =>
    gateway.push({ path, ttl, body: Buffer.from(text), isReplace: true, contentType: '', encoding: '' });
  await push('job/kept', 'value 1\n');
  await push('job/replaced', 'value 1\nvalue{old="1",instance="i"} 1\n');
  await push('job/deleted', 'value 1\n');
  await push('job/deleted/instance/kept', 'value 1\n');
  await push('job/expired', 'value 1\n', '9s');
  await cluster.pause(7_000);
  const foreign = new WriteBatchBuilder();
  for (const __name__ of ['push_time_seconds', 'value'])
    foreign.add(Labels.fromRecord({ __name__, job: 'foreign' }), Math.floor(cluster.world.clock.nowMs()), 1);
  await leader.ingest(foreign.finish());
  const change = async (): Promise<void> => {
    await Promise.all([push('job/replaced', 'value 2\n'), gateway.delete('job/deleted')]);
  };
  const survivor = await end({ leader, gateway, change });
  await cluster.pause(10_000);
  const found = await survivor.query('value', Math.floor(cluster.world.clock.nowMs()));
  assert.deepEqual(found?.map(({ metric }) => Object.values(metric).sort().join()).sort(), [
    'deleted,kept,value',
    'foreign,value',
    'kept,value',
    'replaced,value',
  ]);
  for (const node of cluster.nodes) node.kill();
}

for (const how of ['stop', 'kill'] as const) {
  test(`the next leader marks the pushed series that had ended before a ${how}`, () => {
    const cluster = new VirtualCluster({ ...shape, seed: 1, nodes: 3 });
    const end = async (scene: Scene): Promise<VirtualNode> => {
      const { leader } = scene;
      await changeUnstored(scene);
      await leader[how]();
      return cluster.nodes.find((node) => node !== leader) as VirtualNode;
    };
    return cluster.world.runUntil(run(cluster, end));
  });

  test(`a single node marks the pushed series that had ended before a ${how}, or while it was down`, () => {
    const cluster = new VirtualCluster({ ...shape, seed: 2, nodes: 1 });
    const end = async (scene: Scene): Promise<VirtualNode> => {
      const { leader: node } = scene;
      await changeUnstored(scene);
      await node[how]();
      await cluster.pause(100_000);
      await node.start();
      return node;
    };
    return cluster.world.runUntil(run(cluster, end));
  });
}

test('groups that the other side of a partition went on storing are marked when it has healed, and keep their newest values', () => {
  const cluster = new VirtualCluster({ ...shape, seed: 3, nodes: 3 });
  const end = async ({ leader, change }: Scene): Promise<VirtualNode> => {
    const other = cluster.nodes.find((node) => node !== leader) as VirtualNode;
    const { id } = other;
    // Virtual nodes start in the same millisecond, and would write with the same timestamps.
    other.clockOffsetMs = 7;
    cluster.network.cut(id);
    await cluster.pause(20_000);
    await change();
    await cluster.pause(40_000);
    cluster.network.mend(id);
    await cluster.whole();
    await cluster.pause(10_000);
    const resets = await leader.query('max(resets(value[2m]))', Math.floor(cluster.world.clock.nowMs()));
    assert.deepEqual(
      resets?.map(({ values }) => values[0]?.[1]),
      ['0'],
      'no older push follows a newer one',
    );
    return leader;
  };
  return cluster.world.runUntil(run(cluster, end));
});
