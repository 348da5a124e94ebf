/**
 * A node that is deaf during an incident scrapes all targets, hands the samples off, and keeps them for 150 s. Both
 * replicas of a shard are then cut off, and its temporary owner has only these samples, which end with the incident on.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RulesScene } from './rules_scene.ts';

const shape = {
  nodes: 5,
  shards: 32,
  targets: 8,
  scrapeIntervalMs: 5_000,
  rules: JSON.stringify({ groups: [{ name: 'g', rules: [{ alert: 'Incident', expr: 'incident == 1' }] }] }),
  alertmanager: JSON.stringify({
    route: { receiver: 'all', group_by: ['...'], group_wait: '1s', group_interval: '2s' },
    receivers: [{ name: 'all', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
  }),
  // The default query timeout, which the simulator shortens, sets how long the samples are kept.
  engine: { limits: { samplesMax: 50_000_000, timeoutMs: 120_000, lookbackMs: 300_000 } },
  pace: { lateMs: 20, copyMs: 20, diskMs: 0 },
};

test('an old replica revives no series that its target has stopped exposing, and repeats no page', () =>
  RulesScene.run(shape, async (scene) => {
    const { cluster, sent } = scene;
    const { network, targets } = cluster;
    const leader = scene.node.cluster?.raft.leader();
    const [deaf = '', , ...cutOff] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader);
    targets.expose = () => 'incident 1\n';
    network.deafen(deaf);
    await cluster.pause(24_000);
    network.mend(deaf);
    await cluster.whole();
    targets.expose = () => 'incident 0\n';
    await cluster.pause(15_000);
    targets.expose = () => 'other 0\n';
    await cluster.pause(30_000);
    assert.ok(sent.splice(0).length >= 2 * shape.targets, 'each incident has paged and resolved');
    for (const id of cutOff) network.cut(id, cutOff);
    await cluster.pause(30_000);
    const now = { startMs: scene.nowMs, endMs: scene.nowMs, stepMs: 1, instant: true };
    const seriesOf = async (expr: string) =>
      ((await scene.node.answer(expr, now)).data as { result: unknown[] }).result;
    assert.notDeepEqual(await seriesOf('incident[5m]'), []);
    assert.deepEqual([await seriesOf('incident'), sent], [[], []]);
  }));
