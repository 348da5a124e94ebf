/**
 * Sends requests to the nodes that hold the data and collects the workers' payloads. If the shard table changes, all
 * the work is retried with the new table: mixing results of two tables would count shards twice or miss them.
 */
import { CodedError, errorText, InputLimitError } from '../../lib/base/index.ts';
import {
  type Assignment,
  type Matcher,
  type PartsPlan,
  type SeriesColumns,
  type ShardFault,
  type ShardsAt,
  StaleTableError,
} from '../../lib/model/index.ts';
import {
  QueryError,
  type SampleStats,
  type SelectRequest,
  type SplitPlan,
  type Storage,
  wrappedStorage,
} from '../promql/index.ts';
import { ReplicaUnreachableError } from './errors.ts';
import { Gaps } from './missing.ts';
import type { NodeCalls } from './node_calls.ts';
import { withAssumedRules } from './payload.ts';
import { narrowed, pinnedShards } from './pinned.ts';
import { checkedRequest, type PlacementCheck } from './placement_check.ts';
import type { OpenShards, Replicas } from './replicas.ts';
import { openResponse, type Unreadable } from './response.ts';
import type { ShardReads } from './shard_reads.ts';

/** Maximum retries of a query after table changes. */
const tableMovesMax = 8;

export interface FanOutRequest {
  readonly kind: string;
  /** The payload for executors, bound to the table version that chose them. */
  readonly payload: (tableVersion: number) => Uint8Array;
  /** The expression that the request serves, for `explain`. */
  readonly text?: string;
}

/**
 * The nodes that did not respond to a query, with the reason. They are not queried again. One without a reason was only passed
 * over after a second, and is still queried for the shards that no other node has.
 */
type SilentNodes = Map<string, string | undefined>;

/** One running query's access to the data. */
export class FanOut {
  readonly #replicas: Replicas;
  readonly gaps: Gaps;
  readonly #calls: NodeCalls | undefined;
  readonly #check: PlacementCheck | undefined;
  readonly #silent: SilentNodes = new Map();
  /** Nodes whose results were in doubt. Other replicas are preferred. */
  #doubted: ReadonlySet<string> | undefined;

  /** `calls` records the requests, for `explain` and `stats`. `check` applies to all samples that are read. */
  constructor(replicas: Replicas, gaps: Gaps, calls?: NodeCalls, check?: PlacementCheck) {
    this.#check = check;
    this.#replicas = replicas;
    this.gaps = gaps;
    this.#calls = calls;
  }

  /**
   * The shards needed for the matchers in groups of a few, if all are in this thread; otherwise none. They are opened
   * at once, so that the table cannot change first.
   */
  parts(plan: PartsPlan): readonly Storage[] {
    // The recorder could not tell when the last part was read.
    if (this.#calls !== undefined) return [];
    const assignment = narrowed(this.#replicas.assignment(), pinnedShards(plan.selections, this.#replicas));
    if (assignment.missing.length > 0 || assignment.scattered.length > 0 || assignment.lacksQuorum) return [];
    try {
      return new Attempt(this.#replicas, assignment, this.gaps, this.#silent, this.#check).partsNear(
        assignment.whole,
        plan,
        true,
      );
    } catch (error) {
      if (error instanceof StaleTableError) return [];
      throw error;
    }
  }

  /**
   * Runs `work`, which reads series that match any of `selections`, under one assignment, and retries it if the table
   * changes. Gaps of abandoned attempts are discarded. Rejects with the query's own error, the signal's reason, or
   * StaleTableError if the table keeps changing.
   */
  async underOneTable<T>(
    signal: AbortSignal,
    selections: readonly (readonly Matcher[])[],
    work: (attempt: Attempt) => Promise<T>,
  ): Promise<T> {
    let moves = 0;
    let mayBeNear = true;
    while (true) {
      signal.throwIfAborted();
      // Both must use one table, since the shard of a target's series depends on it.
      const shards = pinnedShards(selections, this.#replicas);
      const chosen = this.#replicas.assignment(
        this.#silent,
        mayBeNear ? selections : undefined,
        this.#doubted,
      );
      const assignment = narrowed(chosen, shards);
      const gaps = new Gaps();
      try {
        const done = await work(
          new Attempt(this.#replicas, assignment, gaps, this.#silent, this.#check, this.#calls),
        );
        if (!gaps.isEmpty && (this.#learnsDoubts(gaps) || chosen.isNear === true)) {
          mayBeNear = false;
          continue;
        }
        for (const away of assignment.missing)
          gaps.add(away, leftOut(away.reason ?? 'is down'), away.isSettled);
        if (assignment.lacksQuorum) gaps.addNoQuorum(assignment.otherQuorum);
        this.gaps.join(gaps);
        return done;
      } catch (error) {
        // Each node causes at most two retries, so the loop ends.
        if (error instanceof ReplicaUnreachableError) continue;
        if (!(error instanceof StaleTableError) || moves++ === tableMovesMax) throw error;
        await this.#replicas.newerTable(assignment.tableVersion, signal);
      }
    }
  }

  #learnsDoubts({ doubted }: Gaps): boolean {
    if (doubted.every((nodeId) => this.#doubted?.has(nodeId))) return false;
    this.#doubted = new Set([...(this.#doubted ?? []), ...doubted]);
    return true;
  }
}

/** One try at a piece of work, under one table. */
export class Attempt {
  readonly assignment: Assignment;
  readonly #replicas: Replicas;
  readonly #gaps: Gaps;
  readonly #silent: SilentNodes;
  readonly #check: PlacementCheck | undefined;
  readonly calls: NodeCalls | undefined;
  /** Records this thread's reads, for `explain` and `stats`. */
  readonly #reads: ShardReads | undefined;

  constructor(
    replicas: Replicas,
    assignment: Assignment,
    gaps: Gaps,
    silent: SilentNodes,
    check: PlacementCheck | undefined,
    calls?: NodeCalls,
  ) {
    this.#check = check;
    this.calls = calls;
    this.#reads = calls?.watchNear();
    this.#replicas = replicas;
    this.assignment = assignment;
    this.#gaps = gaps;
    this.#silent = silent;
  }

  /** Splits `sets` into the shards that this thread reads itself and those that need a request. */
  split(sets: readonly ShardsAt[]): { near: readonly ShardsAt[]; far: readonly ShardsAt[] } {
    const { near: replicas } = this.#replicas;
    if (replicas === undefined) return { near: [], far: sets };
    const near: ShardsAt[] = [];
    const far: ShardsAt[] = [];
    for (const at of sets) {
      const here = replicas.shardsOf(at);
      if (here.length === at.shards.length) near.push(at);
      // Keeps the list's identity until the table changes, because caches are keyed by it.
      else if (here.length === 0) far.push(at);
      else {
        const own = new Set(here);
        near.push({ nodeId: at.nodeId, shards: here });
        far.push({ nodeId: at.nodeId, shards: at.shards.filter((shard) => !own.has(shard)) });
      }
    }
    return { near, far };
  }

  /**
   * The shards of `sets` in groups of a few, if all are whole in this thread; otherwise none. Each group checks the
   * table when it is read, or now if `isOpenedNow`.
   */
  partsNear(sets: readonly ShardsAt[], plan: PartsPlan, isOpenedNow: boolean): readonly Storage[] {
    const { near, far } = this.split(sets);
    const [all] = near;
    // With several nodes, two may have samples of the same series.
    if (all === undefined || far.length > 0 || near.length > 1) return [];
    const groups = this.#replicas.near?.groups(all.shards, plan) ?? [];
    return groups.map((shards) => {
      const at = { nodeId: all.nodeId, shards };
      const opened = isOpenedNow ? this.open(at) : undefined;
      return {
        select: (request, signal) => this.selectNear(at, request, signal, opened),
        split: (how) => this.#splitNear(at, how, opened),
      };
    });
  }

  async #splitNear(at: ShardsAt, plan: SplitPlan, opened = this.open(at)): Promise<readonly Storage[]> {
    if (opened === undefined) return [];
    return wrappedStorage(opened, (piece, request, signal) =>
      this.selectNear(at, request, signal, opened, piece),
    ).split(plan);
  }

  /** Records what this thread read of `sets` for `text`, and what it computed if there are `stats`. */
  tellNear(sets: readonly ShardsAt[], text: string, stats?: SampleStats): void {
    if (this.calls === undefined) return;
    const { near } = this.split(sets);
    const [first] = near;
    const shards = near.flatMap((at) => at.shards);
    if (first !== undefined) this.calls.addNear({ ...first, shards }, text, this.#reads?.list ?? [], stats);
  }

  /** Opens shards of this thread. Throws StaleTableError when any has moved. */
  open({ shards }: ShardsAt): OpenShards | undefined {
    return this.#replicas.near?.open(shards, this.assignment.tableVersion);
  }

  /** Reads raw series of this thread's shards. An unreadable shard becomes a gap, as on a remote node. */
  selectNear(
    at: ShardsAt,
    request: SelectRequest,
    signal: AbortSignal,
    opened?: OpenShards,
    piece?: Storage,
  ): Promise<readonly SeriesColumns[]> {
    const watched = checkedRequest(this.#reads?.watched(request) ?? request, this.#check);
    return this.readNear(at, (shards) => (piece ?? shards).select(watched, signal), signal, opened);
  }

  /** Like `selectNear`, for any read that returns a list. */
  async readNear<T>(
    at: ShardsAt,
    read: (shards: OpenShards) => Promise<readonly T[]>,
    signal: AbortSignal,
    opened?: OpenShards,
  ): Promise<readonly T[]> {
    try {
      const shards = opened ?? this.open(at);
      if (shards === undefined) return [];
      const found = await read(shards);
      if (shards.unreadable !== undefined) this.#addUnreadable(at, shards.unreadable);
      return found;
    } catch (error) {
      this.#addFailed(at, error, signal);
      return [];
    }
  }

  /** Queries all nodes of `sets` concurrently. A node that fails becomes a gap. */
  async ask(sets: readonly ShardsAt[], request: FanOutRequest, signal: AbortSignal): Promise<Uint8Array[]> {
    if (sets.length === 0) return [];
    const plain = request.payload(this.assignment.tableVersion);
    const payload = this.#check === undefined ? plain : withAssumedRules(plain, this.#check.rules);
    const responses = await Promise.all(
      sets.map((at) => this.#requestFromNode(at, request, payload, signal)),
    );
    return responses.flat();
  }

  async #requestFromNode(
    at: ShardsAt,
    request: Omit<FanOutRequest, 'payload'>,
    payload: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array[]> {
    const wasPassedOver = this.#silent.has(at.nodeId);
    const reason = this.#silent.get(at.nodeId);
    if (reason !== undefined) {
      this.#gaps.add(at, leftOut(reason), false);
      return [];
    }
    try {
      const done = this.calls?.begin(at, request.kind, request.text ?? request.kind);
      const responses = await this.#replicas.execute(at, request.kind, payload, signal);
      done?.(responses);
      return responses.map((response) => {
        const { payload, unreadable } = openResponse(response);
        if (unreadable !== undefined) this.#addUnreadable(at, unreadable);
        return payload;
      });
    } catch (error) {
      this.#throwFinal(error, signal);
      const hasOthers = this.#replicas.avoid?.(at, this.#silent) === true;
      const isPassedOver = !wasPassedOver && error instanceof CodedError && error.code === 'peer_silent';
      this.#silent.set(at.nodeId, isPassedOver ? this.#silent.get(at.nodeId) : silenceOf(error));
      if (hasOthers || isPassedOver) throw new ReplicaUnreachableError(this.assignment.tableVersion);
      this.#addFailed(at, error, signal);
      return [];
    }
  }

  /** Rethrows errors that end the query or the attempt. */
  #throwFinal(error: unknown, signal: AbortSignal): void {
    if (error instanceof InputLimitError) throw new QueryError('execution', error.message, { cause: error });
    if (signal.aborted || error instanceof QueryError || error instanceof StaleTableError) throw error;
  }

  #addFailed(at: ShardsAt, error: unknown, signal: AbortSignal): void {
    this.#throwFinal(error, signal);
    this.#gaps.add(at, leftOut(silenceOf(error)), false);
  }

  #addUnreadable({ nodeId }: ShardsAt, { shards, kind, reason }: Unreadable): void {
    // The warning about the quorum says as much.
    if (kind === 'doubt' && this.assignment.lacksQuorum) return;
    const fault = kind === 'unreadable' ? leftOut(`cannot read its disk (${reason})`) : { kind, reason };
    // Rules wait neither for a proof nor for samples that do not come back.
    this.#gaps.add({ nodeId, shards }, fault, kind === 'doubt' || kind === 'lost');
  }
}

const leftOut = (reason: string): ShardFault => ({ kind: 'unreadable', reason });

function silenceOf(error: unknown): string {
  return `did not answer (${error instanceof CodedError ? error.code : errorText(error)})`;
}
