/** The loads of `growth.ts` that have a fixed rate. Requests take the nodes in turn, as behind a load balancer. */
import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerProcess } from '../../../peers/process.ts';
import { serveSmallExporters } from '../../../workload/small_exporters.ts';
import { panelsOf, rulesOf } from '../scale_out_loads.ts';

type Nodes = readonly PeerProcess[];

interface RunningLoad {
  /** The prometheus.yml with the load, and without it. */
  readonly config: object;
  readonly restingConfig?: object;
  /** How long the end of the load causes work, if that is unusually long. */
  readonly settleMs?: number;
  drive?(nodes: Nodes, signal: AbortSignal): Promise<void>;
  /** Rejects unless the cluster has done the work. */
  verify(nodes: Nodes): Promise<void>;
  close?(): void;
}

export interface Load {
  readonly title: string;
  prepare(directory: string, share: number): Promise<RunningLoad>;
}

export const measuredMs: number = Number(process.env['TORCHRING_BENCH_MINUTES'] ?? 1) * 60_000;
export const warmUpMs: number = 2 * measuredMs;
const lateMaxMs = 1_000;

const global = { scrape_interval: '15s', evaluation_interval: '15s' };
/** The series of a removed target or rule get their staleness markers within two intervals. */
const markersMs = 30_000;

/** Starts requests at a fixed rate. None starts before the one `inFlightMax` earlier has ended. */
async function atRate(
  perSecond: number,
  inFlightMax: number,
  signal: AbortSignal,
  request: (index: number) => Promise<unknown>,
): Promise<void> {
  let dueMs = performance.now();
  const warmMs = dueMs + warmUpMs;
  const inFlight: Promise<unknown>[] = [];
  let lateMs = 0;
  for (let index = 0; !signal.aborted; index++) {
    await sleep(Math.max(0, dueMs - performance.now()));
    await inFlight[index % inFlightMax];
    lateMs = performance.now() - dueMs;
    // New nodes are slow. What they miss is not made up for, or it would add to the measured load.
    if (performance.now() < warmMs && lateMs > lateMaxMs / 10) dueMs += lateMs;
    dueMs += 1000 / perSecond;
    const started = request(index);
    started.catch(() => undefined);
    inFlight[index % inFlightMax] = started;
  }
  await Promise.all(inFlight);
  assert.ok(lateMs < lateMaxMs, `the cluster is saturated: the requests are ${Math.round(lateMs)} ms late`);
}

async function query(nodes: Nodes, index: number, path: string, params: Record<string, string>) {
  const response = await fetch(
    `${nodes[index % nodes.length]?.url}/api/v1/${path}?${new URLSearchParams(params)}`,
  );
  const text = await response.text();
  assert.ok(response.ok, text);
  return (JSON.parse(text) as { data: { result: { value?: [number, string] }[] } }).data.result;
}

async function assertValue(nodes: Nodes, expr: string, expected: number): Promise<void> {
  const [first] = await query(nodes, 0, 'query', { query: expr });
  assert.equal(Number(first?.value?.[1]), expected, expr);
}

/** Jobs of four targets. */
async function smallJobs(count: number) {
  const jobs = Array.from({ length: Math.round(count) }, (_, i) => `app-${i}`);
  const { addresses, close } = await serveSmallExporters(4 * jobs.length);
  const scrapeConfigs = jobs.map((job, i) => ({
    job_name: job,
    static_configs: [{ targets: addresses.slice(4 * i, 4 * i + 4) }],
  }));
  return {
    jobs,
    close,
    config: { global, scrape_configs: scrapeConfigs },
    verify: (nodes: Nodes) => assertValue(nodes, 'sum(up)', addresses.length),
  };
}

async function rules(directory: string, share: number): Promise<RunningLoad> {
  const { jobs, config, close } = await smallJobs(50 * share);
  const twenty = (job: string): object[] =>
    ['5m', '4m'].flatMap((range) => rulesOf(job, range).map((rule) => ({ ...rule, labels: { range } })));
  const file = join(directory, 'rules.yml');
  await writeFile(file, JSON.stringify({ groups: jobs.map((name) => ({ name, rules: twenty(name) })) }));
  return {
    config: { ...config, rule_files: [file] },
    restingConfig: config,
    settleMs: markersMs,
    verify: (nodes) => assertValue(nodes, 'count(last_over_time(job:gauge:avg[30s]))', 2 * jobs.length),
    close,
  };
}

async function graphs(_directory: string, share: number): Promise<RunningLoad> {
  const scraped = await smallJobs(50 * share);
  const panels = scraped.jobs.flatMap(panelsOf);
  const drive = (nodes: Nodes, signal: AbortSignal): Promise<void> =>
    atRate(40 * share, 40, signal, (index) => {
      const end = Math.floor(Date.now() / 15_000) * 15;
      const panel = panels[Math.floor(Math.random() * panels.length)] as string;
      return query(nodes, index, 'query_range', {
        query: panel,
        start: `${end - 3600}`,
        end: `${end}`,
        step: '15',
      });
    });
  return { ...scraped, restingConfig: scraped.config, drive };
}

async function targets(_directory: string, share: number): Promise<RunningLoad> {
  return { ...(await smallJobs(150 * share)), settleMs: markersMs };
}

/** Relabeling keeps one pod in a hundred, as when few pods ask to be scraped. */
async function discovery(directory: string, share: number): Promise<RunningLoad> {
  const count = 20_000 * share;
  const { addresses, close } = await serveSmallExporters(count);
  const file = join(directory, 'pods.json');
  const write = async (first: number): Promise<void> => {
    const pods = addresses.map((_, i) => ({
      targets: [addresses[(first + i) % count]],
      labels: { namespace: `team-${(first + i) % 100}`, pod: `pod-${first + i}` },
    }));
    await writeFile(`${file}.new`, JSON.stringify(pods));
    await rename(`${file}.new`, file);
  };
  await write(0);
  const job = {
    job_name: 'pods',
    file_sd_configs: [{ files: [file] }],
    relabel_configs: [{ source_labels: ['namespace'], regex: 'team-0', action: 'keep' }],
  };
  return {
    config: { global, scrape_configs: [job] },
    settleMs: markersMs,
    drive: (_, signal) => atRate(1 / 5, 1, signal, (index) => write(10 * index)),
    verify: (nodes) => assertValue(nodes, `sum(up) >= bool ${count / 100 - 1}`, 1),
    close,
  };
}

export const loads: Readonly<Record<string, Load>> = {
  rules: { title: '1,000 small rules', prepare: rules },
  graphs: { title: '40 graphs a second', prepare: graphs },
  targets: { title: '600 targets', prepare: targets },
  discovery: { title: '20,000 discovered pods', prepare: discovery },
};
