/**
 * A node, Prometheus and VictoriaMetrics with the same samples, for benchmarks that only read. No server caches results.
 * `TORCHRING_BENCH_DATA` names a directory in which the loaded data is kept for the next run.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import type { Scrape, ScrapedTarget, ScrapeSource } from '../workload/data_set.ts';
import { send } from './measure.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from './peer.ts';
import { type PeerProcess, startProcess } from './process.ts';

export interface History {
  readonly name: string;
  readonly rounds: number;
  readonly intervalMs: number;
  readonly source: (startMs: number) => ScrapeSource;
}

export interface Server {
  readonly name: string;
  readonly url: string;
  /** CPU time of all threads, to the microsecond. */
  cpuMs(): number;
}

/** Well inside of the hour by which samples may lag behind the newest. */
const requestSpanMs = 1_800_000;
const samplesPerRequest = 30_000;
const idleCheckMs = 500;
const idleCpuMs = 25;
const idleDeadlineMs = 90_000;
const extraFlags = new Map<Peer, readonly string[]>([
  [torchringNode, ['--query.cache-size=0']],
  [
    victoriaMetrics,
    ['-search.disableCache', '-search.latencyOffset=0s', '-search.maxUniqueTimeseries=2000000'],
  ],
]);

export class LoadedServers {
  /** The time after the last scrape. */
  endMs = 0;
  readonly #root: string;
  readonly #isKept: boolean;
  readonly #peers = [torchringNode, prometheus, victoriaMetrics].filter(({ program }) =>
    existsSync(resolve(peersDirectory, program)),
  );
  #running: PeerProcess[] = [];

  private constructor(root: string, isKept: boolean) {
    this.#root = root;
    this.#isKept = isKept;
  }

  /** Resolves when all servers have the history, which ends now, and are idle. */
  static async open(history: History): Promise<LoadedServers> {
    const kept = process.env['TORCHRING_BENCH_DATA'];
    const root = kept ? join(kept, history.name) : await mkdtemp(join(tmpdir(), 'torchring-bench-'));
    const loaded = new LoadedServers(root, Boolean(kept));
    try {
      await loaded.#open(history);
    } catch (error) {
      await loaded.close();
      throw error;
    }
    return loaded;
  }

  /** The node comes first. */
  get servers(): Server[] {
    return this.#running.map(({ url, pid }, i) => ({
      name: (this.#peers[i] as Peer).name,
      url,
      cpuMs: () => cpuMsOf(pid),
    }));
  }

  /** The servers lose their own caches and compiled code; the operating system keeps its page cache. */
  async restart(): Promise<void> {
    await this.#stop();
    await this.#start();
    await this.#untilIdle();
  }

  async close(): Promise<void> {
    await this.#stop();
    if (!this.#isKept) await rm(this.#root, { recursive: true, force: true });
  }

  async #open(history: History): Promise<void> {
    const endFile = join(this.#root, 'end');
    const isLoaded = existsSync(endFile);
    if (!isLoaded) await rm(this.#root, { recursive: true, force: true });
    await mkdir(this.#root, { recursive: true });
    await this.#start();
    this.endMs = isLoaded ? Number(await readFile(endFile, 'utf8')) : Math.floor(Date.now() / 1000) * 1000;
    if (!isLoaded) {
      await this.#load(history);
      await writeFile(endFile, String(this.endMs));
    }
    await this.#untilIdle();
  }

  async #load({ rounds, intervalMs, source }: History): Promise<void> {
    const set = source(this.endMs - rounds * intervalMs);
    const roundsAtOnce = Math.floor(requestSpanMs / intervalMs);
    const urls = this.#running.map(({ url }, i) => `${url}${(this.#peers[i] as Peer).writePath}`);
    for (let sent = 0; sent < rounds; sent += roundsAtOnce) {
      for (const body of bodiesOf(set, Math.min(roundsAtOnce, rounds - sent)))
        await Promise.all(urls.map((url) => send(url, body)));
    }
    const victoria = this.#running[this.#peers.indexOf(victoriaMetrics)];
    if (victoria !== undefined)
      await victoriaMetrics.settle(victoria.url, this.#directoryOf(victoriaMetrics), 1);
  }

  #directoryOf({ name }: Peer): string {
    return join(this.#root, name.replace(' ', '-'));
  }

  async #start(): Promise<void> {
    for (const peer of this.#peers) {
      const [port = 0] = await freePorts(1);
      const directory = this.#directoryOf(peer);
      const flags = [...(await peer.flags(directory, port)), ...(extraFlags.get(peer) ?? [])];
      const { program, readyPath } = peer;
      this.#running.push(
        await startProcess({ program, flags, port, readyPath, logFile: `${directory}.log` }),
      );
    }
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#running.splice(0).map((running) => running.stop()));
  }

  /** Compactions must not count as the cost of a query. */
  async #untilIdle(): Promise<void> {
    const endMs = performance.now() + idleDeadlineMs;
    const { servers } = this;
    while (performance.now() < endMs) {
      const before = servers.map((server) => server.cpuMs());
      await sleep(idleCheckMs);
      if (servers.every((server, i) => server.cpuMs() - (before[i] as number) < idleCpuMs)) return;
    }
    throw new Error(`the servers were still busy after ${idleDeadlineMs / 1000} s`);
  }
}

/** Requests with several scrapes of each of their targets, which load much faster than single scrapes. */
export function* bodiesOf(set: ScrapeSource, rounds: number): Generator<Uint8Array<ArrayBuffer>> {
  const byTarget = new Map<ScrapedTarget, Scrape[]>();
  for (let round = 0; round < rounds; round++) {
    for (const scrape of set.round()) {
      const scrapes = byTarget.get(scrape.target) ?? [];
      scrapes.push({ ...scrape, values: scrape.values.slice() });
      byTarget.set(scrape.target, scrapes);
    }
  }
  let held: Scrape[][] = [];
  let samples = 0;
  for (const [target, scrapes] of byTarget) {
    held.push(scrapes);
    samples += target.series.length * rounds;
    if (samples < samplesPerRequest) continue;
    yield bodyOf(held, samples);
    held = [];
    samples = 0;
  }
  if (samples > 0) yield bodyOf(held, samples);
}

function bodyOf(targets: readonly (readonly Scrape[])[], samples: number): Uint8Array<ArrayBuffer> {
  const series = targets.flatMap((scrapes) => scrapes[0]?.target.series ?? []);
  const refs = new Uint32Array(samples);
  const timestamps = new Float64Array(samples);
  const values = new Float64Array(samples);
  let at = 0;
  let firstRef = 0;
  for (const scrapes of targets) {
    for (const scrape of scrapes) {
      values.set(scrape.values, at);
      timestamps.fill(scrape.timeMs, at, at + scrape.values.length);
      for (let i = 0; i < scrape.values.length; i++) refs[at++] = firstRef + i;
    }
    firstRef += scrapes[0]?.values.length ?? 0;
  }
  return encodeRemoteWrite({ series, refs, timestamps, values });
}

/** /proc/PID/stat counts in ticks of 10 ms, which is more than a small request takes. */
export function cpuMsOf(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      nanoseconds += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
    } catch {
      // The thread has ended.
    }
  }
  return nanoseconds / 1e6;
}
