/** Runs queries over the cluster in this worker, and encodes their results for the control thread. */

import { type Clock, Pace } from '../../lib/base/index.ts';
import { isLoss, type KnownGap, Labels, type Matcher, metricNameOf } from '../../lib/model/index.ts';
import { collectingAfter, onceQueriesGiveWay } from '../../lib/promql/index.ts';
import {
  type CoordinatedResult,
  Coordinator,
  type ExternalSeries,
  type ExternalSources,
  gapWarning,
  IncompleteResultError,
  inPieces,
  isCacheable,
  plannedReads,
  type Replicas,
  type ResultCache,
  requestPastChanges,
  retentionWarnings,
  runBatch,
  scopedSources,
  selectSeries,
} from '../distributed/index.ts';
import {
  type Engine,
  ExecutionError,
  type QueryValue,
  type SelectRequest,
  selectorsOf,
} from '../promql/index.ts';
import { GapFilter } from './gap_filter.ts';
import type { BatchResults, BatchSpec, QuerySpec, ResponseMessage, VectorResult } from './messages.ts';
import { statsJson } from './query_stats.ts';
import type { AskingQuery } from './remote_replicas.ts';
import { responseJson } from './response_json.ts';
import { RetentionNotes } from './retention_notes.ts';

/** Until the configuration is known: Prometheus' default evaluation interval. */
const subqueryStepMsDefault = 60_000;

type Overlay = (remote: ExternalSeries | undefined) => ExternalSeries;

export class Queries {
  /** Set while `remote_read` is configured. */
  externalSources: ExternalSources | undefined;
  readonly gaps: GapFilter;
  readonly retention: RetentionNotes;
  readonly #engine: Engine;
  /** Follows the global evaluation interval. */
  #subqueryStepMs = subqueryStepMsDefault;
  readonly #replicasFor: (deadlineMs: number, query?: AskingQuery) => Replicas;

  readonly #clock: Clock;
  readonly #cache: ResultCache;

  constructor(
    engine: Engine,
    replicasFor: (deadlineMs: number, query?: AskingQuery) => Replicas,
    { clock, cache }: { readonly clock: Clock; readonly cache: ResultCache },
  ) {
    this.gaps = new GapFilter(engine, clock);
    this.retention = new RetentionNotes(clock);
    this.#engine = engine;
    this.#clock = clock;
    this.#cache = cache;
    this.#replicasFor = replicasFor;
  }

  setSubqueryStep(stepMs: number): void {
    this.#subqueryStepMs = stepMs;
  }

  /** Rejects with QueryError or IncompleteResultError. */
  answer(spec: QuerySpec, signal: AbortSignal): Promise<ResponseMessage> {
    return collectingAfter(() => this.#reserving(spec, (reserved) => this.#answer(reserved, signal)));
  }

  /** Runs a read under one reservation, unless it is part of a read that has one. */
  async #reserving<Spec extends Pick<QuerySpec, 'limits'>, T>(
    spec: Spec,
    read: (spec: Spec) => Promise<T>,
  ): Promise<T> {
    if (spec.limits.reservation !== undefined) return read(spec);
    const reservation = this.#engine.reserve(spec.limits.isEssential);
    try {
      return await read({ ...spec, limits: { ...spec.limits, reservation } });
    } finally {
      reservation.release();
    }
  }

  async #answer(spec: QuerySpec, signal: AbortSignal): Promise<ResponseMessage> {
    const result = await this.#run(spec, signal);
    const { stats, explain, nodes } = result;
    const infos = this.retention.hasEntries
      ? [...result.infos, ...(await this.#retentionNotes(spec, signal))]
      : result.infos;
    const { value, isCut } = limited(result.value, spec.seriesMax);
    const more = {
      ...(spec.stats === undefined
        ? {}
        : { stats: { ...statsJson(stats, spec, spec.queueSeconds ?? 0), nodes } }),
      ...(explain === undefined ? {} : { explain }),
    };
    const data = await responseJson(
      { value },
      spec.instant,
      more,
      this.#engine.budgetFor(signal, spec.limits),
    );
    const warnings = isCut ? [...result.warnings, 'results truncated due to limit'] : result.warnings;
    return { data, warnings, infos, stats };
  }

  async #retentionNotes(spec: QuerySpec, signal: AbortSignal): Promise<string[]> {
    const { scope, limits } = spec;
    const replicas = this.#replicasFor(limits.timeoutMs, scope && { scope });
    return this.retention.of(await this.plannedReads(spec), {
      replicas,
      scope,
      budget: this.#engine.budgetFor(signal, limits),
    });
  }

  /** The instant vector that a rule works with; a scalar becomes one sample without labels, as in Prometheus. */
  async vector(spec: QuerySpec, signal: AbortSignal): Promise<VectorResult> {
    const { value, warnings, isUnsettled, isIncomplete, stats } = await onceQueriesGiveWay(
      this.#clock,
      signal,
      () => this.run({ ...spec, gapsFromMs: spec.startMs }, signal),
    );
    return { samples: vectorOf(value), warnings, isUnsettled, isIncomplete, stats };
  }

  /** Like `vector`, for several queries that were small in their last run. */
  async vectors({ queries, ...spec }: BatchSpec, signal: AbortSignal): Promise<BatchResults> {
    const { startMs, endMs, stepMs, instant, limits, partialResponse } = spec;
    const replicas = this.#replicasFor(limits.timeoutMs, { ...spec, isSmall: true });
    // Retention warnings and remote reads are worked out query by query.
    const isPlain = (replicas.unevenRetention?.length ?? 0) === 0 && this.externalSources === undefined;
    if (replicas.takesBatches !== true || !isPlain) return [];
    const range = { startMs, endMs, stepMs, instant };
    const shared = {
      range,
      limits,
      partialResponse,
      subqueryStepMs: this.#subqueryStepMs,
      round: spec.round,
    };
    const deps = { engine: this.#engine, replicas, clock: this.#clock };
    return (await runBatch(queries, shared, deps, signal)).map((outcome) => {
      if (typeof outcome === 'string') return outcome;
      const { value, warnings, isUnsettled, stats } = outcome;
      return { samples: vectorOf(value), warnings, isUnsettled, stats };
    });
  }

  get knownGaps(): readonly KnownGap[] {
    return this.#replicasFor(0).knownGaps ?? [];
  }

  /** Throws ParseError. */
  parse(expr: string): ReturnType<Engine['parse']> {
    return this.#engine.parse(expr);
  }

  /** `overlay` adds series that are not stored, as the preview of a recording rule does. */
  run(spec: QuerySpec, signal: AbortSignal, overlay?: Overlay): Promise<CoordinatedResult> {
    return this.#reserving(spec, (reserved) => this.#run(reserved, signal, overlay));
  }

  async #run(spec: QuerySpec, signal: AbortSignal, overlay?: Overlay): Promise<CoordinatedResult> {
    const replicas = this.#replicasFor(spec.limits.timeoutMs, spec);
    const sources = scopedSources(this.externalSources, spec.scope);
    const external = sources && (await sources(() => this.plannedReads(spec)));
    const result = await this.#evaluate(spec, replicas, overlay?.(external) ?? external, signal);
    return this.#withPastWarnings(result, spec, replicas, signal);
  }

  /** Rejects with IncompleteResultError if partial responses are not allowed. Live rule evaluations ignore gaps. */
  async #withPastWarnings(
    result: CoordinatedResult,
    spec: QuerySpec,
    replicas: Replicas,
    signal: AbortSignal,
  ): Promise<CoordinatedResult> {
    const mayMeetGaps =
      spec.round === undefined &&
      (replicas.knownGaps?.length ?? 0) > 0 &&
      selectorsOf(this.#engine.parse(spec.expr)).some(({ matchers }) =>
        replicas.knownGaps?.some((gap) => this.gaps.mayAffect(gap, matchers, replicas)),
      );
    if (!mayMeetGaps && (replicas.unevenRetention?.length ?? 0) === 0) return result;
    const reads = await this.plannedReads(spec);
    const reader = { replicas, scope: spec.scope, budget: this.#engine.budgetFor(signal, spec.limits) };
    const met = mayMeetGaps ? await this.gaps.affecting(reads, reader) : [];
    const gaps = met.filter(({ toMs }) => toMs >= (spec.gapsFromMs ?? toMs));
    if (!spec.partialResponse && gaps.some((gap) => isLoss(gap) || spec.isReplay !== true))
      throw new IncompleteResultError(gaps.map(gapWarning));
    const warnings = [...result.warnings, ...gaps.map(gapWarning), ...retentionWarnings(replicas, reads)];
    return { ...result, warnings, ...(gaps.length > 0 && { isIncomplete: true }) };
  }

  /** The metric names that an expression selects. Undefined if it may select any, or is invalid. */
  metricsRead(expr: string): string[] | undefined {
    try {
      const names = selectorsOf(this.#engine.parse(expr)).map(({ matchers }) => metricNameOf(matchers));
      return names.every((name) => name !== undefined) ? names : undefined;
    } catch {
      return undefined;
    }
  }

  /** What the query selects, without reading anything. */
  plannedReads(spec: QuerySpec): ReturnType<typeof plannedReads> {
    const options = { limits: spec.limits, subqueryStepMs: this.#subqueryStepMs };
    return plannedReads(this.#engine, this.#engine.parse(spec.expr), spec, options);
  }

  #evaluate(
    spec: QuerySpec,
    replicas: Replicas,
    external: ExternalSeries | undefined,
    signal: AbortSignal,
  ): Promise<CoordinatedResult> {
    const { expr, startMs, endMs, stepMs, instant, limits, partialResponse, explains = false } = spec;
    const { timeoutMs, lookbackMs } = limits;
    const coordinator = new Coordinator(this.#engine, replicas, this.#clock);
    const tellsNodes = spec.stats !== undefined;
    const countsSteps = spec.stats === 'steps';
    const subqueryStepMs = this.#subqueryStepMs;
    const evaluateRange = (fromMs: number, toMs: number): Promise<CoordinatedResult> => {
      const range = { startMs: fromMs, endMs: toMs, stepMs, instant };
      const query = {
        expr,
        range,
        limits,
        partialResponse,
        subqueryStepMs,
        countsSteps,
        explains,
        tellsNodes,
        external,
        round: spec.round,
      };
      return coordinator.run(query, signal);
    };
    const selections = this.#stepwiseSelections(spec);
    if (selections === undefined) return evaluateRange(startMs, endMs);
    const evaluate = (fromMs: number): Promise<CoordinatedResult> =>
      inPieces(
        { startMs: fromMs, endMs, stepMs },
        limits.memoryMax ?? 0,
        evaluateRange,
        new Pace(this.#clock, signal),
      );
    if (external !== undefined || spec.isFresh || !this.#cache.isOn) return evaluate(startMs);
    // Replicas learn of a change at different times, so the cache must ask the same replicas that were read.
    const { isNear = false } = replicas.assignment(undefined, selections);
    return this.#cache.run(
      {
        key: `${isNear} ${lookbackMs} ${subqueryStepMs} ${JSON.stringify(spec.scope ?? [])} ${expr}`,
        consumer: spec.consumer,
        startMs,
        endMs,
        stepMs,
      },
      () => requestPastChanges(replicas, selections, timeoutMs, signal),
      evaluate,
    );
  }

  /** The selections of a query whose steps may be cached, or computed in pieces. */
  #stepwiseSelections(spec: QuerySpec): (readonly Matcher[])[] | undefined {
    // Statistics must describe this evaluation, not a cached one.
    if (spec.instant || spec.explains || spec.stats !== undefined) return undefined;
    try {
      const parsed = this.#engine.parse(spec.expr);
      const selectors = selectorsOf(parsed);
      return isCacheable(parsed) && selectors.length > 0
        ? selectors.map(({ matchers }) => matchers)
        : undefined;
    } catch {
      // The evaluation reports the error.
      return undefined;
    }
  }

  /** Raw series of the whole cluster. */
  select(
    request: SelectRequest,
    limits: Parameters<typeof selectSeries>[2] & { readonly timeoutMs: number },
    signal: AbortSignal,
    scope?: QuerySpec['scope'],
  ): ReturnType<typeof selectSeries> {
    const reservation = this.#engine.reserve(limits.isEssential);
    const replicas = this.#replicasFor(limits.timeoutMs, { scope, reservation });
    const budget = this.#engine.budgetFor(signal, { ...limits, reservation });
    return selectSeries(replicas, request, limits, budget).finally(() => reservation.release());
  }
}

function limited(value: QueryValue, seriesMax: number): { value: QueryValue; isCut: boolean } {
  if (seriesMax <= 0) return { value, isCut: false };
  if (value.type === 'vector' && value.labels.length > seriesMax) {
    return { value: { ...value, labels: value.labels.slice(0, seriesMax) }, isCut: true };
  }
  if (value.type === 'matrix' && value.series.length > seriesMax) {
    return { value: { ...value, series: value.series.slice(0, seriesMax) }, isCut: true };
  }
  return { value, isCut: false };
}

export function vectorOf(value: QueryValue): VectorResult['samples'] {
  if (value.type === 'vector') {
    const { labels, values, histograms } = value;
    return labels.map((each, i) => {
      const histogram = histograms?.[i] ?? null;
      const sample = { labels: each, value: values[i] as number };
      return histogram === null ? sample : { ...sample, histogram };
    });
  }
  if (value.type === 'scalar') return [{ labels: Labels.empty, value: value.value }];
  throw new ExecutionError('rule result is not a vector or scalar');
}
