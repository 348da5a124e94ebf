/**
 * A cluster that grows and shrinks again under remote write, scrapes and queries. No query may fail, no
 * result may lack an acknowledged sample without a warning, and the transfers may not greatly exceed the data
 * that has to move.
 */

import { delay, systemClock } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { LabelsBuilder, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { ProcessCluster, type ProcessNode } from '../../e2e/node/process_cluster.ts';
import { cluster as clusterView, query } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { samplesSince, write } from '../replication/client.ts';
import { Ledger } from '../replication/ledger.ts';

export interface ScaleOptions {
  readonly bootstrapNodes: number;
  readonly newcomers: number;
  /** Written before anything moves. */
  readonly samples: number;
  /** Kills and restarts a new node and an owner during shard transfers. */
  readonly kills: boolean;
  readonly report: (text: string) => void;
}

const copies = 2;
const senders = 3;
const writePauseMs = 150;
const checkPauseMs = 300;
/** Generous: the machine may be busy. */
const changeMs = 240_000;
const samplesPerWrite = 2_000;
const samplesPerSeries = 100;
const sentText = 'Replica caught up';
/** Slow enough to be interrupted. */
const slowly = ['--cluster.max-move-rate=400KB'];
const faultsShown = 8;

class ScaleOut {
  readonly #cluster: ProcessCluster;
  readonly #options: ScaleOptions;
  readonly #ledger = new Ledger();
  readonly #startMs = Date.now();
  readonly #stopped = new AbortController();
  readonly #faults: string[] = [];
  #living: readonly ProcessNode[];
  #complete = 0;
  #incomplete = 0;
  #turn = 0;

  constructor(cluster: ProcessCluster, options: ScaleOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#living = [...cluster.nodes];
  }

  async run(): Promise<void> {
    const { newcomers, kills } = this.#options;
    await this.#settled(this.#living);
    await this.#preload();
    const load = [...Array.from({ length: senders }, (_, i) => this.#send(`sender-${i}`)), this.#ask()];
    try {
      const added: ProcessNode[] = [];
      const everybody = this.#cluster.nodes;
      await this.#step(`${newcomers} nodes more`, async () => {
        for (let i = 0; i < newcomers; i++) added.push(this.#cluster.addNode());
        if (kills) await this.#interrupt(added[0] as ProcessNode);
        await this.#settled(everybody);
      });
      this.#living = everybody;
      await this.#step(`${newcomers} nodes less`, () => this.#drain(added));
      this.#living = everybody.filter((node) => !added.includes(node));
      for (const node of added) await node.stop();
      await this.#allComplete();
    } finally {
      this.#stopped.abort();
      await Promise.all(load);
    }
    await this.#allComplete();
    if (this.#faults.length > 0) throw new Error(this.#faults.slice(0, faultsShown).join('\n'));
  }

  get #isRunning(): boolean {
    return !this.#stopped.signal.aborted;
  }

  #next(): ProcessNode {
    return this.#living[this.#turn++ % this.#living.length] as ProcessNode;
  }

  /**
   * Runs one change. The minimum transfer is the new nodes' share of the data, sent once when they join or
   * leave.
   */
  async #step(what: string, change: () => Promise<void>): Promise<void> {
    const { shards } = await clusterView(this.#next().url);
    const [sentBefore, complete, incomplete] = [this.#sent(), this.#complete, this.#incomplete];
    const beganMs = performance.now();
    await change();
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
    const ideal = (shards.length * copies * this.#options.newcomers) / this.#cluster.nodes.length;
    const ratio = (this.#sent() - sentBefore) / ideal;
    this.#options.report(
      `${what}: ${seconds} s, ${ratio.toFixed(2)} times the shards sent that have to be elsewhere; ` +
        `${this.#complete - complete} complete answers, ${this.#incomplete - incomplete} that say what they lack`,
    );
    if (!this.#options.kills && ratio > 1.3)
      this.#faults.push(`${what}: ${ratio.toFixed(2)} times the ideal`);
  }

  async #preload(): Promise<void> {
    const instances = Math.ceil(this.#options.samples / samplesPerWrite);
    const endMs = Math.floor(this.#startMs / 1000) * 1000 - 60_000;
    for (let i = 0; i < instances; i++) {
      const status = await write(this.#next().url, preloaded(i, endMs));
      if (status === undefined || status >= 300) throw new Error(`a write was answered with ${status}`);
    }
  }

  #sent(): number {
    const lines = this.#cluster.nodes.flatMap((node) => node.logLines());
    return lines
      .filter((line) => line.includes(sentText))
      .reduce((sum, line) => sum + Number(/ wholeShards=(\d+)/.exec(line)?.[1] ?? 0), 0);
  }

  /** Writes to the nodes in turn, and retries as Prometheus does until the result is final. */
  async #send(sender: string): Promise<void> {
    while (this.#isRunning) {
      const { batch, acknowledge } = this.#ledger.next(sender, Date.now());
      for (;;) {
        const { id, url } = this.#next();
        const status = await write(url, batch);
        if (status !== undefined && status < 300) acknowledge(id);
        await delay(systemClock, writePauseMs);
        if ((status !== undefined && status < 500) || !this.#isRunning) break;
      }
    }
  }

  async #ask(): Promise<void> {
    while (this.#isRunning) {
      const reason = await this.#check(this.#next());
      if (reason !== undefined) this.#incomplete++;
      // A killed node cannot respond.
      if (reason !== undefined && !this.#options.kills && !reason.includes('incomplete'))
        this.#faults.push(`a query failed: ${reason}`);
      await delay(systemClock, checkPauseMs);
    }
  }

  /**
   * Returns why there was no complete result. A complete one gives undefined, and its errors are added to the
   * faults.
   */
  async #check({ id, url }: ProcessNode): Promise<string | undefined> {
    const expected = this.#ledger.expected(undefined);
    const response = await samplesSince(url, 'ledger', this.#startMs);
    if (typeof response === 'string') return `${id}: ${response}`;
    this.#complete++;
    this.#faults.push(...this.#ledger.faults(response, expected).map((fault) => `${id}: ${fault}`));
    return undefined;
  }

  async #allComplete(): Promise<void> {
    for (const node of this.#living) {
      await until(
        `a complete answer at ${node.id}`,
        async () => {
          const reason = await this.#check(node);
          if (reason !== undefined) throw new Error(reason);
          const response = await query(node.url, 'sum(count_over_time(preloaded[2h]))');
          if (response.status !== 'success' || response.warnings !== undefined) return undefined;
          const count = Number(response.data.result[0]?.value[1]);
          const expected = Math.ceil(this.#options.samples / samplesPerWrite) * samplesPerWrite;
          if (count !== expected) this.#faults.push(`${node.id} has ${count} of ${expected} samples`);
          return true;
        },
        { withinMs: changeMs },
      );
    }
  }

  /** Kills the newcomer that is being sent shards, then an owner that sends some. */
  async #interrupt(newcomer: ProcessNode): Promise<void> {
    const { nodes } = this.#cluster;
    for (const role of ['to', 'from'] as const) {
      const underWay = await until(
        `a shard on its way to ${newcomer.id}`,
        async () => {
          const { movements } = await clusterView((nodes[0] as ProcessNode).url);
          return movements.find(({ to, progress }) => to === newcomer.id && (progress?.bytesDone ?? 0) > 0);
        },
        { withinMs: changeMs },
      );
      const victim = nodes.find(({ id }) => id === underWay[role]) as ProcessNode;
      const done = underWay.progress?.bytesDone;
      await victim.kill();
      this.#options.report(`${victim.id} was killed when ${done} bytes of a shard had been sent`);
      await victim.start();
    }
  }

  async #drain(nodes: readonly ProcessNode[]): Promise<void> {
    const { url } = this.#cluster.nodes[0] as ProcessNode;
    for (const { id } of nodes) {
      await until(
        `${id} is to be drained`,
        async () => {
          const { status } = await changeCluster(`${url}/api/v1/cluster/drain?id=${id}`);
          return status === 204 ? true : undefined;
        },
        { withinMs: changeMs },
      );
    }
    await until(
      'all are drained',
      async () => {
        const { members } = await clusterView(url);
        const statusOf = (id: string): string | undefined =>
          members.find((member) => member.id === id)?.status;
        return nodes.every(({ id }) => statusOf(id) === 'drained') ? true : undefined;
      },
      { withinMs: changeMs },
    );
  }

  /** Every shard is fully replicated, every node has shards, and nothing is moving. */
  async #settled(nodes: readonly ProcessNode[]): Promise<void> {
    await until(
      `${nodes.length} nodes share the shards`,
      async () => {
        const { members, shards, movements } = await clusterView((nodes[0] as ProcessNode).url);
        const without = nodes.filter(
          ({ id }) => (members.find((one) => one.id === id)?.shards ?? 0) === 0,
        ).length;
        const lacking = shards.filter(({ inSync }) => inSync.length !== copies).length;
        if (shards.length === 0 || without + lacking + movements.length > 0)
          throw new Error(
            `${without} without shards, ${lacking} shards lack a copy, ${movements.length} move`,
          );
        return true;
      },
      { withinMs: changeMs },
    );
  }
}

/** A target's worth of series with a sample a second up to `endMs`. */
function preloaded(instance: number, endMs: number): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (let series = 0; series < samplesPerWrite / samplesPerSeries; series++) {
    const labels = new LabelsBuilder()
      .set('__name__', 'preloaded')
      .set('job', 'preload')
      .set('instance', String(instance))
      .set('series', String(series))
      .labels();
    for (let i = samplesPerSeries - 1; i >= 0; i--) builder.add(labels, endMs - i * 1000, i);
  }
  return builder.finish();
}

/** Rejects, with the end of the nodes' logs, if any check fails. */
export async function scaleOut(options: ScaleOptions): Promise<void> {
  const { bootstrapNodes, newcomers, kills } = options;
  const flags = kills ? slowly : [];
  const cluster = await ProcessCluster.start(bootstrapNodes + newcomers, bootstrapNodes, { flags });
  try {
    await new ScaleOut(cluster, options).run();
  } catch (error) {
    options.report(cluster.logs());
    throw error;
  } finally {
    await cluster.close();
  }
}
