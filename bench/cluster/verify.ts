/**
 * `torchring cluster verify` on two nodes with one shard that holds 28 hours of samples, one every five minutes, for 2,000,
 * 8,000 and 24,000 series. TORCHRING_BENCH_SERIES gives one other size.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { currentProgram } from '../../test/harness/node.ts';
import type { Figure } from '../figure.ts';
import { bodiesOf } from '../peers/loaded.ts';
import { send } from '../peers/measure.ts';
import { SmallTargets } from '../workload/small_targets.ts';
import { BenchCluster } from './support/bench_cluster.ts';

const intervalMs = 300_000;
const rounds = 28 * 12;
const roundsPerRequest = 6;
const seriesPerTarget = 20;
const idleCpuSeconds = 0.1;
const idleDeadlineMs = 90_000;

/** Flushes and compactions must not count as the cost of verifying. */
async function untilIdle(cluster: BenchCluster): Promise<void> {
  for (const endMs = performance.now() + idleDeadlineMs; performance.now() < endMs; ) {
    const before = cluster.cpuSeconds;
    await sleep(1_000);
    if (cluster.cpuSeconds - before < idleCpuSeconds) return;
  }
  throw new Error(`the nodes were still busy after ${idleDeadlineMs / 1000} s`);
}

async function measure(cluster: BenchCluster, series: number): Promise<Figure[]> {
  const url = cluster.nodes[0]?.url;
  const startMs = Date.now() - rounds * intervalMs;
  const set = new SmallTargets({ targets: series / seriesPerTarget, seriesPerTarget, startMs, intervalMs });
  for (let sent = 0; sent < rounds; sent += roundsPerRequest)
    for (const body of bodiesOf(set, roundsPerRequest)) await send(`${url}/api/v1/write`, body);
  await cluster.settled(1);
  await untilIdle(cluster);
  const [cpuBefore, beganMs] = [cluster.cpuSeconds, performance.now()];
  // It exits with 3 if it finds damage or skips the shard.
  await promisify(execFile)(process.execPath, [currentProgram, 'cluster', 'verify', `--url=${url}`]);
  const name = `${series.toLocaleString('en')} series`;
  return [
    { figure: `${name}: CPU of both nodes`, value: cluster.cpuSeconds - cpuBefore, unit: 's' },
    { figure: `${name}: the command takes`, value: (performance.now() - beganMs) / 1000, unit: 's' },
  ];
}

export default async function* verify(): AsyncGenerator<Figure> {
  const chosen = process.env['TORCHRING_BENCH_SERIES'];
  for (const series of chosen === undefined ? [2_000, 8_000, 24_000] : [Number(chosen)]) {
    const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-verify-'));
    let cluster: BenchCluster | undefined;
    try {
      cluster = await BenchCluster.start({ directory, nodes: 2, copies: 2, shards: 1 });
      yield* await measure(cluster, series);
    } finally {
      await cluster?.stop();
      await rm(directory, { recursive: true, force: true });
    }
  }
}
