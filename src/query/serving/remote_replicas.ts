/** A query's access to the shards of the whole cluster: directly for this worker's own, over the peer channel for the rest. */

import { adoptedMs, storedShard } from '../../cluster/index.ts';
import { assert, type Clock } from '../../lib/base/index.ts';
import {
  type Assignment,
  compileScope,
  gapId,
  type KnownGap,
  Labels,
  type Matcher,
  type NodeSet,
  type PartsPlan,
  placementShard,
  type ShardsAt,
  StaleTableError,
  type UnevenRetention,
} from '../../lib/model/index.ts';
import type { Reservation } from '../../lib/promql/index.ts';
import {
  type ClusterView,
  type HostedShards,
  noTableError,
  type PeerChannel,
} from '../../storage/shards/index.ts';
import { isSplitError } from '../../storage/tsdb/index.ts';
import {
  type NearReplicas,
  type OpenShards,
  pinnedShards,
  type Replicas,
  type Selectors,
  type SeriesPlacement,
  scopedShards,
  withinScope,
  withScope,
} from '../distributed/index.ts';
import type { QuerySpec } from './messages.ts';
import { ShardsView } from './shards_view.ts';

/** How long a query waits for a newer table before it retries with the current one. */
const newerTableMs = 1_000;

const noNodes: NodeSet = new Set<string>();

/** The shards of this worker's own stores. */
class OwnShards implements NearReplicas {
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;

  readonly #scope: Selectors | undefined;

  constructor(view: ClusterView, hosted: HostedShards, scope: Selectors | undefined) {
    this.#scope = scope;
    this.#view = view;
    this.#hosted = hosted;
  }

  shardsOf({ nodeId, shards }: ShardsAt): readonly number[] {
    return nodeId === this.#view.self ? this.#hosted.ownOf(shards) : [];
  }

  groups(shards: readonly number[], plan: PartsPlan): readonly (readonly number[])[] {
    return this.#hosted.groups(shards, plan);
  }

  open(shards: readonly number[], tableVersion: number): OpenShards {
    this.#view.checkFresh(tableVersion, shards);
    const all = ShardsView.of(this.#hosted.readable(shards));
    return this.#scope === undefined ? all : scopedShards(all, this.#scope);
  }
}

/** Details of the requesting query; absent for other reads. */
export type AskingQuery = Partial<
  Pick<
    QuerySpec,
    'scope' | 'traceparent' | 'isTableOld' | 'otherQuorum' | 'startMs' | 'endMs' | 'stepMs' | 'limits'
  >
> & {
  /** It is known to be small, so its series need not be counted. */
  readonly isSmall?: boolean;
  /** The memory reservation of a read that is not a query, and so has no `limits`. */
  readonly reservation?: Reservation;
};

/**
 * The limit on series times milliseconds that a small query reads cluster-wide: about 2 ms of work. Larger queries are
 * read by the shard owners, which spreads the load over all nodes.
 */
const smallSeriesMs = 3e9;
/** The limit on series times steps: even a few series are expensive at thousands of steps. */
const smallSeriesSteps = 30_000;
/** The series count of the head is no estimate for older data. */
const recentMs = 3_600_000;

interface Deps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly clock: Clock;
  readonly peers: PeerChannel;
}

export class RemoteReplicas implements Replicas {
  readonly near: NearReplicas;
  readonly unevenRetention: readonly UnevenRetention[];
  readonly takesBatches = true;
  readonly #view: ClusterView;
  readonly #deps: Deps;
  readonly #deadlineMs: number;
  readonly #query: AskingQuery;
  readonly #gapsAtStart: readonly KnownGap[] | undefined;
  readonly #scope: Selectors | undefined;

  constructor(deps: Deps, deadlineMs: number, query: AskingQuery = {}) {
    this.#query = query;
    this.#gapsAtStart = deps.view.state.gaps;
    this.#scope = query.scope && compileScope(query.scope);
    assert(this.#scope?.length !== 0, 'a scope has a selector');
    this.unevenRetention = deps.hosted.unevenRetention;
    this.near = new OwnShards(deps.view, deps.hosted, this.#scope);
    this.#view = deps.view;
    this.#deps = deps;
    this.#deadlineMs = deadlineMs;
  }

  get mayHaveOlderNodes(): boolean {
    return this.#view.hasOlderMembers;
  }

  get knownGaps(): readonly KnownGap[] | undefined {
    const [before = [], now] = [this.#gapsAtStart, this.#view.state.gaps];
    if (before === now || before.length === 0) return now;
    // A gap that has ended during the read may have been filled too late for it.
    return [...new Map([...before, ...(now ?? [])].map((gap) => [gapId(gap), gap])).values()];
  }

  /** Throws CodedError `shard_unavailable` while this node has no table, since an empty result would look complete. */
  assignment(
    silent?: ReadonlyMap<string, unknown>,
    selections?: readonly (readonly Matcher[])[],
    doubted?: NodeSet,
  ): Assignment {
    if (this.#view.table.version === 0) throw noTableError();
    const assignment = doubted
      ? this.#view.assignmentWithout(silent ?? noNodes, false, doubted)
      : this.#assignment(silent, selections);
    const { isTableOld, otherQuorum } = this.#query;
    return isTableOld || assignment.lacksQuorum
      ? { ...assignment, lacksQuorum: true, otherQuorum }
      : assignment;
  }

  #assignment(
    silent: ReadonlyMap<string, unknown> | undefined,
    selections: readonly (readonly Matcher[])[] | undefined,
  ): Assignment {
    if (silent !== undefined && silent.size > 0) return this.#view.assignmentWithout(silent);
    const { nearAssignment: near } = this.#view;
    return this.#isSmall(near, selections) ? near : this.#view.assignment;
  }

  /** Estimated from this thread's shards, since targets are spread evenly. */
  #isSmall(near: Assignment, selections: readonly (readonly Matcher[])[] | undefined): boolean {
    if (selections === undefined) return false;
    if (this.#query.isSmall === true) return true;
    const { hosted, clock } = this.#deps;
    const { startMs, endMs, stepMs = 0, limits } = this.#query;
    if (startMs === undefined || endMs === undefined || limits === undefined) return false;
    // One node reads all of a single target anyway, so that may as well be this one.
    if (pinnedShards(selections, this)?.size === 1) return true;
    if (endMs < clock.nowMs() - recentMs) return false;
    const here = near.whole.find(({ nodeId }) => nodeId === this.#view.self);
    const own = here === undefined ? [] : hosted.ownOf(here.shards);
    const steps = stepMs > 0 ? (endMs - startMs) / stepMs + 1 : 1;
    const seriesMax =
      Math.min(smallSeriesMs / (endMs - startMs + limits.lookbackMs), smallSeriesSteps / steps) *
      (own.length / this.#view.table.shards.length);
    let series = 0;
    const scope = this.#scope;
    const sets = scope === undefined ? selections : selections.flatMap((one) => withinScope(one, scope));
    for (const matchers of sets) series += hosted.seriesCount(own, matchers);
    return selections.length > 0 && own.length > 0 && series <= seriesMax;
  }

  shardOfTarget(job: string, instance: string): number | undefined {
    const { shards, placement } = this.#view.table;
    if (placement?.jobs.some((one) => one.job === job) === true) return undefined;
    return placementShard(Labels.fromRecord({ job, instance }), shards.length);
  }

  placement(): SeriesPlacement {
    const { table, splits, awaitedSplits } = this.#view;
    const { placement } = table;
    const mixed = placement?.jobs.filter(({ mixedUntilMs }) => mixedUntilMs > 0) ?? [];
    return {
      // A split changes it when it begins and when it ends.
      since: (placement?.since ?? 0) + splits + awaitedSplits,
      mixed: mixed.map((one) => ({ ...one, changedMs: adoptedMs(one) })),
      shardOf: (series, labels) => storedShard(table, series, labels),
      rules: placement?.jobs ?? [],
    };
  }

  async execute(
    at: ShardsAt,
    kind: string,
    payload: Uint8Array,
    signal: AbortSignal,
  ): Promise<readonly Uint8Array[]> {
    const { peers } = this.#deps;
    const { nodeId, shards } = at;
    const execution = {
      nodeId,
      shards,
      kind,
      payload: this.#scope === undefined ? payload : withScope(payload, this.#scope),
      deadlineMs: this.#deadlineMs,
      isReplaceable: this.#view.hasReplicas(nodeId, shards, noNodes),
      traceparent: this.#query.traceparent,
    };
    const { limits, reservation = limits?.reservation } = this.#query;
    const arriving: (() => void)[] = [];
    const onLargeResponse =
      reservation && ((bytes: number): void => void arriving.push(reservation.expect(bytes)));
    try {
      return await peers.execute({ ...execution, onLargeResponse }, { signal });
    } catch (error) {
      throw isSplitError(error) ? new StaleTableError(0, 0) : error;
    } finally {
      for (const arrived of arriving) arrived();
    }
  }

  avoid({ nodeId, shards }: ShardsAt, silent: NodeSet): boolean {
    return this.#view.avoid(nodeId, shards, silent);
  }

  newerTable(version: number, signal: AbortSignal): Promise<void> {
    if (this.#view.isSplitting) return this.#view.awaitSplits(0, signal);
    return this.#view.table.version > version ? Promise.resolve() : this.#view.changed(newerTableMs, signal);
  }
}
