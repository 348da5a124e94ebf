/** The state, events and effects of one replica's replication. docs/design/replication.md has the rules. */
import type { ShardEntry } from '../../../cluster/index.ts';
import type { ClusterState } from '../../shards/index.ts';
import type { Delivery } from '../peer_link.ts';

interface Absence {
  /** The node has all records of this replica's WAL up to here; undefined if that is unknown. */
  sequence: number | undefined;
  readonly disk: number;
  /** Since when the table lists it as in sync again. */
  backSinceMs: number | undefined;
}

export interface WalPositions {
  /** Oldest first. The first is the newest one older than the margin, if there is one. */
  samples: readonly Now[];
  /** The in-sync replicas, each with the disk it had when it joined. */
  inSync: ReadonlyMap<string, number>;
  readonly absent: Map<string, Absence>;
}

/** An append that is acknowledged when nothing is left to wait for. */
export interface Write {
  readonly id: number;
  readonly sinceMs: number;
  waitsFor: number;
}

export interface LoggedRecord {
  readonly bytes: Uint8Array;
  /** The WAL's last sequence when it was appended. */
  readonly sequence: number;
  /** The shard's last deletion at that moment. */
  readonly lastDeletion: number;
}

export interface SentRecord extends LoggedRecord {
  readonly mayWait: boolean;
  /** Set while an append waits for this follower to store the record. */
  write: Write | undefined;
  /** `held`: it is sent once the follower has caught up. */
  status: 'sent' | 'held' | 'stored';
  attempts: number;
}

/** Another replica of the shard, as the owner sees it during one epoch. */
export interface Follower {
  readonly node: string;
  readonly shard: number;
  readonly epoch: number;
  /** The disk on which it has what it was sent. */
  disk: number;
  /** Events about a closed follower are ignored. */
  isClosed: boolean;
  /** A stream begins with the definitions of the series IDs that its records use. */
  stream: number;
  isBegun: boolean;
  /** In WAL order, from the first that is not known to be stored. */
  records: SentRecord[];
  inFlight: number;
  /** It has everything except the frames in flight. */
  isComplete: boolean;
  catchUp: CatchUp | undefined;
  /** How many catch-ups from the WAL in a row named a series that it did not know. */
  unknownStreams: number;
  /** Its join was proposed under that table version. `isUnsure`: or may have been, before a restart. */
  joining: { readonly version: number; readonly atMs: number; readonly isUnsure: boolean } | undefined;
  /** Its removal was proposed, and it may serve queries by the old table until then; Infinity while that is pending. */
  leavingUntilMs: number | undefined;
}

export interface CatchUp {
  phase: 'probe' | 'wal' | 'copy';
  /** The follower has the WAL up to here. */
  sequence: number;
  /** Records appended while a WAL page is sent, to follow it in order. Undefined if too many: the next page has them. */
  appended: LoggedRecord[] | undefined;
  appendedBytes: number;
  /** The follower has missed something that this catch-up does not include. */
  isSpoiled: boolean;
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
  /** Undefined unless this replica is in sync. */
  positions: WalPositions | undefined;
  lastStream: number;
  /** The inputs of the current step, and its effects so far. */
  now: Now;
  effects: Effect[];
}

export interface Now {
  readonly monotonicMs: number;
  /** Of the WAL's last record. */
  readonly sequence: number;
}

/** What holds for a follower's node across all shards of the worker. */
export interface PeerStatus {
  /** A write has waited too long for it. */
  readonly isLate: boolean;
  readonly mayJoin: boolean;
}

/** `gone`: the missed records have left the WAL. */
export type CatchUpResult =
  | Delivery
  | 'gone'
  | { readonly throughSequence: number; readonly isAtEnd: boolean };

/** A frame of a follower's stream: a record, or else the stream's beginning. */
export interface Sent {
  readonly follower: Follower;
  readonly stream: number;
  readonly record: SentRecord | undefined;
}

export type Event =
  /** `inheritedEpoch`: one in which an earlier life of this replica may have proposed joins. */
  | { readonly type: 'cluster'; readonly cluster: ClusterState; readonly inheritedEpoch: number | undefined }
  /** Without `bytes`, it waits for the fence only. */
  | {
      readonly type: 'write';
      readonly id: number;
      readonly bytes: Uint8Array | undefined;
      readonly lastDeletion?: number;
      readonly mayWait?: boolean;
    }
  | ({ readonly type: 'delivered'; readonly delivery: Delivery } & Sent)
  | ({ readonly type: 'resend' } & Sent)
  | ({ readonly type: 'tick'; readonly follower: Follower } & PeerStatus)
  /** A proposal was committed or has failed; the table shows whether it took effect. */
  | { readonly type: 'proposed'; readonly follower: Follower; readonly joins: boolean }
  | { readonly type: 'catchUp'; readonly follower: Follower }
  | { readonly type: 'catchUpResult'; readonly follower: Follower; readonly result: CatchUpResult }
  /** The shard has got a block that the follower did not. */
  | { readonly type: 'blockMissed'; readonly follower: Follower }
  /** Without `delivery`, the node is to be probed again. */
  | {
      readonly type: 'fenceProbe';
      readonly fence: Fence;
      readonly node: string;
      readonly delivery?: Delivery;
    }
  | { readonly type: 'fenceExpired'; readonly fence: Fence }
  | { readonly type: 'samplePosition' }
  | { readonly type: 'stop' };

export type Effect =
  | { readonly type: 'acknowledge'; readonly id: number }
  | { readonly type: 'reject'; readonly id: number }
  | ({ readonly type: 'send' } & Sent)
  | {
      readonly type: 'propose';
      readonly follower: Follower;
      readonly joins: boolean;
      readonly version: number;
    }
  /** Carries out the follower's current catch-up phase. */
  | { readonly type: 'catchUp'; readonly follower: Follower; readonly catchUp: CatchUp }
  /** `by` is the last phase if it succeeded. */
  | { readonly type: 'catchUpEnded'; readonly follower: Follower; readonly by: CatchUp['phase'] | undefined }
  | { readonly type: 'fenceProbe'; readonly fence: Fence; readonly node: string }
  | { readonly type: 'after'; readonly delayMs: number; readonly event: Event };

export const noEntry: ShardEntry = { owner: '', epoch: 0, replicas: [], inSync: [], holders: [] };

/** `firstStream` is random, so that stream numbers differ from those before a restart. */
export function createState(shard: number, self: string, firstStream: number): ReplicaState {
  return {
    ...{ shard, entry: noEntry, cluster: { self, table: { version: 0, shards: [] }, live: [] } },
    ...{ followers: undefined, hasOwned: false, fence: undefined, positions: undefined },
    ...{ lastStream: firstStream, now: { monotonicMs: 0, sequence: 0 }, effects: [] },
  };
}

export const isInSync = ({ entry }: ReplicaState, { node }: Follower): boolean => entry.inSync.includes(node);

/** Whether writes wait for the follower. */
export const isAwaited = (state: ReplicaState, follower: Follower): boolean =>
  isInSync(state, follower) || follower.joining !== undefined || follower.leavingUntilMs !== undefined;

export const diskOf = ({ cluster }: ReplicaState, node: string): number => cluster.disks?.get(node) ?? 0;

/** Whether this node may have data that the in-sync replicas lack, because it was written without a quorum. */
export const isUnlisted = ({ cluster }: ReplicaState): boolean =>
  cluster.unlisted?.includes(cluster.self) === true;

export function endWait(state: ReplicaState, write: Write): void {
  if (--write.waitsFor === 0) state.effects.push({ type: 'acknowledge', id: write.id });
}
