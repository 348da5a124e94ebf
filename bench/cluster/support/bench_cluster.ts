/** Nodes of one cluster as processes, each with its default settings, and what all of them together have used. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../src/lib/base/testing/peer.ts';
import type { ClusterOverview } from '../../../src/server/api/index.ts';
import { currentProgram, portsPerNode, TestNode } from '../../../test/harness/node.ts';
import { joinFlags } from '../../../test/harness/nodes.ts';
import { type PeerProcess, startMeasured } from '../../peers/process.ts';

const settleDeadlineMs = 300_000;
const lookMs = 500;

export interface BenchClusterOptions {
  /** The directory for data and logs; it must exist. */
  readonly directory: string;
  readonly nodes: number;
  /** Replicas per shard. */
  readonly copies: number;
  readonly shards?: number;
  /** The nodes are put into this many zones in turn. */
  readonly zones?: number;
  readonly flags?: readonly string[];
  /** The first prometheus.yml. By default nothing is scraped. */
  readonly config?: string;
  /** The policy file's text. */
  readonly policy?: string;
  /** The `bin/torchring` of another release. */
  readonly program?: string;
}

export class BenchCluster {
  readonly nodes: PeerProcess[];
  readonly #ports: readonly number[];
  readonly #options: BenchClusterOptions;

  private constructor(nodes: PeerProcess[], ports: readonly number[], options: BenchClusterOptions) {
    this.nodes = nodes;
    this.#ports = ports;
    this.#options = options;
  }

  /** Resolves when every shard has its replicas. */
  static async start(options: BenchClusterOptions): Promise<BenchCluster> {
    const { directory, nodes } = options;
    await mkdir(directory, { recursive: true });
    await writeFile(configFileIn(directory), options.config ?? 'global: {}\n');
    if (options.policy !== undefined) await writeFile(policyFileIn(directory), options.policy);
    const ports = await freePorts(nodes * portsPerNode);
    const starts = Array.from({ length: nodes }, (_, index) => startNode(index, ports, options));
    const started = await Promise.allSettled(starts);
    const running = started.flatMap((start) => (start.status === 'fulfilled' ? [start.value] : []));
    const cluster = new BenchCluster(running, ports, options);
    try {
      await Promise.all(starts);
      await cluster.settled(Math.min(nodes, options.shards ?? nodes));
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Has all nodes read this prometheus.yml. */
  async configure(text: string): Promise<void> {
    await writeFile(configFileIn(this.#options.directory), text);
    for (const { url } of this.nodes) {
      const response = await fetch(`${url}/-/reload`, { method: 'POST' });
      if (!response.ok) throw new Error(`${url} did not take it: ${await response.text()}`);
    }
  }

  /** Summed over all nodes since they started. */
  get cpuSeconds(): number {
    return this.nodes.reduce((sum, node) => sum + node.usage().cpuSeconds, 0);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  get residentBytes(): number {
    return this.nodes.reduce((sum, node) => sum + node.usage().residentBytes, 0);
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  /** Starts a node again that has ended. */
  async revive(index: number): Promise<void> {
    this.nodes[index] = await startNode(index, this.#ports, this.#options);
  }

  settled(owners: number = this.nodes.length): Promise<void> {
    return untilSettled(this.nodes, owners, this.#options.copies);
  }
}

/** Resolves when, as every node sees it, so many nodes own the shards, each shard has its replicas, and nothing moves. */
export async function untilSettled(
  nodes: readonly PeerProcess[],
  owners: number,
  copies: number,
): Promise<void> {
  const endMs = performance.now() + settleDeadlineMs;
  const isSo = ({ shards, movements, frozen }: ClusterOverview): boolean =>
    !frozen &&
    movements.length === 0 &&
    new Set(shards.map(({ owner }) => owner)).size === owners &&
    shards.every(({ inSync }) => inSync.length === copies);
  // One node at a time, because each asks all the others.
  const isSoEverywhere = async (): Promise<boolean> => {
    for (const node of nodes) {
      const view = await viewOf(node);
      if (view === undefined || !isSo(view)) return false;
    }
    return true;
  };
  while (!(await isSoEverywhere())) {
    if (performance.now() > endMs)
      throw new Error(`the shards were not in place within ${settleDeadlineMs} ms`);
    await sleep(lookMs);
  }
}

export const nodeIdOf = (index: number): string => `node-${index + 1}`;

const configFileIn = (directory: string): string => join(directory, 'prometheus.yml');
const policyFileIn = (directory: string): string => join(directory, 'policy.yml');

export async function viewOf({ url }: PeerProcess): Promise<ClusterOverview | undefined> {
  const response = await fetch(`${url}/api/v1/cluster`);
  return ((await response.json()) as { readonly data?: ClusterOverview }).data;
}

function startNode(
  index: number,
  ports: readonly number[],
  {
    directory,
    nodes,
    copies,
    shards,
    zones,
    policy,
    flags: more = [],
    program = currentProgram,
  }: BenchClusterOptions,
): Promise<PeerProcess> {
  const addresses = ports.filter((_, at) => at % portsPerNode === 2).map((port) => `127.0.0.1:${port}`);
  const flags = [
    ...joinFlags(addresses, index, nodes),
    `--cluster.replication-factor=${copies}`,
    ...(shards === undefined ? [] : [`--cluster.shards=${shards}`]),
    ...(zones === undefined ? [] : [`--node.zone=zone-${index % zones}`]),
    ...(policy === undefined ? [] : [`--policy.file=${policyFileIn(directory)}`]),
    '--web.enable-lifecycle',
    ...more,
  ];
  const spec = { name: nodeIdOf(index), flags, program, omit: ['workers'] } as const;
  return startMeasured(new TestNode(spec, directory, ports.slice(index * portsPerNode)));
}
