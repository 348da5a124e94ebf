/** The state, events and effects of one replica's replication. docs/design/replication.md has the rules. */
import type { ShardEntry } from '../../../cluster/index.ts';
import type { ClusterState } from '../../shards/index.ts';
import type { ReplicateOptions } from '../../tsdb/index.ts';
import type { Delivery } from '../peer_link.ts';

/** An append that is acknowledged when nothing is left to wait for. */
export interface Write {
  readonly id: number;
  readonly sinceMs: number;
  waitsFor: number;
}

export interface LiveRecord extends ReplicateOptions {
  readonly bytes: Uint8Array;
  /** The number of the shard's last deletion when the record was written. */
  readonly lastDeletion: number;
}

export interface QueuedRecord extends LiveRecord {
  /** The WAL's last sequence when it was appended. */
  readonly sequence: number;
  /** The ID of its write. */
  readonly write: number;
}

/**
 * What the owner sends a follower. It goes from `idle` to `syncing` to `replicating`, and back to `idle` after any failure.
 * Each sync begins a new stream, and events about an earlier one are ignored.
 */
export type Progress =
  /** Nothing is sent, and nothing is known about what the follower has. */
  | { readonly name: 'idle' }
  /** One sync compares the stamps and sends what is missing. Live records are only queued. */
  | { readonly name: 'syncing'; readonly stream: number; behindSinceMs: number | undefined }
  /** The follower has been sent everything, and gets each record at once. Once confirmed, it lacks only the queue. */
  | { readonly name: 'replicating'; readonly stream: number; confirmedMs: number | undefined };

/**
 * Another replica of the shard, as the owner sees it during one epoch.
 *
 * Invariants:
 * 1. `queue` has every record with samples after `queuedAfter`, in WAL order.
 * 2. A write in `writes` ends only when the follower has confirmed everything up to it, or is no longer awaited.
 * 3. It is proposed for the in-sync set only while it is `replicating`, confirmed lately, and has an empty queue.
 */
export interface Follower {
  readonly node: string;
  readonly shard: number;
  readonly epoch: number;
  /** The ID of the follower's disk. If it changes, the data sent so far is gone. */
  disk: number;
  /** Events about a closed follower are ignored. */
  isClosed: boolean;
  progress: Progress;
  readonly queue: QueuedRecord[];
  queuedBytes: number;
  queuedAfter: number;
  /** In the order of their IDs. */
  readonly writes: Write[];
  lastWrite: number;
  /** The last sequence that the follower is known to have. Used only while the follower has no stamps. */
  storedThrough: number | undefined;
  /**
   * Set if a join was proposed under that table version. With `isUnsure`, it may have been proposed before a
   * restart or a time without a quorum.
   */
  joining: { readonly version: number; readonly atMs: number; readonly isUnsure: boolean } | undefined;
  /**
   * Set if a removal was proposed. Once that is committed, the follower may serve queries by the old table
   * until `untilMs`.
   */
  leaving: { readonly untilMs: number | undefined } | undefined;
}

/** Former replicas that may still serve queries without the owner's new writes. */
export interface Fence {
  readonly epoch: number;
  readonly nodes: Set<string>;
  readonly writes: Write[];
}

export interface ReplicaState {
  readonly shard: number;
  cluster: ClusterState;
  entry: ShardEntry;
  /** By node. Undefined unless this replica is the owner and has followers or a fence. */
  followers: Map<string, Follower> | undefined;
  hasOwned: boolean;
  fence: Fence | undefined;
  lastStream: number;
  /** The inputs of the current step, and its effects so far. */
  now: Now;
  effects: Effect[];
}

export interface Now {
  readonly monotonicMs: number;
  /** The sequence of the WAL's last record. */
  readonly sequence: number;
}

/** The status of a follower's node, across all shards of the worker. */
export interface PeerStatus {
  /** A write has waited for the node for longer than the replica timeout. */
  readonly isLate: boolean;
  readonly mayJoin: boolean;
}

export interface OfStream {
  readonly follower: Follower;
  readonly stream: number;
}

/**
 * A message of live frames. Once it is stored, the follower has everything up to that write and that
 * sequence.
 */
export interface Sent extends OfStream {
  readonly throughWrite: number;
  readonly throughSequence: number;
}

export type Event =
  /** `inheritedEpoch`: an epoch in which this replica may have proposed joins before it restarted. */
  | { readonly type: 'cluster'; readonly cluster: ClusterState; readonly inheritedEpoch: number | undefined }
  /** A write without a record waits only for the fence. */
  | { readonly type: 'write'; readonly id: number; readonly record: LiveRecord | undefined }
  | ({ readonly type: 'stored' } & Sent)
  | ({ readonly type: 'failed' | 'behind' } & OfStream)
  | ({ readonly type: 'synced'; readonly sequence: number } & OfStream)
  | ({ readonly type: 'tick'; readonly follower: Follower } & PeerStatus)
  /** A proposal was committed or has failed; the table shows whether it took effect. */
  | { readonly type: 'proposed'; readonly follower: Follower; readonly joins: boolean }
  /** Both start a sync: `retry` for a follower that writes wait for, and `turn` for any other. */
  | { readonly type: 'turn' | 'retry'; readonly follower: Follower }
  /** Without `delivery`, the node is to be probed again. */
  | {
      readonly type: 'fenceProbe';
      readonly fence: Fence;
      readonly node: string;
      readonly delivery?: Delivery;
    }
  | { readonly type: 'fenceExpired'; readonly fence: Fence }
  | { readonly type: 'stop' };

export type Effect =
  | { readonly type: 'acknowledge'; readonly id: number }
  | { readonly type: 'reject'; readonly id: number }
  /** `isFirst`: the first live records of the stream, which complete the sync. */
  | ({ readonly type: 'send'; readonly records: readonly QueuedRecord[]; readonly isFirst: boolean } & Sent)
  | {
      readonly type: 'propose';
      readonly follower: Follower;
      readonly joins: boolean;
      readonly version: number;
    }
  | ({ readonly type: 'sync' } & OfStream)
  /** Frees the follower's catch-up slot, if it had one. */
  | { readonly type: 'syncEnded'; readonly follower: Follower; readonly isDone: boolean }
  | { readonly type: 'fenceProbe'; readonly fence: Fence; readonly node: string }
  | { readonly type: 'after'; readonly delayMs: number; readonly event: Event };

export const noEntry: ShardEntry = { owner: '', epoch: 0, replicas: [], inSync: [], holders: [] };

/** `firstStream` is random, so that stream numbers differ from those before a restart. */
export function createState(shard: number, self: string, firstStream: number): ReplicaState {
  return {
    shard,
    entry: noEntry,
    cluster: { self, table: { version: 0, shards: [] }, live: [] },
    followers: undefined,
    hasOwned: false,
    fence: undefined,
    lastStream: firstStream,
    now: { monotonicMs: 0, sequence: 0 },
    effects: [],
  };
}

export const isInSync = ({ entry }: ReplicaState, { node }: Follower): boolean => entry.inSync.includes(node);

/** Whether writes wait for the follower. */
export const isAwaited = (state: ReplicaState, follower: Follower): boolean =>
  isInSync(state, follower) || follower.joining !== undefined || follower.leaving !== undefined;

export const diskOf = ({ cluster }: ReplicaState, node: string): number => cluster.disks?.get(node) ?? 0;

/** Whether this node may have data that the in-sync replicas lack, because it was written without a quorum. */
export const isUnlisted = ({ cluster }: ReplicaState): boolean =>
  cluster.unlisted?.includes(cluster.self) === true;

export function endWait(state: ReplicaState, write: Write): void {
  if (--write.waitsFor === 0) state.effects.push({ type: 'acknowledge', id: write.id });
}
