/** The types of the gossip protocol: messages, events and effects. */

/** A witness votes in the Raft group, owns no shards and scrapes nothing. */
export const nodeRoles = ['node', 'witness'] as const;
export type NodeRole = (typeof nodeRoles)[number];

/** What a node says about itself; it changes only together with the incarnation. */
export interface MemberMeta {
  readonly id: string;
  /** Identifies the node together with its disk: a node that loses its disk gets a new one. */
  readonly raftId: string;
  /** host:port of the gRPC listener as others reach it. */
  readonly advertiseAddress: string;
  readonly httpAddress: string;
  readonly alertmanagerAddress: string;
  readonly zone: string;
  readonly version: string;
  readonly configHash: string;
  /** The Raft group that it belongs to; empty before bootstrap. */
  readonly groupId: string;
  /** Whether it votes in that group. */
  readonly voter: boolean;
  /** Wall time of its start; also its first incarnation, so that a restarted node outranks its past. */
  readonly startedAtMs: number;
  /** How many nodes it waits for before bootstrapping a Raft group. */
  readonly expect: number;
  readonly role: NodeRole;
  /** The versions of the protocol between nodes that it speaks, both included. */
  readonly protocolMin: number;
  readonly protocolMax: number;
  /** It may have data that the table does not list: written without a quorum and not declared yet. */
  readonly hasUnlistedData: boolean;
  /** Its disk is full or refuses writes: it serves reads, but should own no shard. */
  readonly isDiskFull?: boolean;
  /** It reports `isDiskFull` only because it fails to split its stores, and it serves no reads either. */
  readonly isSplitStalled?: boolean;
  /** It is about to stop: it stays an in-sync replica, but should own no shard that another one can. */
  readonly isStopping?: boolean;
  /** It is close to its memory limit, so the owners of its replicas ration new series. */
  readonly isMemoryLow?: boolean;
  /** It is replaying its WAL. Only in claims with the state `left`, which the node repeats until it has started. */
  readonly isStarting?: boolean;
  /** It has no shard table, as with a new disk, so it can do no work until the cluster has a quorum. */
  readonly lacksState?: boolean;
  /** Without a quorum, the version of the table from which it derives the provisional one. Otherwise 0 or absent. */
  readonly frozenTableVersion?: number;
  /** The number of shards of its data directory, if it started with stores but without a shard table. */
  readonly storedShards?: number;
  /** It keeps the cluster version from rising to that of this release. */
  readonly holdsVersion?: boolean;
  /** The worker with shard `s` accepts worker streams on the port at `s % length`. Empty if none does. */
  readonly streamPorts: readonly number[];
}

/**
 * In order of precedence for equal incarnations. An operator forgets a member that is permanently gone; that state is
 * kept for as long as a peer could still gossip about the member.
 */
export const memberStates = ['alive', 'suspect', 'dead', 'left', 'forgotten'] as const;
export type MemberState = (typeof memberStates)[number];

/** Whether the member is believed to be there: a suspect is until its time is up. */
export const isLiving = (state: MemberState): boolean => state === 'alive' || state === 'suspect';

/** One claim about a member. Claims about one member are totally ordered by (incarnation, state). */
export interface MemberUpdate {
  readonly meta: MemberMeta;
  readonly state: MemberState;
  readonly incarnation: number;
  /** The member that makes the claim. */
  readonly by: string;
  /** For how long the member has been gone, in milliseconds; 0 for living ones. */
  readonly ageMs: number;
}

export type GossipBody =
  | { readonly kind: 'ping'; readonly sequence: number /** Empty when unknown. */; readonly target: string }
  | { readonly kind: 'ack'; readonly sequence: number }
  | {
      readonly kind: 'pingRequest';
      readonly sequence: number;
      readonly target: string;
      readonly targetAddress: string;
    }
  /** A relay heard nothing from the target either. */
  | { readonly kind: 'nack'; readonly sequence: number }
  /** One hash per bucket of members, to be compared. */
  | { readonly kind: 'digest'; readonly buckets: readonly number[] }
  /** The updates are all that the sender knows of these buckets; `more`: others differ, too. */
  | { readonly kind: 'state'; readonly buckets: readonly number[]; readonly more: boolean }
  /** Nothing but the updates. */
  | { readonly kind: 'updates' };

export interface GossipPacket {
  readonly from: string;
  readonly fromAddress: string;
  readonly body: GossipBody;
  readonly updates: readonly MemberUpdate[];
}

export interface Member {
  readonly meta: MemberMeta;
  readonly state: MemberState;
  readonly incarnation: number;
  /** Since when the member is in this state, on this node's monotonic clock. */
  readonly sinceMs: number;
}

export type GossipEvent =
  /** Time passed. */
  | { readonly kind: 'tick' }
  | { readonly kind: 'packet'; readonly packet: GossipPacket }
  /** A packet did not arrive: there is no connection. */
  | { readonly kind: 'unreachable'; readonly address: string }
  /** The peer closed an established connection, or its host refused a new one. */
  | { readonly kind: 'disconnected'; readonly address: string; readonly isRefused: boolean }
  /** What the seeds' names resolve to now. */
  | { readonly kind: 'seeds'; readonly addresses: readonly string[] }
  /** Something about this node changed. */
  | { readonly kind: 'meta'; readonly changes: Partial<Omit<MemberMeta, 'id' | 'startedAtMs'>> }
  /** An operator says that a member will not come back. One that counts as living stays, unless it `isSilent`. */
  | { readonly kind: 'forget'; readonly id: string; readonly isSilent?: boolean }
  /** From now on, a silent member is given this many times as long. */
  | { readonly kind: 'timeoutFactor'; readonly factor: number }
  | { readonly kind: 'leave' };

export type GossipEffect =
  | { readonly kind: 'send'; readonly address: string; readonly packet: GossipPacket }
  | { readonly kind: 'resolveSeeds' }
  | { readonly kind: 'changed'; readonly member: Member; readonly previous: MemberState | undefined }
  /** A probe and its relays went unanswered. */
  | { readonly kind: 'probeFailed'; readonly id: string }
  /** Another node says that it is this one. */
  | { readonly kind: 'idConflict'; readonly address: string };
