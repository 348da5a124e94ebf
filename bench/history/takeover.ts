/**
 * Three nodes with two replicas take over from a Prometheus that has a day of 325,000 series at 30 s, in one block that ends now.
 * Neither system scrapes. The figures cover the time from the start of the nodes until `/-/in-sync` succeeds on all of them.
 * It fails if the nodes then count other samples than Prometheus for the first or the last metric.
 *
 * TORCHRING_BENCH_SERIES and TORCHRING_BENCH_HOURS change the size.
 */
import { strictEqual } from 'node:assert';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../src/lib/base/testing/until.ts';
import { BenchCluster } from '../cluster/support/bench_cluster.ts';
import { type Figure, progress } from '../figure.ts';
import { startPeer, whileRunning } from '../peers/alone.ts';
import { prometheus } from '../peers/peer.ts';
import type { PeerProcess } from '../peers/process.ts';
import { numberIn } from '../peers/variables.ts';
import { untilIdle } from './support/programs.ts';
import { metrics, writeScrapes } from './support/scrapes.ts';

const hourMs = 3_600_000;
const polling = { intervalMs: 1000, withinMs: 4 * hourMs };

export default async function* takeover(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-takeover-'));
  try {
    const [series, hours] = [numberIn('SERIES', 325_000, metrics), numberIn('HOURS', 24, 1)];
    const directory = join(root, 'prometheus');
    await mkdir(directory);
    progress('Writing the block');
    const samples = writeScrapes(directory, series, Date.now() - hours * hourMs, hours * hourMs);
    yield { figure: 'history', value: samples, unit: 'samples' };
    yield* await whileRunning(
      () => startPeer(prometheus, directory, []),
      (source) => takeOver(source, join(root, 'nodes'), hours),
    );
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

async function takeOver(source: PeerProcess, directory: string, hours: number): Promise<Figure[]> {
  await untilIdle(source);
  progress('Taking over');
  const [beganMs, before] = [performance.now(), source.usage()];
  const flags = [`--take-over=${source.url}`];
  const cluster = await BenchCluster.start({ directory, nodes: 3, copies: 2, flags });
  try {
    // Mapped blocks do not count, because the kernel takes them back before it kills a process.
    let sourceBytes = before.anonymousBytes;
    const isInSync = async (url: string): Promise<boolean> => {
      sourceBytes = Math.max(sourceBytes, source.usage().anonymousBytes);
      return (await fetch(`${url}/-/in-sync`)).ok;
    };
    for (const { url } of cluster.nodes) await until(`${url} has taken over`, () => isInSync(url), polling);
    const after = source.usage();
    const peakBytes = Math.max(...cluster.nodes.map((node) => node.usage().peakBytes));
    const figures = [
      { figure: 'time to take over', value: (performance.now() - beganMs) / 1000, unit: 's' },
      { figure: 'CPU of the nodes', value: cluster.cpuSeconds, unit: 's' },
      { figure: 'peak memory of the largest node', value: peakBytes / 1e6, unit: 'MB' },
      { figure: 'CPU of Prometheus', value: after.cpuSeconds - before.cpuSeconds, unit: 's' },
      { figure: 'anonymous memory of Prometheus before', value: before.anonymousBytes / 1e6, unit: 'MB' },
      { figure: 'its peak', value: sourceBytes / 1e6, unit: 'MB' },
    ];
    for (const metric of [0, metrics - 1]) {
      const query = `sum(count_over_time(app_metric_${metric}[${hours + 24}h]))`;
      strictEqual(
        await resultOf(cluster.nodes[0] as PeerProcess, query),
        await resultOf(source, query),
        query,
      );
    }
    return figures;
  } finally {
    await cluster.kill();
  }
}

async function resultOf({ url }: PeerProcess, query: string): Promise<string> {
  const text = await (await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`)).text();
  const value: string | undefined = JSON.parse(text).data?.result[0]?.value[1];
  if (value === undefined) throw new Error(`${url} has no result for ${query}: ${text}`);
  return value;
}
