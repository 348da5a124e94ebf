/** What a worker is told about the cluster, and what it requests from the control thread. */
import type { Capability, ShardTable } from '../cluster/index.ts';
import type { ReplyTo } from '../runtime/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';

/** Where the workers of a node take lines of others: for each of its stores the port of the worker that has it. */
export interface Doors {
  readonly host: string;
  readonly ports: readonly number[];
}

/** Who owns what and who is there, as the control thread knows it. */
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
  /** By member: a number that is another one when it has lost its disk, no later than the table says so. */
  readonly disks?: ReadonlyMap<string, number>;
  /** Of other nodes, as far as they have any. */
  readonly doors?: ReadonlyMap<string, Doors>;
  /** The capabilities that every member is known to have. */
  readonly capabilities?: readonly Capability[];
  /** No majority of the control group is heard of. */
  readonly isFrozen?: boolean;
  /** The table is this side's own, made without a majority. */
  readonly isProvisional?: boolean;
}

/** What an operator has done to all data of a worker. */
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
  /** A replica of these shards is level with their owner, in these epochs, or late. */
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
  /** Answered when so many bytes of a shard that has so many copies may be sent to a node that is to have it. */
  | {
      readonly type: 'mayMove';
      readonly bytes: number;
      readonly copies: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** The worker that has these stores takes lines of other nodes' workers there. */
  | {
      readonly type: 'doorOpened';
      readonly stores: readonly number[];
      readonly port: number;
      readonly replyTo: ReplyTo<void>;
    }
  /** All data of these shards is with those who own them in these epochs, one for each shard. */
  | {
      readonly type: 'handedOver';
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
      readonly replyTo: ReplyTo<void>;
    };
