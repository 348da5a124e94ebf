/** Measures what one fault costs a virtual cluster whose targets are scraped every second while clients write to every node. */
import { longestGap } from '../../../../stress/replication/target_watch.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import { hurt } from '../../simulator/faults/injuries.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';
import type { VirtualNode } from '../../simulator/node.ts';

export interface FailoverCost {
  /** The longest time between two samples of a target. */
  readonly gapMs: number;
  /** Scrape intervals without a sample, of all targets together. */
  readonly missedScrapes: number;
  /** Scrapes that a node completed and no replica has. Those of killed processes do not count. */
  readonly lostScrapes: number;
  /** The longest time until a node that kept running acknowledged a write. */
  readonly writeWaitMs: number;
  /** Whether the replicas were equal `agreeMs` after all were in sync again. */
  readonly replicasAgree: boolean;
  readonly trace: readonly string[];
}

type PlannedChange = 'restart' | 'drain' | 'join';
export type FaultName =
  PlannedChange | 'kill' | 'killContainer' | 'killAll' | 'cutPower' | 'pause' | 'partition';
type Fault = (cluster: VirtualCluster, victim: VirtualNode) => Promise<void>;

const downMs = 25_000;
const agreeMs = 5_000;

const down =
  (end: (node: VirtualNode) => unknown): Fault =>
  async (cluster, node) => {
    await end(node);
    await cluster.pause(downMs);
    await node.start();
  };

export const faults: Readonly<Record<FaultName, Fault>> = {
  restart: down((node) => node.stop()),
  drain: (cluster, node) => hurt(cluster, node, 'drain'),
  join: (cluster, node) => hurt(cluster, node, 'join'),
  kill: down((node) => node.kill()),
  killContainer: down((node) => node.killContainer()),
  killAll: async (cluster) => {
    for (const node of cluster.nodes) node.kill();
    await cluster.pause(3_000);
    await Promise.all(cluster.nodes.map((node) => node.start()));
  },
  cutPower: down((node) => node.cutPower()),
  pause: async (cluster, node) => {
    node.pause();
    await cluster.pause(downMs);
    node.resume();
  },
  partition: async (cluster, { id }) => {
    cluster.network.cut(id);
    await cluster.pause(downMs);
    cluster.network.mend(id);
  },
};

export interface FailoverOptions extends Pick<ClusterShape, 'seed' | 'nodes'> {
  readonly fault: FaultName;
  readonly victim: 'leader' | 'follower';
  /** How long targets take to respond. Default 300 ms, so that scrapes are in flight whenever something happens. */
  readonly responseMs?: number;
}

export function measureFailover(options: FailoverOptions): Promise<FailoverCost> {
  const { seed, nodes, responseMs = 300 } = options;
  const cluster = new VirtualCluster({
    seed,
    nodes,
    shards: 8,
    copies: 2,
    targets: 10,
    scrapeIntervalMs: 1_000,
  });
  cluster.targets.responseMs = responseMs;
  // The times are promised for a healthy LAN.
  Object.assign(cluster.world.pace, {
    lateMs: 20,
    diskMs: Math.min(cluster.world.pace.diskMs, 20),
    copyMs: 0,
  });
  return cluster.world.runUntil(measure(cluster, options));
}

async function measure(cluster: VirtualCluster, options: FailoverOptions): Promise<FailoverCost> {
  const { world, targets } = cluster;
  await cluster.start();
  await cluster.until('all targets are scraped', () => targets.areScrapedSince(0));
  const beginMs = world.clock.nowMs();
  await cluster.pause(world.between(1_500, 2_500));
  const isVictim = (node: VirtualNode): boolean =>
    node.cluster?.raft.isLeader() === (options.victim === 'leader');
  const scrapes = ({ id }: VirtualNode): number => targets.served.filter(({ by }) => by.id === id).length;
  const victim = cluster.nodes.filter(isVictim).sort((a, b) => scrapes(b) - scrapes(a))[0] as VirtualNode;
  const keepsRunning = (node: VirtualNode): boolean =>
    options.fault !== 'killAll' && (node !== victim || options.fault === 'partition');
  const writers = startWriters(cluster, cluster.nodes.filter(keepsRunning));
  cluster.note(`====== ${options.fault} ${victim.id}`);
  await faults[options.fault](cluster, victim);
  await cluster.whole();
  const endMs = world.clock.nowMs();
  const writeWaitMs = await writers.stop();
  await cluster.pause(agreeMs);
  await cluster.whole();

  const nowMs = world.clock.nowMs();
  const series = await victim.query('scraped[1h]', nowMs);
  if (series?.length !== targets.count) throw new Error(`incomplete result:\n${cluster.trace.join('\n')}`);
  const wasKilled = ['kill', 'killContainer', 'killAll', 'cutPower'].includes(options.fault);
  const lost = targets
    .unstored(series)
    .filter(({ by, startMs }) => startMs <= endMs && !(wasKilled && by.process.hasEnded));
  const missed = series.map(({ values }) => {
    const timesMs = values.map(([seconds]) => Math.round(seconds * 1000));
    const firstMs = timesMs[0] as number;
    const slots = new Set(timesMs.map((timeMs) => Math.floor((timeMs - firstMs) / targets.intervalMs)));
    return firstMs > beginMs ? Number.NaN : Math.max(...slots) + 1 - slots.size;
  });
  const replicasAgree = (await cluster.differingShard(endMs)) === undefined;
  for (const node of cluster.nodes) node.kill();
  return {
    gapMs: longestGap(series).ms,
    missedScrapes: missed.reduce((a, b) => a + b),
    lostScrapes: lost.length,
    writeWaitMs: Math.round(writeWaitMs),
    replicasAgree,
    trace: cluster.trace,
  };
}

/** Each node gets one write after the other, to every shard. `stop` resolves with the longest wait. */
function startWriters(cluster: VirtualCluster, nodes: readonly VirtualNode[]): { stop(): Promise<number> } {
  const { clock } = cluster.world;
  let isStopped = false;
  let longestMs = 0;
  const write = async (node: VirtualNode): Promise<void> => {
    const instances = Array.from({ length: 16 }, (_, i) => `${node.id}-${i}`);
    while (!isStopped) {
      const batch = ledgerBatch(instances, Math.round(clock.nowMs()));
      const sentMs = clock.monotonicMs();
      while ((await node.ingest(batch).catch(() => undefined))?.unavailable !== 0) await cluster.pause(50);
      longestMs = Math.max(longestMs, clock.monotonicMs() - sentMs);
      await cluster.pause(1_000);
    }
  };
  const writing = Promise.all(nodes.map(write));
  return {
    stop: async () => {
      isStopped = true;
      await writing;
      return longestMs;
    },
  };
}
