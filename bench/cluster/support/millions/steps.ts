/** The steps of `cluster/millions`, in their order. bench/README.md describes them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../../src/lib/base/index.ts';
import type { Server } from '../../../../test/harness/child.ts';
import { TestNode } from '../../../../test/harness/node.ts';
import { type Figure, progress } from '../../../figure.ts';
import { numberIn } from '../../../peers/variables.ts';
import type { Fleet, Job } from './fleet.ts';
import { loadHistory } from './history.ts';
import { dashboardQueries, type Query, requestRate } from './queries.ts';
import type { System } from './systems.ts';
import type { Watch } from './watch.ts';

const waitMsMax = 20 * 60_000;
/** Each system has filled the caches of its scrapes after this many more. */
const settlingScrapes = 2;
const lookMs = 500;
const progressMs = 30_000;
/** After the start, or after a node has caught up, the status may take this long to say so. */
const cleanStatusMs = 30_000;

export interface Run {
  readonly fleet: Fleet;
  readonly system: System;
  readonly watch: Watch;
  /** The job of each notification, whether firing or resolved. */
  readonly pages: readonly string[];
  historyEndMs?: number;
  scrapedFromMs?: number;
  killedMs?: number;
}

export interface Step {
  /** The system starts, or a node is down or catching up, so problems in the status and missed scrapes fail nothing. */
  readonly isUnsettled?: true;
  run(run: Run): AsyncIterable<Figure>;
}

export const entryOf = ({ system }: Run): Server => system.servers[0] as Server;
/** In a cluster, this is not the node that serves the benchmark's requests. */
const victimOf = ({ system }: Run): Server => system.servers.at(-1) as Server;
const isCluster = ({ system }: Run): boolean => system.spare !== undefined;

/** Resolves with the seconds that it took. */
async function waitFor(
  { watch }: Run,
  what: string,
  holds: () => boolean | Promise<boolean>,
): Promise<number> {
  const beganMs = performance.now();
  for (let reportedMs = 0; !(await holds()); await sleep(lookMs)) {
    const waitedMs = performance.now() - beganMs;
    if (watch.overLimit !== undefined) throw new Error(`${watch.overLimit} passed its memory limit`);
    if (waitedMs > waitMsMax) throw new Error(`Timed out waiting until ${what}`);
    if (waitedMs - reportedMs < progressMs) continue;
    reportedMs = waitedMs;
    progress(`waiting until ${what}; ${(watch.sample().bytes / 1e9).toFixed(1)} GB are in use`);
  }
  return (performance.now() - beganMs) / 1000;
}

export const scrapedSince = (run: Run, sinceMs: number): Promise<number> =>
  waitFor(run, 'every pod is scraped', () =>
    run.fleet.pods.every(({ scrapesMs }) => (scrapesMs.at(-1) ?? 0) > sinceMs),
  );

async function isInSync({ system: { servers } }: Run): Promise<boolean> {
  for (const server of servers) {
    const path = server instanceof TestNode ? '/-/in-sync' : '/-/ready';
    const response = await server.get(path).catch(() => undefined);
    await response?.arrayBuffer();
    if (response?.ok !== true) return false;
    if (!(server instanceof TestNode)) continue;
    const { shards, movements } = await server.view();
    const owners = new Set(shards.map(({ owner }) => owner));
    if (movements.length > 0 || owners.size < servers.length) return false;
  }
  return true;
}

export const inSync = (run: Run): Promise<number> =>
  waitFor(run, 'all servers are ready and in sync', () => isInSync(run));

/** Ends an unsettled step. A problem that is still there fails the next step. */
async function statusClears(run: Run): Promise<void> {
  const endMs = performance.now() + cleanStatusMs;
  const isOver = async (): Promise<boolean> =>
    performance.now() > endMs || (await run.watch.status()).length === 0;
  await waitFor(run, 'the status is clean', isOver);
}

async function* catchUp(run: Run): AsyncGenerator<Figure> {
  yield { figure: isCluster(run) ? 'in sync after' : 'ready after', value: await inSync(run), unit: 's' };
  await statusClears(run);
}

async function* measured(run: Run, name: string, query: Query, endMs: number): AsyncGenerator<Figure> {
  const [beganMs, before] = [performance.now(), run.watch.sample()];
  const failure = await query(entryOf(run).url, run.fleet, endMs).then(() => undefined, errorText);
  if (failure !== undefined) return yield { figure: `${name}, failed`, value: 1, unit: failure, max: 0 };
  yield { figure: `${name}, time`, value: (performance.now() - beganMs) / 1000, unit: 's' };
  yield { figure: `${name}, CPU`, value: run.watch.sample().cpuSeconds - before.cpuSeconds, unit: 's' };
}

/** Breaks one more job, for the rest of the run. */
function breakJob({ fleet }: Run): string {
  const job = fleet.pods.find(({ job }) => !job.isBroken)?.job as Job;
  job.isBroken = true;
  return job.workload.name;
}

const paged = (run: Run, job: string): Promise<number> =>
  waitFor(run, `${job} pages`, () => run.pages.includes(job));

/** VictoriaMetrics has no head. */
async function hasFlushed({ system, historyEndMs = 0 }: Run): Promise<boolean> {
  for (const server of system.servers.filter(({ name }) => name !== 'victoria-metrics')) {
    const oldestMs = 1000 * (await server.metric('prometheus_tsdb_head_min_time_seconds'));
    // The last hour of the history stays in the head.
    if (!(oldestMs >= historyEndMs - 3_600_000)) return false;
  }
  return true;
}

export const steps: Readonly<Record<string, Step>> = {
  history: {
    isUnsettled: true,
    async *run(run) {
      run.historyEndMs = await loadHistory(
        run.fleet,
        run.system.servers.map(({ url }) => url),
      );
      await statusClears(run);
      yield { figure: 'memory', value: run.watch.sample().bytes / 1e9, unit: 'GB' };
    },
  },
  start: {
    isUnsettled: true,
    async *run(run) {
      run.scrapedFromMs = Date.now();
      run.fleet.publish();
      yield { figure: 'every pod scraped after', value: await scrapedSince(run, 0), unit: 's' };
      // The second scrape of a target fills its caches. With a history, that belongs to the flush.
      if (run.historyEndMs === undefined) await scrapedSince(run, Date.now());
      await statusClears(run);
      const isHeld = run.watch.problems.has('worker_unavailable');
      if (isCluster(run))
        yield { figure: 'a worker was unavailable', value: Number(isHeld), unit: '', max: 0 };
    },
  },
  flush: {
    async *run(run) {
      await waitFor(run, 'the head is flushed', () => hasFlushed(run));
      yield {
        figure: 'done after the first scrape',
        value: (Date.now() - (run.scrapedFromMs ?? 0)) / 1000,
        unit: 's',
      };
      await scrapedSince(run, Date.now());
    },
  },
  steady: {
    async *run({ watch, fleet }) {
      await sleep(settlingScrapes * fleet.intervalMs);
      const [before, scrapes] = [
        watch.sample(),
        Math.ceil((1000 * numberIn('SECONDS', 300, 1)) / fleet.intervalMs),
      ];
      await sleep(scrapes * fleet.intervalMs);
      const { cpuSeconds, bytes } = watch.sample();
      yield {
        figure: 'CPU a minute',
        value: ((cpuSeconds - before.cpuSeconds) * 60_000) / (scrapes * fleet.intervalMs),
        unit: 's',
      };
      yield { figure: 'memory', value: bytes / 1e9, unit: 'GB' };
    },
  },
  rollout: {
    async *run(run) {
      run.fleet.rollOut(0);
      yield { figure: 'every new pod scraped after', value: await scrapedSince(run, 0), unit: 's' };
    },
  },
  dashboards: {
    async *run(run) {
      for (const [name, query] of Object.entries(dashboardQueries))
        yield* measured(run, name, query, run.historyEndMs ?? Date.now());
    },
  },
  incident: {
    async *run(run) {
      yield { figure: 'paged after', value: await paged(run, breakJob(run)), unit: 's' };
    },
  },
  kill: {
    isUnsettled: true,
    async *run(run) {
      await victimOf(run).kill();
      run.killedMs = Date.now();
      if (!isCluster(run)) return;
      const [pagedSeconds] = await Promise.all([paged(run, breakJob(run)), scrapedSince(run, run.killedMs)]);
      yield { figure: 'a second incident paged after', value: pagedSeconds, unit: 's' };
      yield* measured(run, 'rate of a tenth of the series', requestRate, Date.now());
    },
  },
  return: {
    isUnsettled: true,
    async *run(run) {
      victimOf(run).start();
      yield* catchUp(run);
    },
  },
  'new-node': {
    isUnsettled: true,
    async *run(run) {
      const { spare, servers } = run.system;
      assert(spare !== undefined, 'only a cluster has this step');
      spare.start();
      servers.push(spare);
      yield* catchUp(run);
    },
  },
  end: {
    async *run(run) {
      await scrapedSince(run, Date.now());
      yield { figure: 'memory', value: run.watch.sample().bytes / 1e9, unit: 'GB' };
    },
  },
};
