/** The programs' data directories with the cluster's history. They can be kept, and are then brought up to date for each run. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../src/lib/base/index.ts';
import { Labels, parseFloatText } from '../../../src/lib/model/index.ts';
import { progress } from '../../figure.ts';
import { send } from '../../peers/measure.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { clusterTargets, type Target } from './cluster.ts';
import { encodeLabels, historyBodies, Requests } from './history.ts';
import type { Query, RuleGroup } from './inputs.ts';
import { type Program, prometheus } from './programs.ts';
import { difference, instant, ruleQueries, sendAll } from './queries.ts';
import { intervalMs, tickOf } from './series.ts';

const nextTickFile = 'next-tick.json';
const hourTicks = 3_600_000 / intervalMs;
/** Longer than the programs take to notice that a flush or a compaction is due. */
const maintenanceMs = 62_000;
const idleMs = 5_000;
const idleCpuShare = 0.03;
const idleChecksMax = 120;
const attemptsMax = 8;

export interface Scenario {
  readonly scale: number;
  readonly churn: number;
  /** The length of the API servers' history. */
  readonly apiServerHours: number;
  readonly groups: readonly RuleGroup[];
  readonly dashboards: readonly Query[];
}

/** The hour of the last scrape before this one. */
const hourBefore = (tick: number): number => Math.floor((tick - 1) / hourTicks);

export const cpuSecondsOf = (processes: readonly PeerProcess[]): number =>
  processes.reduce((sum, one) => sum + one.usage().cpuSeconds, 0);

const readJson = <T>(file: string): T | undefined =>
  existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as T) : undefined;

export class Data {
  readonly targets: readonly Target[];
  readonly #root: string;
  readonly #scenario: Scenario;
  /** The end of the first load. Up to here all programs have the same samples, so results are compared at this time. */
  readonly #comparedMs: number;

  constructor(root: string, scenario: Scenario) {
    this.#root = root;
    this.#scenario = scenario;
    mkdirSync(root, { recursive: true });
    const file = join(root, 'time.json');
    this.#comparedMs = readJson<number>(file) ?? tickOf(Date.now()) * intervalMs - 1;
    writeFileSync(file, String(this.#comparedMs));
    this.targets = clusterTargets({ ...scenario, createdMs: this.#comparedMs - 10 * 86_400_000 });
  }

  has(program: Program): boolean {
    return existsSync(join(this.#directoryOf(program), nextTickFile));
  }

  /** Resolves with the directory of the stopped program, which has all scrapes until now. `settles` always waits for it to be idle. */
  async prepare(program: Program, settles = false): Promise<string> {
    const directory = this.#directoryOf(program);
    const file = join(directory, nextTickFile);
    const keptTick = readJson<number>(file);
    // A load that was interrupted starts over.
    rmSync(keptTick === undefined ? directory : file, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    const processes = await program.start(directory);
    const { url } = processes[0] as PeerProcess;
    try {
      if (keptTick === undefined) {
        await this.#load(url);
        if (program === prometheus) await this.#saveReference(url);
      }
      let fromTick = keptTick ?? tickOf(this.#comparedMs) + 1;
      let nextTick = await this.#catchUp(url, fromTick);
      // A flush of the head becomes due at a full hour, and must not fall into the measurement.
      for (let waits = settles; waits || hourBefore(fromTick) < hourBefore(nextTick); waits = false) {
        await untilIdle(processes);
        [fromTick, nextTick] = [nextTick, await this.#catchUp(url, nextTick)];
      }
      writeFileSync(file, String(nextTick));
    } finally {
      await Promise.all(processes.map((one) => one.stop()));
    }
    return directory;
  }

  /** Undefined if Prometheus has not been run on this data. */
  async compare(
    url: string,
  ): Promise<{ compared: number; nonEmpty: number; differences: string[] } | undefined> {
    const reference = readJson<(Query & { body: string })[]>(join(this.#root, 'reference.json'));
    if (reference === undefined) return undefined;
    const responses = await sendAll(url, reference, this.#comparedMs);
    return {
      compared: reference.length,
      nonEmpty: reference.filter(({ body }) => !body.includes('"result":[]')).length,
      differences: reference.flatMap(
        (one, i) => difference(one, this.#comparedMs, one.body, responses[i]?.body ?? '') ?? [],
      ),
    };
  }

  #directoryOf({ folder }: Program): string {
    return join(this.#root, folder);
  }

  /** Resolves with the first scrape that is still missing. */
  async #catchUp(url: string, fromTick: number): Promise<number> {
    const nowTick = tickOf(Date.now());
    await write(url, historyBodies(this.targets, fromTick, nowTick));
    return nowTick;
  }

  async #load(url: string): Promise<void> {
    const end = tickOf(this.#comparedMs) + 1;
    const apiServers = this.targets.filter(({ labels }) => labels.job === 'apiserver');
    await write(
      url,
      historyBodies(apiServers, end - this.#scenario.apiServerHours * hourTicks, end - hourTicks),
    );
    await write(url, historyBodies(this.targets, end - hourTicks, end));
    // One evaluation of the recording rules gives the queries that read them something to compare.
    const requests = new Requests();
    for (const { record, expr, labels } of this.#scenario.groups.flatMap(({ rules }) => rules)) {
      if (record === undefined) continue;
      for (const { metric, value } of await retried(() => instant(url, expr, this.#comparedMs))) {
        const series = Labels.fromRecord({ ...metric, ...labels, __name__: record });
        requests.add(encodeLabels(series), this.#comparedMs - 2 * intervalMs, 1, () =>
          parseFloatText(value?.[1] ?? ''),
        );
        if (requests.isFull) await write(url, requests.take());
      }
      await write(url, requests.take());
    }
  }

  async #saveReference(url: string): Promise<void> {
    const queries = [...ruleQueries(this.#scenario.groups), ...this.#scenario.dashboards];
    const responses = await retried(() => sendAll(url, queries, this.#comparedMs));
    const reference = queries.map((query, i) => ({ ...query, body: responses[i]?.body }));
    writeFileSync(join(this.#root, 'reference.json'), JSON.stringify(reference));
  }
}

/** The load is not measured, and a busy program may time out or close an idle connection. */
async function retried<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (attempt === attemptsMax) throw error;
      progress(`Retrying after: ${errorText(error)}`);
      await sleep(attempt * 1000);
    }
  }
}

async function write(url: string, bodies: Iterable<Uint8Array<ArrayBuffer>>): Promise<void> {
  const endpoint = `${url}/api/v1/write`;
  for (const body of bodies) await retried(() => send(endpoint, body));
}

async function untilIdle(processes: readonly PeerProcess[]): Promise<void> {
  await sleep(maintenanceMs);
  for (let check = 0; check < idleChecksMax; check++) {
    const before = cpuSecondsOf(processes);
    await sleep(idleMs);
    if (cpuSecondsOf(processes) - before < (processes.length * idleCpuShare * idleMs) / 1000) return;
  }
  throw new Error(
    `The program was still busy ${(idleChecksMax * idleMs) / 1000} s after loading the history`,
  );
}
