/** A cluster with history and an alert, whose nodes restart with other flags. */
import assert from 'node:assert/strict';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import { flagScopes } from '../../../../../src/node/flags/flag_scopes.ts';
import { flagTable } from '../../../../../src/node/flags/flag_table.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const hourMs = 3_600_000;
const instances = Array.from({ length: 16 }, (_, i) => `i${i}`);
/** Values for the flags for which `1` or `1s` is invalid or the default. */
const otherValues: Record<string, string> = {
  'alerts.builtin.disable': 'TorchringTwoNodes',
  'cluster.min-insync': '2',
  'cluster.minority-writes': 'accept',
  'cluster.on-quorum-loss': 'hold',
  'storage.bucket.after': '2d',
  'storage.bucket.delete-delay': '1d',
  'storage.tsdb.retention.time': '1h',
  'enable-feature': 'promql-experimental-functions',
  'take-over': 'http://prometheus.invalid:9090',
  'operator.selector': 'a=b',
  'operator.namespace-selector': 'a=b',
  'operator.dashboard-selector': 'a=b',
  'operator.alertmanager-matcher-strategy': 'None',
  'operator.extra-kind': 'ScrapeConfig',
  'operator.enforced-limit': 'sampleLimit=1',
  'operator.enforced-namespace-label': 'namespace',
};

/**
 * A non-default value for each cluster flag. Agent flags are left out, because agents form their own cluster.
 */
export const slips: (readonly [name: string, value: string])[] = Object.entries(flagTable)
  .filter(
    ([key, { name }]) =>
      flagScopes[key as keyof typeof flagScopes] === 'cluster' && !name.startsWith('storage.agent.'),
  )
  .map(([key, { name, initial }]) => {
    const plain = typeof initial === 'boolean' ? String(!initial) : key.endsWith('Ms') ? '1s' : '1';
    return [name, otherValues[name] ?? plain];
  });

export class SettingsScene {
  /** The notified alerts. */
  readonly #pages: string[] = [];
  readonly #incidents = ['Always firing'];
  readonly cluster: VirtualCluster = new VirtualCluster({
    seed: 1,
    nodes: 3,
    copies: 2,
    shards: 4,
    pace: { lateMs: 20, copyMs: 20, diskMs: 0 },
    rules:
      'groups: [{name: g, interval: 20s, rules: [{alert: Always, expr: vector(1)}, {alert: Incident, expr: "last_over_time(incident[1d])"}]}]',
    alertmanager:
      '{route: {receiver: r, group_by: [...], group_wait: 1s}, receivers: [{name: r, webhook_configs: [{url: "http://r"}]}]}',
    onNotification: (_, { alerts, intent }) =>
      this.#pages.push(
        ...alerts.map(
          ({ labels }) =>
            `${labels['number'] ?? labels['alertname']} ${intent.firing.length > 0 ? 'firing' : 'resolved'}`,
        ),
      ),
  });
  readonly #settleMs: number;
  #writes = 0;

  /** The default leaves time for retention and compaction to act. */
  constructor(settleMs: number = 3 * 60_000) {
    this.#settleMs = settleMs;
  }

  run(script: () => Promise<void>): Promise<void> {
    const { cluster } = this;
    const run = async (): Promise<void> => {
      await cluster.start();
      for (let ageMs = 48 * hourMs; ageMs > 0; ageMs -= 3 * hourMs, this.#writes++) {
        const timeMs = Math.floor(cluster.world.clock.nowMs()) - ageMs;
        assert.equal((await cluster.node('node-1').ingest(ledgerBatch(instances, timeMs))).unavailable, 0);
      }
      await cluster.pause(this.#settleMs);
      await script();
      assert.deepEqual([this.#pages, cluster.faults], [this.#incidents, []]);
    };
    return cluster.world.runUntil(run());
  }

  async restart(node: VirtualNode, flags: Record<string, string>): Promise<void> {
    await node.stop();
    await node.reload({ flags });
    await node.start();
    await this.cluster.pause(this.#settleMs / 6);
  }

  async makeLeader({ id }: VirtualNode): Promise<void> {
    await this.cluster.nodes
      .find(({ cluster }) => cluster?.raft.isLeader())
      ?.cluster?.admin.transferLeadership(id);
    await this.cluster.until(`${id} leads`, () => this.cluster.node(id).cluster?.raft.isLeader() === true);
  }

  get mismatch(): string {
    const problems = this.cluster.nodes.flatMap(({ cluster }) => cluster?.problems.list() ?? []);
    return problems.flatMap(({ code, message }) => (code === 'settings_mismatch' ? message : [])).join('\n');
  }

  /** Writes samples and begins an incident, which must page once, and then checks all samples and replicas. */
  async assertWhole(copies: number): Promise<void> {
    const { cluster } = this;
    const [nowMs, number] = [Math.floor(cluster.world.clock.nowMs()), String(++this.#writes)];
    const incident = new WriteBatchBuilder();
    incident.add(Labels.fromRecord({ __name__: 'incident', number }), nowMs, 1);
    for (const batch of [ledgerBatch(instances, nowMs), incident.finish()])
      assert.equal((await cluster.node('node-3').ingest(batch)).unavailable, 0);
    this.#incidents.push(`${number} firing`);
    Object.assign(cluster.shape, { copies });
    await cluster.pause(this.#settleMs);
    await cluster.whole();
    assert.deepEqual(this.#pages, this.#incidents);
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
