/**
 * The small interface through which a query reaches data: who holds which shard, and a call that has a node's workers
 * work on some of their shards. The composition room implements it over gRPC and threads; planner tests open no socket.
 */

import type { Matcher, PastChangeList } from '../model/index.ts';
import type { Storage } from '../promql/index.ts';
import type { Unreadable } from './answer.ts';
import type { UnevenRetention } from './uneven_retention.ts';

/** Each gives the first `limit` in order at most; 0: all, in no order. */
export interface LabelLists {
  labelNames(matchers: readonly Matcher[], fromMs: number, toMs: number, limit: number): Promise<string[]>;
  labelValues(
    name: string,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    limit: number,
  ): Promise<string[]>;
}

export interface ShardsAt {
  readonly nodeId: string;
  readonly shards: readonly number[];
}

export interface AwayShards extends ShardsAt {
  /**
   * True when the shards' present owner has had time to gather what is new: then only the past is missing, and what a
   * rule asks of the present can be answered.
   */
  readonly isSettled: boolean;
}

export interface Assignment {
  readonly tableVersion: number;
  /** Shards that lie whole on one node: what is computed there is exact. */
  readonly whole: readonly ShardsAt[];
  /**
   * Shards whose samples lie on several live nodes (data on the move): only raw series may be joined. Of two samples of a series
   * for one time that of the place that comes first stands.
   */
  readonly scattered: readonly ShardsAt[];
  /** Shards of which a node that holds data is away. */
  readonly missing: readonly AwayShards[];
  /** No majority is heard of: others may go by a newer table, and store what this one does not tell of. */
  readonly isFrozen?: boolean;
  /** Made for a small query, to have few nodes asked: others may be able to read what these can't. */
  readonly isNear?: boolean;
}

/** Shards that the asking thread reads itself. */
export interface OpenShards extends Storage, LabelLists {
  /** What had to be left out of the answers until now. */
  readonly unreadable: Unreadable | undefined;
  /** Of all that lies in this thread. */
  readonly pastChanges: PastChangeList;
}

/** The asking thread's own shards, which need no message and no codec. */
export interface NearReplicas {
  /** Those of the given shards that lie here. */
  shardsOf(at: ShardsAt): readonly number[];
  /** The shards in groups that are worth reading one after the other. */
  groups(
    shards: readonly number[],
    matchers: readonly Matcher[],
    spanMs?: number,
  ): readonly (readonly number[])[];
  /** Throws StaleTableError when any of them has moved since `tableVersion`. */
  open(shards: readonly number[], tableVersion: number): OpenShards;
}

/** How series are spread over shards. */
export interface SeriesPlacement {
  /** Grows with every change of the rules. */
  readonly since: number;
  /** By which series of some job are placed beside job and instance. Default none. */
  readonly labels?: readonly string[];
  /** Jobs whose series may lie in several shards, as far as their samples are not newer than `mixedUntilMs`. */
  readonly mixed: readonly { readonly job: string; readonly mixedUntilMs: number }[];
}

export interface NodeSet {
  has(nodeId: string): boolean;
}

export interface Replicas {
  readonly unevenRetention?: readonly UnevenRetention[];
  /** Whether every node understands batches and presence requests. Default false. */
  readonly takesBatches?: boolean;
  /** Whether every node can evaluate a join with a broadcast side. Default false. */
  readonly takesJoins?: boolean;
  /** Where the asking thread has shards. */
  readonly near?: NearReplicas | undefined;
  /**
   * `silent` are nodes that did not answer the running query: where others will do they are not named. `selections` are what is to
   * be read, if it may be `isNear`.
   */
  assignment(silent?: NodeSet, selections?: readonly (readonly Matcher[])[]): Assignment;
  /** Where the series of a target are, whose instance is not empty. Undefined where that is not one shard; absent: nobody knows. */
  shardOfTarget?(job: string, instance: string): number | undefined;
  /** Absent: every series lies in one shard. */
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
   * Notes that a node does not answer, so that queries ask others for a while. Whether any that is not `silent` can answer for some of these
   * shards. Absent where there are no others.
   */
  avoid?(at: ShardsAt, silent: NodeSet): boolean;
  /** Resolves when a table newer than `version` is known here, or after a short while. */
  newerTable(version: number, signal: AbortSignal): Promise<void>;
}
