/** One seeded history of five whole nodes that evaluate rules and notify while they are injured one after another. */
import type { GettableAlert, NotifyRequest } from '../../../../../src/alerts/alertmanager/index.ts';
import { alertmanagerFile, Incidents, ruleFile, silence } from '../../../../e2e/alerting/incidents.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { hurt } from '../../simulator/faults/injuries.ts';
import type { VirtualNode } from '../../simulator/node.ts';

export const alertingFaults = [
  'kill',
  'restart',
  'pause',
  'cut',
  'deafen',
  'cutLink',
  'drain',
  'join',
  'killAll',
] as const;
export type AlertingFault = (typeof alertingFaults)[number];

const groups = 3;
const intervalSeconds = 3;
const ignore = (): undefined => undefined;

/** Acknowledges the firing alerts that `isWanted`, through this node. */
export async function acknowledge(
  node: VirtualNode,
  isWanted: (alert: GettableAlert) => boolean,
): Promise<void> {
  const states = { active: true, silenced: false, inhibited: false, muted: true, unprocessed: true };
  const alerts = await node.services?.alerts.view('alerts', { ...states, filter: [], receiver: '' });
  for (const { labels, fingerprint, startsAt } of ((alerts ?? []) as GettableAlert[]).filter(isWanted)) {
    await node.services?.silences.put({
      ...silence(Date.parse(startsAt)),
      matchers: Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false })),
      acknowledges: { fingerprint, startsAt },
    });
  }
}

export class AlertingHistory {
  readonly cluster: VirtualCluster;
  readonly incidents: Incidents;
  #victim: VirtualNode | undefined;

  constructor(seed: number) {
    this.cluster = new VirtualCluster({
      seed,
      nodes: 5,
      copies: 2,
      shards: 8,
      rules: ruleFile(groups, intervalSeconds),
      alertmanager: alertmanagerFile('http://127.0.0.1:1/'),
      flags: { 'rules.alert.resend-delay': '2s' },
      onNotification: (sender, request) => this.#receive(sender, request),
    });
    const { random, clock } = this.cluster.world;
    this.incidents = new Incidents(groups, random, () => clock.nowMs());
  }

  /** Resolves with the violations. */
  async run(faults: readonly AlertingFault[]): Promise<string[]> {
    const { cluster, incidents } = this;
    const failure = await cluster.world.runUntil(this.#run(faults)).then(
      () => [],
      (error: unknown) => [String(error), ...incidents.outstanding],
    );
    return [...incidents.violations, ...failure];
  }

  #receive(sender: string, { intent, alerts }: NotifyRequest): void {
    for (const { labels, startsAtMs, endsAtMs } of alerts) {
      if (endsAtMs === undefined && labels['id']?.endsWith('-1'))
        void this.#acknowledge(labels['id'], startsAtMs);
      const notification = { id: labels['id'] ?? '', isFiring: endsAtMs === undefined, sender };
      const known = this.incidents.violations.length;
      this.incidents.receive({ ...notification, idempotencyKey: intent.key });
      this.cluster.note(`notified ${JSON.stringify(notification)} ${this.incidents.violations.slice(known)}`);
    }
  }

  /** The checker still expects the resolution and the next page. The request may fail, or arrive after either. */
  async #acknowledge(id: string, startsAtMs: number): Promise<void> {
    const { cluster } = this;
    await cluster.pause(cluster.world.between(0, 10_000));
    const isPaged = ({ labels, startsAt }: GettableAlert): boolean =>
      labels['id'] === id && Date.parse(startsAt) === startsAtMs;
    await acknowledge(cluster.world.oneOf(cluster.nodes), isPaged).catch(ignore);
  }

  async #run(faults: readonly AlertingFault[]): Promise<void> {
    const { cluster, incidents } = this;
    const { world } = cluster;
    await cluster.start();
    await cluster.nodes[0]?.services?.silences.put(silence(world.clock.nowMs()));
    void this.#drive();
    await cluster.until('the first pages', () => incidents.outstanding.length === 0);
    incidents.startChanging();
    const fromMs = world.clock.nowMs();
    for (const fault of faults) {
      await cluster.pause(world.between(1_000, 12_000));
      const leader = cluster.nodes.find((node) => node.cluster?.raft.isLeader());
      this.#victim = (world.random.below(2) === 0 ? leader : undefined) ?? world.oneOf(cluster.nodes);
      await this.#injure(this.#victim, fault);
      await cluster.whole();
    }
    incidents.end();
    await cluster.until('every incident is paged and resolved', () => incidents.outstanding.length === 0);
    // Long enough for an alert that nobody renews to expire.
    await cluster.pause(250_000);
    const active = cluster.nodes[0]?.services?.silences.counts()['active'] ?? 0;
    // The plain silence, and the acknowledgements of the two alerts that never clear.
    if (active > 3)
      throw new Error(`${active} silences are active: acknowledgements have outlived their alerts`);
    await this.#checkSteps(fromMs);
  }

  async #injure(node: VirtualNode, fault: AlertingFault): Promise<void> {
    const { cluster, incidents } = this;
    if (!['restart', 'drain', 'join'].includes(fault)) incidents.noteFault(node.id, fault === 'kill');
    if (fault !== 'killAll' && fault !== 'deafen') return hurt(cluster, node, fault);
    cluster.note(`====== ${fault} ${node.id}`);
    if (fault === 'deafen') cluster.network.deafen(node.id);
    const killed = fault === 'killAll' ? cluster.nodes : [];
    for (const each of killed) {
      incidents.noteFault(each.id, true);
      each.kill();
    }
    await cluster.pause(cluster.world.between(2_000, 30_000));
    cluster.network.mend(node.id);
    await Promise.all(killed.map((each) => each.start()));
  }

  /** Like Prometheus, the outside sender has one request in flight. */
  async #drive(): Promise<void> {
    const { cluster } = this;
    for (;;) {
      const node = cluster.world.oneOf(cluster.nodes.filter((each) => each !== this.#victim));
      const { batch, posted } = this.incidents.step();
      node.ingest(batch).catch(ignore);
      await Promise.race([node.services?.alerts.post(posted).catch(ignore), cluster.pause(10_000)]);
      await cluster.pause(1_000);
    }
  }

  async #checkSteps(fromMs: number): Promise<void> {
    const { nodes, world } = this.cluster;
    const toMs = Math.floor(world.clock.nowMs()) - 10_000;
    const steps = Math.floor((toMs - fromMs) / 1000 / intervalSeconds);
    for (let group = 0; group < groups; group++) {
      const [series] = (await nodes[0]?.query(`steps_${group}[${steps * intervalSeconds}s]`, toMs)) ?? [];
      const times = series?.values.map(([time]) => time) ?? [];
      const gaps = times.filter((time, at) => (times[at + 1] ?? time) - time > 1.5 * intervalSeconds);
      if (times.length !== steps)
        throw new Error(`steps_${group} has ${times.length} of ${steps} steps; gaps after ${gaps}`);
    }
  }
}
