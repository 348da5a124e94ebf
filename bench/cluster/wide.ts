/**
 * Remote write into 3 and into 24 nodes in three zones, with 128 shards and 120,000 series. Concurrent senders take the nodes
 * in turn, and every request reaches nearly every shard. Then one zone is killed while they write. The benchmark fails unless
 * every sample can be read afterwards. TORCHRING_BENCH_NODES gives other sizes, separated by commas.
 * With TORCHRING_BENCH_ROWS=saturated, 1,000 connections send without a pause instead.
 */

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { send, sendInTurn } from '../peers/measure.ts';
import type { PeerProcess } from '../peers/process.ts';
import { bodies } from '../peers/requests.ts';
import { BenchCluster } from './support/bench_cluster.ts';
import { type LoadOutcome, startLoad } from './support/overload/load.ts';
import { assertStored, scatteredWrites, senders } from './support/scattered_writes.ts';

const series = 120_000;
const shards = 128;
const zones = 3;
const rounds = { warmUp: 6, measured: 6, loss: 1 };
const idleMs = 10_000;
const retry = { pauseMs: 500, forMs: 180_000 };
const isSaturated = process.env['TORCHRING_BENCH_ROWS'] === 'saturated';
const saturatedMs = 45_000;
const sizes = (process.env['TORCHRING_BENCH_NODES'] ?? '3,24').split(',').map(Number);

export default async function* wide(): AsyncGenerator<Figure> {
  for (const nodes of sizes) {
    const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-wide-'));
    let cluster: BenchCluster | undefined;
    try {
      cluster = await BenchCluster.start({ directory, nodes, copies: 2, shards, zones });
      for await (const row of isSaturated ? saturate(cluster, directory) : measure(cluster))
        yield { ...row, figure: `${nodes} nodes: ${row.figure}` };
    } finally {
      await Promise.all(cluster?.nodes.map((node) => node.kill()) ?? []);
      await rm(directory, { recursive: true, force: true });
    }
  }
}

async function* measure(cluster: BenchCluster): AsyncGenerator<Figure> {
  const { nodes } = cluster;
  const allRounds = rounds.warmUp + rounds.measured + rounds.loss;
  const source = scatteredWrites(series, allRounds);
  const next = (count: number): Uint8Array<ArrayBuffer>[] =>
    Array.from(bodies(source, count), ({ bytes }) => new Uint8Array(bytes));
  await write(nodes, next(rounds.warmUp));

  const measured = next(rounds.measured);
  const beforeWrites = cluster.cpuSeconds;
  const { retries } = await write(nodes, measured);
  const afterWrites = cluster.cpuSeconds;
  yield {
    figure: 'CPU for 2,000 samples',
    value: ((afterWrites - beforeWrites) * 1000) / measured.length,
    unit: 'ms',
  };
  yield { figure: 'retried', value: retries, unit: 'requests' };
  await sleep(idleMs);
  const idleSeconds = (cluster.cpuSeconds - afterWrites) / nodes.length;
  yield { figure: 'CPU of an idle node', value: (idleSeconds * 60_000) / idleMs, unit: 's/min' };
  const residentBytes = nodes.reduce((sum, node) => sum + node.usage().residentBytes, 0);
  yield { figure: 'memory of a node', value: residentBytes / nodes.length / 1e6, unit: 'MB' };

  const survivors = nodes.filter((_, index) => index % zones !== 0);
  const lost = nodes.filter((node) => !survivors.includes(node));
  const [loss] = await Promise.all([write(survivors, next(rounds.loss)), ...lost.map((node) => node.kill())]);
  yield { figure: 'slowest write as a zone is lost', value: loss.slowestMs / 1000, unit: 's' };
  yield { figure: 'retried as a zone is lost', value: loss.retries, unit: 'requests' };
  await assertStored(survivors, series * allRounds);
}

/** The second half counts, when the nodes know all series. */
async function* saturate(cluster: BenchCluster, directory: string): AsyncGenerator<Figure> {
  const load = { kind: 'writes', connections: 1_000, samples: 2_000, pauseMs: 0 } as const;
  const urls = cluster.nodes.map(({ url }) => url);
  const thread = await startLoad({
    load,
    urls,
    targetsFile: join(directory, 'load.json'),
    durationMs: 3 * saturatedMs,
  });
  const reading = async (): Promise<readonly [number, number]> => {
    await sleep(saturatedMs);
    thread.postMessage('report');
    const [{ done }] = (await once(thread, 'message')) as [LoadOutcome];
    return [cluster.cpuSeconds, done];
  };
  const [[cpuBefore, before], [cpuAfter, after]] = [await reading(), await reading()];
  await thread.terminate();
  yield {
    figure: 'CPU for 2,000 samples, saturated',
    value: ((cpuAfter - cpuBefore) * 1000 * load.samples) / (after - before),
    unit: 'ms',
  };
}

/** Retries as Prometheus does. No request overtakes one of the round before. */
async function write(
  nodes: readonly PeerProcess[],
  requests: readonly Uint8Array<ArrayBuffer>[],
): Promise<{ retries: number; slowestMs: number }> {
  const outcome = { retries: 0, slowestMs: 0 };
  const deliver = async (url: string, body: Uint8Array<ArrayBuffer>): Promise<void> => {
    const beganMs = performance.now();
    for (; ; outcome.retries++) {
      try {
        await send(url, body);
        break;
      } catch (error) {
        if (performance.now() - beganMs > retry.forMs) throw error;
        await sleep(retry.pauseMs);
      }
    }
    outcome.slowestMs = Math.max(outcome.slowestMs, performance.now() - beganMs);
  };
  const urls = nodes.map(({ url }) => `${url}/api/v1/write`);
  await sendInTurn(urls, requests, senders(8), deliver);
  return outcome;
}
