/** Nodes in separate networks and at a chosen date, and what all of them have used, across restarts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../../src/server/api/index.ts';
import { TestNode } from '../../../../test/harness/node.ts';
import { joinFlags } from '../../../../test/harness/nodes.ts';
import type { SeparateNetworks } from '../../../../test/stress/replication/network.ts';
import { childrenCpuSeconds, usageOf } from '../../../peers/process.ts';
import { nodeIdOf } from '../bench_cluster.ts';

export const nodesMax = 4;
const ports = [9090, 9093, 7946] as const;
const copies = 2;
const deadlineMs = 1_200_000;
const lookMs = 250;
/** Just after a change, the shard table may not show it yet. */
const confirmMs = 4_000;
const progressMs = 15_000;

export const sentCounters = {
  records: 'torchring_replication_sync_bytes_total{kind="records"}',
  head: 'torchring_replication_sync_bytes_total{kind="head"}',
  blocks: 'torchring_replication_sync_bytes_total{kind="blocks"}',
  transfers: 'torchring_moves_bytes_total',
} as const;

export interface Reading {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** The bytes of all packets between nodes, including their headers. */
  readonly networkBytes: number;
}

export interface Site {
  readonly program: string;
  readonly networks: SeparateNetworks;
}

export const progress = (text: string): void => void process.stderr.write(`    ... ${text}\n`);

export class MeteredCluster {
  /** Started or not. */
  readonly nodes: readonly TestNode[];
  /** The nodes that a load balancer would send requests to. */
  readonly serving: Set<TestNode> = new Set();
  readonly #directory: string;
  readonly #offsetMs: number;
  /** The last values of the counters of each running node, and of each process that has ended. */
  readonly #counters = new Map<TestNode, Map<string, number>>();
  readonly #endedCounters: Map<string, number>[] = [];

  /** The first `founders` nodes bootstrap the cluster. It scrapes nothing until `configure`. */
  constructor(site: Site, directory: string, nowMs: number, founders: number) {
    this.#directory = directory;
    this.#offsetMs = nowMs - Date.now();
    const preload = new URL('../../../../test/e2e/limits/fake_clock.ts', import.meta.url);
    preload.searchParams.set('file', this.#write('clock.offset', String(this.#offsetMs)));
    this.#write('prometheus.yml', 'global: {}\n');
    const places = Array.from({ length: nodesMax }, (_, index) => site.networks.at(index));
    const peers = places.map(({ peerAddress }) => `${peerAddress}:${ports[2]}`);
    this.nodes = places.map(({ address: host, within }, index) => {
      const own = [...joinFlags(peers, index, founders), '--web.enable-lifecycle'];
      const spec = { name: nodeIdOf(index), program: site.program, host, within, preload, flags: own };
      return new TestNode({ ...spec, omit: ['workers'] }, directory, ports);
    });
  }

  #write(name: string, text: string): string {
    writeFileSync(join(this.#directory, name), text);
    return join(this.#directory, name);
  }

  /** By the nodes' clocks. */
  nowMs(): number {
    return Date.now() + this.#offsetMs;
  }

  async configure(text: string): Promise<void> {
    this.#write('prometheus.yml', text);
    for (const node of this.serving) {
      const response = await node.post('/-/reload');
      if (!response.ok) throw new Error(`${node.name} did not reload: ${await response.text()}`);
    }
  }

  /** Resolves when the node has replayed its WAL. */
  async start(node: TestNode): Promise<void> {
    node.start();
    this.#counters.set(node, new Map());
    await node.ready(deadlineMs, 100);
    this.serving.add(node);
    progress(`${node.name} is ready`);
  }

  /** Stops the node cleanly. It may send data until it exits, so its counters are read until then. */
  async stop(node: TestNode): Promise<void> {
    this.serving.delete(node);
    await this.#readCounters(node);
    const watch = setInterval(() => this.#readCounters(node).catch(() => undefined), lookMs);
    const code = await node.stop(deadlineMs).finally(() => clearInterval(watch));
    if (code !== 0) throw new Error(`${node.name} stopped with ${node.exit}\n${node.logTail()}`);
    this.#endedCounters.push(this.#counters.get(node) ?? new Map());
    this.#counters.delete(node);
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  async #readCounters(node: TestNode): Promise<void> {
    const values = this.#counters.get(node);
    const lines = (await (await node.get('/metrics')).text()).split('\n');
    for (const series of Object.values(sentCounters)) {
      const line = lines.find((one) => one.startsWith(`${series} `));
      if (line !== undefined) values?.set(series, Number(line.slice(series.length)));
    }
  }

  /** The sums of those `sentCounters` that the release has. */
  async sentBytes(): Promise<Map<string, number>> {
    await Promise.all([...this.serving].map((node) => this.#readCounters(node)));
    const sums = new Map<string, number>();
    for (const values of [...this.#endedCounters, ...this.#counters.values()])
      for (const [series, value] of values) sums.set(series, (sums.get(series) ?? 0) + value);
    return sums;
  }

  read(): Reading {
    const running = [...this.#counters.keys()].filter(({ exit }) => exit === null);
    const received = readFileSync('/proc/self/net/dev', 'utf8').matchAll(/peers\d+: *(\d+)/g);
    return {
      seconds: performance.now() / 1000,
      cpuSeconds: running.reduce((sum, { pid }) => sum + usageOf(pid).cpuSeconds, childrenCpuSeconds()),
      networkBytes: [...received].reduce((sum, [, bytes]) => sum + Number(bytes), 0),
    };
  }

  /** Waits until all replicas are in sync and stay so, and returns the reading of the moment at which that began. */
  async inSync(): Promise<Reading> {
    const nodes = [...this.serving];
    let since: Reading | undefined;
    let lacking = '';
    const look = async (): Promise<Reading | undefined> => {
      const ended = nodes.find(({ exit }) => exit !== null);
      if (ended !== undefined) return this.read();
      const views = await Promise.all(nodes.map((node) => node.view().catch(() => undefined)));
      lacking = views.map((view) => lackOf(view, nodes.length)).find((lack) => lack !== '') ?? '';
      since = lacking === '' ? (since ?? this.read()) : undefined;
      const probes = await Promise.all(nodes.map(passesProbe));
      const isConfirmed = since !== undefined && performance.now() - since.seconds * 1000 >= confirmMs;
      return isConfirmed && probes.every(Boolean) ? since : undefined;
    };
    const ticker = setInterval(() => progress(lacking || 'waiting for /-/in-sync'), progressMs);
    try {
      const reading = await until('all replicas are in sync', look, {
        withinMs: deadlineMs,
        intervalMs: lookMs,
      });
      const ended = nodes.find(({ exit }) => exit !== null);
      if (ended !== undefined) throw new Error(`${ended.name} ended with ${ended.exit}\n${ended.logTail()}`);
      return reading;
    } finally {
      clearInterval(ticker);
    }
  }

  /** Starts the first `count` nodes, one every `gapMs`. */
  async startFirst(count: number, gapMs = 0): Promise<void> {
    await Promise.all(
      this.nodes.slice(0, count).map((node, at) => sleep(at * gapMs).then(() => this.start(node))),
    );
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.serving].map((node) => this.stop(node)));
  }
}

async function passesProbe(node: TestNode): Promise<boolean> {
  const response = await node.get('/-/in-sync');
  await response.arrayBuffer();
  return response.ok;
}

/** What is not yet in place in a cluster of `count` nodes; empty if all is. */
function lackOf(view: ClusterOverview | undefined, count: number): string {
  if (view === undefined || view.frozen || view.shards.length === 0) return 'no quorum';
  const { members, shards, movements } = view;
  if (members.filter(({ state }) => state === 'alive').length !== count) return 'a node is not alive';
  const wanted = Math.min(copies, count);
  const behind = shards.filter(
    ({ replicas, inSync }) => inSync.length !== wanted || replicas.some((node) => !inSync.includes(node)),
  );
  if (behind.length > 0 || movements.length > 0)
    return `${behind.length} of ${shards.length} shards are not in sync, with ${movements.length} transfers`;
  const byNode = Map.groupBy(
    shards.flatMap(({ inSync }) => inSync),
    (node) => node,
  );
  if (byNode.size < Math.min(count, wanted * shards.length)) return 'a node has no replicas';
  // Placement evens out the replicas' sizes, not their numbers.
  const shareMax = Math.ceil((1.5 * wanted * shards.length) / count);
  return [...byNode.values()].some(({ length }) => length > shareMax) ? 'the replicas are not balanced' : '';
}
