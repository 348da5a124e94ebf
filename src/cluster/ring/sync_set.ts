/**
 * Who of a shard's replicas is in sync, and how that changes between two computed tables: an owner takes out whoever does not
 * answer before it acknowledges without that node, and has it back when it is level.
 */
import type { ShardEntry } from './shard_table.ts';

export interface SyncChange {
  readonly nodeId: string;
  readonly isInSync: boolean;
  /** Of the ownership in which it was asked for. */
  readonly epoch: number;
  /** Of the table that whoever asks went by. */
  readonly version: number;
}

/**
 * The entry after the change, in the table that gets `version`; the same entry when the change is void.
 *
 * A node joins when it is a replica, has nothing left to hand over, and nobody has left since the table that the change
 * names: a command may arrive late, when the node has left again and missed something. A node that is not in sync leaves,
 * too: its joining may still be under way, and is void from then on. The owner stays, and with it the last in sync.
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

/** `next` with what it has to remember of `before`, whose place it takes in the table of this version. */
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
 * The entry after a node has lost its disk: the next in sync owns the shard. When it was the last, whoever else was to have a copy
 * may have most of it, and is a holder from then on; one of the holders owns the shard. With none it is as if nobody had ever
 * owned it. Where the node was a replica the epoch grows, so that whatever was under way with it is void.
 */
export function withoutDisk(entry: ShardEntry, nodeId: string): ShardEntry {
  const without = (nodes: readonly string[]): string[] => nodes.filter((id) => id !== nodeId);
  const [replicas, inSync, holders] = [entry.replicas, entry.inSync, entry.holders].map(without) as [
    string[],
    string[],
    string[],
  ];
  const hadCopy = entry.replicas.includes(nodeId) || entry.inSync.includes(nodeId);
  if (!hadCopy) return entry.holders.includes(nodeId) ? { ...entry, holders } : entry;
  const left = inSync.length > 0 ? holders : [...new Set([...holders, ...replicas])];
  const owner = entry.owner === nodeId ? (inSync[0] ?? left[0] ?? '') : entry.owner;
  if (owner === '') return { owner, epoch: entry.epoch + 1, replicas: [], inSync: [], holders: [] };
  return {
    owner,
    epoch: entry.epoch + 1,
    replicas: [...new Set([owner, ...replicas])],
    inSync: [...new Set([owner, ...inSync])],
    holders: left.filter((id) => id !== owner),
  };
}

/**
 * The entry after a node has lost power, and with it what it had not synced: it is in sync no more, unless it is the last. It is a
 * holder then, since the others may have lost theirs at the same moment, and other writes. Where it is the last, the other replicas are
 * holders: they may have left only just. The epoch grows as in `withoutDisk`.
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
 * The nodes that together have all that was acknowledged of a shard, best first: `preferred`, if it is in sync, or the owner, or else
 * another in sync, then all holders. `missing` are those who can't be asked and without whom it may not be complete; when nobody in sync can be,
 * the owner stands for them. `isLive` says who can be asked.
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
