/** Real nodes, each with its files at another path, go through rounds of faults while alerts fire and clear. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, seededRandom } from '../../../src/lib/base/index.ts';
import { pick } from '../../../src/lib/base/testing/pick.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster as clusterView } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { write } from '../../stress/replication/client.ts';
import type { SeparateNetworks } from '../../stress/replication/network.ts';
import { ProcessCluster, type ProcessNode } from '../node/process_cluster.ts';
import { alertmanagerFile, Incidents, ruleFile, silence } from './incidents.ts';
import { postJson, startWebhook } from './webhook.ts';

export const faults = ['kill', 'pause', 'drain', 'partition', 'join', 'oneWay', 'rollingRestart'] as const;
export type Fault = (typeof faults)[number];

const withinMs = 240_000;

export interface RoundsOptions {
  readonly nodes: number;
  readonly groups: number;
  readonly seed: number;
  readonly faults: readonly Fault[];
  /** The range of a fault's duration. */
  readonly faultMs: readonly [number, number];
  /** Needed for partitions, with room for one more node per join. */
  readonly networks?: SeparateNetworks | undefined;
  readonly report: (line: string) => void;
}

class Rounds {
  readonly #options: RoundsOptions;
  readonly #cluster: ProcessCluster;
  readonly #incidents: Incidents;
  readonly #random: Random;
  #nodes: ProcessNode[];
  #victim: ProcessNode | undefined;
  #reported = 0;
  #isOver = false;

  constructor(options: RoundsOptions, cluster: ProcessCluster, incidents: Incidents) {
    this.#options = options;
    this.#cluster = cluster;
    this.#incidents = incidents;
    this.#random = seededRandom(options.seed);
    this.#nodes = [...cluster.nodes];
  }

  get #healthyUrl(): string {
    return pick(
      this.#random,
      this.#nodes.filter((node) => node !== this.#victim),
    ).url;
  }

  async run(): Promise<void> {
    const incidents = this.#incidents;
    await this.#healed();
    await until(
      'the silence',
      () => postJson(`${this.#healthyUrl}/alertmanager/api/v2/silences`, silence(Date.now())),
      { withinMs },
    );
    const driving = this.#drive();
    try {
      await this.#allNotified();
      incidents.startChanging();
      for (const [round, fault] of this.#options.faults.entries()) {
        const leader = await this.#healed();
        const victim = round % 2 === 0 ? leader : pick(this.#random, this.#nodes);
        this.#victim = victim;
        await sleep(2_000 + this.#random.below(this.#options.faultMs[0]));
        await this.#inflict(fault, victim);
        for (const violation of incidents.violations.slice(this.#reported)) this.#options.report(violation);
        this.#reported = incidents.violations.length;
        const tally = `${JSON.stringify(incidents.counts)}, ${incidents.violations.length} violations`;
        this.#options.report(
          `round ${round + 1}: ${fault} ${victim.id}${victim === leader ? ' (leader)' : ''}: ${tally}`,
        );
      }
      incidents.end();
      await this.#allNotified();
    } finally {
      this.#isOver = true;
      await driving;
    }
  }

  async #drive(): Promise<void> {
    while (!this.#isOver) {
      const url = this.#healthyUrl;
      const { batch, posted } = this.#incidents.step();
      void write(url, batch);
      // What fails is sent again by the next step.
      await Promise.allSettled([postJson(`${url}/alertmanager/api/v2/alerts`, posted), sleep(1_000)]);
    }
  }

  #allNotified(): Promise<boolean> {
    return until(
      'every notification',
      async () => {
        const { outstanding } = this.#incidents;
        if (outstanding.length > 0) throw new Error(outstanding.join(', '));
        return true;
      },
      { withinMs },
    );
  }

  /** Resolves with the leader once all nodes follow it and every shard has two replicas in sync. */
  #healed(): Promise<ProcessNode> {
    return until(
      'a healthy cluster',
      async () => {
        const views = await Promise.all(this.#nodes.map(({ url }) => clusterView(url)));
        const isHealthy = views.every(
          ({ leader, shards }) =>
            leader === views[0]?.leader &&
            shards.length > 0 &&
            shards.every(({ inSync, holders }) => inSync.length === 2 && holders.length === 1),
        );
        return isHealthy ? this.#nodes.find(({ id }) => id === views[0]?.leader) : undefined;
      },
      { withinMs },
    );
  }

  async #inflict(fault: Fault, node: ProcessNode): Promise<void> {
    const {
      networks,
      faultMs: [minMs, maxMs],
    } = this.#options;
    const index = this.#cluster.nodes.indexOf(node);
    const during = async (begin: () => unknown, end: () => unknown): Promise<void> => {
      this.#incidents.noteFault(node.url, fault === 'kill');
      await begin();
      await sleep(minMs + this.#random.below(maxMs - minMs));
      await end();
    };
    switch (fault) {
      case 'kill':
        return during(
          () => node.kill(),
          () => node.start(),
        );
      case 'pause':
        return during(
          () => node.pause(),
          () => node.resume(),
        );
      case 'partition':
        return during(
          () => networks?.cut(index),
          () => networks?.mend(index),
        );
      case 'oneWay':
        return during(
          () => networks?.setDeaf(index, true),
          () => networks?.setDeaf(index, false),
        );
      case 'drain':
        await this.#drain(node);
        return this.#change('undrain', node);
      case 'join':
        return this.#joinAndRemove();
      case 'rollingRestart':
        for (const each of this.#nodes) {
          this.#victim = each;
          await each.stop();
          await each.start();
          await this.#healed();
        }
    }
  }

  async #joinAndRemove(): Promise<void> {
    const added = this.#cluster.addNode();
    this.#victim = added;
    this.#nodes.push(added);
    await until(
      `${added.id} owns shards`,
      async () => (await clusterView(added.url)).shards.find(({ owner }) => owner === added.id),
      { withinMs },
    );
    await this.#healed();
    await this.#drain(added);
    await added.stop();
    this.#nodes = this.#nodes.filter((node) => node !== added);
    await this.#change('forget', added);
  }

  async #drain(node: ProcessNode): Promise<void> {
    await this.#change('drain', node);
    await until(
      `${node.id} is drained`,
      async () =>
        (await clusterView(this.#healthyUrl)).members.find(
          ({ id, status }) => id === node.id && status === 'drained',
        ),
      { withinMs },
    );
  }

  async #change(action: string, { id }: ProcessNode): Promise<void> {
    await until(
      `${action} ${id}`,
      async () => {
        const response = await changeCluster(`${this.#healthyUrl}/api/v1/cluster/${action}?id=${id}`);
        if (!response.ok) throw new Error(await response.text());
        return true;
      },
      { withinMs },
    );
  }
}

/** Resolves with the checker, and with the nodes' logs for the diagnosis of its violations. */
export async function runRounds(options: RoundsOptions): Promise<{ incidents: Incidents; logs: string }> {
  const { nodes, groups, networks } = options;
  const incidents = new Incidents(groups, seededRandom(options.seed), Date.now);
  const webhook = await startWebhook(
    networks?.hostAddress ?? '127.0.0.1',
    ({ alerts, externalURL }, idempotencyKey) => {
      for (const { labels, status } of alerts) {
        incidents.receive({
          id: labels['id'] ?? '',
          isFiring: status === 'firing',
          idempotencyKey,
          sender: externalURL,
        });
      }
    },
  );
  const cluster = await ProcessCluster.start(
    nodes + options.faults.filter((fault) => fault === 'join').length,
    nodes,
    {
      ...(networks === undefined ? {} : { places: networks }),
      // The checker accounts for every page, and the faults of a round may outlast a built-in alert's wait.
      flags: ['--rules.alert.resend-delay=2s', '--cluster.shards=16', '--alerts.builtin.disable=all'],
      files: {
        'prometheus.yml': '{global: {evaluation_interval: 1s}, rule_files: [rules.yml]}',
        'rules.yml': ruleFile(groups),
        'alertmanager.yml': alertmanagerFile(webhook.url),
      },
    },
  );
  await new Rounds(options, cluster, incidents)
    .run()
    .catch((error: unknown) => incidents.violations.push(String(error)));
  const logs = cluster.nodes.flatMap((node) => node.logLines().map((line) => `${line} at=${node.id}`));
  await cluster.close();
  webhook.close();
  return { incidents, logs: logs.sort().join('\n') };
}
