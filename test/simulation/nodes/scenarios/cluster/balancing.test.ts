/** Balancing is gentle; restoring a lost replica is not. */
import assert from 'node:assert/strict';
import { repeat } from '../../../../../src/lib/base/index.ts';
import type { VirtualCluster } from '../../simulator/cluster.ts';
import { starve } from '../../simulator/faults/sicknesses.ts';
import { scenario } from './demotion_scene.ts';
import { addBallast, ballastBytes } from './moved_bytes.ts';

const shards = 12;
/** Each head is one message, which waits for up to this long at its sender. */
const pace = { lateMs: 20, diskMs: 5, copyMs: 1_000 };

/** Gives all shards the same size. The returned function tells the most that were on their way at once. */
async function watchTransfers(cluster: VirtualCluster, bytes = ballastBytes): Promise<() => number> {
  await addBallast(cluster, [...Array(shards).keys()], bytes);
  let movingMax = 0;
  const timer = repeat(cluster.world.clock, 20, () => {
    movingMax = Math.max(movingMax, cluster.world.bytes.moving);
  });
  return () => {
    timer.cancel();
    return Math.round(movingMax / bytes);
  };
}

scenario(
  'a new node receives one shard at a time, and their owners change last',
  async ({ cluster }) => {
    const mostAtOnce = await watchTransfers(cluster);
    const before = cluster.table.shards;
    const added = cluster.add('node');
    await added.start();
    const planned = () => cluster.table.shards.filter(({ replicas }) => replicas.includes(added.id));
    await cluster.until('it is given replicas', () => planned().length > 0);
    assert.ok(
      planned().some(({ owner, replicas }) => !replicas.includes(owner)),
      'an owner gives its replica away',
    );
    for (const [shard, entry] of cluster.table.shards.entries())
      if (entry.replicas.includes(added.id)) assert.equal(entry.owner, before[shard]?.owner);
    await cluster.pause(500);
    const total = async (name: string): Promise<number> =>
      (await Promise.all(cluster.nodes.map((node) => node.counted(name)))).reduce((a, b) => a + b);
    const [late, balancing] = await Promise.all(
      ['late', 'balancing'].map((kind) => total(`torchring_replication_${kind}_replicas`)),
    );
    assert.ok(late !== 0 && late === balancing, `${balancing} of ${late} replicas count as balancing`);
    await cluster.whole();
    await cluster.pause(2_000);
    assert.equal(mostAtOnce(), 1);
    assert.equal(cluster.table.shards.filter(({ owner }) => owner === added.id).length, shards / 4);
    for (const { owner, replicas, inSync } of cluster.table.shards)
      assert.deepEqual([replicas[0], inSync.toSorted()], [owner, replicas.toSorted()]);
  },
  { shards, targets: 0, pace },
);

scenario(
  'small shards need no turn',
  async ({ cluster }) => {
    const mostAtOnce = await watchTransfers(cluster, 20_000);
    const added = cluster.add('node');
    await added.start();
    await cluster.until('it owns shards', () => cluster.table.shards.some(({ owner }) => owner === added.id));
    await cluster.whole();
    // With turns it would be one. Without, each of the three old nodes can send.
    const most = mostAtOnce();
    assert.ok(most > 2, `${most} at once`);
  },
  { shards, targets: 0, pace },
);

for (const isMemoryLow of [false, true])
  scenario(
    `starved nodes ${isMemoryLow ? 'that are short of memory do not pause' : 'pause'} between shards`,
    async ({ cluster }) => {
      await addBallast(cluster, [...Array(shards).keys()]);
      for (const node of cluster.nodes) {
        starve(cluster, node, [60, 80]);
        node.cluster?.members.announce({ isMemoryLow });
      }
      await cluster.pause(10_000);
      const added = cluster.add('node');
      await added.start();
      const replicas = () => cluster.table.shards.filter(({ inSync }) => inSync.includes(added.id)).length;
      await cluster.until('it has a replica', () => replicas() > 0);
      // Time for all six transfers, but not for their pauses, which are 19 times as long.
      await cluster.pause(15_000);
      assert.equal(replicas() === shards / 2, isMemoryLow, `${replicas()} replicas`);
    },
    { shards, targets: 0, pace },
  );

scenario(
  'the replicas of a lost node are restored several at a time',
  async ({ cluster }, a) => {
    const mostAtOnce = await watchTransfers(cluster);
    a.kill();
    await cluster.until('all are restored', () =>
      cluster.table.shards.every(({ inSync }) => inSync.length === 2 && !inSync.includes(a.id)),
    );
    // Two nodes receive, so turns would allow two.
    const most = mostAtOnce();
    assert.ok(most > 2, `${most} at once`);
  },
  { shards, targets: 0, pace, replaceAfterMs: 5_000 },
);
