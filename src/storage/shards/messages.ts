/** What a worker is told about the cluster, and the operator's actions on its stores. */

import type { BucketEntries, ShardTable, UnorderedWrites } from '../../cluster/index.ts';
import type { HistoryInForce, KnownGap } from '../../lib/model/index.ts';
import type { Policy } from '../policy/index.ts';
import type { Deletion, DeletionList } from './known_deletions.ts';

/** The listeners of a node's workers: for each store, the port of the worker that has it. */
export interface StreamListeners {
  readonly host: string;
  readonly ports: readonly number[];
}

export interface BucketState extends BucketEntries {
  /** The members that have or may get data. */
  readonly members: readonly string[];
  /** When each living member was started, as gossip tells. */
  readonly starts: ReadonlyMap<string, number>;
  /** The generation of the Raft group. */
  readonly generation: number;
  readonly lastDeletion: number;
}

/** The shard table and the members, as the control thread knows them. */
export interface ClusterState extends UnorderedWrites {
  /** See `StoreLayout.storeOf`. */
  readonly storeOf?: readonly number[] | undefined;
  readonly self: string;
  /** Empty until the node has joined a cluster. */
  readonly clusterId?: string;
  readonly table: ShardTable;
  readonly live: readonly string[];
  /** Members that own nothing, and get no samples. */
  readonly demoted?: readonly string[];
  /** Demoted members that reads treat as down. */
  readonly unreachable?: readonly string[];
  /** A replica of one of this node's shards is on another node that is close to its memory limit. */
  readonly isFollowerMemoryLow?: boolean;
  /** The largest replication factor of the other members. */
  readonly copies?: number;
  /** Members that cannot write, because their disk is full or their split has stalled. */
  readonly full?: readonly string[];
  /** Those of them that refuse samples but serve reads, so that no result shows what is missing. */
  readonly refusing?: readonly string[];
  /** Members, dead ones included, that may have data of any shard without the table saying so. */
  readonly unlisted?: readonly string[];
  /** By member: a number that changes when it loses its disk, no later than the table does. */
  readonly disks?: ReadonlyMap<string, number>;
  /** No older than the table. */
  readonly gaps?: readonly KnownGap[] | undefined;
  /** The losses among them that other nodes may not know yet. */
  readonly pendingLosses?: readonly KnownGap[];
  /** The listeners of the other nodes that have any. */
  readonly listeners?: ReadonlyMap<string, StreamListeners>;
  /** A member runs release 0.10.0, whose proof of the secret is therefore in use. */
  readonly hasOlderMembers?: boolean;
  /** The policy in force, if any. */
  readonly policy?: Policy | undefined;
  /** The retention and downsampling of the policy in force. */
  readonly history?: HistoryInForce | undefined;
  /** The longest retention time of the other nodes. */
  readonly othersRetentionMs?: number;
  /** The retention time on record, which applies until a shorter one is recorded with its grace period. */
  readonly agreedRetentionMs?: number;
  /** No older than the table. Absent: unchanged. */
  readonly deletions?: DeletionList | undefined;
  /** No older than the table. */
  readonly bucket?: BucketState | undefined;
  /** The shards of the table whose replicas on this node may lack acknowledged samples. Absent once all are verified. */
  readonly unverified?: ReadonlySet<number> | undefined;
  /** The first comparison with the other replicas is under way, and worth waiting for. */
  readonly isComparing?: boolean;
  readonly lacksQuorum?: boolean;
  /** The table was made locally, without a quorum. */
  readonly isProvisional?: boolean;
}

/** A worker's progress with a split, and the sizes that the next one has to handle. */
export interface SplitStatus {
  /** The worker has seen a table, and its data was placed among the same shards. */
  readonly fitsCluster?: boolean;
  /** By the table that the worker uses. */
  readonly shards: number;
  /** The worker serves nothing until it has divided its stores. */
  readonly isDividing: boolean;
  /** Shards whose WAL has yet to be copied to their other half. */
  readonly walCopies: number;
  /** Blocks that compaction has yet to rewrite, counted once per half, and the halves' bytes in them. */
  readonly sharedBlocks: number;
  readonly sharedBytes: number;
  readonly walBytes: number;
  readonly blockBytes: number;
  /** A store cannot be divided while one of its shards fails to open. */
  readonly unopenedShards?: number;
  /** Blocks are still being moved from the engine into files. */
  readonly isMigrating: boolean;
}

/** Lower bounds for a new deletion's end time and number, from some shards. */
export interface DeletionBounds {
  /** No matching sample is newer. At least the present time. */
  readonly newestMs: number;
  readonly lastDeletion: number;
}

/** An operator's action on all data of a worker. */
export type StoreAction =
  /** Fails if the deletion cannot be applied. Responds with DeletionBounds. */
  | { readonly type: 'prepareDeletion'; readonly deletion: Deletion; readonly nowMs: number }
  /** Responds when the deletions up to that number are on the disk. */
  | { readonly type: 'awaitDeletion'; readonly number: number }
  /** A stored deletion that has no number. */
  | ({ readonly type: 'delete' } & Deletion)
  | { readonly type: 'cleanTombstones' }
  /** `path` is a new directory. Each store is copied to a folder in it. */
  | { readonly type: 'snapshot'; readonly path: string };
