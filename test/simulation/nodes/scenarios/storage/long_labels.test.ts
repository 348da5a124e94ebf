/** A new stream sends the labels of each series before its first use, so a few samples can take many megabytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { DeletionScene } from './deletion_scene.ts';

const [targets, seriesPerTarget] = [40, 250];
const statement = 'x'.repeat(4_096);

function scrapeOf(target: number, timeMs: number) {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < seriesPerTarget; i++)
    builder.add(
      Labels.fromRecord({ __name__: 'm', instance: `i${target}`, sql: `${target} ${i} ${statement}` }),
      timeMs,
      1,
    );
  return builder.finish();
}

const write = async (node: VirtualNode, target: number, timeMs: number) =>
  assert.equal((await node.ingest(scrapeOf(target, timeMs))).appended, seriesPerTarget);

/** Stores all series, lets `prepare` begin a new stream, and then writes to all series at once. */
function burst(
  nodes: number,
  prepare: (scene: DeletionScene, ...replicas: VirtualNode[]) => Promise<VirtualNode[]>,
) {
  // Otherwise the leader may refuse to remove a busy follower.
  const flags = { 'cluster.demotion': 'false' };
  return DeletionScene.run(
    { nodes, copies: nodes, hasWitness: nodes === 2, shards: 1, flags },
    async (scene) => {
      const { cluster } = scene;
      const { owner: first, inSync } = cluster.table.shards[0] ?? assert.fail();
      const replicas = [first, ...inSync.filter((id) => id !== first)].map((id) => cluster.node(id));
      for (let target = 0; target < targets; target++) await write(cluster.node(first), target, scene.nowMs);
      await cluster.pause(12_000);
      const left = await prepare(scene, ...replicas);
      // 40 MB then take 4 s.
      for (const { threads } of left) for (const thread of threads) thread.msPerByte = 1e-4;
      const traced = cluster.trace.length;
      await Promise.all(
        Array.from({ length: targets }, (_, target) => write(left[0] ?? assert.fail(), target, scene.nowMs)),
      );
      await cluster.pause(5_000);
      assert.deepEqual(
        cluster.trace.slice(traced).filter((line) => line.includes('Removed a lagging replica')),
        [],
      );
      for (const node of left) {
        const copy = await node.copyOf(0, scene.nowMs);
        assert.equal(
          copy.filter(({ timestamps }) => timestamps.length === 2).length,
          targets * seriesPerTarget,
        );
      }
    },
  );
}

test('a follower that has restarted stays in sync while it is sent 40 MB of labels at once', () =>
  burst(2, async ({ cluster }, owner, follower) => {
    follower.kill();
    await cluster.pause(10_000);
    await follower.start();
    await cluster.whole();
    await cluster.pause(12_000);
    return [owner, follower];
  }));

test('a follower stays in sync when a new owner begins its stream with 40 MB of labels', () =>
  burst(3, async ({ cluster }, owner, ...others) => {
    owner.kill();
    const moved = Promise.withResolvers<void>();
    const stop = cluster.watch(/table \d+/, moved.resolve);
    await moved.promise;
    stop();
    const next = cluster.node(cluster.table.shards[0]?.owner ?? assert.fail());
    const follower = others.find((node) => node !== next) ?? assert.fail();
    // The new owner's probe waits, so that the writes are the first records of its stream.
    for (const thread of follower.threads) thread.stall(800);
    await cluster.pause(300);
    return [next, follower];
  }));
