/**
 * Refused samples neither resolve nor fire an alert. Full disks cause a notification although no sample can
 * be stored.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusedSeriesCall } from '../../../../../src/storage/ingest/index.ts';
import { BucketScene, samplesPerDay } from '../storage/bucket_scene.ts';
import { RulesScene } from './rules_scene.ts';

const minuteMs = 60_000;
const pace = { lateMs: 20, copyMs: 20, diskMs: 0 };
const alertmanager = JSON.stringify({
  route: { receiver: 'r', group_by: ['...'], group_wait: '1s', group_interval: '10s' },
  receivers: [{ name: 'r', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
});
const rulesOf = (...rules: object[]): string =>
  JSON.stringify({ groups: rules.map((rule, i) => ({ name: `g${i}`, interval: '15s', rules: [rule] })) });

/** The notifications since the last call. */
const taken = ({ sent }: RulesScene): string[] =>
  sent
    .splice(0)
    .map(
      ({ intent }) =>
        `${Object.values(intent.groupLabels).join(' ')} ${intent.firing.length > 0 ? 'fires' : 'resolved'}`,
    )
    .sort();

for (const nodes of [1, 3]) {
  test(`when the disks of all ${nodes} nodes are full, alerts keep their state and one page names the disks`, () => {
    const rules = rulesOf(
      { record: 'job:rate', expr: 'sum(rate(scraped[1m]))' },
      { alert: 'Busy', expr: 'job:rate > 0' },
      { alert: 'Absent', expr: 'absent(up)', for: '1m' },
    );
    return RulesScene.run(
      { nodes, targets: 2, scrapeIntervalMs: 15_000, rules, alertmanager, pace },
      async (scene) => {
        const { cluster } = scene;
        await cluster.pause(2 * minuteMs);
        assert.deepEqual(taken(scene), ['Busy fires']);
        for (const { disk } of cluster.nodes) disk.setFreeBytes(1);
        await cluster.pause(12 * minuteMs);
        assert.match(
          scene.sent[0]?.alerts[0]?.annotations['description'] ?? '',
          /^disk_full node-1.*almost full/,
        );
        assert.deepEqual(taken(scene), ['TorchringDiskFull critical fires']);
        for (const { disk } of cluster.nodes) disk.setFreeBytes(2 ** 40);
        await cluster.pause(6 * minuteMs);
        assert.deepEqual(taken(scene), ['TorchringDiskFull critical resolved']);
        assert.deepEqual(await scene.query('count(up)'), ['2']);
      },
    );
  });
}

test('rules keep running while other replicas take over from a full disk', () =>
  RulesScene.run(
    { nodes: 3, rules: rulesOf({ alert: 'High', expr: 'load > 0' }), alertmanager, pace },
    async (scene) => {
      scene.cluster.node('node-2').disk.setFreeBytes(1);
      await scene.cluster.pause(minuteMs);
      await scene.write({ __name__: 'load' }, 1);
      await scene.cluster.pause(minuteMs);
      assert.deepEqual(taken(scene), ['High fires']);
    },
  ));

test('an alert keeps firing while a series limit refuses its possible inputs, and other alerts resolve', () => {
  const policy = `series_limits: [{match: '{__name__="errors"}', max_series: 1}]`;
  const rules = rulesOf(
    { record: 'app:errors', expr: 'sum by (app) (errors)' },
    { alert: 'OfApp', expr: 'app:errors > 0' },
    { alert: 'OfPod', expr: 'errors > 0' },
  );
  return RulesScene.run({ nodes: 2, rules, alertmanager, pace }, async (scene) => {
    const feed = async (values: Record<string, number>, minutes: number): Promise<void> => {
      for (let step = 0; step < 2 * minutes; step++) {
        for (const [pod, value] of Object.entries(values))
          await scene.write({ __name__: 'errors', app: 'shop', pod }, value);
        await scene.cluster.pause(minuteMs / 2);
      }
    };
    await feed({ a: 1 }, 1);
    await scene.cluster.reload({ policy });
    await feed({ a: 1 }, 1);
    assert.deepEqual(taken(scene), ['OfApp shop fires', 'OfPod shop a fires']);
    await feed({ b: 1, a: 0 }, 4);
    assert.deepEqual(await scene.query('errors'), ['errors shop a 0']);
    assert.deepEqual(taken(scene), ['OfPod shop a resolved']);
    await feed({ b: 1, a: 0 }, 2);
    assert.deepEqual(taken(scene), ['OfApp shop resolved']);
  });
});

test('a write that was refused and then repeated does not delay a resolution', () =>
  RulesScene.run(
    { rules: rulesOf({ alert: 'High', expr: 'load > 0' }), alertmanager, pace },
    async (scene) => {
      const { cluster, node } = scene;
      await scene.write({ __name__: 'load' }, 1);
      await cluster.pause(minuteMs);
      node.disk.setFreeBytes(1);
      await cluster.pause(2_000);
      const { nowMs } = scene;
      await scene.write({ __name__: 'load' }, 0, nowMs);
      assert.equal((await node.use(({ calls }) => calls.here(refusedSeriesCall, {}))).length, 1);
      node.disk.setFreeBytes(2 ** 40);
      await cluster.pause(2_000);
      await scene.write({ __name__: 'load' }, 0, nowMs);
      await cluster.pause(minuteMs);
      assert.deepEqual(taken(scene), ['High fires', 'High resolved']);
    },
  ));

test('the bucket cache is emptied before a full disk refuses new samples', () =>
  BucketScene.run({}, async (scene) => {
    const cachedAfterQuery = async (): Promise<number> => {
      assert.deepEqual(await scene.count(), [2 * samplesPerDay, '']);
      await scene.cluster.pause(5_000);
      return (await scene.report()).cacheBytes;
    };
    await scene.import([100, 70]);
    await scene.untilMoved();
    assert.ok((await cachedAfterQuery()) > 0);
    scene.node.disk.setFreeBytes(400 << 20);
    assert.equal(await cachedAfterQuery(), 0);
    await scene.restart();
    assert.equal(await cachedAfterQuery(), 0);
    assert.deepEqual(
      scene.node.disk.bucketFiles.names.filter((name) => name.startsWith('cache-')),
      [],
    );
  }));
