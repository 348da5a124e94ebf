import {
  type Clock,
  CodedError,
  type EntranceObserver,
  type OnRefusal,
  OverloadError,
} from '../../lib/base/index.ts';
import { callThread, type LocalCall, type Thread } from '../../lib/calls/index.ts';
import { ExecutionError, QueryCanceledError, QueryTimeoutError } from '../../lib/promql/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';
import {
  type LookupSpec,
  lookupCall,
  type QueryLimits,
  type QuerySpec,
  queryCall,
  type ResponseMessage,
} from '../../query/serving/index.ts';
import { type BlockedQuery, blockedQueryCode } from '../../storage/policy/index.ts';
import { actorErrorCodes } from '../../storage/shards/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { Caller, CallerUsage } from './caller_usage.ts';
import {
  QueryAccounting,
  type QueryAccountingDeps,
  type QueryOrigin,
  type Turn,
} from './query_accounting.ts';
import type { QueryActivity } from './query_activity.ts';
import { QueryEntrance, type QueryTicket, type QueryWork } from './query_entrance.ts';
import { RunningQueries } from './running_queries.ts';

/** Time that the coordinating worker may take beyond the query's timeout. */
const marginMs = 1_000;
const lookupTimeoutMs = 60_000;
/** The maximum queue length per concurrency slot. */
const waitingPerRunningMax = 50;

export type TableState = Pick<QuerySpec, 'isTableOld' | 'otherQuorum'>;
type ReadSpec = TableState & { readonly limits?: QueryLimits };

export interface QueryServiceDeps extends QueryAccountingDeps {
  readonly workers: LocalWorkers;
  readonly concurrencyMax: number;
  readonly onRefusal?: OnRefusal;
  readonly observer?: EntranceObserver;
  readonly blocked: () => readonly BlockedQuery[] | undefined;
  readonly usage: CallerUsage;
  /** Waits at most `withinMs` until a query may start. If absent, queries start at once. */
  readonly ready?: (withinMs: number) => Promise<TableState>;
}

export class QueryService {
  readonly usage: CallerUsage;
  readonly cancelable: RunningQueries;
  readonly #accounting: QueryAccounting;
  readonly #workers: LocalWorkers;
  readonly #blocked: QueryServiceDeps['blocked'];
  readonly #entrance: QueryEntrance;
  readonly #onRefusal: OnRefusal | undefined;
  readonly #clock: Clock;
  readonly #ready: (withinMs: number) => Promise<TableState>;

  constructor(deps: QueryServiceDeps) {
    const { workers, concurrencyMax, clock, ready = () => Promise.resolve({}) } = deps;
    this.#accounting = new QueryAccounting(deps);
    this.usage = deps.usage;
    this.#blocked = deps.blocked;
    this.cancelable = new RunningQueries(clock);
    this.#ready = ready;
    this.#workers = workers;
    this.#entrance = new QueryEntrance({
      clock,
      observer: deps.observer,
      entriesMax: concurrencyMax,
      waitingMax: concurrencyMax * waitingPerRunningMax,
    });
    this.#onRefusal = deps.onRefusal;
    this.#clock = clock;
  }

  get activity(): QueryActivity {
    return this.#accounting.activity;
  }

  get running(): number {
    return this.#entrance.inside;
  }

  query(spec: QuerySpec, signal: AbortSignal, origin: QueryOrigin): Promise<ResponseMessage> {
    // Prefer the worker that may have cached some of the query's steps.
    const worker = spec.instant ? undefined : () => this.#workers.nextFor(spec.expr);
    return this.#accounting.one(spec, origin, (turn, traced) =>
      this.cancelable.track(spec.expr, turn, signal, (either) =>
        this.#run(
          queryCall,
          { ...traced, blocked: this.#blocked() },
          { text: spec.expr, rangeMs: spec.endMs - spec.startMs },
          either,
          turn,
          worker,
        ),
      ),
    );
  }

  lookup(spec: LookupSpec, signal: AbortSignal, caller: Caller = {}): Promise<ResponseMessage> {
    const text = `${spec.what}(${[spec.label, spec.selectors].flat().filter(Boolean).join(', ')})`;
    return this.read(lookupCall, spec, text, signal, { ...caller, scope: spec.scope });
  }

  /** Runs any read as one query, however many it makes. `text` stands for it in the list of running queries. */
  read<Spec extends ReadSpec>(
    call: LocalCall<Spec, ResponseMessage>,
    spec: NoInfer<Spec>,
    text: string,
    signal: AbortSignal,
    { caller, consumer, scope }: Caller,
  ): Promise<ResponseMessage> {
    const turn = { caller, consumer, scope, queueSeconds: 0 };
    return this.cancelable.track(text, turn, signal, (either) =>
      this.#run(call, spec, { text, rangeMs: 0 }, either, turn),
    );
  }

  /** For other kinds of reads: whether a read that begins now has a current shard table. */
  tableState(): Promise<TableState> {
    return this.#ready(lookupTimeoutMs);
  }

  /** Rejects with `too_many_queries`, QueryCanceledError, or QueryTimeoutError after `waitMaxMs`. */
  async #enter(work: QueryWork, signal: AbortSignal): Promise<QueryTicket> {
    signal.throwIfAborted();
    try {
      return await this.#entrance.enter(work, signal);
    } catch (error) {
      if (!(error instanceof OverloadError)) throw new QueryCanceledError('query queue');
      if (error.reason === 'late') throw new QueryTimeoutError('query queue');
      this.#onRefusal?.('query_queue', work.source);
      throw new CodedError(actorErrorCodes.tooManyQueries, 'too many queries are waiting, try again later');
    }
  }

  /** Time in the queue counts towards the timeout. */
  async #run<Spec extends ReadSpec>(
    call: LocalCall<Spec, ResponseMessage>,
    spec: Spec,
    query: Pick<QueryWork, 'text' | 'rangeMs'>,
    signal: AbortSignal,
    turn: Turn,
    chosen: () => Thread = () => this.#workers.next(),
  ): Promise<ResponseMessage> {
    const timeoutMs = spec.limits?.timeoutMs ?? lookupTimeoutMs;
    const startedMs = this.#clock.monotonicMs();
    const name = turn.caller === undefined ? query.text : `of ${turn.caller}: ${query.text}`;
    const work = { ...query, source: turn.consumer ?? '', name, waitMaxMs: timeoutMs };
    const ticket = await this.#enter(work, signal).finally(() => {
      turn.queueSeconds = (this.#clock.monotonicMs() - startedMs) / 1000;
    });
    let response: ResponseMessage | undefined;
    const { queueSeconds } = turn;
    const left = (): number => Math.max(1, Math.ceil(timeoutMs - (this.#clock.monotonicMs() - startedMs)));
    try {
      const table = await this.#ready(left());
      signal.throwIfAborted();
      const leftMs = left();
      const limits = spec.limits && { ...spec.limits, timeoutMs: leftMs };
      const options = { signal, scope: turn.scope, deadlineMs: leftMs + marginMs };
      response = await callThread(chosen(), call, { ...spec, ...table, queueSeconds, limits }, options);
      return response;
    } catch (error) {
      if (error instanceof CodedError && error.code === blockedQueryCode) {
        this.usage.add(turn, { blockedQueries: 1 });
        throw new ExecutionError(error.message);
      }
      if (!(error instanceof CodedError) || error.code !== runtimeErrorCodes.deadline) throw error;
      // The worker is too busy to notice the timeout itself.
      throw new QueryTimeoutError('expression evaluation');
    } finally {
      ticket.leave(response?.stats && [response.stats]);
      const querySeconds = (this.#clock.monotonicMs() - startedMs) / 1000 - queueSeconds;
      this.usage.add(turn, { queries: 1, querySeconds });
    }
  }
}
