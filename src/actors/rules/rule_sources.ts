/** The reads and writes of a worker's rule groups. Queries are coordinated, and results routed, by the worker itself. */

import {
  AlertMemory,
  type BatchQueryFunc,
  type Confinement,
  isRuleFault,
  mayMatch,
  PartialWriteError,
  type PlannedRead,
  type QueryResponse,
  type RuleGroupDeps,
  readsOf,
  type VectorSample,
} from '../../alerts/rules/index.ts';
import {
  type Clock,
  errorText,
  type Logger,
  overloadReporter,
  type Registry,
  sharedTurn,
} from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import { compileScope, fromFlat, isSubscope, type WriteBatch } from '../../lib/model/index.ts';
import { isMemoryError } from '../../lib/promql/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { Tracer } from '../../lib/tracing/index.ts';
import { type Engine, monotoneReads } from '../../query/promql/index.ts';
import {
  type BatchResults,
  type Queries,
  type QueryLimits,
  QueryMetrics,
  type QuerySpec,
  type VectorResult,
} from '../../query/serving/index.ts';
import type { Router } from '../../storage/ingest/index.ts';
import type { ClusterView } from '../../storage/shards/index.ts';
import { GroupQueryTime } from '../query/group_query_time.ts';
import { QueryAccounting, type Turn } from '../query/query_accounting.ts';
import type { QueryActivity } from '../query/query_activity.ts';
import { QueryEntrance } from '../query/query_entrance.ts';
import { FullDisks } from './full_disks.ts';
import { LimitWait } from './limit_wait.ts';
import { missingSamplesCall, type RuleOptions, type RuleSupportMessage } from './messages.ts';
import { PresentSamples } from './present_samples.ts';
import type { TableCheck } from './table_check.ts';
import { writeError } from './write_error.ts';

const readDeadlineMs = 30_000;

const emptyResponse: QueryResponse = { vector: [], warnings: [], incomplete: false, samplesRead: 0 };

function responseOf({ samples, warnings, isUnsettled, isIncomplete, stats }: VectorResult): QueryResponse {
  const lacksPast = isIncomplete === true;
  const { totalSamples: samplesRead, series: seriesRead } = stats?.samples ?? {};
  return { vector: samples, warnings, incomplete: isUnsettled, lacksPast, samplesRead, seriesRead };
}

/** Rules never wait behind users' queries. A group runs one request at a time, which bounds the queue. */
const entranceOf = (entriesMax: number, deps: RuleSourcesDeps): QueryEntrance =>
  new QueryEntrance({ clock: deps.clock, observer: overloadReporter('rules', deps), entriesMax });

export interface RuleSourcesDeps {
  readonly queries: Pick<Queries, 'vector' | 'vectors' | 'metricsRead' | 'select' | 'plannedReads' | 'parse'>;
  readonly engine: Pick<Engine, 'memoryFor' | 'requireMemory'>;
  readonly router: Pick<Router, 'ingest'>;
  readonly view: ClusterView;
  /** Delays a query until the worker has reported any data that it lost. */
  readonly whenServing: <T>(run: () => Promise<T>) => Promise<T>;
  readonly support: ActorRef<RuleSupportMessage>;
  readonly tableCheck: TableCheck;
  readonly limits: QueryLimits;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class RuleSources {
  readonly #deps: RuleSourcesDeps;
  readonly #accounting: QueryAccounting;
  readonly #table: TableCheck;
  readonly #disks: FullDisks;
  readonly #present: PresentSamples;
  readonly #alertMemory = new AlertMemory((bytes, kind) =>
    this.#deps.engine.requireMemory(kind === 'new' ? 'new alerts' : 'rule', bytes),
  );
  #options: Pick<RuleOptions, 'queryConcurrencyMax' | 'hasQueryLog'> = {
    queryConcurrencyMax: 0,
    hasQueryLog: false,
  };
  #entrance: QueryEntrance;
  /** Whether the last query could not confirm the shard table. */
  #isTableOld = false;

  constructor(deps: RuleSourcesDeps) {
    this.#deps = deps;
    this.#entrance = entranceOf(0, deps);
    this.#table = deps.tableCheck;
    this.#disks = new FullDisks(deps.view, deps.clock);
    this.#present = new PresentSamples(deps.view, deps.clock);
    this.#accounting = new QueryAccounting({
      ...deps,
      // The node's metrics are sums over its threads, and the control thread reports the limit.
      metrics: new QueryMetrics(deps.registry, 0),
      groupTime: new GroupQueryTime(() => deps.view.policy.seriesLimits, deps),
      onDone: (record) => {
        if (this.#options.hasQueryLog)
          deps.support.tellWhenRoom({ type: 'logQuery', record }).catch(() => undefined);
      },
    });
  }

  get activity(): QueryActivity {
    return this.#accounting.activity;
  }

  configure(options: RuleOptions): void {
    if (options.queryConcurrencyMax !== this.#options.queryConcurrencyMax)
      this.#entrance = entranceOf(options.queryConcurrencyMax, this.#deps);
    this.#options = options;
  }

  /** A confined group runs each query alone, because batches are not scoped. See QuorumWatch for `isLostEverywhere`. */
  within(
    confinement: Confinement | undefined,
    isLostEverywhere: () => boolean = () => false,
  ): Pick<
    RuleGroupDeps,
    | 'query'
    | 'queryBatch'
    | 'certainResults'
    | 'metricsRead'
    | 'append'
    | 'readSeries'
    | 'beginCharge'
    | 'alertMemory'
    | 'holdReason'
    | 'missingSamples'
  > {
    const { reads, writes } = confinement ?? {};
    // Raw reads cover the group's inputs and its own results.
    const rawScope = reads && writes && (isSubscope(writes, reads) ? reads : [...reads, ...writes]);
    const wait = new LimitWait(this.#deps.clock);
    return {
      query: (expr, timeMs, signal, group, round) =>
        this.#query({ ...this.#specAt(timeMs), expr, round }, confinement, group, signal),
      certainResults: (expr, timeMs, signal, group, response) =>
        this.#certainResults({ ...this.#specAt(timeMs), expr }, response, isLostEverywhere, (spec) =>
          this.#query(spec, confinement, group, signal),
        ),
      queryBatch: confinement === undefined ? this.#queryBatch : undefined,
      holdReason: (type) => this.#disks.holdReason(type),
      missingSamples: async (metrics) => {
        const { refused, skipped } = await callThread(this.#deps.support, missingSamplesCall, metrics);
        const scope = reads && compileScope(reads);
        const readable = refused
          .map((one) => ({ ...one, labels: fromFlat(one.labels) }))
          .filter((one) => scope?.some((matchers) => mayMatch(matchers, one)) !== false);
        return { refused: readable, skipped };
      },
      metricsRead: (expr) => this.#deps.queries.metricsRead(expr),
      alertMemory: this.#alertMemory,
      beginCharge: () => this.#deps.engine.memoryFor({ ...this.#deps.limits, isEssential: true }),
      // The results of a tenant or a restricted editor count against series limits, like their other writes.
      append: (batch) => this.#append(batch, writes === undefined ? 'rule' : 'generated', wait),
      readSeries: async (matchers, fromMs, toMs, signal, memoryMax = 0, isLastEnough = false) => {
        const { series, isIncomplete, isUnsettled } = await this.#deps.queries.select(
          {
            matchers,
            fromMs,
            toMs,
            stepMs: 0,
            ...(isLastEnough && { newestAt: { firstMs: toMs, stepMs: 1, steps: 1 } }),
          },
          { timeoutMs: readDeadlineMs, memoryMax, isEssential: true },
          signal,
          rawScope,
        );
        return { series, incomplete: isIncomplete, isUnsettled };
      },
    };
  }

  #query(
    { round, ...query }: QuerySpec,
    confinement: Confinement | undefined,
    { file, name, partialData }: Parameters<RuleGroupDeps['query']>[3],
    signal: AbortSignal,
  ): Promise<QueryResponse> {
    const { reads, consumer } = confinement ?? {};
    const scope = readsOf(confinement, query.expr);
    return this.#accounting
      .one({ ...query, ...(reads && { scope, consumer }) }, { ruleGroup: { file, name } }, (turn, spec) =>
        this.#run(spec, { name, text: query.expr }, turn, signal, (admitted) =>
          // Rules with different scopes must not share the results of their subexpressions.
          this.#deps.queries.vector({ ...admitted, round: scope === reads ? round : undefined }, signal),
        ),
      )
      .then(responseOf, (error: unknown) => {
        const hasOtherCause = signal.aborted || isRuleFault(error) || isMemoryError(error);
        if (!this.#deps.view.isSplitting || hasOtherCause || partialData === 'evaluate') throw error;
        // A worker that is splitting its stores can read no shard. The rule is held as if all shards were down.
        return { vector: [], incomplete: true, lacksPast: true, warnings: [errorText(error)] };
      });
  }

  /**
   * A result of a monotone expression is certain if all samples that it reads are present. If only the lookback reaches
   * into missing data, the query is repeated with a shorter one.
   */
  async #certainResults(
    spec: QuerySpec,
    response: QueryResponse | undefined,
    isLostEverywhere: () => boolean,
    query: (spec: QuerySpec) => Promise<QueryResponse>,
  ): Promise<VectorSample[]> {
    const { lookbackMs } = spec.limits;
    const reads = monotoneReads(this.#deps.queries.parse(spec.expr), lookbackMs);
    if (reads === undefined) return [];
    const { vector } = response ?? (await query(spec));
    const presentSinceMs = this.#present.lookup({
      isTableOld: this.#isTableOld,
      isLostEverywhere: isLostEverywhere(),
    });
    const byLookback = Map.groupBy(vector, ({ labels }) => {
      const sinceMs = presentSinceMs(reads.isPerSeries ? labels : undefined);
      return Math.min(lookbackMs, Math.floor(spec.startMs - reads.reachMs - sinceMs));
    });
    let certain = byLookback.get(lookbackMs) ?? [];
    for (const [shorterMs, samples] of byLookback) {
      if (shorterMs <= 0 || shorterMs === lookbackMs) continue;
      const again = await query({ ...spec, limits: { ...spec.limits, lookbackMs: shorterMs } });
      const keys = new Set(again.vector.map(({ labels }) => labels.key()));
      certain = certain.concat(samples.filter(({ labels }) => keys.has(labels.key())));
    }
    return certain;
  }

  plannedReads(expr: string, timeMs: number): Promise<readonly PlannedRead[]> {
    return this.#deps.queries.plannedReads({ ...this.#specAt(timeMs), expr });
  }

  readonly #queryBatch: BatchQueryFunc = async (queries, timeMs, signal, { file, name }, round) => {
    const results = await this.#accounting.batch(
      { ...this.#specAt(timeMs), queries },
      { ruleGroup: { file, name } },
      (turn, spec) =>
        this.#run(spec, { name, text: `${name} ${queries[0]?.expr}` }, turn, signal, (admitted) =>
          this.#deps.queries.vectors({ ...admitted, round }, signal),
        ),
    );
    return results.map((result) => {
      if (result === 'failed') return undefined;
      return result === 'empty' ? emptyResponse : responseOf(result);
    });
  };

  async #run<S extends Omit<QuerySpec, 'expr'>, R extends VectorResult | BatchResults>(
    spec: S,
    rule: { readonly name: string; readonly text: string },
    turn: Turn,
    signal: AbortSignal,
    execute: (spec: S) => Promise<R>,
  ): Promise<R> {
    const { clock, whenServing } = this.#deps;
    const startMs = clock.monotonicMs();
    const work = { ...rule, source: spec.consumer ?? '', rangeMs: 0, waitMaxMs: spec.limits.timeoutMs };
    const ticket = await this.#entrance.enter(work, signal);
    turn.queueSeconds = (clock.monotonicMs() - startMs) / 1000;
    let results: BatchResults | undefined;
    try {
      const isTableOld = !(await this.#table.isCurrent());
      this.#isTableOld = isTableOld;
      signal.throwIfAborted();
      const result = await whenServing(() => execute({ ...spec, isTableOld }));
      results = ([] as BatchResults).concat(result);
      return result;
    } finally {
      ticket.leave(results?.flatMap((result) => (typeof result === 'string' ? [] : (result.stats ?? []))));
    }
  }

  #specAt(timeMs: number): Omit<QuerySpec, 'expr'> {
    const limits = { ...this.#deps.limits, isEssential: true };
    return {
      startMs: timeMs,
      endMs: timeMs,
      stepMs: 1,
      instant: true,
      limits,
      partialResponse: true,
      seriesMax: 0,
    };
  }

  /** Rejects if samples could not be stored or hit a limit. Other rejections are the rule's fault, and only logged. */
  async #append(batch: WriteBatch, kind: 'rule' | 'generated', wait: LimitWait): Promise<void> {
    const { router, view, clock } = this.#deps;
    const lastDeletion = view.deletions.last;
    // Groups that started together end their queries in separate turns, each of which would send its own packets.
    if (view.hasOthers) await sharedTurn(clock);
    const outcome = await wait.write(() => router.ingest(batch, { kind, lastDeletion }));
    const { unavailable, limited, firstError } = outcome;
    if (firstError !== undefined && (limited === 0 || unavailable > 0))
      this.#deps.log.warn({ reason: firstError }, 'Some rule results were rejected by storage');
    if (limited + unavailable > 0) throw new PartialWriteError((from, to) => writeError(outcome, from, to));
  }
}
