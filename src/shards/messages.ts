/** What a worker is told about the cluster, and what it requests from the control thread. */

import type { ShardTable } from '../cluster/index.ts';
import type { Policy } from '../policy/index.ts';
import type { ReplyTo } from '../runtime/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';

/** The listeners of a node's workers: for each store, the port of the worker that has it. */
export interface StreamListeners {
  readonly host: string;
  readonly ports: readonly number[];
}

/** The shard table and the members, as the control thread knows them. */
export interface ClusterState {
  readonly self: string;
  /** Empty until the node has joined a cluster. */
  readonly clusterId?: string;
  readonly table: ShardTable;
  readonly live: readonly string[];
  /** Members whose disk is full. */
  readonly full?: readonly string[];
  /** Members, dead ones included, that may have data of any shard without the table saying so. */
  readonly unlisted?: readonly string[];
  /** By member: a number that changes when it loses its disk, no later than the table does. */
  readonly disks?: ReadonlyMap<string, number>;
  /** Of other nodes, as far as they have any. */
  readonly listeners?: ReadonlyMap<string, StreamListeners>;
  /** The committed cluster version. Absent: that of this release. */
  readonly version?: number;
  /** By member: the highest version that it understands. Absent: all run this release. */
  readonly memberVersions?: ReadonlyMap<string, number>;
  /** The policy in force, if any. */
  readonly policy?: Policy | undefined;
  /** There is no quorum. */
  readonly isFrozen?: boolean;
  /** The table was made locally, without a quorum. */
  readonly isProvisional?: boolean;
}

/** An operator's action on all data of a worker. */
export type StoreAction =
  | {
      readonly type: 'delete';
      readonly selectors: readonly string[];
      readonly fromMs: number;
      readonly toMs: number;
    }
  | { readonly type: 'cleanTombstones' }
  /** `path` is a new directory's: each store is copied to a folder in it. */
  | { readonly type: 'snapshot'; readonly path: string };

export type ControlMessage =
  /** To the owner of the shard, wherever that is. */
  | {
      readonly type: 'route';
      readonly shard: number;
      readonly epoch: number;
      readonly bypassOutOfOrder: boolean;
      readonly batch: Uint8Array;
      /** See ShardWrite. */
      readonly placedSince: number;
      /** Somebody will be told that the samples are safe. */
      readonly isPromised: boolean;
      readonly deadlineMs: number;
      readonly replyTo: ReplyTo<AppendOutcome>;
    }
  /** To a node that has copies of these shards: what replication/frames.ts encodes. */
  | {
      readonly type: 'copy';
      readonly nodeId: string;
      readonly shards: readonly number[];
      readonly frames: Uint8Array;
      readonly deadlineMs: number;
      readonly replyTo: ReplyTo<readonly Uint8Array[]>;
    }
  /** Has a node's workers execute a payload. */
  | {
      readonly type: 'fetch';
      /** For `cancelFetch`; no two of a node are the same. */
      readonly id: string;
      readonly nodeId: string;
      readonly kind: string;
      readonly shards: readonly number[];
      readonly payload: Uint8Array;
      readonly deadlineMs: number;
      /** See ShardExecution. */
      readonly isReplaceable?: boolean;
      readonly traceparent?: string | undefined;
      readonly replyTo: ReplyTo<readonly Uint8Array[]>;
    }
  /** Nobody waits for the answers any more. */
  | { readonly type: 'cancelFetch'; readonly id: string }
  /** There is data of these shards here that the table doesn't know of. */
  | {
      readonly type: 'foundData';
      readonly shards: readonly number[];
      /** Whose; absent: this node's. */
      readonly nodeId?: string;
      readonly replyTo: ReplyTo<void>;
    }
  /** A replica of these shards has caught up with their owner in these epochs, or has timed out. */
  | {
      readonly type: 'changeInSync';
      readonly nodeId: string;
      readonly isInSync: boolean;
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
      /** Of the table that this follows from. */
      readonly version: number;
      readonly replyTo: ReplyTo<void>;
    }
  /**
   * Resolves when the rate limit allows sending this many bytes of a shard, which has `copies` replicas, to a new
   * replica.
   */
  | {
      readonly type: 'mayMove';
      readonly bytes: number;
      readonly copies: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** The worker with these stores listens on this port. */
  | {
      readonly type: 'listenerOpened';
      readonly stores: readonly number[];
      readonly port: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** The owners in these epochs, one per shard, have all data of these shards. */
  | {
      readonly type: 'handedOver';
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
      readonly replyTo: ReplyTo<void>;
    };
