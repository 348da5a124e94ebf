/**
 * The table says that a replica was in sync, but not whether the node still has the same disk contents. A
 * worker therefore compares its stamps with those of the other replicas before it serves a committed table.
 */
import type { ShardEntry } from '../../../cluster/index.ts';
import type { ClusterState, HostedShards, PeerChannel } from '../../shards/index.ts';
import { noStamps } from '../../tsdb/index.ts';
import { isUnstamped, type Probe, sendProbes } from '../sync/probe.ts';

/** A slower node counts as down. It hands off any additional data when it returns. */
const deadlineMs = 2_000;

type Shards = Pick<HostedShards, 'isMine' | 'store' | 'splits'>;

/** By node, the probes to send. */
export function startProbes({ table, self, live }: ClusterState, hosted: Shards): Map<string, Probe[]> {
  const othersOf = ({ inSync, replicas }: ShardEntry): string[] =>
    (inSync.length > 1 ? inSync : replicas).filter((node) => node !== self && live.includes(node));
  const probes = new Map<string, Probe[]>();
  for (const [shard, entry] of table.shards.entries()) {
    if (!entry.inSync.includes(self) || !hosted.isMine(shard)) continue;
    const stamps = hosted.store(shard)?.syncSource.stamps ?? noStamps;
    for (const node of othersOf(entry)) {
      if (!probes.has(node)) probes.set(node, []);
      probes.get(node)?.push({ shard, purpose: 'compare', stamps });
    }
  }
  return probes;
}

interface Comparison {
  /** The shards of which another replica has more. */
  readonly behind: readonly number[];
  /** A node has responded, but left out a shard, as it does until both sides have applied a split. */
  readonly isPartial: boolean;
}

/** Never rejects. */
export async function compareReplicas(
  probes: ReadonlyMap<string, readonly Probe[]>,
  hosted: Shards,
  peers: Pick<PeerChannel, 'replicate'>,
): Promise<Comparison> {
  const route = { peers, splits: hosted.splits.length, deadlineMs };
  const results = await Promise.all(
    Array.from(probes, ([node, ofNode]) => sendProbes(ofNode, { ...route, node }).catch(() => undefined)),
  );
  // A replica without stamps cannot tell. If it is damaged, it leaves the in-sync set itself.
  const ahead = results
    .flatMap((ofNode) => [...(ofNode ?? [])])
    .filter(([, result]) => result.isAhead && !isUnstamped(result));
  return {
    behind: [...new Set(ahead.map(([shard]) => shard))],
    isPartial: [...probes.values()].some(({ length }, at) => (results[at]?.size ?? length) < length),
  };
}
