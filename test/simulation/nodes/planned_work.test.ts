/** Restarts and maintenance move no replica. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClusterShape, VirtualCluster } from './cluster.ts';
import { ledgerBatch } from './ledger.ts';
import type { VirtualNode } from './node.ts';

const instances = Array.from({ length: 32 }, (_, i) => `i${i}`);

class Scene {
  readonly cluster: VirtualCluster;
  #writes = 0;

  constructor(shape: Partial<ClusterShape>) {
    const pace = { lateMs: 20, copyMs: 100, diskMs: 0 };
    this.cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 2, shards: 8, pace, ...shape });
  }

  static run(shape: Partial<ClusterShape>, script: (scene: Scene) => Promise<void>): Promise<void> {
    const scene = new Scene(shape);
    const { cluster } = scene;
    const run = async (): Promise<void> => {
      await cluster.start();
      await cluster.pause(5_000);
      await cluster.whole();
      await scene.write(cluster.node('node-1'));
      await script(scene);
      await scene.assertComplete();
    };
    return cluster.world.runUntil(run()).catch((error: unknown) => {
      throw new Error(`${error}\n${cluster.trace.slice(-80).join('\n')}`, { cause: error });
    });
  }

  get nowMs(): number {
    return Math.floor(this.cluster.world.clock.nowMs());
  }

  get replicas(): string[][] {
    return this.cluster.table.shards.map(({ replicas }) => replicas.toSorted());
  }

  async write(node: VirtualNode): Promise<void> {
    assert.equal((await node.ingest(ledgerBatch(instances, this.nowMs))).unavailable, 0);
    this.#writes++;
  }

  async assertComplete(): Promise<void> {
    await this.cluster.whole();
    for (const node of this.cluster.nodes) {
      const series = await node.query('ledger[1d]', this.nowMs);
      assert.deepEqual(
        series?.map(({ values }) => values.length),
        instances.map(() => this.#writes),
      );
    }
    assert.deepEqual(this.cluster.faults, []);
  }
}

for (const [copies, order] of [
  [2, [3, 1, 2]],
  [3, [2, 3, 1]],
  [2, [5, 2, 3, 1, 4]],
  [3, [1, 2, 4, 5, 7, 3, 6]],
] as const) {
  test(`${order.length} nodes with ${copies} replicas stop, and start 15 s apart: every shard keeps its replicas`, () =>
    Scene.run({ nodes: order.length, copies }, async (scene) => {
      const { cluster, replicas: before } = scene;
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      const nodes = order.map((number) => cluster.node(`node-${number}`));
      for (const node of nodes) {
        await node.start();
        await cluster.pause(15_000);
        await scene.write(node);
        const isUp = (id: string): boolean => cluster.node(id).cluster !== undefined;
        if (before.some((replicas) => !replicas.some(isUp)))
          assert.equal(await node.query('ledger[1d]', scene.nowMs), undefined, 'the result warns');
        for (const [shard, replicas] of before.entries())
          if (replicas.some(isUp)) assert.deepEqual(scene.replicas[shard], replicas);
      }
      await cluster.whole();
      assert.deepEqual(scene.replicas, before);
    }));
}

test('a node keeps its replicas however long it replays its WAL', () =>
  Scene.run({}, async (scene) => {
    const { cluster, replicas: before } = scene;
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    const started = cluster.nodes.map((node, i) => node.start(i === 0 ? 400_000 : 0));
    await cluster.pause(390_000);
    await scene.write(cluster.node('node-2'));
    assert.deepEqual(scene.replicas, before);
    await Promise.all(started);
    await cluster.whole();
    assert.deepEqual(scene.replicas, before);
  }));
