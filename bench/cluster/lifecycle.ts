/**
 * What restarts, a partition, an empty disk and a new node cost. Three nodes scrape 300,000 series every 15 s and take ten
 * remote writes a second. Each begins with a head of 90 minutes and 260 MB of blocks. The run fails if an acknowledged sample is
 * missing, or if a restart or the partition sends a head or a block. bench/README.md describes the figures and the variables.
 */
import { execFileSync } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { installRelease, release } from '../../test/compatibility/upgrade/release.ts';
import { currentProgram, type TestNode } from '../../test/harness/node.ts';
import { enterOwnNetwork, SeparateNetworks } from '../../test/stress/replication/network.ts';
import type { Figure } from '../figure.ts';
import { bytesBelow } from '../peers/process.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { inFolder } from '../tsdb/support/store.ts';
import {
  assertBlocks,
  assertPartOfHead,
  assertWholeHead,
  blockBytes,
  copyDirectory,
  fill,
  flushDueMs,
  founders,
  headStartMs,
} from './support/lifecycle/data.ts';
import { Fleet, seriesPerTarget } from './support/lifecycle/fleet.ts';
import {
  MeteredCluster,
  nodesMax,
  progress,
  type Reading,
  type Site,
  sentCounters,
} from './support/lifecycle/metered_cluster.ts';
import { missedScrapes, Writer } from './support/lifecycle/traffic.ts';

const variable = (name: string): string | undefined => process.env[`TORCHRING_BENCH_${name}`] || undefined;
const chosenRelease = variable('RELEASE');
const intervalMs = Number(variable('INTERVAL') ?? 15) * 1000;
const fleet = new Fleet(Math.ceil(chosenSeries(300_000) / seriesPerTarget), intervalMs, headStartMs);
/** The node that is cut off, and that loses its disk. */
const victim = 2;

interface Outcome {
  readonly began: Reading;
  readonly ended: Reading;
  /** Further durations in seconds, by name. */
  readonly times?: Readonly<Record<string, number>>;
}

interface Step {
  /** Whether a node needs whole shards. */
  readonly copiesShards: boolean;
  readonly run: (cluster: MeteredCluster, site: Site) => Promise<Outcome>;
}

async function rollingRestart(cluster: MeteredCluster): Promise<Outcome> {
  const began = cluster.read();
  let [ended, restartSeconds] = [began, 0];
  for (const node of cluster.nodes.slice(0, founders)) {
    const { seconds } = cluster.read();
    await cluster.stop(node);
    await cluster.start(node);
    restartSeconds += cluster.read().seconds - seconds;
    ended = await cluster.inSync();
  }
  return { began, ended, times: { 'one plain restart, until ready': restartSeconds / founders } };
}

async function restartAll(cluster: MeteredCluster): Promise<Outcome> {
  await cluster.stopAll();
  const began = cluster.read();
  await cluster.startFirst(founders, intervalMs);
  const replayed = cluster.read();
  const ended = await cluster.inSync();
  return { began, ended, times: { 'in sync after the last replay': ended.seconds - replayed.seconds } };
}

async function partition(cluster: MeteredCluster, { networks }: Site): Promise<Outcome> {
  networks.cut(victim);
  await sleep(2 * intervalMs);
  networks.mend(victim);
  return { began: cluster.read(), ended: await cluster.inSync() };
}

async function startEmpty(cluster: MeteredCluster, index: number): Promise<Outcome> {
  const node = cluster.nodes[index] as TestNode;
  if (cluster.serving.has(node)) await cluster.stop(node);
  await rm(node.data, { recursive: true, force: true });
  const began = cluster.read();
  await cluster.start(node);
  return { began, ended: await cluster.inSync() };
}

const steps: Readonly<Record<string, Step>> = {
  rolling: { copiesShards: false, run: rollingRestart },
  'restart-all': { copiesShards: false, run: restartAll },
  partition: { copiesShards: false, run: partition },
  'empty-disk': { copiesShards: true, run: (cluster) => startEmpty(cluster, victim) },
  'new-node': { copiesShards: true, run: (cluster) => startEmpty(cluster, founders) },
};

function* sentFigures(
  step: Step,
  before: Map<string, number>,
  after: Map<string, number>,
): Generator<Figure> {
  for (const [kind, series] of Object.entries(sentCounters)) {
    const isForbidden =
      chosenRelease === undefined && !step.copiesShards && ['head', 'blocks'].includes(kind);
    // A counter that is needed for the check, but absent, gives NaN and fails the run.
    if (!after.has(series) && !isForbidden) continue;
    const value = ((after.get(series) ?? Number.NaN) - (before.get(series) ?? 0)) / 1e6;
    yield { figure: `sent as ${kind}`, value, unit: 'MB', ...(isForbidden ? { max: 0 } : {}) };
  }
}

async function* measure(
  step: Step,
  cluster: MeteredCluster,
  site: Site,
  writer: Writer,
  missedBefore: number,
): AsyncGenerator<Figure> {
  const sentBefore = await cluster.sentBytes();
  writer.takeLongestSeconds();
  const { began, ended, times = {} } = await step.run(cluster, site);
  for (const [figure, value] of Object.entries({ 'in sync after': ended.seconds - began.seconds, ...times }))
    yield { figure, value, unit: 's' };
  yield { figure: 'CPU', value: ended.cpuSeconds - began.cpuSeconds, unit: 's' };
  yield { figure: 'between nodes', value: (ended.networkBytes - began.networkBytes) / 1e6, unit: 'MB' };
  yield { figure: 'longest write', value: writer.takeLongestSeconds(), unit: 's' };
  const missed = (await missedScrapes(cluster, fleet)) - missedBefore;
  yield { figure: 'missed scrapes', value: missed, unit: 'scrapes' };
  yield* sentFigures(step, sentBefore, await cluster.sentBytes());
  for (const node of cluster.serving) {
    await writer.assertAcknowledgedAt(node);
    await assertPartOfHead(node, fleet);
    await assertBlocks(node, fleet);
  }
  if (cluster.nowMs() >= flushDueMs) throw new Error('the run took so long that the head is due for a flush');
}

async function* runSteps(
  names: readonly string[],
  cluster: MeteredCluster,
  site: Site,
): AsyncGenerator<Figure> {
  const { hostAddress } = site.networks;
  const targets = await fleet.serve(hostAddress, () => cluster.nowMs());
  let writer: Writer | undefined;
  try {
    // The load begins after the start, so that no node has anything to catch up on.
    await cluster.startFirst(founders);
    await cluster.inSync();
    await cluster.configure(fleet.configuration(hostAddress));
    writer = new Writer(cluster);
    let missed = await missedScrapes(cluster, fleet);
    for (const name of names) {
      progress(name);
      for await (const figure of measure(steps[name] as Step, cluster, site, writer, missed)) {
        if (figure.unit === 'scrapes') missed += figure.value;
        yield { ...figure, figure: `${name}: ${figure.figure}` };
      }
    }
    progress('counting the whole head');
    await assertWholeHead(cluster.nodes[victim] as TestNode, fleet);
  } catch (error) {
    for (const node of cluster.serving) process.stderr.write(`${node.logTail()}\n`);
    throw error;
  } finally {
    writer?.stop();
    await cluster.kill();
    targets.close();
  }
}

async function* withHeads(names: readonly string[], site: Site, directory: string): AsyncGenerator<Figure> {
  const key = `lifecycle-${chosenRelease ?? 'checkout'}-${fleet.targets}-${intervalMs}`;
  const filled = join(variable('DATA') ?? directory, key);
  const stoppedAtMs = await fill(site, fleet, filled);
  await mkdir(join(directory, 'run'));
  const cluster = new MeteredCluster(site, join(directory, 'run'), stoppedAtMs, founders);
  const mean = { bytes: 0, blockBytes: 0, copySeconds: 0 };
  for (const node of cluster.nodes.slice(0, founders)) {
    mean.copySeconds += (await copyDirectory(join(filled, node.name), node.data)) / founders;
    mean.bytes += (await bytesBelow(node.data)) / founders;
    mean.blockBytes += blockBytes(node) / founders;
  }
  yield { figure: "a node's directory", value: mean.bytes / 1e6, unit: 'MB' };
  yield { figure: 'of that, blocks', value: mean.blockBytes / 1e6, unit: 'MB' };
  yield { figure: "cp of a node's directory", value: mean.copySeconds, unit: 's' };
  if (names.length > 0) yield* runSteps(names, cluster, site);
}

export default async function* lifecycle(): AsyncGenerator<Figure> {
  const known = ['fill', ...Object.keys(steps)];
  const rows = variable('ROWS')?.split(',') ?? known;
  if (rows.some((row) => !known.includes(row))) throw new Error(`TORCHRING_BENCH_ROWS takes ${known.join()}`);
  if (!(intervalMs >= 1_000 && intervalMs <= 15_000))
    throw new Error('TORCHRING_BENCH_INTERVAL takes 1 to 15 seconds');
  if (chosenRelease !== undefined && chosenRelease !== release.version)
    throw new Error(
      `TORCHRING_BENCH_RELEASE takes ${release.version}; without it, this checkout is measured`,
    );
  const program = chosenRelease === undefined ? currentProgram : installRelease();
  if (!enterOwnNetwork()) throw new Error('this benchmark needs permission to create network namespaces');
  // This builds the bundle if a source has changed.
  execFileSync(process.execPath, [program, '--version']);
  const site = { program, networks: await SeparateNetworks.create(nodesMax) };
  try {
    const names = Object.keys(steps).filter((name) => rows.includes(name));
    yield* inFolder((directory) => withHeads(names, site, directory));
  } finally {
    site.networks.close();
  }
}
