/**
 * What it costs to be a cluster: the same load into one node with one replica of each shard, and into three and six nodes with two
 * copies. CPU is that of all nodes together, from the socket to the logs, less what they take in the same time without a
 * load.
 *
 * Remote write: the usual data set, some requests at a time, to the nodes in turn as behind a load balancer, so that two of
 * three samples come to a node that does not own them. Scrapes: 100 targets every second, each by the node that owns it.
 * Figures of one run can be compared, those of different runs can't. TORCHRING_BENCH_SERIES gives another size, TORCHRING_BENCH_ONLY `write` or `scrape`,
 * TORCHRING_BENCH_NODES the numbers of nodes, separated by commas. All nodes share one machine: more of them take in no more.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../src/lib/base/index.ts';
import type { Figure } from '../figure.ts';
import { configurationFor, servedScrapes, startTargets } from '../node/support/served_targets.ts';
import { feedInTurn } from '../peers/measure.ts';
import { recordRequests } from '../peers/requests.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { DataSet } from '../workload/data_set.ts';
import { BenchCluster } from './support/bench_cluster.ts';

const seriesDefault = 50_000;
/** One hour, so that periodic work such as head snapshots is part of the cost per sample. */
const writtenSamples = 12_000_000;
/**
 * Rounds that are sent before the measured ones: every series is new in the first, and each of the nodes has to compile what it
 * runs, with its part of the requests.
 */
const warmUpRounds = 480;
/** The data begin so long ago: servers refuse what is yet to come. */
const agoMs = 3.5 * 3_600_000;
const requestsAtOnce = 4;
/** The clusters run side by side and take turns with the requests: the speed of a machine changes from minute to minute. */
const turns = 8;
const seriesPerTarget = 1000;
/** So long V8 compiles: three nodes have three times as much to compile, and each runs its code a third as often. */
const scrapeWarmUpMs = 75_000;
const scrapeMs = 40_000;
/** Nodes without a load: until they are at rest, and as long as they are watched then. */
const settleMs = 30_000;
const idleMs = 10_000;
const goal = 2.2;

interface Size {
  readonly nodes: number;
  readonly copies: number;
}

const sizes: readonly Size[] = (process.env['TORCHRING_BENCH_NODES'] ?? '1,3,6')
  .split(',')
  .map((nodes) => ({ nodes: Number(nodes), copies: Math.min(2, Number(nodes)) }));

interface Cost {
  readonly samples: number;
  /** In which they were taken in. */
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export default async function* cost(): AsyncGenerator<Figure> {
  const only = process.env['TORCHRING_BENCH_ONLY'];
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-cost-'));
  try {
    if (only !== 'scrape') yield* ofRemoteWrite(root);
    if (only !== 'write') yield* ofScrapes(root);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

async function* ofRemoteWrite(root: string): AsyncGenerator<Figure> {
  const set = new DataSet({ series: chosenSeries(seriesDefault), startMs: systemClock.nowMs() - agoMs });
  const warmUp = join(root, 'warm-up');
  await recordRequests(warmUp, set, warmUpRounds);
  const slices = Array.from({ length: turns }, (_, turn) => join(root, `requests-${turn}`));
  let samples = 0;
  for (const path of slices)
    samples += (await recordRequests(path, set, Math.ceil(writtenSamples / turns / set.seriesCount))).samples;
  const feed = ({ nodes }: BenchCluster, path: string): Promise<void> =>
    feedInTurn(
      nodes.map(({ url }) => `${url}/api/v1/write`),
      path,
      requestsAtOnce,
    );
  const clusters: BenchCluster[] = [];
  try {
    for (const size of sizes) clusters.push(await startedIn(join(root, 'write'), size));
    const meters = await Promise.all(clusters.map(meterOf));
    for (const cluster of clusters) await feed(cluster, warmUp);
    // What a cluster does in the background while another has its turn counts, too.
    const runs = clusters.map((cluster, i) => ({ cluster, used: (meters[i] as Meter)(), seconds: 0 }));
    for (const path of slices) {
      for (const run of runs) {
        const beganMs = performance.now();
        await feed(run.cluster, path);
        run.seconds += (performance.now() - beganMs) / 1000;
      }
    }
    yield* compared(
      'remote write',
      runs.map(({ used, seconds }) => ({ samples, seconds, cpuSeconds: used() })),
    );
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function* ofScrapes(root: string): AsyncGenerator<Figure> {
  const count = Math.max(1, Math.round(chosenSeries(100_000) / seriesPerTarget));
  const targets = await startTargets(count, seriesPerTarget);
  try {
    const costs: Cost[] = [];
    for (const size of sizes) {
      const cluster = await startedIn(join(root, 'scrape'), size);
      try {
        const meter = await meterOf(cluster);
        await cluster.configure(configurationFor(count, targets.port));
        await sleep(scrapeWarmUpMs);
        const before = await servedScrapes(targets);
        const used = meter();
        await sleep(scrapeMs);
        const samples = ((await servedScrapes(targets)) - before) * seriesPerTarget;
        costs.push({ samples, seconds: scrapeMs / 1000, cpuSeconds: used() });
      } finally {
        await cluster.stop();
      }
    }
    yield* compared('scrapes', costs);
  } finally {
    targets.child.kill();
  }
}

function startedIn(directory: string, size: Size): Promise<BenchCluster> {
  return BenchCluster.start({ directory: join(directory, String(size.nodes)), ...size });
}

/** `costs` in the order of `sizes`. */
function* compared(what: string, costs: readonly Cost[]): Generator<Figure> {
  let alone = Number.NaN;
  for (const [i, { nodes, copies }] of sizes.entries()) {
    const { samples, seconds, cpuSeconds } = costs[i] as Cost;
    const cpuPerMillion = cpuSeconds / (samples / 1e6);
    const where = nodes === 1 ? 'one node' : `${nodes} nodes, ${copies} copies`;
    yield { figure: `${what}: taken in, ${where}`, value: samples / seconds, unit: 'samples/s' };
    yield { figure: `${what}: CPU, ${where}`, value: cpuPerMillion, unit: 's/million samples' };
    if (nodes === 1) alone = cpuPerMillion;
    else
      yield {
        figure: `${what}: ${nodes} nodes by one`,
        value: cpuPerMillion / alone,
        unit: 'times',
        peer: 'goal, at most',
        peerValue: goal,
      };
  }
}

/**
 * Starts measuring. The returned function gives the CPU seconds since then, minus those of an idle period of equal
 * length.
 */
type Meter = () => () => number;

/** To be called while the cluster has no load. */
async function meterOf(cluster: BenchCluster): Promise<Meter> {
  await sleep(settleMs);
  const atRest = cluster.cpuSeconds;
  await sleep(idleMs);
  const idlePerMs = (cluster.cpuSeconds - atRest) / idleMs;
  return () => {
    const [cpuSeconds, sinceMs] = [cluster.cpuSeconds, performance.now()];
    return () => cluster.cpuSeconds - cpuSeconds - idlePerMs * (performance.now() - sinceMs);
  };
}
