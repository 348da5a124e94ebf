/**
 * `torchring cluster split` on one node that scrapes a million series every 15 s, takes ten remote writes a second, and has
 * 3 GB of blocks. TORCHRING_BENCH_SERIES scales the series and the blocks; TORCHRING_CLUSTER_SHARDS is the count before.
 */
import { execFile } from 'node:child_process';
import { globSync, statSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { until } from '../../src/lib/base/testing/until.ts';
import { query } from '../../test/harness/api.ts';
import { currentProgram } from '../../test/harness/node.ts';
import { type Series, samplesSince, write } from '../../test/stress/replication/client.ts';
import { Ledger } from '../../test/stress/replication/ledger.ts';
import type { Figure } from '../figure.ts';
import { configurationFor, startTargets } from '../node/support/served_targets.ts';
import { writeHistory } from '../tsdb/support/random_history.ts';
import { BenchCluster, nodeIdOf } from './support/bench_cluster.ts';

const series = Number(process.env['TORCHRING_BENCH_SERIES'] ?? 1_000_000);
const seriesPerTarget = 1_000;
const targets = Math.ceil(series / seriesPerTarget);
const intervalSeconds = 15;
const dayMs = 86_400_000;
/** One finished day of random floats, which compaction has no other reason to rewrite. */
const history = { series: Math.ceil(series * 0.075), endMs: (Math.floor(Date.now() / dayMs) - 1) * dayMs };

async function numberAt(url: string, expr: string, atSeconds?: number): Promise<number> {
  const { data, warnings, error } = await query(url, expr, atSeconds);
  if (error !== undefined || warnings !== undefined) throw new Error(`${expr}: ${error ?? warnings}`);
  return Number(data.result[0]?.value[1] ?? 0);
}

/** Adds the present block files to `seen`, hard links once, and returns the size of all that it has. */
function blockBytes(data: string, seen: Map<string, number>): number {
  for (const file of globSync(`${data}/store-*/blocks/*/*.block`)) {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats !== undefined) seen.set(`${stats.ino}/${stats.mtimeMs}`, stats.size);
  }
  return [...seen.values()].reduce((sum, size) => sum + size, 0);
}

/** Resolves with the slowest write in seconds. Rejects if one fails, or an acknowledged sample is missing. */
async function writeUntil(url: string, signal: AbortSignal): Promise<number> {
  const [ledger, startMs] = [new Ledger(), Date.now()];
  let slowestMs = 0;
  for (let turn = 0; !signal.aborted; turn++) {
    const { batch, acknowledge } = ledger.next(`sender-${turn % 80}`, Date.now());
    const beganMs = performance.now();
    const status = await write(url, batch);
    if (status !== 204) throw new Error(`a write failed with ${status}`);
    acknowledge(url);
    slowestMs = Math.max(slowestMs, performance.now() - beganMs);
    await sleep(100);
  }
  const result = await samplesSince(url, 'ledger', startMs);
  const [fault] = typeof result === 'string' ? [result] : ledger.faults(result, ledger.expected(undefined));
  if (fault !== undefined) throw new Error(fault);
  return slowestMs / 1000;
}

async function missedScrapes(url: string, fromMs: number): Promise<number> {
  const scrapedAgain = `count(timestamp(up) > ${Date.now() / 1000})`;
  await untilAllTargets(url, scrapedAgain);
  const { data } = await query(url, `up[${Date.now() - fromMs + 2_000 * intervalSeconds}ms]`);
  let missed = 0;
  for (const { values } of data.result as unknown as Series[]) {
    const seconds = (values.at(-1)?.[0] ?? 0) - (values[0]?.[0] ?? 0);
    missed += Math.round(seconds / intervalSeconds) + 1 - values.filter(([, up]) => up === '1').length;
  }
  return missed;
}

function untilAllTargets(url: string, expr: string): Promise<true> {
  const look = async (): Promise<true | undefined> => (await numberAt(url, expr)) === targets || undefined;
  return until(expr, look, { withinMs: 300_000, intervalMs: 2_000 });
}

async function measure(cluster: BenchCluster, data: string): Promise<Figure[]> {
  const url = cluster.nodes[0]?.url ?? '';
  await untilAllTargets(url, `count(sum_over_time(up[${4 * intervalSeconds}s]) >= 3)`);
  const oldSamples = () =>
    numberAt(url, 'sum(count_over_time(metric_0{job="app"}[2d]))', history.endMs / 1000);
  const [files, done] = [new Map<string, number>(), new AbortController()];
  const before = { samples: await oldSamples(), bytes: blockBytes(data, files), cpu: cluster.cpuSeconds };
  const [beganMs, watch] = [Date.now(), setInterval(() => blockBytes(data, files), 1_000).unref()];
  const words = [currentProgram, 'cluster', 'split', '--yes', `--url=${url}`];
  const [slowest] = await Promise.all([
    writeUntil(url, done.signal),
    promisify(execFile)(process.execPath, words).finally(() => done.abort()),
  ]);
  clearInterval(watch);
  const figures = [
    { figure: 'blocks before the split', value: before.bytes / 1e6, unit: 'MB' },
    { figure: 'the command takes', value: (Date.now() - beganMs) / 1000, unit: 's' },
    { figure: 'CPU meanwhile, with scrapes', value: cluster.cpuSeconds - before.cpu, unit: 's' },
    { figure: 'slowest write', value: slowest, unit: 's' },
    {
      figure: 'block bytes written per stored byte',
      value: blockBytes(data, files) / before.bytes - 1,
      unit: 'x',
    },
    { figure: 'missed scrapes', value: await missedScrapes(url, beganMs), unit: 'scrapes' },
  ];
  const samples = await oldSamples();
  if (samples === 0 || samples !== before.samples)
    throw new Error(`${samples} of ${before.samples} old samples`);
  return figures;
}

export default async function* split(): AsyncGenerator<Figure> {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-split-'));
  const data = join(directory, nodeIdOf(0));
  const served = await startTargets(targets, seriesPerTarget);
  let cluster: BenchCluster | undefined;
  try {
    cluster = await BenchCluster.start({ directory, nodes: 1, copies: 1 });
    await cluster.stop();
    await writeHistory(data, history.series, history.endMs - dayMs, history.endMs);
    await cluster.revive(0);
    await cluster.configure(configurationFor(targets, served.port, `${intervalSeconds}s`));
    yield* await measure(cluster, data);
  } finally {
    served.child.kill();
    await cluster?.stop();
    await rm(directory, { recursive: true, force: true });
  }
}
