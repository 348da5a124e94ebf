/**
 * A year of 500 counters on 100 instances, and as many on pods that live one day, with a sample every five minutes. Each program
 * gets the same blocks and is measured alone, once its compaction is at rest. None caches results. Each request is first sent to
 * a newly started process, whose files are in the page cache; "again" is the median of three more. The "warm"
 * rows come from one process that has first served requests for other series and other labels, so it has also read the indexes.
 *
 * TORCHRING_BENCH_SERIES and TORCHRING_BENCH_DAYS change the size. TORCHRING_BENCH_ONLY chooses among `Torchring node`,
 * `Prometheus` and `VictoriaMetrics`, and TORCHRING_BENCH_ROWS among `queries`, `warm`, `limit` and `copy`.
 * TORCHRING_BENCH_DATA names a directory that keeps the blocks and each program's data for the next run.
 */
import { existsSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { untilSettled } from '../cluster/support/bench_cluster.ts';
import type { Figure } from '../figure.ts';
import { whileRunning } from '../peers/alone.ts';
import { victoriaMetrics } from '../peers/peer.ts';
import { bytesBelow, cpuMsOf, type PeerProcess } from '../peers/process.ts';
import { hasRow, isChosen, ownMetric } from '../peers/side_by_side.ts';
import type { Server } from '../peers/timed_requests.ts';
import { type TimedRequest, type Timing, timeOnce } from '../peers/timed_requests.ts';
import { median } from '../release/support/statistics.ts';
import { type Loaded, withHistory } from './support/loading.ts';
import { programs, torchring, untilIdle } from './support/programs.ts';
import { checkRates, labelValues, oneSeries, requestsOf, warmUpsOf } from './support/requests.ts';

const repeats = 3;

export default function year(): AsyncGenerator<Figure> {
  const chosen = programs.filter(
    ({ peer }) => isChosen(peer.name) && existsSync(resolve(peersDirectory, peer.program)),
  );
  return withHistory(chosen, async function* (loaded) {
    for await (const row of measure(loaded))
      yield { ...row, figure: `${loaded.program.peer.name}: ${row.figure}` };
  });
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
  if (hasRow('warm') && program.peer !== victoriaMetrics) yield* await warmQueries(loaded);
  if (program !== torchring) return;
  if (hasRow('limit')) yield* (await queries(loaded, ['--memory.limit=1GB'])).slice(-1);
  if (hasRow('copy')) yield* await copy(loaded);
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
        rows.push(...(await firstAndAgain(what, running, request)));
        peakBytes = Math.max(peakBytes, running.usage().peakBytes);
        if (what.startsWith('sum')) await checkRates(running, request, history);
      },
    );
  }
  return [...rows, { figure: ['peak memory', ...flags].join(' with '), value: peakBytes / 1e6, unit: 'MB' }];
}

function warmQueries({ history, start }: Loaded): Promise<Figure[]> {
  return whileRunning(start, async (running) => {
    for (const request of warmUpsOf(history)) await timeOnce([serverOf(running)], request);
    const rows: Figure[] = [];
    for (const [what, request] of Object.entries(requestsOf(history))) {
      if (what !== oneSeries && what !== labelValues) continue;
      await untilIdle(running);
      rows.push(...(await firstAndAgain(`${what}, warm`, running, request)));
    }
    return rows;
  });
}

const serverOf = ({ url, pid }: PeerProcess): Server => ({ name: url, url, cpuMs: () => cpuMsOf(pid) });

async function firstAndAgain(what: string, running: PeerProcess, request: TimedRequest): Promise<Figure[]> {
  const timings: Timing[] = [];
  for (let run = 0; run <= repeats; run++) timings.push(...(await timeOnce([serverOf(running)], request)));
  const [first = 0, ...again] = timings.map(({ cpuMs }) => Math.round(cpuMs));
  return [
    { figure: `${what}, first`, value: first, unit: 'CPU ms' },
    { figure: `${what}, again`, value: median(again), unit: 'CPU ms' },
  ];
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
