/** Servers that run beside each other for one scenario: the peers that are installed, and Torchring clusters of any size. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { BenchCluster } from '../cluster/support/bench_cluster.ts';
import type { Peer } from './peer.ts';
import { type PeerProcess, startProcess } from './process.ts';

export interface Server {
  readonly name: string;
  /** One for each process. */
  readonly urls: readonly string[];
  readonly processes: readonly PeerProcess[];
  readonly writePath: string;
  /** Summed over all its processes since they started. */
  readonly cpuSeconds: () => number;
  readonly residentBytes: () => number;
}

export class SideBySide {
  readonly directory: string;
  readonly #running: { stop(): Promise<void> }[] = [];

  private constructor(directory: string) {
    this.directory = directory;
  }

  static async open(): Promise<SideBySide> {
    return new SideBySide(await mkdtemp(join(tmpdir(), 'torchring-bench-everyday-')));
  }

  /** `config` is a prometheus.yml, for Prometheus. Undefined if the peer is not installed or not chosen. */
  async peer(peer: Peer, config?: string, more: readonly string[] = []): Promise<Server | undefined> {
    const { name, program, readyPath, writePath } = peer;
    if (!isChosen(name) || peersDirectory === '' || !existsSync(join(peersDirectory, program)))
      return undefined;
    const directory = join(this.directory, program);
    const [port = 0] = await freePorts(1);
    const flags = [...(await peer.flags(directory, port)), ...more];
    if (config !== undefined) await writeFile(`${directory}.yml`, config);
    const running = await startProcess({ program, flags, port, readyPath, logFile: `${directory}.log` });
    this.#running.push({ stop: () => running.kill() });
    return serverOf(name, [running], writePath);
  }

  /** With default settings, so two replicas from two nodes on. Undefined if it is not chosen. */
  async cluster(nodes: number, config?: string): Promise<Server | undefined> {
    const name = nodes === 1 ? '1 node' : `${nodes} nodes`;
    if (!isChosen(name)) return undefined;
    const directory = join(this.directory, `torchring-${nodes}`);
    const cluster = await BenchCluster.start({ directory, nodes, copies: Math.min(2, nodes) });
    this.#running.push(cluster);
    if (config !== undefined) await cluster.configure(config);
    return serverOf(name, cluster.nodes, '/api/v1/write');
  }

  async close(): Promise<void> {
    await Promise.all(this.#running.map((running) => running.stop()));
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** TORCHRING_BENCH_ONLY names the servers to run, separated by commas. */
export const isChosen = (name: string): boolean =>
  process.env['TORCHRING_BENCH_ONLY']?.split(',').includes(name) ?? true;

/** TORCHRING_BENCH_ROWS names the parts of a benchmark to run, likewise. */
export const hasRow = (row: string): boolean =>
  process.env['TORCHRING_BENCH_ROWS']?.split(',').includes(row) ?? true;

function serverOf(name: string, processes: readonly PeerProcess[], writePath: string): Server {
  return {
    name,
    urls: processes.map(({ url }) => url),
    processes,
    writePath,
    cpuSeconds: () => processes.reduce((sum, one) => sum + one.usage().cpuSeconds, 0),
    residentBytes: () => processes.reduce((sum, one) => sum + one.usage().residentBytes, 0),
  };
}

/** The sum of a metric's series over all processes of a server. */
export async function ownMetric({ urls }: Pick<Server, 'urls'>, name: string): Promise<number> {
  let sum = 0;
  for (const url of urls) {
    const text = await (await fetch(`${url}/metrics`)).text();
    for (const [, value] of text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm')))
      sum += Number(value);
  }
  return sum;
}

/** Rule evaluations that have neither failed nor been held. */
export async function ruleEvaluations(server: Pick<Server, 'urls'>): Promise<number> {
  const [all = 0, ...others] = await Promise.all(
    [
      'prometheus_rule_evaluations_total',
      'prometheus_rule_evaluation_failures_total',
      'torchring_rule_evaluations_held_total',
    ].map((name) => ownMetric(server, name)),
  );
  return others.reduce((left, count) => left - count, all);
}
