/** A cluster without any rule or scrape job pages about its own faults, and about nothing else. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProblemCode } from '../../../../../src/lib/base/index.ts';
import type { ClusterShape } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { RulesScene } from './rules_scene.ts';

const minuteMs = 60_000;
const alertmanager = JSON.stringify({
  route: { receiver: 'r', group_by: ['...'], group_wait: '1s', group_interval: '10s' },
  receivers: [{ name: 'r', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
});

const run = (shape: Partial<ClusterShape>, script: (scene: RulesScene) => Promise<void>): Promise<void> =>
  RulesScene.run(
    {
      nodes: 3,
      alertmanager,
      hasBuiltinAlerts: true,
      pace: { lateMs: 20, copyMs: 20, diskMs: 0 },
      ...shape,
    },
    script,
  );

/** The notifications of the next minutes, except for the warning that the nodes of a test have no secret. */
async function pagesIn(minutes: number, { cluster, sent }: RulesScene): Promise<string[]> {
  await cluster.pause(minutes * minuteMs);
  return sent
    .splice(0)
    .filter(({ intent }) => intent.groupLabels['code'] !== 'cluster_unauthenticated')
    .map(({ intent: { groupLabels, firing } }) => {
      const { alertname, code, member, instance } = groupLabels;
      return [alertname, code, member, instance, firing.length === 0 && 'resolved'].filter(Boolean).join(' ');
    })
    .sort();
}

const reporterOf = ({ cluster }: RulesScene): VirtualNode =>
  cluster.node(cluster.table.shards[0]?.owner ?? '');
const report = (node: VirtualNode, code: ProblemCode, severity: 'warning' | 'error'): void =>
  node.cluster?.problems.report({ code, severity, message: 'A test' });

test('a dead node pages once, also if it was the one that sends, and its return resolves that', () =>
  run({}, async (scene) => {
    const victim = reporterOf(scene);
    victim.kill();
    assert.deepEqual(await pagesIn(2, scene), []);
    await scene.cluster.pause(minuteMs);
    assert.deepEqual(scene.sent[0]?.intent.groupLabels, {
      alertname: 'TorchringNodeDown',
      code: 'node_down',
      job: 'torchring',
      member: victim.id,
      severity: 'critical',
    });
    assert.deepEqual(await pagesIn(3, scene), [`TorchringNodeDown node_down ${victim.id}`]);
    await victim.start();
    assert.deepEqual(await pagesIn(1.5, scene), [`TorchringNodeDown node_down ${victim.id} resolved`]);
  }));

for (const fault of ['killed', 'unreachable'] as const) {
  test(`the survivor pages when two of three nodes are ${fault}`, () =>
    run({ shards: 8 }, async (scene) => {
      const victims = [reporterOf(scene)];
      victims.push(scene.cluster.nodes.find((node) => node !== victims[0]) as VirtualNode);
      for (const node of victims)
        if (fault === 'killed') node.kill();
        else node.killContainer();
      const pages = await pagesIn(3.25, scene);
      for (const page of [
        'TorchringNoLeader',
        ...victims.map(({ id }) => `TorchringNodeDown node_down ${id}`),
      ])
        assert.ok(pages.includes(page), `${page} is not among ${pages}`);
      assert.match(pages.join(), /TorchringError data_unavailable/);
      assert.deepEqual(await pagesIn(5, scene), []);
      await Promise.all(victims.map((node) => node.start()));
      const ends = pages.map((page) => `${page} resolved`).sort();
      assert.deepEqual(await pagesIn(1.75, scene), ends);
    }));
}

test('a slow rollout of a changed flag pages nobody, and does not repeat the page of a lasting error', () =>
  run({ targets: 2 }, async (scene) => {
    const { cluster } = scene;
    const [ailing] = cluster.nodes as [VirtualNode];
    report(ailing, 'discovery_failed', 'error');
    assert.deepEqual(await pagesIn(2.75, scene), [`TorchringError discovery_failed ${ailing.id}`]);
    for (const node of cluster.nodes) {
      await node.stop();
      await node.reload({ flags: { 'data.retention': '6d' } });
      await cluster.pause(1.5 * minuteMs);
      await node.start(20_000);
      await cluster.pause(30_000);
      if (node === ailing) report(node, 'discovery_failed', 'error');
      assert.deepEqual(await pagesIn(node === cluster.nodes.at(-1) ? 3 : 7, scene), []);
    }
  }));

test('the restart of a single node pages nobody, and a lasting warning pages once', () =>
  run({ nodes: 1, targets: 2, scrapeIntervalMs: 15_000 }, async (scene) => {
    const { node, cluster } = scene;
    report(node, 'workers_unbalanced', 'warning');
    assert.deepEqual(await pagesIn(14.5, scene), []);
    assert.deepEqual(await pagesIn(1.5, scene), ['TorchringWarning workers_unbalanced']);
    await node.stop();
    await cluster.pause(2 * minuteMs);
    await node.start();
    report(node, 'workers_unbalanced', 'warning');
    assert.deepEqual(await pagesIn(20, scene), []);
    node.cluster?.problems.clear('workers_unbalanced');
    assert.deepEqual(await pagesIn(0.75, scene), ['TorchringWarning workers_unbalanced resolved']);
  }));

test('a flag turns an alert off, and a rule of its name does so only while the nodes are scraped', () => {
  const rules = JSON.stringify({
    groups: [{ name: 'g', rules: [{ alert: 'TorchringError', expr: 'none' }] }],
  });
  return run(
    { nodes: 1, rules, flags: { 'alerts.builtin.disable': 'TorchringOverloaded' } },
    async (scene) => {
      const { node } = scene;
      await scene.save(
        { name: 'g', rules: [{ alert: 'TorchringReloadFailed', expr: 'none' }] },
        { tenant: 'shop' },
      );
      report(node, 'overloaded', 'warning');
      report(node, 'reload_failed', 'warning');
      report(node, 'discovery_failed', 'error');
      const pages: string[] = [];
      for (let minute = 0; minute < 5; minute++) {
        await node.scrapeOwnMetrics();
        pages.push(...(await pagesIn(1, scene)));
      }
      assert.deepEqual(pages, ['TorchringReloadFailed']);
      assert.deepEqual(await pagesIn(2.5, scene), [`TorchringError discovery_failed ${node.id}`]);
    },
  );
});

test('a rule of the same name does not keep the survivor of an outage from paging', () => {
  const rules = JSON.stringify({
    groups: [{ name: 'g', rules: [{ alert: 'TorchringNoLeader', expr: 'none' }] }],
  });
  return run({ rules }, async (scene) => {
    const [survivor, ...victims] = scene.cluster.nodes as [VirtualNode, ...VirtualNode[]];
    for (const node of victims) node.kill();
    await survivor.scrapeOwnMetrics();
    assert.deepEqual(await pagesIn(1.75, scene), ['TorchringNoLeader']);
  });
});
