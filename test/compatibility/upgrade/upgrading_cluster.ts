/** Three nodes that start on a release, with samples, rule state, a silence and sent notifications. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { AlertView } from '../../../src/alerts/rules/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { assertSilenceExists, createSilence, fireAlert, startReceiver } from './alerting.ts';
import { Traffic } from './traffic.ts';

export const names = ['a', 'b', 'c'] as const;
export type Name = (typeof names)[number];

export class UpgradingCluster {
  readonly traffic: Traffic = new Traffic();
  readonly nodes: TestNodes;
  readonly #context: TestContext;
  readonly #expected = ['firing Always', 'firing Held'];
  #received: readonly string[] = [];
  #heldSince = '';

  constructor(context: TestContext) {
    this.#context = context;
    context.after(() => this.traffic.stop());
    this.nodes = new TestNodes(context);
  }

  /** The latest process of that name. */
  node(name: Name): TestNode {
    return this.nodes.all.findLast((node) => node.name === name) as TestNode;
  }

  writeConfig(jobs: readonly object[] = []): void {
    const config = {
      global: { evaluation_interval: '1s' },
      rule_files: ['rules.yml', 'more.yml'],
      scrape_configs: jobs,
    };
    this.nodes.file('prometheus.yml', JSON.stringify(config));
  }

  async start(program: string, more: readonly string[] = []): Promise<void> {
    const { nodes, traffic } = this;
    const { flag, received } = await startReceiver(this.#context, nodes);
    this.#received = received;
    nodes.file(
      'rules.yml',
      'groups: [{name: g, rules: [{alert: Always, expr: vector(1), labels: {team: shop, site: eu}}]}]',
    );
    // The condition holds only once, so afterwards only the saved rule state keeps the alert firing.
    const held = { alert: 'Held', expr: 'absent(ALERTS{alertname="Held"})', keep_firing_for: '1h' };
    nodes.file('more.yml', JSON.stringify({ groups: [{ name: 'g', rules: [held] }] }));
    this.writeConfig();
    const flags = ['--cluster.shards=16', '--web.enable-lifecycle', flag, ...more];
    const members = await nodes.addCluster(names.length, (index) => ({
      name: names[index] as Name,
      program,
      flags,
    }));
    await Promise.all(members.map((node) => node.restart()));
    await this.replicated();
    await createSilence(this.node('a'));
    await this.node('a').waitFor('the first notifications', () => received.length > 1);
    this.#heldSince = await this.#activeAtOfHeld();
    for (const node of members) traffic.add(node);
    await traffic.served();
  }

  async replicated(): Promise<void> {
    for (const name of names) await this.node(name).replicated(names.length);
  }

  async stop(name: Name): Promise<void> {
    await this.traffic.remove(this.node(name));
    assert.equal(await this.node(name).stop(), 0);
  }

  /** Starts a stopped node on `program`, and does not wait for it. */
  launch(name: Name, program: string, withoutFlags: readonly string[] = []): TestNode {
    const { spec, ports } = this.node(name);
    const flags = (spec.flags ?? []).filter((flag) => !withoutFlags.includes(flag));
    const node = this.nodes.add({ ...spec, program, flags }, ports);
    node.start();
    return node;
  }

  /** One step of a rolling upgrade or rollback. */
  async replace(name: Name, program: string): Promise<void> {
    await this.replicated();
    await this.stop(name);
    await this.launch(name, program).ready();
    this.traffic.add(this.node(name));
    await this.replicated();
  }

  /** Makes the node the leader. It has to send a new alert, but not a silenced one, while all nodes serve requests. */
  async lead(name: Name): Promise<void> {
    const node = this.node(name);
    await node.waitFor('leadership', async () => (await node.post(`/api/v1/cluster/transfer?id=${name}`)).ok);
    await assertSilenceExists(node);
    const alert = `Alert${this.#expected.length}`;
    this.#expected.push(`firing ${alert}`);
    const follower = this.node(name === 'a' ? 'c' : 'a');
    await fireAlert(follower, 'Silenced');
    await fireAlert(follower, alert);
    await this.traffic.served();
    await node.waitFor('a notification', () => this.#received.includes(`firing ${alert}`));
  }

  logLines(pattern: RegExp): string[] {
    return names.flatMap((name) => this.node(name).logLines()).filter((line) => pattern.test(line));
  }

  /** Ends the traffic. */
  async assertNothingLost(): Promise<void> {
    await this.traffic.stop();
    assert.deepEqual(this.traffic.faults, []);
    assert.equal(await this.#activeAtOfHeld(), this.#heldSince);
    assert.deepEqual(new Set(this.#received), new Set(this.#expected));
  }

  /** A failover, which a stalling machine can cause, may fail requests and repeat notifications. Nothing else may. */
  assertUninterrupted(): void {
    const [failover] = this.logLines(/Cluster member is down|No quorum:/);
    const { outages } = this.traffic;
    if (failover !== undefined) {
      this.#context.diagnostic(`${outages.length} requests failed in a run with a failover: ${failover}`);
      return;
    }
    assert.deepEqual(outages, []);
    assert.deepEqual(this.#received.toSorted(), this.#expected.toSorted());
  }

  #activeAtOfHeld(): Promise<string> {
    return until('the held alert', async () => {
      const { data } = (await (await this.node('a').get('/api/v1/alerts')).json()) as {
        data: { alerts: AlertView[] };
      };
      return data.alerts.find(({ labels }) => labels['alertname'] === 'Held')?.activeAt;
    });
  }
}

export const untilProblem = (node: TestNode, pattern: RegExp): Promise<void> =>
  node.waitFor(`a problem like ${pattern}`, async () =>
    ((await node.view()).problems ?? []).some(({ message }) => pattern.test(message)),
  );
