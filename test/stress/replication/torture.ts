/**
 * Real nodes under scrapes and remote write, which are hurt round after round. Whatever a result without warning
 * says has to hold every sample that was acknowledged before it was asked for, once; and after each round every node
 * has to give such a result.
 */

import { delay, type Random, seededRandom, systemClock } from '../../../src/lib/base/index.ts';
import { pick } from '../../../src/lib/base/testing/pick.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { targetCount, untilUp } from '../../e2e/node/main_job.ts';
import { ProcessCluster, type ProcessNode } from '../../e2e/node/process_cluster.ts';
import { type ClusterResponse, cluster as clusterView } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { countTargets, samplesSince, write } from './client.ts';
import { Ledger } from './ledger.ts';
import { hasOwnNetwork, SeparateNetworks } from './network.ts';
import { type Gap, longestGap, TargetWatch } from './target_watch.ts';

/** A `deafen`ed node sends but does not receive. A `burst` is several faults within seconds of each other. */
export const injuries = ['kill', 'pause', 'restart', 'loseDisk', 'drain', 'cut', 'deafen', 'burst'] as const;
export type Injury = (typeof injuries)[number];
/** These need a network of the test's own. Without one, a burst leaves them out. */
export const partitions: readonly Injury[] = ['cut', 'deafen'];

export interface TortureOptions {
  /** With the witness, if there is one. */
  readonly nodes: number;
  readonly hasWitness?: boolean;
  readonly seed: number;
  /** One for each round. */
  readonly injuries: readonly Injury[];
  readonly report: (text: string) => void;
}

const senders = 3;
const writePauseMs = 150;
const checkPauseMs = 300;
const watchPauseMs = 500;
/** Generous: the machine may be busy. */
const wholeMs = 300_000;
const drainMs = 300_000;
const burstFaults = 4;
const burstPauseMsMax = 5_000;
const copies = 2;
/** No node may have more than this multiple of the mean number of shards or replicas. Placement evens out their sizes, not their numbers. */
const balance = 1.5;
/** Some of what is wrong says enough. */
const faultsShown = 8;

const shown = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

class Torture {
  readonly #cluster: ProcessCluster;
  readonly #networks: SeparateNetworks | undefined;
  readonly #options: TortureOptions;
  readonly #random: Random;
  readonly #ledger = new Ledger();
  readonly #targets: TargetWatch;
  readonly #startMs = Date.now();
  readonly #stopped = new AbortController();
  #hurt: readonly ProcessNode[] = [];
  /** The others can't know what these nodes have acknowledged alone since then. */
  readonly #apart = new Map<string, number>();
  #complete = 0;
  #missingMs = 0;
  #faults: string[] = [];

  constructor(cluster: ProcessCluster, networks: SeparateNetworks | undefined, options: TortureOptions) {
    this.#cluster = cluster;
    this.#networks = networks;
    this.#options = options;
    this.#random = seededRandom(options.seed);
    this.#targets = new TargetWatch(targetCount(cluster));
  }

  /** Resolves with the longest time for which a target was missing. */
  async run(): Promise<number> {
    await untilUp(this.#cluster);
    await this.#whole();
    const load = [...Array.from({ length: senders }, (_, i) => this.#send(`sender-${i}`)), this.#ask()];
    for (const node of this.#withData) load.push(this.#watch(node));
    try {
      for (const injury of this.#options.injuries) await this.#round(injury);
    } finally {
      this.#stopped.abort();
      await Promise.all(load);
    }
    await this.#allComplete();
    return this.#missingMs;
  }

  get #isRunning(): boolean {
    return !this.#stopped.signal.aborted;
  }

  get #withData(): readonly ProcessNode[] {
    const { nodes } = this.#cluster;
    return this.#options.hasWitness === true ? nodes.slice(0, -1) : nodes;
  }

  #pick(nodes: readonly ProcessNode[]): ProcessNode {
    return nodes[this.#random.below(nodes.length)] as ProcessNode;
  }

  #pause(ms: number): Promise<void> {
    return delay(systemClock, ms);
  }

  /**
   * Writes to one node after the other, and repeats itself as Prometheus does until there is a result that is final.
   */
  async #send(sender: string): Promise<void> {
    while (this.#isRunning) {
      const { batch, acknowledge } = this.#ledger.next(sender, Date.now());
      for (;;) {
        const { id, url } = this.#pick(this.#withData);
        const status = await write(url, batch);
        if (status !== undefined && status < 300) acknowledge(id);
        await this.#pause(writePauseMs);
        if ((status !== undefined && status < 500) || !this.#isRunning) break;
      }
    }
  }

  async #ask(): Promise<void> {
    while (this.#isRunning) {
      await this.#check(this.#pick(this.#withData));
      await this.#pause(checkPauseMs);
    }
  }

  async #watch(node: ProcessNode): Promise<void> {
    while (this.#isRunning) {
      const targets = this.#hurt.includes(node) ? undefined : await countTargets(node.url);
      if (this.#hurt.includes(node)) this.#targets.forget(node.id);
      else if (targets !== undefined) this.#targets.saw(node.id, targets, Date.now());
      await this.#pause(watchPauseMs);
    }
  }

  /** Why there was no complete result; undefined when there was, and then it was right or is a fault. */
  async #check({ id, url }: ProcessNode): Promise<string | undefined> {
    const expected = this.#ledger.expected(new Map([...this.#apart].filter(([by]) => by !== id)));
    const response = await samplesSince(url, 'ledger', this.#startMs);
    if (typeof response === 'string') return `${id}: ${response}`;
    this.#complete++;
    const faults = this.#ledger.faults(response, expected);
    for (const fault of faults) this.#faults.push(`${new Date().toISOString()} ${id}: ${fault}`);
    return undefined;
  }

  async #round(injury: Injury): Promise<void> {
    // On a busy machine a replica may have left an in-sync set since the last round, and a lost disk would then be a real gap.
    await this.#whole();
    const canBeAnybody = injury !== 'drain';
    const node = this.#pick(canBeAnybody ? this.#cluster.nodes : this.#withData);
    const startMs = performance.now();
    const startedMs = Date.now();
    const [acknowledged, complete] = [this.#ledger.acknowledged, this.#complete];
    this.#options.report(`${new Date().toISOString()} ${injury} ${node.id}`);
    if (injury !== 'drain') this.#hurt = injury === 'burst' ? this.#cluster.nodes : [node];
    await this.#injure(node, injury);
    this.#hurt = [];
    const hurtMs = performance.now();
    await this.#whole();
    this.#apart.clear();
    await this.#allComplete();
    for (const one of this.#cluster.nodes) {
      const crash = one.logLines().find((line) => line.includes('Shard worker crashed'));
      if (crash !== undefined) throw new Error(`${one.id}: ${crash}`);
    }
    const gap = await this.#scrapeGap(startedMs);
    const missing = this.#targets.longest;
    this.#options.report(
      `  hurt for ${shown(hurtMs - startMs)}, whole ${shown(performance.now() - hurtMs)} later; ` +
        `${this.#ledger.acknowledged - acknowledged} samples, ${this.#complete - complete} complete answers; ` +
        `no scrape for ${shown(gap.ms)} at most (${gap.text}), ` +
        `targets missing for ${shown(missing.ms)} (${missing.text})`,
    );
    // The limit holds for one fault at a time.
    if (injury !== 'burst') this.#missingMs = Math.max(this.#missingMs, gap.ms, missing.ms);
  }

  async #injure(node: ProcessNode, injury: Injury, isBrief = false): Promise<void> {
    // Half of the time, the outage is too short to be detected.
    const downMs = this.#random.below(2) === 0 ? 0 : this.#random.below(10_000);
    // For about as long as it takes to be missed, or for long enough that the others go on without it.
    const silentMs = isBrief || this.#random.below(2) === 0 ? 1_000 + this.#random.below(15_000) : 30_000;
    switch (injury) {
      case 'pause':
        node.pause();
        await this.#pause(silentMs);
        node.resume();
        return;
      case 'restart':
        await node.stop();
        return node.start();
      case 'kill':
      case 'loseDisk':
        await node.kill();
        if (injury === 'loseDisk') node.loseDisk();
        await this.#pause(downMs);
        return node.start();
      case 'drain':
        await this.#drain(node, downMs);
        return;
      case 'cut':
      case 'deafen':
        return this.#cut(node, silentMs, injury === 'deafen');
      case 'burst':
        return this.#burst(node);
    }
  }

  /** Nothing waits for the cluster to recover, so only the first fault may destroy data. Half of them hit the same node. */
  async #burst(first: ProcessNode): Promise<void> {
    const harmless: Injury[] = [
      'kill',
      'pause',
      'restart',
      ...(this.#networks ? [...partitions, ...partitions] : []),
    ];
    for (let i = 0; i < burstFaults; i++) {
      const node = i === 0 || this.#random.below(2) === 0 ? first : this.#pick(this.#cluster.nodes);
      const injury = i === 0 && this.#random.below(3) === 0 ? 'loseDisk' : pick(this.#random, harmless);
      this.#options.report(`  ${new Date().toISOString()} ${injury} ${node.id}`);
      await this.#injure(node, injury, true);
      await this.#pause(this.#random.below(burstPauseMsMax));
    }
  }

  async #cut(node: ProcessNode, ms: number, isOneWay: boolean): Promise<void> {
    const index = this.#cluster.nodes.indexOf(node);
    // Neither of two nodes has a quorum, and both report it.
    if (this.#cluster.nodes.length > 2 && !this.#apart.has(node.id)) this.#apart.set(node.id, Date.now());
    if (isOneWay) this.#networks?.setDeaf(index, true);
    else this.#networks?.cut(index);
    await this.#pause(ms);
    if (isOneWay) this.#networks?.setDeaf(index, false);
    else this.#networks?.mend(index);
  }

  /** Stops the node as soon as it is drained. The other nodes must then serve complete results. */
  async #drain(node: ProcessNode, downMs: number): Promise<void> {
    const { id } = node;
    const { url } = this.#cluster.nodes.find((other) => other !== node) as ProcessNode;
    const tell = (action: string): Promise<true> =>
      until(
        `${action} ${id}`,
        async () => {
          const { status } = await changeCluster(`${url}/api/v1/cluster/${action}?id=${id}`);
          return status === 204 ? true : undefined;
        },
        { withinMs: drainMs },
      );
    await tell('drain');
    await until(
      `${id} is drained`,
      async () => {
        const { members } = await clusterView(url);
        return members.find((member) => member.id === id)?.status === 'drained' ? true : undefined;
      },
      { withinMs: drainMs },
    );
    this.#hurt = [node];
    await node.stop();
    await this.#pause(downMs);
    await this.#allComplete(this.#withData.filter((other) => other !== node));
    await node.start();
    await tell('undrain');
  }

  /**
   * Waits until all nodes are up and all shards are fully replicated and balanced, so that another node may be lost.
   */
  async #whole(): Promise<void> {
    const ids = this.#withData.map(({ id }) => id);
    await until(
      'every shard has its copies',
      async () => {
        const views = await Promise.all(this.#cluster.nodes.map(({ url }) => clusterView(url)));
        for (const view of views) {
          const trouble = troubleOf(view, ids);
          if (trouble !== undefined) throw new Error(trouble);
        }
        return true;
      },
      { withinMs: wholeMs },
    );
  }

  async #allComplete(nodes: readonly ProcessNode[] = this.#withData): Promise<void> {
    for (const node of nodes) {
      await until(
        `a complete answer at ${node.id}`,
        async () => {
          const reason = await this.#check(node);
          if (reason !== undefined) throw new Error(reason);
          return true;
        },
        { withinMs: wholeMs },
      );
    }
    const first = this.#faults.slice(0, faultsShown).join('\n');
    if (this.#faults.length > 0) throw new Error(`${this.#faults.length} faults in answers:\n${first}`);
  }

  /** Counts the targets that existed throughout. */
  async #scrapeGap(sinceMs: number): Promise<Gap> {
    const [node] = this.#withData;
    const series = await until(
      'the scrapes of this round',
      async () => {
        const response = await samplesSince(node?.url ?? '', 'up{job="spread"}', sinceMs);
        if (typeof response === 'string') throw new Error(response);
        return response;
      },
      { withinMs: wholeMs },
    );
    return longestGap(series);
  }
}

/** Describes what is unhealthy in a node's view; undefined if nothing is. */
function troubleOf({ members, shards, frozen }: ClusterResponse, ids: readonly string[]): string | undefined {
  if (frozen || shards.length === 0) return 'no majority, or no table';
  const away = members.filter(({ state }) => state !== 'alive').length;
  const lacking = shards.filter(({ inSync }) => inSync.length < copies).length;
  const moving = shards.filter(({ holders }) => holders.length > 1).length;
  if (away + lacking + moving > 0) return `${away} away, ${lacking} shards lack a copy, ${moving} move`;
  for (const id of ids) {
    const owned = shards.filter(({ owner }) => owner === id).length;
    const copied = shards.filter(({ replicas }) => replicas.includes(id)).length;
    const fair = Math.ceil((shards.length / ids.length) * balance);
    const isFair = owned > 0 && owned <= fair && copied <= fair * copies;
    if (!isFair) return `${id} owns ${owned} and copies ${copied} of ${shards.length} shards`;
  }
  return undefined;
}

/**
 * Resolves with the longest time for which a target was missing, in milliseconds. Rejects, with the nodes' last words, when a sample
 * is missing, there twice, a worker has crashed, or the cluster not whole again in time.
 */
export async function torture(options: TortureOptions): Promise<number> {
  const { nodes, hasWitness = false } = options;
  const networks = hasOwnNetwork ? await SeparateNetworks.create(nodes) : undefined;
  let cluster: ProcessCluster | undefined;
  try {
    const places = networks === undefined ? {} : { places: networks };
    cluster = await ProcessCluster.start(nodes, nodes, { hasWitness, ...places });
    return await new Torture(cluster, networks, options).run();
  } catch (error) {
    options.report(cluster?.logs() ?? '');
    throw error;
  } finally {
    await cluster?.close();
    networks?.close();
  }
}
