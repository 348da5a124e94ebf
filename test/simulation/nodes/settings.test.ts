/** A node with other values of the cluster's flags is named, and destroys nothing, even as the leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagScopes } from '../../../src/node/flags/flag_scopes.ts';
import { flagTable } from '../../../src/node/flags/flag_table.ts';
import { VirtualCluster } from './cluster.ts';
import { ledgerBatch } from './ledger.ts';
import type { VirtualNode } from './node.ts';

const hourMs = 3_600_000;
const instances = Array.from({ length: 16 }, (_, i) => `i${i}`);
/** Where `1` or `1s` is invalid or the default. */
const otherValues: Record<string, string> = {
  'cluster.min-insync': '2',
  'cluster.on-quorum-loss': 'hold',
  'storage.bucket.after': '2d',
  'storage.bucket.delete-delay': '1d',
  'storage.tsdb.retention.time': '1h',
  'enable-feature': 'promql-experimental-functions',
  'operator.selector': 'a=b',
  'operator.namespace-selector': 'a=b',
  'operator.dashboard-selector': 'a=b',
  'operator.extra-kind': 'ScrapeConfig',
  'operator.enforced-limit': 'sampleLimit=1',
  'operator.enforced-namespace-label': 'namespace',
};

/** Agents form a cluster of their own, so a server cannot have their flags. */
const slips = Object.entries(flagTable)
  .filter(
    ([key, { name }]) =>
      flagScopes[key as keyof typeof flagScopes] === 'cluster' && !name.startsWith('storage.agent.'),
  )
  .map(([key, { name, initial }]) => {
    const plain = typeof initial === 'boolean' ? String(!initial) : key.endsWith('Ms') ? '1s' : '1';
    return [name, otherValues[name] ?? plain];
  });

class Scene {
  readonly pages: string[] = [];
  readonly cluster = new VirtualCluster({
    ...{ seed: 1, nodes: 3, copies: 2, shards: 4, pace: { lateMs: 20, copyMs: 20, diskMs: 0 } },
    rules: 'groups: [{name: g, rules: [{alert: Always, expr: vector(1)}]}]',
    alertmanager:
      '{route: {receiver: r, group_wait: 1s}, receivers: [{name: r, webhook_configs: [{url: "http://r"}]}]}',
    onNotification: (_, { intent }) => this.pages.push(intent.firing.length > 0 ? 'page' : 'resolve'),
  });
  #writes = 0;

  run(script: () => Promise<void>): Promise<void> {
    const { cluster } = this;
    const run = async (): Promise<void> => {
      await cluster.start();
      for (let ageMs = 48 * hourMs; ageMs > 0; ageMs -= 3 * hourMs, this.#writes++) {
        const timeMs = Math.floor(cluster.world.clock.nowMs()) - ageMs;
        assert.equal((await cluster.node('node-1').ingest(ledgerBatch(instances, timeMs))).unavailable, 0);
      }
      await cluster.pause(3 * 60_000);
      await script();
      assert.deepEqual([this.pages, cluster.faults], [['page'], []]);
    };
    return cluster.world.runUntil(run());
  }

  async restart(node: VirtualNode, flags: Record<string, string>): Promise<void> {
    await node.stop();
    await node.reload({ flags });
    await node.start();
    await this.cluster.pause(30_000);
  }

  async makeLeader({ id }: VirtualNode): Promise<void> {
    await this.cluster.nodes.find(({ cluster }) => cluster?.isLeader())?.cluster?.transferLeadership(id);
    await this.cluster.until(`${id} leads`, () => this.cluster.node(id).cluster?.isLeader() === true);
  }

  get mismatch(): string {
    const problems = this.cluster.nodes.flatMap(({ cluster }) => cluster?.problems.list() ?? []);
    return problems.flatMap(({ code, message }) => (code === 'settings_mismatch' ? message : [])).join('\n');
  }

  async assertWhole(copies: number): Promise<void> {
    const { cluster } = this;
    Object.assign(cluster.shape, { copies });
    await cluster.pause(3 * 60_000);
    await cluster.whole();
    for (const { inSync } of cluster.table.shards) assert.equal(inSync.length, copies);
    for (const node of cluster.nodes) {
      const series = await node.query('ledger[3d]', Math.floor(cluster.world.clock.nowMs()));
      assert.deepEqual(
        series?.map(({ values }) => values.length),
        instances.map(() => this.#writes),
      );
    }
    assert.equal(await cluster.differingShard(cluster.world.clock.nowMs()), undefined);
  }
}

test('a leader with another value of every cluster setting is named, also halfway through a rolling change', () => {
  const scene = new Scene();
  return scene.run(async () => {
    const [second, third] = [scene.cluster.node('node-2'), scene.cluster.node('node-3')];
    assert.equal(scene.mismatch, '');
    await scene.restart(third, Object.fromEntries(slips));
    await scene.makeLeader(third);
    await scene.assertWhole(2);
    for (const [name] of slips) assert.match(scene.mismatch, new RegExp(`--${name} is [^;]+ on node-3 and `));
    assert.match(
      scene.mismatch,
      /replication-factor is 1 on node-3 and 2 on node-1, node-2 \(the largest applies\)/,
    );

    await scene.restart(second, Object.fromEntries(slips));
    await scene.assertWhole(2);
    for (const [name] of slips) assert.match(scene.mismatch, new RegExp(`--${name} is [^;]+ on node-1 and `));

    for (const node of [second, third]) await scene.restart(node, {});
    await scene.assertWhole(2);
    assert.equal(scene.mismatch, '');
  });
});

test('the replication factor follows a change of all nodes, in both directions', () => {
  const scene = new Scene();
  return scene.run(async () => {
    for (const copies of [3, 1, 2]) {
      for (const node of scene.cluster.nodes)
        await scene.restart(node, { 'cluster.replication-factor': String(copies) });
      await scene.assertWhole(copies);
      assert.equal(scene.mismatch, '');
    }
  });
});
