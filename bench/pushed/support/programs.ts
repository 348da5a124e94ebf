/** The programs that a pushed load is sent to. Each runs alone, from an empty directory and without a result cache. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, peersDirectory } from '../../../src/lib/base/testing/peer.ts';
import { Server } from '../../../test/harness/child.ts';
import type { TestNode } from '../../../test/harness/node.ts';
import { TestNodes } from '../../../test/harness/nodes.ts';
import type { Figure } from '../../figure.ts';
import { type Peer, prometheus, victoriaMetrics } from '../../peers/peer.ts';
import { cpuMsOf, singleNode, usageOf } from '../../peers/process.ts';

export type ProgramName = 'Prometheus' | 'VictoriaMetrics' | '1 node' | '3 nodes';

const peers: Partial<Record<ProgramName, Peer>> = {
  Prometheus: prometheus,
  VictoriaMetrics: victoriaMetrics,
};
const usualFlags: Record<ProgramName, readonly string[]> = {
  Prometheus: ['--enable-feature=native-histograms'],
  VictoriaMetrics: ['-search.disableCache', '-search.latencyOffset=0s'],
  '1 node': ['--query.cache-size=0'],
  '3 nodes': ['--query.cache-size=0'],
};
export const deadlineMs = 600_000;
const idle = { checkMs: 500, cpuMs: 40, deadlineMs: 90_000 } as const;

export class Program {
  readonly name: ProgramName;
  readonly servers: Server[] = [];
  /** Only of a cluster. */
  readonly members: TestNode[] = [];
  readonly #nodes = new TestNodes();

  private constructor(name: ProgramName) {
    this.name = name;
  }

  /** Starts each of the programs that is installed and that `TORCHRING_BENCH_ONLY` allows, and ends it before the next. */
  static async *each(
    names: readonly ProgramName[],
    flagsOf: (name: ProgramName) => readonly string[] = () => [],
    config: object = {},
  ): AsyncGenerator<Program> {
    const only = process.env['TORCHRING_BENCH_ONLY']?.split(',') ?? names;
    for (const name of names) {
      const peer = peers[name];
      if (!only.includes(name) || (peer && !existsSync(resolve(peersDirectory, peer.program)))) continue;
      const program = new Program(name);
      try {
        await program.#create([...usualFlags[name], ...flagsOf(name)], config);
        await program.start();
        await program.untilIdle();
        yield program;
      } finally {
        await Promise.all(program.servers.map((server) => server.kill()));
        await program.#nodes.close();
      }
    }
  }

  get url(): string {
    return (this.servers[0] as Server).url;
  }

  /** Only a program with a single process has this directory. */
  get dataDirectory(): string {
    return join(this.#nodes.directory, 'data');
  }

  cpuMs(): number {
    return this.servers.reduce((sum, { pid }) => sum + cpuMsOf(pid), 0);
  }

  megabytes(kind: 'residentBytes' | 'peakBytes'): number {
    return this.servers.reduce((sum, { pid }) => sum + usageOf(pid)[kind], 0) / 1e6;
  }

  /** The CPU seconds of `work`, and of what the program goes on to do until it is idle. */
  async cpuSecondsOf(work: () => Promise<void>): Promise<number> {
    const beforeMs = this.cpuMs();
    await work();
    await this.untilIdle();
    return (this.cpuMs() - beforeMs) / 1000;
  }

  async untilIdle(): Promise<void> {
    for (const endMs = performance.now() + idle.deadlineMs; performance.now() < endMs;) {
      const beforeMs = this.cpuMs();
      await sleep(idle.checkMs);
      if (this.cpuMs() - beforeMs < idle.cpuMs * this.servers.length) return;
    }
    throw new Error(`${this.name} was still busy after ${idle.deadlineMs / 1000} s`);
  }

  async start(): Promise<void> {
    for (const server of this.servers) server.start();
    await Promise.all(this.servers.map((server) => server.ready(deadlineMs, 20)));
    await this.members[0]?.replicated(this.members.length);
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop(deadlineMs)));
  }

  async #create(flags: readonly string[], config: object): Promise<void> {
    const peer = peers[this.name];
    this.#nodes.file('prometheus.yml', JSON.stringify(config));
    if (peer !== undefined) {
      const [port = 0] = await freePorts(1);
      const words = [...(await peer.flags(this.dataDirectory, port)), ...flags];
      // Replaces the empty configuration that `flags` has written for Prometheus.
      this.#nodes.file('data.yml', JSON.stringify(config));
      const options = { executable: resolve(peersDirectory, peer.program), readyPath: peer.readyPath };
      this.servers.push(
        new Server(peer.name, words, `${this.dataDirectory}.log`, `127.0.0.1:${port}`, options),
      );
    } else if (this.name === '1 node') {
      this.servers.push(await singleNode(this.#nodes.directory, { name: 'data', flags }));
    } else {
      this.members.push(...(await this.#nodes.addCluster(3, () => ({ flags, omit: ['workers'] }))));
      this.servers.push(...this.members);
    }
  }
}

/** Sets each program's figures and results beside those of the first program that had them. */
export class Comparison {
  readonly #figures = new Map<string, { peer: string; peerValue: number }>();
  readonly #results = new Map<string, { name: string; result: unknown }>();

  figure({ name }: Program, what: string, value: number, unit: string): Figure {
    const first = this.#figures.get(what);
    if (first === undefined) this.#figures.set(what, { peer: name, peerValue: value });
    return { figure: `${name}: ${what}`, value, unit, ...first };
  }

  /** Throws if `differenceOf` finds one. */
  check<T>(
    { name }: Program,
    what: string,
    result: T,
    differenceOf: (a: T, b: T) => string | undefined,
  ): void {
    const first = this.#results.get(what) ?? { name, result };
    this.#results.set(what, first);
    const difference = differenceOf(result, first.result as T);
    if (difference !== undefined)
      throw new Error(`${what}: ${name} differs from ${first.name}: ${difference}`);
  }
}
