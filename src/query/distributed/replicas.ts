/**
 * The interface through which a query reaches data: which node has which shard, and a call that runs a payload on a
 * node's workers. src/query/serving implements it over the peer channel; planner tests open no socket.
 */

import type { ReadBudget } from '../../lib/base/index.ts';
import type {
  Assignment,
  KnownGap,
  Labels,
  Matcher,
  NodeSet,
  PartsPlan,
  PastChangeList,
  ShardsAt,
  UnevenRetention,
} from '../../lib/model/index.ts';
import type { JobRule, Storage } from '../promql/index.ts';
import type { LookupRequest } from './payload.ts';
import type { ShardOf } from './placement_check.ts';
import type { Unreadable } from './response.ts';

/** The results are distinct, and stay charged to the budget. */
export interface LabelLists {
  /** Sorted. */
  series(request: LookupRequest, budget: ReadBudget): Promise<Labels[]>;
  /** The values of a label, or without a name all label names. They include the first `limit`, in no order. */
  labels(name: string | undefined, request: LookupRequest, budget: ReadBudget): Promise<string[]>;
}

/** Shards that the coordinating thread reads directly. */
export interface OpenShards extends Storage, LabelLists {
  /** The shards omitted from results so far. */
  readonly unreadable: Unreadable | undefined;
  /** Covers all shards of this thread. */
  readonly pastChanges: PastChangeList;
}

/** The coordinating thread's own shards, which need no message and no codec. */
export interface NearReplicas {
  /** The subset of the shards that this thread hosts. */
  shardsOf(at: ShardsAt): readonly number[];
  /** The shards in groups that are worth reading one after the other. */
  groups(shards: readonly number[], plan: PartsPlan): readonly (readonly number[])[];
  /** Throws StaleTableError when any of them has moved since `tableVersion`. */
  open(shards: readonly number[], tableVersion: number): OpenShards;
}

/** A job whose series may span several shards, for samples up to `mixedUntilMs`. */
export interface MixedJob extends JobRule {
  readonly mixedUntilMs: number;
  /** About when all nodes had adopted the rule. Undefined until they have. */
  readonly changedMs?: number | undefined;
}

/** How series are spread over shards. */
export interface SeriesPlacement {
  /** Grows with every change of the rules. */
  readonly since: number;
  /** Default none. */
  readonly rules?: readonly JobRule[];
  readonly mixed: readonly MixedJob[];
  /** Lets the replicas check what a plan assumes about the shards of its series. Without it, a plan assumes nothing. */
  readonly shardOf?: ShardOf | undefined;
}

export interface Replicas {
  readonly knownGaps?: readonly KnownGap[] | undefined;
  readonly unevenRetention?: readonly UnevenRetention[];
  /** Whether every node understands batches and presence requests. Default false. */
  readonly takesBatches?: boolean;
  /** Whether a member runs release 0.10.0. Default false. */
  readonly mayHaveOlderNodes?: boolean | undefined;
  /** Present if the coordinating thread hosts shards. */
  readonly near?: NearReplicas | undefined;
  /**
   * `silent` nodes did not respond to the running query, and are left out where other replicas will do. With
   * `selections`, the result may be `isNear`. `doubted` nodes are read only where no other replica responds.
   */
  assignment(silent?: NodeSet, selections?: readonly (readonly Matcher[])[], doubted?: NodeSet): Assignment;
  /** The shard of a target with a non-empty instance. Undefined if its series span several; absent if unknown. */
  shardOfTarget?(job: string, instance: string): number | undefined;
  /** If absent, every series is in one shard. */
  placement?(): SeriesPlacement;
  /**
   * One opaque answer per worker that holds any of the shards. Rejects with StaleTableError when the node knows a newer
   * table, with any other error when it can't answer.
   */
  execute(
    at: ShardsAt,
    kind: string,
    payload: Uint8Array,
    signal: AbortSignal,
  ): Promise<readonly Uint8Array[]>;
  /**
   * Notes that a node does not respond, so that queries avoid it for a while. Returns whether a node that is not
   * `silent` has some of these shards. Absent without replicas.
   */
  avoid?(at: ShardsAt, silent: NodeSet): boolean;
  /** Resolves when a table newer than `version` is known here, or after a short while. */
  newerTable(version: number, signal: AbortSignal): Promise<void>;
}
