/**
 * A worker's way to the shards of the whole cluster: to its own at once, to others by way of the control thread, and for small
 * queries by the lines to their workers.
 */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../base/index.ts';
import { placementShard } from '../cluster/index.ts';
import { Labels, type Matcher } from '../model/index.ts';
import {
  type Assignment,
  ExecuteKind,
  type NearReplicas,
  type NodeSet,
  type OpenShards,
  type Replicas,
  type SeriesPlacement,
  type ShardsAt,
} from '../query/index.ts';
import type { ActorRef } from '../runtime/index.ts';
import type { ClusterView, ControlMessage, HostedShards, Neighbours } from '../shards/index.ts';
import { encodeShardsRequest, lineKinds, lineQueryMs, noTableError } from '../shards/index.ts';
import type { QuerySpec } from './messages.ts';

/** How long a query waits for a newer table before it tries again with what there is. */
const newerTableMs = 1_000;
/** What the control thread may take beyond the node's own deadline. */
const marginMs = 500;

const noNodes: NodeSet = new Set<string>();

/** The shards of this worker's own stores. */
class OwnShards implements NearReplicas {
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;

  constructor(view: ClusterView, hosted: HostedShards) {
    this.#view = view;
    this.#hosted = hosted;
  }

  shardsOf({ nodeId, shards }: ShardsAt): readonly number[] {
    return nodeId === this.#view.self ? this.#hosted.ownOf(shards) : [];
  }

  groups(shards: readonly number[], matchers: readonly Matcher[]): readonly (readonly number[])[] {
    return this.#hosted.groups(shards, matchers);
  }

  open(shards: readonly number[], tableVersion: number): OpenShards {
    this.#view.checkFresh(tableVersion, shards);
    return this.#hosted.view(shards);
  }
}

/** What there is to know of the query that asks; absent where no query does. */
export type AskingQuery = Partial<
  Pick<QuerySpec, 'traceparent' | 'isTableOld' | 'startMs' | 'endMs' | 'stepMs' | 'limits'>
>;

/**
 * Series times milliseconds that a small query looks at in the whole cluster at most: some two milliseconds of work. Others are read by the
 * owners of their shards, so that all nodes have a share of it.
 */
const smallSeriesMs = 3e9;
/** Series times steps, likewise: few series at thousands of steps are much work. */
const smallSeriesSteps = 30_000;
/** Series in memory say nothing of what is long past. */
const recentMs = 3_600_000;

interface Deps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly control: ActorRef<ControlMessage>;
  readonly clock: Clock;
  readonly neighbours: Pick<Neighbours, 'linesTo'>;
}

export class RemoteReplicas implements Replicas {
  readonly near: NearReplicas;
  readonly #view: ClusterView;
  readonly #deps: Deps;
  readonly #deadlineMs: number;
  /** By the last assignment that was given. */
  #isNear = false;
  readonly #query: AskingQuery;

  constructor(deps: Deps, deadlineMs: number, query: AskingQuery = {}) {
    this.#query = query;
    this.near = new OwnShards(deps.view, deps.hosted);
    this.#view = deps.view;
    this.#deps = deps;
    this.#deadlineMs = deadlineMs;
  }

  /** Throws CodedError `shard_unavailable` while this node knows no table: an empty answer would pass for a whole one. */
  assignment(
    silent?: ReadonlyMap<string, unknown>,
    selections?: readonly (readonly Matcher[])[],
  ): Assignment {
    if (this.#view.table.version === 0) throw noTableError();
    const assignment = this.#assignment(silent, selections);
    this.#isNear = assignment.isNear === true;
    return this.#query.isTableOld === true ? { ...assignment, isFrozen: true } : assignment;
  }

  #assignment(
    silent: ReadonlyMap<string, unknown> | undefined,
    selections: readonly (readonly Matcher[])[] | undefined,
  ): Assignment {
    if (silent !== undefined && silent.size > 0) return this.#view.assignmentWithout(silent);
    const { nearAssignment: near } = this.#view;
    return this.#isSmall(near, selections) ? near : this.#view.assignment;
  }

  /** By what of it is in this thread: targets are spread evenly over the shards. */
  #isSmall(near: Assignment, selections: readonly (readonly Matcher[])[] = []): boolean {
    const { hosted, clock } = this.#deps;
    const { startMs, endMs, stepMs = 0, limits } = this.#query;
    if (startMs === undefined || endMs === undefined || limits === undefined) return false;
    if (endMs < clock.nowMs() - recentMs) return false;
    const here = near.whole.find(({ nodeId }) => nodeId === this.#view.self);
    const own = here === undefined ? [] : hosted.ownOf(here.shards);
    const steps = stepMs > 0 ? (endMs - startMs) / stepMs + 1 : 1;
    const seriesMax =
      Math.min(smallSeriesMs / (endMs - startMs + limits.lookbackMs), smallSeriesSteps / steps) *
      (own.length / this.#view.table.shards.length);
    let series = 0;
    for (const matchers of selections) series += hosted.seriesCount(own, matchers);
    return selections.length > 0 && own.length > 0 && series <= seriesMax;
  }

  shardOfTarget(job: string, instance: string): number | undefined {
    const { shards, placement } = this.#view.table;
    if (placement?.jobs.some((one) => one.job === job) === true) return undefined;
    return placementShard(Labels.fromRecord({ job, instance }), shards.length);
  }

  placement(): SeriesPlacement {
    const { placement } = this.#view.table;
    const mixed = placement?.jobs.filter(({ mixedUntilMs }) => mixedUntilMs > 0) ?? [];
    return {
      since: placement?.since ?? 0,
      mixed,
      labels: placement?.jobs.flatMap(({ labels }) => labels) ?? [],
    };
  }

  async execute(
    at: ShardsAt,
    kind: string,
    payload: Uint8Array,
    signal: AbortSignal,
  ): Promise<readonly Uint8Array[]> {
    signal.throwIfAborted();
    const { clock } = this.#deps;
    const startMs = clock.monotonicMs();
    const quick = this.#isNear ? await this.#askLines(at, payload) : undefined;
    const answers = quick ?? (await this.#askControl(at, kind, payload, signal));
    const isLittle = this.#isNear || kind === ExecuteKind.PastChanges;
    if (isLittle && at.nodeId !== this.#view.self)
      this.#view.notePace(at.nodeId, clock.monotonicMs() - startMs);
    return answers;
  }

  /** Undefined where there is no line, or no answer soon. */
  async #askLines({ nodeId, shards }: ShardsAt, payload: Uint8Array): Promise<Uint8Array[] | undefined> {
    const { neighbours, clock } = this.#deps;
    // Control threads tell whoever traces.
    if (nodeId === this.#view.self || this.#query.traceparent !== undefined) return undefined;
    const shares = neighbours.linesTo(nodeId, shards);
    if (shares === undefined) return undefined;
    const answers = shares.map(({ line, shards: own }) =>
      line.ask(lineKinds.execute, encodeShardsRequest({ shards: own, payload })),
    );
    const { promise: late, resolve } = Promise.withResolvers<undefined>();
    const timer = clock.after(lineQueryMs, () => resolve(undefined));
    try {
      return await Promise.race([Promise.all(answers), late]);
    } catch {
      return undefined;
    } finally {
      timer.cancel();
    }
  }

  async #askControl(
    { nodeId, shards }: ShardsAt,
    kind: string,
    payload: Uint8Array,
    signal: AbortSignal,
  ): Promise<readonly Uint8Array[]> {
    signal.throwIfAborted();
    const { control } = this.#deps;
    const id = randomUUID();
    const deadlineMs = this.#deadlineMs;
    const isReplaceable = this.#view.hasCopies(nodeId, shards, noNodes);
    const answers = control.ask<readonly Uint8Array[]>(
      (replyTo) => ({
        type: 'fetch',
        id,
        nodeId,
        kind,
        shards,
        payload,
        deadlineMs,
        isReplaceable,
        traceparent: this.#query.traceparent,
        replyTo,
      }),
      deadlineMs + marginMs,
    );
    return untilAborted(answers, signal, () => control.tell({ type: 'cancelFetch', id }));
  }

  avoid({ nodeId, shards }: ShardsAt, silent: NodeSet): boolean {
    return this.#view.avoid(nodeId, shards, silent);
  }

  newerTable(version: number, signal: AbortSignal): Promise<void> {
    return this.#view.table.version > version ? Promise.resolve() : this.#view.changed(newerTableMs, signal);
  }
}

/** Nobody waits for an answer that nobody wants; whoever works on it is told by `cancel`. */
function untilAborted<T>(answer: Promise<T>, signal: AbortSignal, cancel: () => void): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      cancel();
      reject(signal.reason);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    answer.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
