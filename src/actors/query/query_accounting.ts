/** Counts, traces and logs the queries of one thread: users' queries on the control thread, and rules' in each worker. */
import { type Clock, errorText } from '../../lib/base/index.ts';
import { noTracer, type Tracer } from '../../lib/tracing/index.ts';
import type { QueryStats } from '../../query/promql/index.ts';
import {
  type BatchResults,
  type BatchSpec,
  type QueryMetrics,
  type QuerySpec,
  type StatsJson,
  statsJson,
} from '../../query/serving/index.ts';
import type { Caller } from './caller_usage.ts';
import type { GroupQueryTime } from './group_query_time.ts';
import { QueryActivity, type QueryIdentity } from './query_activity.ts';

/** The query's origin as the query log names it: `httpRequest` or `ruleGroup` with its fields. */
export type QueryOrigin = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A finished query. */
export interface QueryRecord {
  readonly spec: QuerySpec;
  readonly origin: QueryOrigin;
  readonly stats: StatsJson;
  readonly error?: string;
}

export interface QueryAccountingDeps {
  readonly clock: Clock;
  readonly metrics: QueryMetrics;
  /** Called for each finished query. Must not throw. */
  readonly onDone?: (record: QueryRecord) => void;
  readonly tracer?: Tracer;
  readonly groupTime?: GroupQueryTime;
}

/** Receives the time that a query waited in the queue. */
export interface Turn extends Caller {
  queueSeconds: number;
}

export class QueryAccounting {
  readonly activity: QueryActivity;
  readonly #clock: Clock;
  readonly #metrics: QueryMetrics;
  readonly #onDone: (record: QueryRecord) => void;
  readonly #tracer: Tracer;
  readonly #groupTime: GroupQueryTime | undefined;

  constructor({
    clock,
    metrics,
    onDone = () => undefined,
    tracer = noTracer,
    groupTime,
  }: QueryAccountingDeps) {
    this.activity = new QueryActivity(clock);
    this.#clock = clock;
    this.#metrics = metrics;
    this.#onDone = onDone;
    this.#tracer = tracer;
    this.#groupTime = groupTime;
  }

  /** Counts and traces a query, and reports it when it has finished. */
  async one<R extends { readonly stats?: QueryStats }>(
    { traceparent: asked, ...plain }: QuerySpec,
    origin: QueryOrigin,
    run: (turn: Turn, spec: QuerySpec) => Promise<R>,
  ): Promise<R> {
    const { expr, startMs, endMs, stepMs, instant } = plain;
    const times = instant ? { time: endMs } : { start: startMs, end: endMs, step: stepMs };
    const span = this.#tracer.beginRequest('promql query', asked, { query: expr, ...times });
    const spec = span === undefined ? plain : { ...plain, traceparent: span.traceparent };
    const startedMs = this.#clock.monotonicMs();
    const turn = {
      queueSeconds: 0,
      caller: origin['httpRequest']?.['caller'],
      consumer: plain.consumer,
      scope: plain.scope,
    };
    const finish = this.activity.begin({
      query: expr,
      rangeSeconds: (Math.floor((endMs - startMs) / stepMs) * stepMs) / 1000,
      source: sourceOf(origin),
      ...dashboardOf(origin),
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
      this.#groupTime?.add(plain, (this.#clock.monotonicMs() - startedMs) / 1000 - turn.queueSeconds);
    }
  }

  /** Each query that the batch evaluated is counted and logged, with an equal share of the time. */
  async batch(
    batch: BatchSpec,
    origin: QueryOrigin,
    run: (turn: Turn, spec: BatchSpec) => Promise<BatchResults>,
  ): Promise<BatchResults> {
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
    // The queries of a batch run one after another, and alerts compare this gauge with the concurrency limit.
    this.#metrics.running.inc();
    try {
      const outcomes = await run(turn, { ...batch, ...traced });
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
        this.#groupTime?.add({ expr }, seconds);
      }
      return outcomes;
    } catch (error) {
      span?.end(error);
      throw error;
    } finally {
      running.end();
      this.#metrics.running.dec();
    }
  }
}

function sourceOf({ httpRequest, ruleGroup }: QueryOrigin): string {
  if (ruleGroup !== undefined) return `rule group ${ruleGroup['name']}`;
  const { clientIP = '', caller, grafanaUser } = httpRequest ?? {};
  const client = caller === undefined ? clientIP : `${caller} from ${clientIP}`;
  return grafanaUser === undefined
    ? client
    : `${client}, claiming Grafana user ${JSON.stringify(grafanaUser)}`;
}

function dashboardOf({ httpRequest = {} }: QueryOrigin): Pick<QueryIdentity, 'dashboard'> {
  const {
    dashboardUID: uid,
    dashboardTitle: title = '',
    panelID: panelId = '',
    panelTitle = '',
  } = httpRequest;
  return uid === undefined ? {} : { dashboard: { uid, title, panelId, panelTitle } };
}
