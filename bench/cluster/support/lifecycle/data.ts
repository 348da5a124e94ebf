/** The data directories that a run starts from, and the check that their samples are still there. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, statSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { query } from '../../../../test/harness/api.ts';
import type { TestNode } from '../../../../test/harness/node.ts';
import { writeHistory } from '../../../tsdb/support/random_history.ts';
import { intervalMs as blockIntervalMs } from '../../../tsdb/support/random_sender.ts';
import { type Fleet, headRounds, metricNames, seriesPerMetric } from './fleet.ts';
import { MeteredCluster, progress, type Site } from './metered_cluster.ts';

export const founders = 3;
const dayMs = 86_400_000;
/** The start of a block's range. The nodes' clocks are set to match, so nothing is due for a flush until three hours later. */
export const headStartMs: number = Date.UTC(2025, 0, 10, 12);
export const flushDueMs: number = headStartMs + 3 * 3_600_000;
const blocksEndMs = Date.UTC(2025, 0, 9);

/** A day of so many series of random floats has 390 MB at 300 targets, of which each node holds two thirds. */
const blockSeriesOf = ({ targets }: Fleet): number => targets * 32;

export const blockBytes = ({ data }: TestNode): number =>
  globSync(`${data}/store-*/blocks/*/*.block`).reduce(
    (sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0),
    0,
  );

function writeBlocks(fleet: Fleet, node: TestNode, isHosted: (shard: number) => boolean): Promise<void> {
  return writeHistory(node.data, blockSeriesOf(fleet), blocksEndMs - dayMs, blocksEndMs, isHosted);
}

/** Fills `directory`, unless an earlier run has. Returns the time at which its nodes stopped. */
export async function fill(site: Site, fleet: Fleet, directory: string): Promise<number> {
  const marker = join(directory, 'stopped-at');
  if (existsSync(marker)) return Number(await readFile(marker, 'utf8'));
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  const cluster = new MeteredCluster(site, directory, fleet.pastEndMs, founders);
  try {
    await cluster.startFirst(founders);
    await cluster.inSync();
    const began = cluster.read();
    const report = (what: string): void => {
      const now = cluster.read();
      const [seconds, cpu] = [now.seconds - began.seconds, now.cpuSeconds - began.cpuSeconds].map(Math.round);
      progress(`${what} after ${seconds} s, and ${cpu} s of the nodes' CPU time`);
    };
    const nodes = [...cluster.serving];
    const shardsNow = async () => (await (nodes[0] as TestNode).view()).shards;
    // The blocks come first: once a shard has stamps, a sync does not see blocks that were added while it was stopped.
    const shards = await shardsNow();
    await cluster.stopAll();
    for (const node of nodes) {
      await writeBlocks(fleet, node, (shard) => shards[shard]?.replicas.includes(node.id) === true);
      report(`the blocks of ${node.name} are written`);
    }
    await cluster.startFirst(founders);
    await cluster.inSync();
    const owners = (await shardsNow()).map(({ owner }) => nodes.find(({ id }) => id === owner)?.url ?? '');
    await fleet.sendPast(owners, (share) => report(`${share * 100}% of the head is written`));
    await cluster.inSync();
    await cluster.stopAll();
    await writeFile(marker, String(cluster.nowMs()));
    return cluster.nowMs();
  } finally {
    await cluster.kill();
  }
}

/** Returns the seconds until the copy is on disk. */
export async function copyDirectory(from: string, to: string): Promise<number> {
  const beganMs = performance.now();
  await promisify(execFile)('cp', ['-a', '--reflink=never', from, to]);
  await promisify(execFile)('find', [to, '-type', 'f', '-exec', 'sync', '{}', '+']);
  return (performance.now() - beganMs) / 1000;
}

/** Rejects if the query fails or warns. */
export async function completeResult<T>(node: TestNode, expr: string, atMs: number): Promise<readonly T[]> {
  const { data, warnings, error } = await query(node.url, expr, atMs / 1000);
  if (error !== undefined || warnings !== undefined)
    throw new Error(`${node.name}: ${expr}: ${error ?? warnings}`);
  return data.result as unknown as T[];
}

async function assertCount(node: TestNode, selector: string, atMs: number, expected: number): Promise<void> {
  const expr = `sum(count_over_time(${selector}))`;
  const [sum] = await completeResult<{ value: [number, string] }>(node, expr, atMs);
  const count = Number(sum?.value[1] ?? 0);
  if (count !== expected) throw new Error(`${node.name} has ${count} of ${expected} samples of ${selector}`);
}

/** Counts one series of each instance, and so reads every block. */
export function assertBlocks(node: TestNode, fleet: Fleet): Promise<void> {
  const instances = Math.ceil(blockSeriesOf(fleet) / 50);
  return assertCount(node, 'metric_0{job="app"}[2d]', blocksEndMs, (instances * dayMs) / blockIntervalMs);
}

/** Counts one series of each target. Such a small query reads the node's own replicas where it has them. */
export function assertPartOfHead(node: TestNode, fleet: Fleet): Promise<void> {
  return assertCount(
    node,
    `${metricNames[0]}{path="/api/9"}[3h]`,
    fleet.pastEndMs,
    fleet.targets * headRounds,
  );
}

export async function assertWholeHead(node: TestNode, fleet: Fleet): Promise<void> {
  for (const name of metricNames)
    await assertCount(node, `${name}[3h]`, fleet.pastEndMs, fleet.targets * seriesPerMetric * headRounds);
}
