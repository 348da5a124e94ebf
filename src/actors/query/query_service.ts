/**
 * Runs the queries of the HTTP APIs and of rules: a limited number at a time, the rest in a bounded queue, on the
 * workers in turn. A query is cancelled when its client disconnects.
 */
import { type Clock, CodedError, errorText, Gate } from '../../base/index.ts';
import type { QueryStats } from '../../promql/index.ts';
import { QueryCanceledError, QueryTimeoutError } from '../../promql/language.ts';
import type {
  BatchMessage,
  BatchSpec,
  LookupSpec,
  QueryMetrics,
  QuerySpec,
  ResponseMessage,
  VectorMessage,
} from '../../reads/index.ts';
import { type StatsJson, statsJson } from '../../reads/index.ts';
import { type ActorRef, type MakeAsk, runtimeErrorCodes } from '../../runtime/index.ts';
import { actorErrorCodes } from '../../shards/index.ts';
import { noTracer, type Tracer } from '../../tracing/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { WorkerMessage } from '../worker/messages.ts';
import { QueryActivity } from './query_activity.ts';

/** Time that the coordinating worker may take beyond the query's timeout. */
const marginMs = 1_000;
const lookupTimeoutMs = 60_000;
/** Queries that wait for their turn, per running one allowed. */
const waitingPerRunningMax = 50;

/** The query's origin as the query log names it: `httpRequest` or `ruleGroup` with its fields. */
export type QueryOrigin = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A query that is over. */
export interface QueryRecord {
  readonly spec: QuerySpec;
  readonly origin: QueryOrigin;
  readonly stats: StatsJson;
  readonly error?: string;
}

export interface QueryServiceDeps {
  readonly workers: LocalWorkers;
  readonly concurrencyMax: number;
  readonly clock: Clock;
  readonly metrics: QueryMetrics;
  /**
   * Resolves, within the given time, when a query may begin, with whether the shard table is current. If absent,
   * queries begin at once.
   */
  readonly ready?: (withinMs: number) => Promise<boolean>;
  /** Called for each finished query. Must not throw. */
  readonly onDone?: (record: QueryRecord) => void;
  readonly tracer?: Tracer;
}

export class QueryService {
  readonly activity: QueryActivity;
  readonly #workers: LocalWorkers;
  readonly #gate: Gate;
  /** Rules never wait behind users' queries. A group runs one request at a time, which bounds this queue. */
  readonly #ruleGate: Gate;
  readonly #clock: Clock;
  readonly #metrics: QueryMetrics;
  readonly #onDone: (record: QueryRecord) => void;
  readonly #tracer: Tracer;
  readonly #ready: (withinMs: number) => Promise<boolean>;
  #lastId = 0;

  constructor({
    workers,
    concurrencyMax,
    clock,
    metrics,
    ready = () => Promise.resolve(true),
    onDone = () => undefined,
    tracer = noTracer,
  }: QueryServiceDeps) {
    this.activity = new QueryActivity(clock);
    this.#tracer = tracer;
    this.#ready = ready;
    this.#workers = workers;
    const whenFull = (): Error =>
      new CodedError(actorErrorCodes.tooManyQueries, 'too many queries are waiting, try again later');
    this.#gate = new Gate({
      max: concurrencyMax,
      waitingMax: concurrencyMax * waitingPerRunningMax,
      whenFull,
    });
    this.#ruleGate = new Gate({ max: concurrencyMax, waitingMax: Number.POSITIVE_INFINITY, whenFull });
    this.#clock = clock;
    this.#metrics = metrics;
    this.#onDone = onDone;
  }

  get running(): number {
    return this.#gate.inside + this.#ruleGate.inside;
  }

  query(spec: QuerySpec, signal: AbortSignal, origin: QueryOrigin): Promise<ResponseMessage> {
    // The worker that may have some of the query's steps cached.
    const worker = spec.instant ? undefined : () => this.#workers.nextFor(spec.expr);
    return this.#recorded(spec, origin, (turn, traced) => {
      const ask: Ask<ResponseMessage> = (id, left) => (replyTo) => ({
        type: 'query',
        id,
        spec: within(traced, left),
        replyTo,
      });
      return this.#run(this.#gate, spec.limits.timeoutMs, signal, turn, ask, worker);
    });
  }

  vector(spec: QuerySpec, signal: AbortSignal, origin: QueryOrigin): Promise<VectorMessage> {
    return this.#recorded(spec, origin, (turn, traced) =>
      this.#run(this.#ruleGate, spec.limits.timeoutMs, signal, turn, (id, left) => (replyTo) => ({
        type: 'vector',
        id,
        spec: within(traced, left),
        replyTo,
      })),
    );
  }

  /** Takes one slot. Each query that was answered is counted and logged, with an equal share of the time. */
  async vectors(batch: BatchSpec, signal: AbortSignal, origin: QueryOrigin): Promise<BatchMessage> {
    const { queries, ...plain } = batch;
    const span = this.#tracer.beginRequest('promql query batch', undefined, {
      queries: queries.length,
      time: batch.endMs,
    });
    const traced = span === undefined ? {} : { traceparent: span.traceparent };
    const startedMs = this.#clock.monotonicMs();
    const turn = { queueSeconds: 0 };
    const source = sourceOf(origin);
    const running = this.activity.listRunning(
      queries.map(({ expr }) => ({ query: expr, rangeSeconds: 0, source })),
    );
    this.#metrics.running.inc(queries.length);
    try {
      const outcomes = await this.#run<BatchMessage>(
        this.#ruleGate,
        batch.limits.timeoutMs,
        signal,
        turn,
        (id, left) => (replyTo) => ({
          type: 'vectors',
          id,
          spec: within({ ...batch, ...traced }, left),
          replyTo,
        }),
      );
      span?.end();
      const seconds = ((this.#clock.monotonicMs() - startedMs) / 1000 - turn.queueSeconds) / queries.length;
      const ofEmpty = statsJson(undefined, batch, turn.queueSeconds);
      for (const [i, outcome] of outcomes.entries()) {
        const expr = queries[i]?.expr ?? '';
        if (outcome === 'failed') continue;
        const stats = outcome === 'empty' ? ofEmpty : statsJson(outcome.stats, batch, turn.queueSeconds);
        this.#metrics.evaluated(stats);
        this.#onDone({ spec: { expr, ...plain, ...traced }, origin, stats });
        const samples = stats.samples.totalQueryableSamples;
        this.activity.add({ query: expr, rangeSeconds: 0, source }, { seconds, samples, hasFailed: false });
      }
      return outcomes;
    } catch (error) {
      span?.end(error);
      throw error;
    } finally {
      running.end();
      this.#metrics.running.dec(queries.length);
    }
  }

  lookup(spec: LookupSpec, signal: AbortSignal): Promise<ResponseMessage> {
    const turn = { queueSeconds: 0 };
    return this.#run(this.#gate, lookupTimeoutMs, signal, turn, (id, { isTableOld }) => (replyTo) => ({
      type: 'lookup',
      id,
      spec: { ...spec, isTableOld },
      replyTo,
    }));
  }

  /** For other kinds of reads: whether a read that begins now has a current shard table. */
  isTablePresent(): Promise<boolean> {
    return this.#ready(lookupTimeoutMs);
  }

  /** Counts and traces a query, and reports it when it has finished. */
  async #recorded<R extends { readonly stats?: QueryStats }>(
    { traceparent: asked, ...plain }: QuerySpec,
    origin: QueryOrigin,
    run: (turn: Turn, spec: QuerySpec) => Promise<R>,
  ): Promise<R> {
    const { expr, startMs, endMs, stepMs, instant } = plain;
    const times = instant ? { time: endMs } : { start: startMs, end: endMs, step: stepMs };
    const span = this.#tracer.beginRequest('promql query', asked, { query: expr, ...times });
    const spec = span === undefined ? plain : { ...plain, traceparent: span.traceparent };
    const startedMs = this.#clock.monotonicMs();
    const turn = { queueSeconds: 0 };
    const finish = this.activity.begin({
      query: expr,
      rangeSeconds: (Math.floor((endMs - startMs) / stepMs) * stepMs) / 1000,
      source: sourceOf(origin),
    });
    this.#metrics.running.inc();
    try {
      const result = await run(turn, spec);
      const stats = statsJson(result.stats, spec, turn.queueSeconds);
      this.#metrics.evaluated(stats);
      this.#onDone({ spec, origin, stats });
      span?.end();
      finish({ ...turn, samples: stats.samples.totalQueryableSamples, hasFailed: false });
      return result;
    } catch (error) {
      const otherSeconds = (this.#clock.monotonicMs() - startedMs) / 1000 - turn.queueSeconds;
      const stats = statsJson(undefined, spec, turn.queueSeconds, otherSeconds);
      this.#onDone({ spec, origin, stats, error: errorText(error) });
      span?.end(error);
      finish({ ...turn, samples: 0, hasFailed: true });
      throw error;
    } finally {
      this.#metrics.running.dec();
    }
  }

  /** Rejects with `too_many_queries`, QueryCanceledError, or QueryTimeoutError after `waitMs`. */
  async #enter(gate: Gate, signal: AbortSignal, waitMs: number): Promise<void> {
    signal.throwIfAborted();
    if (gate.tryEnter()) return;
    const waiting = new AbortController();
    const onAbort = (): void => waiting.abort(new QueryCanceledError('query queue'));
    const timer = this.#clock.after(waitMs, () => waiting.abort(new QueryTimeoutError('query queue')));
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      await gate.enter(waiting.signal);
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
    }
  }

  /** Time in the queue counts towards the timeout. */
  async #run<R>(
    gate: Gate,
    timeoutMs: number,
    signal: AbortSignal,
    turn: Turn,
    make: Ask<R>,
    chosen: () => ActorRef<WorkerMessage> = () => this.#workers.next(),
  ): Promise<R> {
    const startedMs = this.#clock.monotonicMs();
    try {
      await this.#enter(gate, signal, timeoutMs);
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
        // The result is no longer needed.
        if (error instanceof CodedError && error.code === runtimeErrorCodes.deadline) cancel();
        throw error;
      } finally {
        signal.removeEventListener('abort', cancel);
      }
    } finally {
      gate.leave();
    }
  }
}

type Ask<R> = (id: number, left: Left) => MakeAsk<WorkerMessage, R>;

/** Receives the time that a query spent in the queue. */
interface Turn {
  queueSeconds: number;
}

interface Left {
  readonly leftMs: number;
  readonly queueSeconds: number;
  readonly isTableOld: boolean;
}

function within<S extends Omit<QuerySpec, 'expr'>>(spec: S, { leftMs, queueSeconds, isTableOld }: Left): S {
  return { ...spec, queueSeconds, isTableOld, limits: { ...spec.limits, timeoutMs: leftMs } };
}

function sourceOf({ httpRequest, ruleGroup }: QueryOrigin): string {
  return ruleGroup === undefined ? (httpRequest?.['clientIP'] ?? '') : `rule group ${ruleGroup['name']}`;
}
