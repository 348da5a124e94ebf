/** Stored history across a split: pushdown, a forgotten split, and the work of idle or uneven stores. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, placementShard } from '../../../../../src/lib/model/index.ts';
import { ExecuteKind } from '../../../../../src/query/distributed/index.ts';
import { Executions } from '../../../../../src/query/serving/index.ts';
import { retentionCall } from '../../../../../src/storage/shards/index.ts';
import { Block } from '../../../../../src/storage/tsdb/block/block.ts';
import { dayMs, sampledSeries } from '../../../../../src/storage/tsdb/testing/history_store.ts';
import { RulesScene } from '../alerts/rules_scene.ts';

const shape = {
  shards: 2,
  pace: { lateMs: 20, copyMs: 0, diskMs: 0 },
  flags: { 'web.enable-admin-api': 'true' },
};
const allLabels = Array.from({ length: 32 }, (_, i) => ({
  __name__: 'm',
  job: 'j',
  instance: `i${i % 8}`,
  id: `${i}`,
}));
const spread = { sections: { scrape_configs: [{ job_name: 'j', placement_labels: ['id'] }] } };

const dayStartMs = (scene: RulesScene, daysAgo: number): number =>
  (Math.floor(scene.nowMs / dayMs) - daysAgo) * dayMs;

/** From that many days ago until the end of the day before yesterday. */
async function importDays(
  scene: RulesScene,
  daysAgo: number,
  series = allLabels,
  stepMs = dayMs / 24,
): Promise<void> {
  const writer = (await scene.connect()).writer();
  for (const labels of series)
    await writer.add(
      sampledSeries(labels, dayStartMs(scene, daysAgo), dayStartMs(scene, 1), stepMs, Math.sin),
    );
  await writer.flush();
}

async function writeAll(scene: RulesScene): Promise<void> {
  await Promise.all(allLabels.map((labels) => scene.write(labels, 1)));
  await scene.cluster.pause(10);
}

async function split({ cluster }: RulesScene): Promise<void> {
  await cluster.splitShards();
  await cluster.pause(4_000);
  await cluster.whole();
}

test('queries over all history stay pushed down after splits, also under a former placement rule', (context) =>
  RulesScene.run({ ...shape, nodes: 2, copies: 1 }, async (scene) => {
    const { cluster } = scene;
    const { mock } = context.mock.method(Executions.prototype, 'run');
    const assertPushedDown = async (range: string, samples: number): Promise<void> => {
      mock.resetCalls();
      assert.deepEqual(await scene.query(`sum(count_over_time(m${range}))`), [
        `${samples * allLabels.length}`,
      ]);
      assert.deepEqual(
        new Set(mock.calls.map((call) => call.arguments[0].kind)),
        new Set([ExecuteKind.Partial]),
      );
    };
    await importDays(scene, 2);
    await writeAll(scene);
    await split(scene);
    await writeAll(scene);
    await assertPushedDown('[9d]', 26);
    await cluster.pause(15_000);
    await assertPushedDown('[9d]', 26);

    await cluster.reload(spread);
    await cluster.until('the rule is in force', () => cluster.table.placement !== undefined);
    await split(scene);
    await writeAll(scene);
    await assertPushedDown('[9d] offset 1h', 24);
    await assertPushedDown('[2s]', 1);
  }));

test('results stay exact when nodes return that made a forgotten split under other placement rules', () =>
  RulesScene.run({ ...shape, nodes: 3, copies: 3 }, async (scene) => {
    const { cluster, node } = scene;
    const others = cluster.nodes.slice(1);
    await importDays(scene, 2);
    await writeAll(scene);
    node.kill();
    await cluster.reload(spread);
    await cluster.until('the rule is in force', () => cluster.table.placement !== undefined);
    await cluster.splitShards();
    await cluster.pause(2_000);
    for (const other of others) other.kill();
    await cluster.reload({ sections: {} });
    await node.start();
    await cluster.pause(10_000);
    await node.use(({ recovery }) =>
      recovery.run(
        others.map(({ id }) => id),
        true,
      ),
    );
    await cluster.pause(3_000);
    await node.cluster?.raft.propose({ kind: 'split', from: 2 });
    await cluster.pause(2_000);
    await Promise.all(others.map((other) => other.start()));
    const count = async (at = node) =>
      (await at.query('sum(count_over_time(m[9d]))', scene.nowMs))?.[0]?.values[0]?.[1];
    const expected = `${25 * allLabels.length}`;
    for (let i = 0; i < 40; i++) {
      assert.equal((await count().catch((error) => assert.fail(`${error}`))) ?? expected, expected);
      await cluster.pause(250);
    }
    await cluster.whole();
    const { since } = cluster.table.placement ?? {};
    for (const other of others)
      await other
        .stop()
        .then(() => other.start())
        .then(() => cluster.whole());
    await cluster.pause(3_000);
    for (const one of cluster.nodes) assert.equal(await count(one), expected);
    assert.equal(cluster.table.placement?.since, since, 'a restart does not count as another change');
  }));

test('after a change of owner, the replicas of an idle shard are compared without decoding a block', (context) =>
  RulesScene.run({ ...shape, nodes: 3, copies: 3 }, async (scene) => {
    const { cluster } = scene;
    await importDays(scene, 2, allLabels.slice(0, 8), 60_000);
    await split(scene);
    await cluster.pause(20_000);
    const owner = cluster.node(cluster.table.shards[0]?.owner ?? '');
    const others = cluster.nodes.filter((one) => one !== owner);
    const compared = async () => {
      const counts = others.map((one) => one.counted('torchring_replication_compared_spans_total'));
      return (await Promise.all(counts)).reduce((sum, count) => sum + count);
    };
    const before = await compared();
    const { mock } = context.mock.method(Block.prototype, 'stream');
    owner.kill();
    await cluster.pause(15_000);
    assert.ok((await compared()) > before);
    assert.equal(mock.callCount(), 0);
  }));

test("stores of unequal size share the node's retention size, also while their halves share blocks", () =>
  RulesScene.run({ ...shape, workers: 2 }, async (scene) => {
    const { cluster, node } = scene;
    const [large = [], small = []] = Map.groupBy(allLabels, (labels) =>
      placementShard(Labels.fromRecord(labels), 2),
    ).values();
    const storedBytes = async (): Promise<number> => {
      const stores = await node.use(({ calls }) => calls.here(retentionCall, undefined));
      return stores.reduce((sum, { bytes }) => sum + bytes, 0);
    };
    const limitTo = async (bytes: number): Promise<number> => {
      await node.reload({ retentionSize: `${Math.ceil(bytes)}B` });
      await cluster.pause(130_000);
      return Number(await scene.query('sum(count_over_time(m[30d]))'));
    };
    await node.reload({ retentionTime: '12d' });
    await importDays(scene, 9, [...large, ...small.slice(0, 1)]);
    const [bytes, samples] = [await storedBytes(), 8 * 24 * (large.length + 1)];
    await split(scene);
    assert.ok((await storedBytes()) < 1.1 * bytes);
    await cluster.pause(70_000);
    assert.equal(await limitTo(1.1 * (await storedBytes())), samples);
    const limit = 0.95 * (await storedBytes());
    assert.ok((await limitTo(limit)) >= samples / 2);
    assert.ok((await storedBytes()) <= limit);
  }));
