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

/** Stores the node's `_info` metrics, as a job of the cluster itself does. */
async function scrape(scene: RulesScene, node: VirtualNode, job = 'torchring'): Promise<void> {
  const text = await node.scrapeOwnMetrics();
  for (const [, name = '', pairs = ''] of text.matchAll(/^(torchring_\w+_info)\{(.*)\} 1$/gm)) {
    const labels = Array.from(pairs.matchAll(/(\w+)="([^"]*)"/g), ([, label, value]) => [label, value]);
    await scene.write({ ...Object.fromEntries(labels), __name__: name, job, instance: `${node.id}:9090` }, 1);
  }
}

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
        await scrape(scene, node);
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
    await scrape(scene, survivor);
    for (const node of victims) node.kill();
    assert.deepEqual(await pagesIn(1.75, scene), ['TorchringNoLeader']);
  });
});

test('a node that keeps crashing pages, also if it is the one that sends', () =>
  run({}, async (scene) => {
    const pages: string[] = [];
    const victim = reporterOf(scene);
    for (let crash = 0; crash < 3; crash++) {
      victim.kill();
      await scene.cluster.pause(50_000);
      await victim.start();
      pages.push(...(await pagesIn(3, scene)));
    }
    assert.deepEqual(pages, [`TorchringNodeCrashing ${victim.id}`]);
  }));

const rulesOf = (exprs: Readonly<Record<string, string>>): string =>
  JSON.stringify({
    groups: [{ name: 'g', rules: Object.entries(exprs).map(([alert, expr]) => ({ alert, expr })) }],
  });

test('a rule of the same name replaces nothing if only a server outside scrapes the node', () =>
  run({ nodes: 1, rules: rulesOf({ TorchringError: 'none' }) }, async (scene) => {
    const { node } = scene;
    report(node, 'discovery_failed', 'error');
    const pages: string[] = [];
    for (let minute = 0; minute < 3; minute++) {
      await node.scrapeOwnMetrics();
      // The cluster in turn scrapes another one, whose node has the same ID.
      await scene.write(
        { __name__: 'torchring_node_info', job: 'torchring', member: node.id, group: 'x' },
        1,
      );
      pages.push(...(await pagesIn(1, scene)));
    }
    assert.deepEqual(pages, [`TorchringError discovery_failed ${node.id}`]);
  }));

test('under another job, only rules that select it replace an alert, and an outage pages with that job', () => {
  const rules = rulesOf({
    TorchringReloadFailed: 'none{job="torchring"}',
    TorchringError: 'none',
    TorchringNoLeader: 'none',
  });
  return run({ rules }, async (scene) => {
    const reporter = reporterOf(scene);
    const [survivor, unscraped] = scene.cluster.nodes.filter((node) => node !== reporter) as [
      VirtualNode,
      VirtualNode,
    ];
    report(reporter, 'reload_failed', 'warning');
    for (const node of [reporter, unscraped]) report(node, 'discovery_failed', 'error');
    const pages: string[] = [];
    for (let minute = 0; minute < 3; minute++) {
      for (const node of [reporter, survivor]) await scrape(scene, node, 'monitoring');
      pages.push(...(await pagesIn(1, scene)));
    }
    assert.deepEqual(pages, [`TorchringError discovery_failed ${unscraped.id}`, 'TorchringReloadFailed']);
    for (const node of [reporter, unscraped]) node.kill();
    await scene.cluster.pause(1.75 * minuteMs);
    const labels = scene.sent.map(({ intent }) => intent.groupLabels);
    assert.equal(labels.find(({ alertname }) => alertname === 'TorchringNoLeader')?.['job'], 'monitoring');
  });
});
