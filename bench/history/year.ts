/**
 * A year of 500 counters on 100 instances, and as many on pods that live one day, with a sample every five minutes. Each program
 * gets the same blocks and is measured alone, once its compaction is at rest. None caches results. Each request is first sent to
 * a newly started process, whose files are in the page cache; "again" is the median of three more.
 *
 * TORCHRING_BENCH_SERIES and TORCHRING_BENCH_DAYS change the size. TORCHRING_BENCH_ONLY chooses among `Torchring node`,
 * `Prometheus` and `VictoriaMetrics`, and TORCHRING_BENCH_ROWS among `queries`, `limit` and `copy`. TORCHRING_BENCH_DATA names
 * a directory that keeps the blocks and each program's data for the next run.
 */
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { untilSettled } from '../cluster/support/bench_cluster.ts';
import type { Figure } from '../figure.ts';
import { startPeer, whileRunning } from '../peers/alone.ts';
import { cpuMsOf } from '../peers/loaded.ts';
import { victoriaMetrics } from '../peers/peer.ts';
import { bytesBelow, type PeerProcess } from '../peers/process.ts';
import { hasRow, isChosen, ownMetric } from '../peers/side_by_side.ts';
import { type TimedRequest, type Timing, timeOnce } from '../peers/timed_requests.ts';
import { median } from '../tsdb/support/goal.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { dayMs, type History, meanRate, seriesPerInstance, writeBlocks } from './support/blocks.ts';
import { type Program, programs, torchring } from './support/programs.ts';

/** A program with the history in its directory. */
interface Loaded {
  readonly program: Program;
  readonly history: History;
  readonly directory: string;
  start(flags?: readonly string[], directory?: string): Promise<PeerProcess>;
}

const repeats = 3;
const idleCheckMs = 500;
const idleCpuMs = 25;
const idleChecksMax = 240;
const labelValues = 'label values without a range';

export default async function* year(): AsyncGenerator<Figure> {
  const { TORCHRING_BENCH_DAYS: daysText = '365', TORCHRING_BENCH_DATA: kept } = process.env;
  const [days, instances] = [Number(daysText), Math.ceil(chosenSeries(500) / seriesPerInstance)];
  const root = kept
    ? join(kept, `history-${instances * seriesPerInstance}-${days}`)
    : await mkdtemp(join(tmpdir(), 'torchring-bench-history-'));
  try {
    const blocks = join(root, 'blocks');
    await unlessKept(blocks, async () => {
      const endMs = (Math.floor(Date.now() / dayMs) - 1) * dayMs;
      const history: History = { instances, startMs: endMs - days * dayMs, endMs };
      writeBlocks(blocks, history);
      await writeFile(`${blocks}.json`, JSON.stringify(history));
    });
    const history: History = JSON.parse(await readFile(`${blocks}.json`, 'utf8'));
    for (const program of programs) {
      const { peer } = program;
      if (!isChosen(peer.name) || !existsSync(resolve(peersDirectory, peer.program))) continue;
      const directory = join(root, peer.name.replace(' ', '-'));
      const flags = program.flags(Math.max(days, 365) + 35);
      const start: Loaded['start'] = (more = [], path = directory) =>
        startPeer(peer, path, [...flags, ...more]);
      await unlessKept(directory, () => program.load(blocks, directory, start));
      for await (const row of measure({ program, history, directory, start }))
        yield { ...row, figure: `${peer.name}: ${row.figure}` };
    }
  } finally {
    if (!kept) await rm(root, { recursive: true, force: true });
  }
}

async function unlessKept(directory: string, fill: () => Promise<void>): Promise<void> {
  const marker = `${directory}.complete`;
  if (existsSync(directory) && existsSync(marker)) return;
  for (const path of [marker, directory]) await rm(path, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  await fill();
  await writeFile(marker, '');
}

async function* measure(loaded: Loaded): AsyncGenerator<Figure> {
  const { program, directory, start } = loaded;
  // VictoriaMetrics keeps caches on disk.
  const bytes = await bytesBelow(directory, (file) => !file.startsWith(join(directory, 'cache')));
  yield { figure: 'disk', value: bytes / 1e6, unit: 'MB' };
  yield* await whileRunning(start, async (running) => {
    await untilIdle(running);
    const rows = [
      { figure: 'start, until ready', value: running.readyMs / 1000, unit: 's' },
      { figure: 'start, CPU until idle', value: running.usage().cpuSeconds, unit: 's' },
      { figure: 'idle memory', value: running.usage().residentBytes / 1e6, unit: 'MB' },
    ];
    if (program.peer === victoriaMetrics) return rows;
    const value = await ownMetric({ urls: [running.url] }, 'prometheus_tsdb_blocks_loaded');
    return [{ figure: 'blocks', value, unit: 'blocks' }, ...rows];
  });
  if (hasRow('queries')) yield* await queries(loaded);
  if (program !== torchring) return;
  if (hasRow('limit')) yield* (await queries(loaded, ['--memory.limit=1GB'])).slice(-1);
  if (hasRow('copy')) yield* await copy(loaded);
}

function requestsOf({ instances, startMs, endMs }: History): Record<string, TimedRequest> {
  // At noon, so that each step's hour lies within the life of the pods.
  const daily = (query: string): TimedRequest => ({
    path: 'query_range',
    parameters: { query, start: (startMs + dayMs / 2) / 1000, end: endMs / 1000, step: dayMs / 1000 },
    results: 1,
  });
  return {
    'sum(rate)': daily('sum(rate(requests_total[1h]))'),
    'sum(rate) of pods': daily('sum(rate(pod_requests_total[1h]))'),
    'one series without job': daily('requests_total{instance="host-0",path="/0"}'),
    [labelValues]: {
      path: 'label/instance/values',
      results: instances * (1 + (endMs - startMs) / dayMs),
    },
  };
}

/** The last figure is the peak memory. */
async function queries(
  { program, history, start }: Loaded,
  flags: readonly string[] = [],
): Promise<Figure[]> {
  const rows: Figure[] = [];
  let peakBytes = 0;
  for (const [what, request] of Object.entries(requestsOf(history))) {
    // Without a range, VictoriaMetrics looks only at the last day.
    if (what === labelValues && program.peer === victoriaMetrics) continue;
    await whileRunning(
      () => start(flags),
      async (running) => {
        await untilIdle(running);
        const server = { name: program.peer.name, url: running.url, cpuMs: () => cpuMsOf(running.pid) };
        const timings: Timing[] = [];
        for (let run = 0; run <= repeats; run++) timings.push(...(await timeOnce([server], request)));
        const [first = 0, ...again] = timings.map(({ cpuMs }) => Math.round(cpuMs));
        rows.push({ figure: `${what}, first`, value: first, unit: 'CPU ms' });
        rows.push({ figure: `${what}, again`, value: median(again), unit: 'CPU ms' });
        peakBytes = Math.max(peakBytes, running.usage().peakBytes);
        if (what.startsWith('sum')) await checkRates(running, request, history);
      },
    );
  }
  return [...rows, { figure: ['peak memory', ...flags].join(' with '), value: peakBytes / 1e6, unit: 'MB' }];
}

/** No program may be fast by leaving out days or series. */
async function checkRates({ url }: PeerProcess, request: TimedRequest, history: History): Promise<void> {
  const parameters = Object.entries(request.parameters ?? {}).map(([name, value]) => [name, `${value}`]);
  const response = await fetch(
    `${url}/api/v1/${request.path}?${new URLSearchParams(Object.fromEntries(parameters))}`,
  );
  const points: [number, string][] = JSON.parse(await response.text()).data.result[0].values;
  const series = history.instances * seriesPerInstance;
  const tolerance = 1.5 / Math.sqrt(series);
  const right = points.filter(([, rate]) => Math.abs(Number(rate) / (series * meanRate) - 1) < tolerance);
  const days = (history.endMs - history.startMs) / dayMs;
  if (right.length !== days)
    throw new Error(`${url} returned the right rate for ${right.length} of ${days} days`);
}

/** Joining changes the first node's data, so that node runs on a copy of its directory. */
async function copy({ directory, start }: Loaded): Promise<Figure[]> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-history-'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const nodes: PeerProcess[] = [];
  const cpuSeconds = (): number => nodes.reduce((sum, node) => sum + node.usage().cpuSeconds, 0);
  try {
    await cp(directory, join(root, 'first'), { recursive: true });
    const first = await start([`--cluster.listen-address=${address}`], join(root, 'first'));
    nodes.push(first);
    await untilIdle(first);
    const [beganMs, before] = [performance.now(), cpuSeconds()];
    const second = await start(['--node.id=second', `--cluster.join=${address}`], join(root, 'second'));
    nodes.push(second);
    await untilSettled(nodes, 2, 2);
    return [
      { figure: 'copy to a second node', value: (performance.now() - beganMs) / 1000, unit: 's' },
      { figure: 'the copy, CPU of both nodes', value: cpuSeconds() - before, unit: 's' },
    ];
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(root, { recursive: true, force: true });
  }
}

async function untilIdle({ pid, url }: PeerProcess): Promise<void> {
  for (let check = 0; check < idleChecksMax; check++) {
    const before = cpuMsOf(pid);
    await sleep(idleCheckMs);
    if (cpuMsOf(pid) - before < idleCpuMs) return;
  }
  throw new Error(`${url} was still busy after ${(idleChecksMax * idleCheckMs) / 1000} s`);
}
