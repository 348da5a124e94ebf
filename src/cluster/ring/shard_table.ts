/** The shard table, which the Raft group commits. */
import type { Placement, Split } from '../../lib/model/index.ts';

/**
 * Every acknowledged write of a shard is on each node of `inSync`, except for data still pending on `holders`.
 * `replicas` is the target placement.
 */
export interface ShardEntry {
  /** Node id; empty while nobody has ever owned the shard. */
  readonly owner: string;
  /** Grows by one with every change of owner. */
  readonly epoch: number;
  /** Nodes that are to have the shard. The owner is first, unless it is giving its replica to another node. */
  readonly replicas: readonly string[];
  /** Nodes without which no write is acknowledged, the owner among them. */
  readonly inSync: readonly string[];
  /** Former owners, or replicas of one, with data that those in sync may lack. */
  readonly holders: readonly string[];
  /**
   * The table version in which a node last ceased to be a replica or in sync under this owner; absent if none did. A
   * join that is based on an older table has no effect.
   */
  readonly lastLeave?: number;
  /**
   * Set for a stand-in owner without a quorum: a number that no other possible owner in this epoch has. Absent in
   * committed tables.
   */
  readonly standIn?: number;
  /** Without a quorum: the `holders` that were in sync with this entry's owner. Absent in committed tables. */
  readonly wereInSync?: readonly string[];
}

/** Committed by the Raft leader; the higher version wins. `shards` is indexed by shard number. */
export interface ShardTable {
  readonly version: number;
  readonly shards: readonly ShardEntry[];
  /** Absent where no rules have ever been in force: then job and instance decide. */
  readonly placement?: Placement;
  /** Oldest first; absent before the first. */
  readonly splits?: readonly Split[];
}

/** Sample epochs per ownership: the last is the owner's, the others are for its stand-ins. */
const epochsPerOwnership = 4_096;
const epochMax = 0xffff_ffff;

/**
 * The epoch under which an owner stores samples. For one series and timestamp the highest wins: a later ownership,
 * then the committed owner, then the stand-in with the higher number. So replicas agree in whatever order they
 * receive the samples.
 */
export function sampleEpoch({ epoch, standIn = epochsPerOwnership - 1 }: ShardEntry): number {
  return Math.min(epoch * epochsPerOwnership + standIn, epochMax);
}

/** A table without owners, for a cluster that has none yet. */
export function emptyTable(shards: number): ShardTable {
  const entry: ShardEntry = { owner: '', epoch: 0, replicas: [], inSync: [], holders: [] };
  return { version: 0, shards: Array.from({ length: shards }, () => entry) };
}

/** The entry of a shard with one replica; `holders` are others that have data of it. */
export function singleEntry(owner: string, epoch: number, holders: readonly string[] = []): ShardEntry {
  return { owner, epoch, replicas: [owner], inSync: [owner], holders };
}

/** The nodes that together have all data of a shard, the owner first. */
export function dataNodes({ owner, holders }: ShardEntry): readonly string[] {
  return owner === '' ? holders : [owner, ...holders];
}

/** The shards of which the node may have samples that no other has. */
export function shardsRelyingOn(table: ShardTable | undefined, nodeId: string): number[] {
  return (table?.shards ?? []).flatMap(({ inSync, holders }, shard) =>
    inSync.join() === nodeId || holders.includes(nodeId) ? [shard] : [],
  );
}

/** The replicas of `after` on nodes that `before` did not have them on. */
export function newReplicas(before: ShardTable, after: ShardTable): { shard: number; node: string }[] {
  return after.shards.flatMap(({ replicas }, shard) =>
    replicas
      .filter((node) => before.shards[shard]?.replicas.includes(node) !== true)
      .map((node) => ({ shard, node })),
  );
}

/** Whether `node` has yet to receive a shard that has all its replicas without it, as after a join or during a drain. */
export function isBalancingTo(entry: ShardEntry | undefined, node: string): boolean {
  if (entry === undefined) return false;
  const { replicas, inSync } = entry;
  return replicas.includes(node) && !inSync.includes(node) && inSync.length >= replicas.length;
}
