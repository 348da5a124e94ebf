/**
 * Decides which missing samples a result's warnings explain, and whether the cluster's known gaps are real.
 */
import { gapId, hasShard, isLoss, type KnownGap, type Labels } from '../../../../../src/lib/model/index.ts';
import { longestGap } from '../../../../stress/replication/target_watch.ts';
import type { VirtualNode } from '../node.ts';
import type { Clients } from './clients.ts';
import type { Read } from './facts.ts';

/** A shorter failover leaves no gap. */
const failoverMs = 30_000;

function shardsIn(list: string): number[] {
  return list.split(', ').flatMap((part) => {
    const [from = 0, to = from] = part.split('-').map(Number);
    return Array.from({ length: to - from + 1 }, (_, i) => from + i);
  });
}

/** A late deletion explains only the samples that were in a deletion. */
function explains(clients: Clients, gap: KnownGap, labels: Labels, timeMs: number): boolean {
  if (timeMs < gap.fromMs || timeMs > gap.toMs) return false;
  if (gap.cause !== 'deleted_late') return true;
  const isListed = gap.series?.some((one) =>
    Object.entries(one).every(([name, value]) => labels.get(name) === value),
  );
  return isListed !== false && clients.series.get(labels.get('id'))?.deletionsNear(timeMs).length !== 0;
}

/**
 * Returns the read, relaxed by what its warnings declare missing. A warning of an unknown kind is a fault.
 */
export function warnedRead(clients: Clients, read: Read, warnings: readonly string[]): Read {
  const { cluster } = clients;
  // After splits, a series is in a descendant of its original shard.
  const isIn = (labels: Labels, shards: readonly number[]): boolean =>
    shards.some((shard) => clients.shardsOf(labels).includes(shard % cluster.shape.shards));
  const excuses: NonNullable<Read['mayLack']>[] = [];
  let { beganMs } = read;
  for (const text of warnings) {
    const shards = /for shards? ([\d, -]+) (?:is missing|may be out of date)$/.exec(text)?.[1];
    const gap = cluster.gaps.get(/see gap (\w+)$/.exec(text)?.[1] ?? '');
    const times = text.match(/\d{4}-[\d-]+T[\d:.]+Z/g)?.map(Date.parse) ?? [];
    if (text.includes('has yet to apply a deletion'))
      beganMs = Math.min(beganMs, clients.wholeMsAt(read.beganMs));
    if (shards !== undefined) excuses.push((labels) => isIn(labels, shardsIn(shards)));
    else if (text.includes('has no quorum')) beganMs = Math.min(beganMs, clients.wholeMsAt(read.beganMs));
    else if (gap !== undefined && isLoss(gap)) {
      const lost = [...cluster.table.shards.keys()].filter((shard) => hasShard(gap, shard));
      excuses.push((labels, timeMs) => isIn(labels, lost) && explains(clients, gap, labels, timeMs));
    } else if (text.includes('see gap')) continue;
    else if (text.includes('to disk damage'))
      excuses.push((_, timeMs) => timeMs >= (times[0] as number) && timeMs <= (times[1] as number));
    else if (text.startsWith('results before')) excuses.push((_, timeMs) => timeMs < (times[0] as number));
    else cluster.fault(`an unknown warning: ${text}`);
  }
  return { ...read, beganMs, mayLack: (labels, timeMs) => excuses.some((one) => one(labels, timeMs)) };
}

/** The samples that an accepted gap covers are no longer required, unless they are written again. */
function acceptLoss(clients: Clients, gap: KnownGap): void {
  const lost = shardsOf(clients, gap);
  if (gap.cause !== 'deleted_late') clients.losses.push(gap);
  for (const { labels, samples } of clients.series.values()) {
    if (!clients.shardsOf(labels).some((shard) => lost.includes(shard))) continue;
    for (const sample of samples.values())
      if (explains(clients, gap, labels, sample.timeMs)) sample.lostMs = clients.world.clock.monotonicMs();
  }
}

const shardsOf = ({ cluster }: Clients, gap: KnownGap): number[] =>
  [...cluster.table.shards.keys()].flatMap((shard) =>
    hasShard(gap, shard) ? shard % cluster.shape.shards : [],
  );

/** Accepts the gaps that the faults have really caused. A loss in a shard that has kept a replica has to end by itself. */
export async function acceptRealGaps(clients: Clients, node: VirtualNode): Promise<void> {
  const { cluster, world } = clients;
  const isInDoubt = (gap: KnownGap): boolean =>
    shardsOf(clients, gap).every((shard) => cluster.inDoubt.has(shard));
  const isOfAwaitedDisk = (gap: KnownGap): boolean =>
    gap.cause === 'disk_lost' && shardsOf(clients, gap).every((shard) => cluster.awaitedLostDisk.has(shard));
  const isReal = async (gap: KnownGap): Promise<boolean> => {
    const { cause } = gap;
    if (cause === 'total_restarted') return cluster.wasForkedSince(0);
    // The replica that could have verified a restarted one is gone. The model still requires every sample.
    if (cause === 'unverified') return cluster.causes.has(/^(lose|restoreCopy|damageRaftLog)/, 0);
    // No history cuts the power of a shard's last replica or damages it, so the model requires every sample here too.
    if (cause === 'power_lost' || cause === 'damaged') return isInDoubt(gap);
    // All replicas were down at once. The others have returned, so the model requires every sample here too.
    if (cause === 'disk_lost') return isOfAwaitedDisk(gap);
    if (cause !== 'not_scraped') return false;
    const atMs = world.clock.nowMs();
    const { data } = await node.answer('up[1d]', { startMs: atMs, endMs: atMs, stepMs: 1, instant: true });
    const { result } = data as { result: Parameters<typeof longestGap>[0] };
    return result.length < cluster.targets.count || longestGap(result).ms > failoverMs;
  };
  const isDestroyed = (gap: KnownGap): boolean =>
    gap.cause === 'deleted_late'
      ? cluster.wasForkedSince(0) || cluster.causes.has(/^(damageRaftLog|recover)$/, 0)
      : shardsOf(clients, gap).every((shard) => cluster.destroyed.has(shard));
  const isFinal = (gap: KnownGap): boolean =>
    gap.cause === 'unverified'
      ? !gap.nodes?.length
      : isDestroyed(gap) || isOfAwaitedDisk(gap) || (gap.cause === 'damaged' && isInDoubt(gap));
  for (const gap of node.services?.gaps.list.filter((one) => !isLoss(one) || isFinal(one)) ?? []) {
    if (isLoss(gap) && isDestroyed(gap)) acceptLoss(clients, gap);
    else if (!(await isReal(gap))) cluster.fault(`a gap without a cause: ${JSON.stringify(gap)}`);
    await node.use(({ gaps }) => gaps.change((all) => all.filter((one) => gapId(one) !== gapId(gap))));
    clients.count(`gaps ${gap.cause}`);
  }
}
