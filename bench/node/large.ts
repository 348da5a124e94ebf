/**
 * One node of two workers with four million series on 4,000 instances, 44 samples each: the CPU of remote write and the
 * recovery from SIGKILL beside Prometheus, and then large reads by every route under a memory limit. It fails if a read
 * holds a worker for a second or takes the node over the limit.
 *
 * TORCHRING_BENCH_SERIES, _SAMPLES and _WORKERS change the size. TORCHRING_BENCH_DATA keeps the node's directory, so that
 * the next run only reads. TORCHRING_CLUSTER_SHARDS=1 puts all series into one shard.
 * TORCHRING_BENCH_ROWS is a regular expression that chooses the reads, and `Prometheus`.
 */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../src/lib/base/index.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { Server } from '../../test/harness/child.ts';
import type { TestNode } from '../../test/harness/node.ts';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { singleNode, usageOf } from '../peers/process.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { sendRound, seriesPerInstance } from './support/fleet_sender.ts';
import { type Loaded, largeReads, type Read } from './support/large_reads.ts';

const setting = (name: string): string | undefined => process.env[`TORCHRING_BENCH_${name}`];
const series = chosenSeries(4_000_000);
const rounds = Number(setting('SAMPLES') ?? 44);
const rows = new RegExp(setting('ROWS') ?? '');
/** The samples cover 44 minutes if there are enough for a rate over 15. */
const intervalMs = Math.min(7, Math.ceil(44 / rounds)) * 60_000;
const readyMs = 1_800_000;
const mebibyte = 2 ** 20;
/** As docs/setup/sizing.md plans. */
const limitMiB = Math.round(1024 + (series * 1500) / mebibyte);
const exemplarsFlag = '--enable-feature=exemplar-storage';

async function* ingest(server: Server, endMs: number): AsyncGenerator<Figure> {
  server.start();
  await server.ready(readyMs);
  const beganMs = performance.now();
  for (let round = 1; round <= rounds; round++)
    await sendRound(
      server.url,
      series / seriesPerInstance,
      round,
      endMs - (rounds - round) * intervalMs,
      round === rounds,
    );
  yield* costs(server, 'ingest', beganMs);
  await server.kill();
}

async function* recover(server: Server): AsyncGenerator<Figure> {
  const beganMs = performance.now();
  server.start();
  await server.ready(readyMs, 100);
  yield* costs(server, 'recovery from SIGKILL', beganMs);
}

function* costs({ name, pid }: Server, what: string, beganMs: number): Generator<Figure> {
  const { cpuSeconds, anonymousBytes } = usageOf(pid);
  yield { figure: `${name}: ${what}`, value: (performance.now() - beganMs) / 1000, unit: 's' };
  yield { figure: '  CPU', value: cpuSeconds, unit: 's' };
  yield { figure: '  memory afterwards', value: Math.round(anonymousBytes / mebibyte), unit: 'MiB' };
}

async function* ofPrometheus(root: string): AsyncGenerator<Figure> {
  const [directory, [port = 0]] = [join(root, 'peer'), await freePorts(1)];
  const flags = [...(await prometheus.flags(directory, port)), exemplarsFlag];
  const executable = join(peersDirectory, prometheus.program);
  if (!existsSync(executable)) return;
  const server = new Server(prometheus.name, flags, `${directory}.log`, `127.0.0.1:${port}`, { executable });
  try {
    yield* ingest(server, Date.now());
    yield* recover(server);
  } finally {
    await server.kill();
    await rm(directory, { recursive: true, force: true });
  }
}

/** Runs a read beside a trivial query every 50 ms. */
async function* measure(name: string, read: Read, loaded: Loaded, holdsFile: string): AsyncGenerator<Figure> {
  const { node } = loaded;
  await writeFile(holdsFile, '');
  const [before, beganMs] = [usageOf(node.pid), performance.now()];
  let [peakBytes, waitMs, isOver] = [before.anonymousBytes, 0, false];
  const watchMemory = async (): Promise<void> => {
    for (; !isOver; await sleep(25)) peakBytes = Math.max(peakBytes, usageOf(node.pid).anonymousBytes);
  };
  const watchWaits = async (): Promise<void> => {
    for (; !isOver; await sleep(50)) {
      const sentMs = performance.now();
      await (await node.get('/api/v1/query?query=1')).text();
      waitMs = Math.max(waitMs, performance.now() - sentMs);
    }
  };
  const reading = read(loaded)
    .catch(errorText)
    .finally(() => {
      isOver = true;
    });
  const [outcome] = await Promise.all([reading, watchMemory(), watchWaits()]);
  const holds = (await readFile(holdsFile, 'utf8')).split('\n').map((line) => line.split(' ').map(Number));
  const longest = (column: number): number =>
    Math.round(holds.reduce((most, hold) => Math.max(most, hold[column] ?? 0), 0));
  yield {
    figure: outcome === false ? `${name} (refused)` : name,
    value: (performance.now() - beganMs) / 1000,
    unit: 's',
  };
  yield { figure: '  CPU', value: usageOf(node.pid).cpuSeconds - before.cpuSeconds, unit: 's' };
  yield { figure: '  longest hold of a worker', value: longest(0), unit: 'ms' };
  yield { figure: '  longest garbage collection', value: longest(2), unit: 'ms' };
  yield { figure: '  longest hold in thread CPU time', value: longest(1), unit: 'ms', max: 1000 };
  yield { figure: '  slowest trivial query', value: Math.round(waitMs), unit: 'ms' };
  yield { figure: '  peak memory', value: Math.round(peakBytes / mebibyte), unit: 'MiB', max: limitMiB };
  if (typeof outcome === 'string') yield { figure: `  failed: ${outcome}`, value: 1, unit: 'reads', max: 0 };
}

async function nodeIn(root: string, holdsFile?: string): Promise<TestNode> {
  await writeFile(join(root, 'prometheus.yml'), 'rule_files: [rules.yml]\n');
  await writeFile(join(root, 'rules.yml'), 'groups: []\n');
  const flags = [
    `--workers=${setting('WORKERS') ?? 2}`,
    `--memory.limit=${limitMiB}MiB`,
    // Federation and rules read the present, also from a directory that was kept.
    '--query.lookback-delta=1d',
    '--query.cache-size=0',
    '--query.timeout=10m',
    '--web.enable-admin-api',
    '--web.enable-lifecycle',
    exemplarsFlag,
  ];
  const preload = new URL('./support/hold_probe.ts', import.meta.url);
  return singleNode(root, {
    name: 'Torchring',
    flags,
    preload,
    environment: { BENCH_HOLDS_FILE: holdsFile },
  });
}

export default async function* large(): AsyncGenerator<Figure> {
  const kept = setting('DATA');
  const root =
    kept === undefined ? await mkdtemp(join(tmpdir(), 'torchring-bench-')) : join(kept, `large-${series}`);
  await mkdir(root, { recursive: true });
  const [endFile, holdsFile] = [join(root, 'loaded-until'), join(root, 'holds')];
  const [loader, node] = [await nodeIn(root), await nodeIn(root, holdsFile)];
  try {
    if (!existsSync(endFile)) {
      const endMs = Date.now();
      await rm(node.data, { recursive: true, force: true });
      yield* ingest(loader, endMs);
      await writeFile(endFile, `${endMs}`);
    }
    yield* recover(node);
    const loaded = { node, series, endMs: Number(await readFile(endFile, 'utf8')) };
    // A node collects the garbage of its start after a second.
    await sleep(3000);
    yield { figure: 'memory limit', value: limitMiB, unit: 'MiB' };
    yield {
      figure: '  in use before the reads',
      value: Math.round(usageOf(node.pid).anonymousBytes / mebibyte),
      unit: 'MiB',
    };
    for (const [name, read] of Object.entries(largeReads))
      if (rows.test(name)) yield* measure(name, read, loaded, holdsFile);
    await node.kill();
    if (rows.test(prometheus.name)) yield* ofPrometheus(root);
  } finally {
    await Promise.all([loader.kill(), node.kill()]);
    if (kept === undefined) await rm(root, { recursive: true, force: true });
  }
}
