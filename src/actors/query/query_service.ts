/**
 * Runs the queries of the HTTP APIs: a limited number at a time, the rest in a bounded queue, on the
 * workers in turn. A query is cancelled when its client disconnects.
 */
import type { ReplaySpec } from '../../alerts/replay/index.ts';
import { type Clock, CodedError, Gate, type OnRefusal } from '../../lib/base/index.ts';
import { QueryCanceledError, QueryTimeoutError } from '../../lib/promql/index.ts';
import { type ActorRef, type MakeAsk, runtimeErrorCodes } from '../../lib/runtime/index.ts';
import type { ExploreSpec } from '../../query/explore/index.ts';
import type { LookupSpec, QuerySpec, ResponseMessage } from '../../query/serving/index.ts';
import { actorErrorCodes } from '../../storage/shards/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { WorkerMessage } from '../worker/messages.ts';
import { type Caller, CallerUsage } from './caller_usage.ts';
import {
  QueryAccounting,
  type QueryAccountingDeps,
  type QueryOrigin,
  type Turn,
} from './query_accounting.ts';
import type { QueryActivity } from './query_activity.ts';
import { RunningQueries } from './running_queries.ts';

/** Time that the coordinating worker may take beyond the query's timeout. */
const marginMs = 1_000;
const lookupTimeoutMs = 60_000;
/** The maximum queue length per concurrency slot. */
const waitingPerRunningMax = 50;

export interface QueryServiceDeps extends QueryAccountingDeps {
  readonly workers: LocalWorkers;
  readonly concurrencyMax: number;
  readonly onRefusal?: OnRefusal;
  /**
   * Waits at most `withinMs` until a query may start, and resolves with whether the shard table is current. If absent,
   * queries start at once.
   */
  readonly ready?: (withinMs: number) => Promise<boolean>;
}

export class QueryService {
  readonly usage: CallerUsage;
  readonly cancelable: RunningQueries;
  readonly #accounting: QueryAccounting;
  readonly #workers: LocalWorkers;
  readonly #gate: Gate;
  readonly #clock: Clock;
  readonly #ready: (withinMs: number) => Promise<boolean>;
  #lastId = 0;

  constructor(deps: QueryServiceDeps) {
    const { workers, concurrencyMax, clock, ready = () => Promise.resolve(true) } = deps;
    this.#accounting = new QueryAccounting(deps);
    this.usage = new CallerUsage(clock);
    this.cancelable = new RunningQueries(clock);
    this.#ready = ready;
    this.#workers = workers;
    this.#gate = new Gate({
      max: concurrencyMax,
      waitingMax: concurrencyMax * waitingPerRunningMax,
      whenFull: (consumer) => {
        deps.onRefusal?.('query_queue', consumer);
        return new CodedError(
          actorErrorCodes.tooManyQueries,
          'too many queries are waiting, try again later',
        );
      },
    });
    this.#clock = clock;
  }

  get activity(): QueryActivity {
    return this.#accounting.activity;
  }

  get running(): number {
    return this.#gate.inside;
  }

  query(spec: QuerySpec, signal: AbortSignal, origin: QueryOrigin): Promise<ResponseMessage> {
    // Prefer the worker that may have cached some of the query's steps.
    const worker = spec.instant ? undefined : () => this.#workers.nextFor(spec.expr);
    return this.#accounting.one(spec, origin, (turn, traced) => {
      const ask: Ask<ResponseMessage> = (id, left) => (replyTo) => ({
        type: 'query',
        id,
        spec: within(traced, left),
        replyTo,
      });
      return this.cancelable.track(spec.expr, turn, signal, (either) =>
        this.#run(spec.limits.timeoutMs, either, turn, ask, worker),
      );
    });
  }

  lookup(spec: LookupSpec, signal: AbortSignal, { caller, consumer }: Caller = {}): Promise<ResponseMessage> {
    const turn = { queueSeconds: 0, caller, consumer, scope: spec.scope };
    const ask: Ask<ResponseMessage> =
      (id, { isTableOld }) =>
      (replyTo) => ({ type: 'lookup', id, spec: { ...spec, isTableOld }, replyTo });
    const text = `${spec.what}(${[spec.label, spec.selectors].flat().filter(Boolean).join(', ')})`;
    return this.cancelable.track(text, turn, signal, (either) =>
      this.#run(lookupTimeoutMs, either, turn, ask),
    );
  }

  /** A preview of rules, or a part of a backfill. It runs its queries one at a time, so it counts as one. */
  replay(spec: ReplaySpec, signal: AbortSignal, caller: Caller): Promise<ResponseMessage> {
    const turn = { ...caller, queueSeconds: 0 };
    const ask: Ask<ResponseMessage> =
      (id, { isTableOld }) =>
      (replyTo) => ({ type: 'replay', id, spec: { ...spec, isTableOld }, replyTo });
    return this.cancelable.track(`${spec.task} of ${spec.file}`, turn, signal, (either) =>
      this.#run(spec.limits.timeoutMs, either, turn, ask),
    );
  }

  /** An Explore API request. All of its queries count as one. */
  explore(spec: ExploreSpec, signal: AbortSignal, caller: Caller): Promise<ResponseMessage> {
    const turn = { ...caller, queueSeconds: 0 };
    const ask: Ask<ResponseMessage> =
      (id, { isTableOld, leftMs }) =>
      (replyTo) => ({
        type: 'explore',
        id,
        spec: { ...spec, isTableOld, limits: { ...spec.limits, timeoutMs: leftMs } },
        replyTo,
      });
    const { task } = spec;
    const text = `${task.kind}(${task.kind === 'changes' ? task.selector : task.expr})`;
    return this.cancelable.track(text, turn, signal, (either) =>
      this.#run(spec.limits.timeoutMs, either, turn, ask),
    );
  }

  /** For other kinds of reads: whether a read that begins now has a current shard table. */
  isTablePresent(): Promise<boolean> {
    return this.#ready(lookupTimeoutMs);
  }

  /** Rejects with `too_many_queries`, QueryCanceledError, or QueryTimeoutError after `waitMs`. */
  async #enter(signal: AbortSignal, waitMs: number, { consumer }: Turn): Promise<void> {
    signal.throwIfAborted();
    if (this.#gate.tryEnter(consumer)) return;
    const waiting = new AbortController();
    const onAbort = (): void => waiting.abort(new QueryCanceledError('query queue'));
    const timer = this.#clock.after(waitMs, () => waiting.abort(new QueryTimeoutError('query queue')));
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      await this.#gate.enter(waiting.signal, consumer);
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
    }
  }

  /** Time in the queue counts towards the timeout. */
  async #run<R>(
    timeoutMs: number,
    signal: AbortSignal,
    turn: Turn,
    make: Ask<R>,
    chosen: () => ActorRef<WorkerMessage> = () => this.#workers.next(),
  ): Promise<R> {
    const startedMs = this.#clock.monotonicMs();
    try {
      await this.#enter(signal, timeoutMs, turn);
    } finally {
      turn.queueSeconds = (this.#clock.monotonicMs() - startedMs) / 1000;
    }
    const id = ++this.#lastId;
    const { queueSeconds } = turn;
    const left = (): number => Math.max(1, Math.ceil(timeoutMs - (this.#clock.monotonicMs() - startedMs)));
    try {
      const isTableOld = !(await this.#ready(left()));
      signal.throwIfAborted();
      const leftMs = left();
      const worker = chosen();
      const cancel = (): void => {
        worker.tell({ type: 'cancel', id });
      };
      signal.addEventListener('abort', cancel, { once: true });
      try {
        return await worker.ask<R>(make(id, { leftMs, queueSeconds, isTableOld }), leftMs + marginMs);
      } catch (error) {
        if (!(error instanceof CodedError) || error.code !== runtimeErrorCodes.deadline) throw error;
        // The worker is too busy to notice the timeout itself.
        cancel();
        throw new QueryTimeoutError('expression evaluation');
      } finally {
        signal.removeEventListener('abort', cancel);
      }
    } finally {
      this.#gate.leave(turn.consumer);
      const querySeconds = (this.#clock.monotonicMs() - startedMs) / 1000 - queueSeconds;
      this.usage.add(turn, { queries: 1, querySeconds });
    }
  }
}

type Ask<R> = (id: number, left: Left) => MakeAsk<WorkerMessage, R>;

interface Left {
  readonly leftMs: number;
  readonly queueSeconds: number;
  readonly isTableOld: boolean;
}

function within(spec: QuerySpec, { leftMs, queueSeconds, isTableOld }: Left): QuerySpec {
  return { ...spec, queueSeconds, isTableOld, limits: { ...spec.limits, timeoutMs: leftMs } };
}
