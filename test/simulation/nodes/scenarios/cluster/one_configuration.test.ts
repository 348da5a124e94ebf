/** Which files the nodes run when theirs differ. The days with the disturbance `files` judge the scrapes and pages meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CreateDiscovery } from '../../../../../src/actors/index.ts';
import { createDiscovery, type Publish } from '../../../../../src/collect/discovery/index.ts';
import { Labels } from '../../../../../src/lib/model/index.ts';
import { policyInForce } from '../../../../../src/services/limits/index.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualConfig } from '../../simulator/config.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const version = (name: string): VirtualConfig => ({ sections: { scrape_configs: [{ job_name: name }] } });

class Scene {
  readonly cluster: VirtualCluster;

  constructor(shape: Partial<ClusterShape>) {
    this.cluster = new VirtualCluster({
      seed: 1,
      nodes: 3,
      shards: 4,
      copies: 2,
      ...version('v1'),
      ...shape,
    });
  }

  static run(
    shape: Partial<ClusterShape>,
    script: (scene: Scene, ...nodes: VirtualNode[]) => Promise<void>,
  ): Promise<void> {
    const scene = new Scene(shape);
    const { cluster } = scene;
    const run = async (): Promise<void> => {
      await cluster.start();
      await cluster.pause(3_000);
      await script(scene, ...cluster.nodes);
      assert.deepEqual(cluster.faults, []);
    };
    return cluster.world.runUntil(run());
  }

  /** The version that each node with data runs, after a while. */
  async running(afterMs = 5_000): Promise<string> {
    await this.cluster.pause(afterMs);
    return this.cluster.withData
      .map(({ services }) => services?.applier.config?.prometheus.scrapeConfigs[0]?.jobName ?? 'down')
      .join(' ');
  }

  get problems(): string[] {
    return this.cluster.nodes.flatMap(({ id, cluster }) =>
      (cluster?.problems.list() ?? [])
        .filter(({ code }) => code === 'config_mismatch' || code === 'policy_not_in_force')
        .map(({ message }) => `${id}: ${message}`),
    );
  }

  async join(files: VirtualConfig): Promise<void> {
    const node = this.cluster.add('node');
    node.write(files);
    await node.start();
  }
}

test('files take effect when most nodes have them, and the nodes that differ are named', () =>
  Scene.run({}, async (scene, a, b, c) => {
    a.write(version('v2'));
    assert.match(await a.requestReload(), /^The files are valid, .* missing on node-2, node-3\.\n$/);
    assert.deepEqual([await scene.running(50_000), scene.problems], ['v1 v1 v1', []]);
    await scene.cluster.pause(15_000);
    assert.match(
      scene.problems.join('\n'),
      /^node-1: .* It is missing on node-2, node-3\. The changes: .*\[v2\].*$/,
    );
    b.write(version('v2'));
    assert.match(await a.requestReload(), /^The files are in force .* missing on node-3\.\n$/);
    assert.equal(await scene.running(0), 'v2 v2 v2');
    await scene.cluster.pause(3_000);
    assert.match(
      scene.problems.join('\n'),
      /^node-3: This node runs the cluster's .*\[v2\] are missing on node-3$/,
    );

    assert.match(await c.requestReload(), /^The files are valid, but differ from those in force/);

    await a.reload(version('v3'));
    assert.equal(await scene.running(), 'v2 v2 v2', 'without a majority the last version stays');
    for (const node of [b, c]) node.write(version('v3'));
    assert.equal(await c.requestReload(), '');
    assert.deepEqual([await scene.running(0), scene.problems], ['v3 v3 v3', []]);
  }));

test("another node's invalid files fail only its own reload", () =>
  Scene.run({}, async (scene, a, b, c) => {
    for (const node of [a, b]) node.write(version('v2'));
    c.write({ sections: { unknown: 1 } });
    assert.match(await a.requestReload(), /^node-3 did not reload: .*unknown field/);
    await assert.rejects(c.requestReload(), /unknown field/);
    assert.equal(await scene.running(), 'v2 v2 v2');
  }));

test('a majority from an old image brings no former version back, but an edit does', () =>
  Scene.run({ nodes: 1, copies: 1 }, async (scene, a) => {
    await a.reload(version('v2'));
    for (const _ of [2, 3]) await scene.join(version('v1'));
    await scene.cluster.whole();
    await scene.cluster.node('node-2').requestReload();
    assert.equal(await scene.running(), 'v2 v2 v2');
    await scene.cluster.node('node-2').reload(version('v3'));
    await scene.cluster.node('node-2').reload(version('v1'));
    assert.equal(await scene.running(), 'v1 v1 v1');
  }));

test('a node takes no work before it has the version in force', () =>
  Scene.run({}, async (scene, a, b, c) => {
    await c.stop();
    for (const node of [a, b]) await node.reload(version('v2'));
    await c.start();
    const { applier } = c.services ?? assert.fail();
    while (!applier.hasPreparedWorkers) await scene.cluster.pause(1);
    assert.equal(await scene.running(0), 'v2 v2 v2');
  }));

test('without a quorum a node keeps the version that it ran, until its own files are edited', () =>
  Scene.run({}, async (scene, a, b, c) => {
    for (const node of [a, b]) await node.reload(version('v2'));
    await scene.running();
    for (const node of [a, b, c]) node.kill();
    await c.start();
    await scene.cluster.until('it is ready', () => c.services?.applier.hasPreparedWorkers === true);
    await c.requestReload();
    assert.equal(await scene.running(), 'down down v2');
    c.write(version('v3'));
    assert.match(await c.requestReload(), /^This node has no quorum, and runs the files/);
    assert.equal(await scene.running(0), 'down down v3');
    await Promise.all([a.start(), b.start()]);
    await scene.cluster.whole();
    assert.equal(await scene.running(15_000), 'v2 v2 v2');
    assert.match(scene.problems.join('\n'), /^node-3: This node's changed .*\[v3\]/);
  }));

test('two nodes need the same files, unless one of them is down', () =>
  Scene.run({ nodes: 2, hasWitness: true }, async (scene, a, b) => {
    await a.reload(version('v2'));
    assert.equal(await scene.running(), 'v1 v1');
    b.kill();
    assert.equal(await scene.running(30_000), 'v1 down');
    await a.reload({});
    assert.equal(await scene.running(0), 'v2 down');
    await b.start();
    await scene.cluster.whole();
    assert.equal(await scene.running(), 'v2 v2');
    a.kill();
    await scene.cluster.pause(30_000);
    await b.reload({});
    assert.equal(await scene.running(), 'down v2', 'files that nobody has edited are no emergency');
  }));

test('the policy follows the same rule', () =>
  Scene.run({}, async (scene, a, b) => {
    const label = async (afterMs = 5_000): Promise<string | undefined> => {
      await scene.cluster.pause(afterMs);
      return policyInForce(a.cluster?.raft ?? assert.fail())?.policy.tenants?.label;
    };
    const named = (): string[] => scene.problems.map((text) => text.slice(0, 'node-1'.length));
    assert.equal(policyInForce(a.cluster?.raft ?? assert.fail()), undefined);
    await a.reload({ policy: 'tenants: {label: team}' });
    assert.deepEqual([await label(65_000), named()], [undefined, ['node-1']]);
    await b.reload({ policy: 'tenants: {label: team}' });
    assert.deepEqual([await label(), named()], ['team', ['node-3']]);
    await a.reload({ policy: 'tenants: {label: site}' });
    assert.equal(await label(), 'team');
    await a.reload({ policy: '{}' });
    assert.equal(await label(), undefined);
  }));

test("a target that any node's file lists is scraped, and a node that is down keeps only its own ones", () => {
  const publishers = new Map<string, Publish>();
  const discoveryOf =
    (id: string): CreateDiscovery =>
    (section, deps) =>
      section.mechanism !== 'file'
        ? createDiscovery(section, deps)
        : {
            start: (publish, signal) =>
              new Promise((resolve) => {
                publishers.set(id, publish);
                signal.addEventListener('abort', () => resolve());
              }),
          };
  const list = ({ id }: VirtualNode, names: string): void => {
    const targets = [...names].map((name) => Labels.fromRecord({ __address__: `${name}:80` }));
    publishers.get(id)?.([
      { source: 'f', targets, labels: Labels.fromRecord({ __meta_filepath: `/${id}` }) },
    ]);
  };
  const job = { job_name: 'j', scrape_interval: '2s', file_sd_configs: [{ files: ['t.json'] }] };
  return Scene.run(
    { discoveryOf, scrapeIntervalMs: 2_000, sections: { scrape_configs: [job] } },
    async (scene, a, b, c) => {
      const { cluster } = scene;
      const scraped = async (afterMs: number): Promise<string> => {
        await cluster.pause(afterMs);
        const series = (await a.query('up', cluster.world.clock.nowMs())) ?? assert.fail('the query warns');
        return series
          .map(({ metric }) => metric['instance']?.[0])
          .sort()
          .join('');
      };
      list(a, 'abcdef');
      list(b, 'abcdefghijkl');
      list(c, 'abcdefmnopqr');
      assert.equal(await scraped(25_000), 'abcdefghijklmnopqr');
      assert.match(
        scene.problems.join('\n'),
        /^node-1: Target files \[\/?t.json\] differ between node-1 and node-2 and node-3\..*$/,
      );
      list(b, 'abcdef');
      assert.equal(await scraped(15_000), 'abcdefmnopqr');
      await c.stop();
      for (const node of [a, b]) list(node, 'abc');
      assert.deepEqual([await scraped(20_000), scene.problems], ['abcmnopqr', []]);
    },
  );
});
