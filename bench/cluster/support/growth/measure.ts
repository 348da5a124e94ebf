/** What one load costs each node of a new cluster. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerProcess } from '../../../peers/process.ts';
import { BenchCluster } from '../bench_cluster.ts';
import { type Load, measuredMs, warmUpMs } from './loads.ts';

const settleMs = 10_000;

export interface Setup {
  readonly nodes: number;
  readonly workers: number;
  /** The part of the load that the cluster gets. */
  readonly share: number;
}

export interface NodeCost {
  readonly cpu: number;
  readonly megabytes: number;
  /** The RPCs that it served. */
  readonly requests: number;
  /** The WAL commits that the node made. */
  readonly commits: number;
}

export interface Case {
  readonly title: string;
  readonly units: Readonly<Record<keyof NodeCost, string>>;
  readonly hasFixedRate: boolean;
  measure(setup: Setup): Promise<NodeCost[]>;
}

/** All but the memory is less what the node uses without the load. */
export const atFixedRate = (load: Load): Case => ({
  title: load.title,
  units: { cpu: 's/min', megabytes: 'MB', requests: '/s', commits: '/s' },
  hasFixedRate: true,
  measure: (setup) => measure(load, setup),
});

async function measure(load: Load, { nodes, workers, share }: Setup): Promise<NodeCost[]> {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-growth-'));
  const running = await load.prepare(directory, share);
  const stop = new AbortController();
  let cluster: BenchCluster | undefined;
  try {
    cluster = await BenchCluster.start({ directory, nodes, copies: 2, flags: [`--workers=${workers}`] });
    const all = cluster.nodes;
    await cluster.configure(JSON.stringify(running.config));
    const measured = sleep(warmUpMs)
      .then(() => ratesOf(all, measuredMs))
      .finally(() => stop.abort());
    const [loaded] = await Promise.all([measured, running.drive?.(all, stop.signal)]);
    await running.verify(all);
    await cluster.configure(JSON.stringify(running.restingConfig ?? {}));
    await sleep(running.settleMs ?? settleMs);
    const resting = await ratesOf(all, measuredMs / 2);
    return loaded.map((cost, index) => difference(cost, resting[index] as NodeCost));
  } finally {
    running.close?.();
    await cluster?.kill();
    await rm(directory, { recursive: true, force: true });
  }
}

function ratesOf(nodes: readonly PeerProcess[], durationMs: number): Promise<NodeCost[]> {
  const seconds = durationMs / 1000;
  return Promise.all(
    nodes.map(async (node) => {
      const countsBefore = await countsOf(node);
      const before = node.usage();
      await sleep(durationMs);
      const after = node.usage();
      const counts = await countsOf(node);
      return {
        cpu: ((after.cpuSeconds - before.cpuSeconds) * 60) / seconds,
        megabytes: after.residentBytes / 1e6,
        requests: (counts.requests - countsBefore.requests) / seconds,
        commits: (counts.commits - countsBefore.commits) / seconds,
      };
    }),
  );
}

export async function countsOf({ url }: PeerProcess): Promise<Pick<NodeCost, 'requests' | 'commits'>> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const read = (name: string): number => Number(new RegExp(`^${name} (.+)`, 'm').exec(text)?.[1]);
  return {
    requests: read('torchring_worker_requests_total'),
    commits: read('torchring_tsdb_log_commit_seconds_count'),
  };
}

const difference = (loaded: NodeCost, resting: NodeCost): NodeCost => ({
  cpu: loaded.cpu - resting.cpu,
  megabytes: loaded.megabytes,
  requests: loaded.requests - resting.requests,
  commits: loaded.commits - resting.commits,
});
