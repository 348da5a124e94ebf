/** The types of the Raft log, as in Ongaro's dissertation (2014), chapters 3 and 9. */

import type { RaftOptions } from './options.ts';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface RaftSettings {
  /** Never reused with another disk: a node that forgot its votes needs a new ID. */
  readonly selfId: string;
  /** The voters at bootstrap; empty if this node joined later. */
  readonly voters: readonly string[];
  readonly options: RaftOptions;
}

export interface Entry {
  readonly index: number;
  readonly term: number;
  /** Empty in the entry with which a new leader commits what it inherited (section 3.6.2, 6.4). */
  readonly command: Uint8Array;
  /** Set in a configuration entry: the voters from here on (section 4.1). */
  readonly voters?: readonly string[];
}

/** The voters from a log index on. */
export interface Config {
  readonly index: number;
  /** Empty at a learner that has not heard of them yet. */
  readonly voters: readonly string[];
}

/** The state machine as of `lastIndex`, in place of the log up to there. */
export interface Snapshot {
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The voters as of `lastIndex`. */
  readonly voters: readonly string[];
  readonly state: Uint8Array;
}

export interface HardState {
  readonly term: number;
  /** Whom this node voted for in `term`; empty for nobody. */
  readonly vote: string;
}

export type RaftBody =
  | {
      readonly kind: 'voteRequest';
      readonly preVote: boolean;
      readonly lastIndex: number;
      readonly lastTerm: number;
      /** Set for a leadership transfer (section 3.10): voters need not wait for the leader to fall silent. */
      readonly transfer: boolean;
      /** The index that the receiver's log has reached before, by the sender's log. */
      readonly markedIndex?: number;
    }
  | { readonly kind: 'voteResponse'; readonly preVote: boolean; readonly granted: boolean }
  | {
      readonly kind: 'append';
      readonly previousIndex: number;
      readonly previousTerm: number;
      readonly commitIndex: number;
      readonly entries: readonly Entry[];
    }
  | {
      readonly kind: 'appendResponse';
      readonly rejected: boolean;
      /** Accepted: the last index that surely matches. Rejected: the last that may match. */
      readonly matchIndex: number;
    }
  | { readonly kind: 'snapshot'; readonly snapshot: Snapshot }
  /** From a leader that hands over: campaign at once (section 3.10). */
  | { readonly kind: 'timeoutNow' };

export type BodyOf<K extends RaftBody['kind']> = Extract<RaftBody, { kind: K }>;

export interface RaftMessage {
  readonly from: string;
  readonly to: string;
  readonly term: number;
  /** When it was sent, by its sender's clock; an answer repeats what the leader wrote there. */
  readonly sentMs: number;
  readonly body: RaftBody;
}

/** What must be on disk before anything after it is done; atomic. */
export interface Persist {
  readonly hardState?: HardState;
  /** Replaces every entry up to its last index. */
  readonly snapshot?: Snapshot;
  /** Every stored entry from here on is void. */
  readonly truncateFrom?: number;
  readonly entries: readonly Entry[];
}

/** In the order in which they are to be carried out. */
export type RaftEffect =
  | { readonly kind: 'persist'; readonly persist: Persist }
  | { readonly kind: 'send'; readonly message: RaftMessage }
  /** The state machine starts again from this snapshot. */
  | { readonly kind: 'restore'; readonly snapshot: Snapshot }
  | { readonly kind: 'apply'; readonly entries: readonly Entry[] }
  | { readonly kind: 'leader'; readonly leader: string | undefined; readonly term: number };

export type RaftEvent =
  /** The time is this node's own, whole milliseconds, and never falls. */
  | { readonly kind: 'tick'; readonly nowMs: number }
  | { readonly kind: 'message'; readonly message: RaftMessage }
  /** The nodes that receive the log besides the voters: every live member. */
  | { readonly kind: 'learners'; readonly ids: readonly string[] }
  /** The state machine's state as of an applied index; the log up to there can go. */
  | { readonly kind: 'compact'; readonly index: number; readonly state: Uint8Array };

/** What a node finds on its disk at start. */
export interface StoredRaft {
  readonly hardState: HardState;
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
}

/** Where the group's state survives a crash. `persist` resolves when it is on disk, whole. */
export interface RaftStorage {
  load(): Promise<StoredRaft>;
  persist(persist: Persist): Promise<void>;
}

export const emptyRaft: StoredRaft = { hardState: { term: 0, vote: '' }, snapshot: undefined, entries: [] };

/** What a linearizable read at the leader waits for. */
export interface ReadPoint {
  /** Has to be applied first. */
  readonly index: number;
  readonly term: number;
  /** A quorum must acknowledge a message sent after this, by the leader's clock, or the index may be too low. */
  readonly afterMs: number;
}
