/**
 * Changes of a shard's in-sync set between two computed tables. An owner removes an unresponsive replica before it
 * acknowledges writes without it, and adds it again once it has caught up.
 */
import type { ShardEntry } from './shard_table.ts';

export interface SyncChange {
  readonly nodeId: string;
  readonly isInSync: boolean;
  /** The epoch in which the change was requested. */
  readonly epoch: number;
  /** The version of the requester's table. */
  readonly version: number;
}

/**
 * The entry after the change, for table `version`; the same entry if the change has no effect. A node joins if it is
 * a replica, has no pending handoff, and no replica has left since the table that the change names, because a delayed
 * command may arrive after the node has left again and missed writes. A node that is not in sync can leave too, which
 * cancels a join in flight. The owner never leaves, so the set is never empty.
 */
export function changeSync(entry: ShardEntry, change: SyncChange, version: number): ShardEntry {
  const { nodeId, isInSync, epoch } = change;
  if (entry.epoch !== epoch || entry.owner === nodeId) return entry;
  const hasLeftSince = (entry.lastLeave ?? 0) > change.version;
  const isMember = entry.inSync.includes(nodeId);
  const isReplica = entry.replicas.includes(nodeId);
  if (isInSync) {
    if (isMember || !isReplica || hasLeftSince || entry.holders.includes(nodeId)) return entry;
    return { ...entry, inSync: [...entry.inSync, nodeId] };
  }
  if (!isMember && (!isReplica || hasLeftSince)) return entry;
  return { ...entry, inSync: entry.inSync.filter((id) => id !== nodeId), lastLeave: version };
}

/** Returns `next` with its `lastLeave`, given that it replaces `before` in the table of this version. */
export function withLastLeave(before: ShardEntry | undefined, next: ShardEntry, version: number): ShardEntry {
  const { lastLeave: _, ...entry } = next;
  if (before === undefined || before.epoch !== entry.epoch) return entry;
  const hasLeft =
    before.inSync.some((id) => !entry.inSync.includes(id)) ||
    before.replicas.some((id) => !entry.replicas.includes(id));
  const lastLeave = hasLeft ? version : before.lastLeave;
  return lastLeave === undefined ? entry : { ...entry, lastLeave };
}

/**
 * The entry after a node has lost its disk: the next in-sync replica owns the shard. If there is none, the other
 * replicas may have most of the data, so they get pending handoffs and one of those nodes owns the shard. Without
 * any, the shard is unowned. If the node was a replica, the epoch grows, which cancels its changes in flight.
 *
 * With `keepsPlace`, the node stays a replica where another has everything. Placing it anew could move a shard between other nodes.
 */
export function withoutDisk(entry: ShardEntry, nodeId: string, keepsPlace = false): ShardEntry {
  const without = (nodes: readonly string[]): string[] => nodes.filter((id) => id !== nodeId);
  const [replicas, inSync, holders] = [entry.replicas, entry.inSync, entry.holders].map(without) as [
    string[],
    string[],
    string[],
  ];
  const hadReplica = entry.replicas.includes(nodeId) || entry.inSync.includes(nodeId);
  if (!hadReplica) return entry.holders.includes(nodeId) ? { ...entry, holders } : entry;
  const left = inSync.length > 0 ? holders : [...new Set([...holders, ...replicas])];
  const owner = entry.owner === nodeId ? (inSync[0] ?? left[0] ?? '') : entry.owner;
  if (owner === '') return { owner, epoch: entry.epoch + 1, replicas: [], inSync: [], holders: [] };
  const stays = keepsPlace && inSync.length > 0 && entry.holders.length === 0;
  return {
    owner,
    epoch: entry.epoch + 1,
    replicas: [...new Set([owner, ...(stays ? entry.replicas : replicas)])],
    inSync: [...new Set([owner, ...inSync])],
    holders: left.filter((id) => id !== owner),
  };
}

/**
 * The entry after a node has lost unsynced writes in a power failure. Unless it is the last in sync, it leaves the
 * in-sync set and gets a pending handoff, since the others may have lost different writes at the same moment. If it
 * is the last, the other replicas get pending handoffs, since they may have left only just before. The epoch grows as
 * in `withoutDisk`.
 */
export function withoutPower(entry: ShardEntry, nodeId: string): ShardEntry {
  const wasInSync = entry.inSync.includes(nodeId);
  const inSync = entry.inSync.filter((id) => id !== nodeId);
  const [heir] = inSync;
  if (!wasInSync && !entry.replicas.includes(nodeId)) return entry;
  if (heir === undefined) {
    const holders = [...new Set([...entry.holders, ...entry.replicas])].filter((id) => id !== nodeId);
    if (holders.length === 0) return entry;
    return { owner: nodeId, epoch: entry.epoch + 1, replicas: entry.replicas, inSync: entry.inSync, holders };
  }
  const owner = entry.owner === nodeId ? heir : entry.owner;
  return {
    owner,
    epoch: entry.epoch + 1,
    replicas: [...new Set([owner, ...entry.replicas])],
    inSync,
    holders: wasInSync ? [...entry.holders, nodeId] : entry.holders,
  };
}

/**
 * The nodes that together have every acknowledged write of a shard, best first: `preferred` if it is in sync, or the
 * owner, or another in-sync replica; then all nodes with a pending handoff. `missing` are the unreachable nodes
 * without which the result may be incomplete; the owner stands for an unreachable in-sync set. `isLive` says which
 * nodes are reachable.
 */
export function readersOf(
  { owner, inSync, holders }: ShardEntry,
  isLive: (id: string) => boolean,
  preferred = '',
): { readonly readers: readonly string[]; readonly missing: readonly string[] } {
  const first = inSync.includes(preferred) ? preferred : owner;
  const best = [first, owner, ...inSync].find((id) => id !== '' && isLive(id)) ?? owner;
  const needed = [...new Set([best, ...holders])].filter((id) => id !== '');
  return { readers: needed.filter(isLive), missing: needed.filter((id) => !isLive(id)) };
}
