/** A shorter retention time hides samples at once, and deletes them only after the policy's grace period. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retentionCall } from '../../../../../src/storage/shards/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';

const minuteMs = 60_000;
const dayMs = 86_400_000;
const days = 8;

class Scene {
  readonly cluster: VirtualCluster;
  #lastMs = 0;

  private constructor(nodes: number) {
    const policy = 'grace_period: 5m';
    this.cluster = new VirtualCluster({
      seed: 1,
      nodes,
      copies: nodes,
      shards: 1,
      retentionTime: '30d',
      policy,
    });
  }

  /** Starts with one sample a day. */
  static run(nodes: number, script: (scene: Scene, cluster: VirtualCluster) => Promise<void>): Promise<void> {
    const scene = new Scene(nodes);
    const { cluster } = scene;
    const run = async (): Promise<void> => {
      await cluster.start();
      scene.#lastMs = Math.floor(cluster.world.clock.nowMs());
      for (let day = days - 1; day >= 0; day--)
        await cluster.node('node-1').ingest(ledgerBatch(['a'], scene.#lastMs - day * dayMs));
      await script(scene, cluster);
      assert.deepEqual(cluster.faults, []);
    };
    return cluster.world.runUntil(run());
  }

  async keep(retentionTime: string, forMs = 2 * minuteMs): Promise<void> {
    await this.cluster.reload({ retentionTime });
    await this.cluster.pause(forMs);
  }

  async shown(): Promise<number | undefined> {
    return (await this.cluster.node('node-1').query('ledger[30d]', this.#lastMs))?.[0]?.values.length;
  }

  /** The age of a node's oldest sample, in days. */
  async oldest(id = 'node-1'): Promise<number> {
    const [store] = await this.cluster.node(id).use(({ calls }) => calls.here(retentionCall, undefined));
    return Math.floor((this.#lastMs - (store?.oldestMs[0]?.[1] ?? 0)) / dayMs);
  }

  get pending(): string {
    const problems = this.cluster.node('node-1').cluster?.problems.list() ?? [];
    return problems.flatMap(({ code, message }) => (code === 'history_change_pending' ? message : [])).join();
  }
}

test('a restart with a shorter retention can be undone, and the status says what is deleted when', () =>
  Scene.run(1, async (scene, cluster) => {
    const node = cluster.node('node-1');
    for (const _ of ['the mistake', 'another restart']) {
      node.kill();
      await node.reload({ retentionTime: '3d' });
      await node.start();
      await cluster.pause(100_000);
    }
    assert.deepEqual([await scene.shown(), await scene.oldest()], [3, days - 1]);
    assert.match(scene.pending, /lowered from 30d to 3d.* At 2\S+Z, .* from 2\S+Z to 2\S+Z will be deleted$/);
    await scene.keep('30d', 5 * minuteMs);
    assert.deepEqual([await scene.shown(), scene.pending], [days, '']);
  }));

test('the samples are deleted when the grace period of the last change ends', () =>
  Scene.run(1, async (scene) => {
    await scene.keep('20d', 20_000);
    assert.equal(scene.pending, '', 'no sample is that old');
    await scene.keep('5d', 4 * minuteMs);
    await scene.keep('3d', 4 * minuteMs);
    assert.equal(await scene.oldest(), days - 1);
    await scene.cluster.pause(3 * minuteMs);
    assert.deepEqual([await scene.oldest(), scene.pending], [3, '']);
  }));

test('a node whose disk is almost full does not wait, and its peer can still undo the change', () =>
  Scene.run(2, async (scene, cluster) => {
    const { disk } = cluster.node('node-2');
    await scene.keep('3d', 5_000);
    disk.setFreeBytes(400 * 2 ** 20);
    await cluster.pause(90_000);
    disk.setFreeBytes(2 ** 40);
    await cluster.pause(90_000);
    // The block that contains the boundary stays.
    assert.deepEqual([await scene.oldest(), await scene.oldest('node-2')], [days - 1, 4]);
    await scene.keep('30d', 3 * minuteMs);
    assert.deepEqual([await scene.shown(), await scene.oldest('node-2')], [days, days - 1]);
  }));
