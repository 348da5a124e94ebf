/**
 * State shared by the operators of a running query: fetched data, annotations, options, and the limits on
 * time, samples and memory.
 */

import { type Clock, Pace } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import {
  type Charge,
  type Expr,
  type Fragment,
  MemoryScope,
  type QueryError,
  TooManySamplesError,
  type VectorSelector,
} from '../../../lib/promql/index.ts';
import type { RemoteResult, SampleStats } from '../types.ts';
import type { Annotations } from './annotations.ts';
import type { Grid, QueryTimes } from './grid.ts';
import type { QueryProfile } from './profile.ts';
import { type HeldMark, HeldSamples, type SampleCounts } from './sample_counts.ts';
import type { TakeSeries, Value, VectorValue } from './values.ts';

export interface QueryOptions {
  readonly lookbackMs: number;
  readonly samplesMax: number;
  readonly charge: Charge;
  /** The memory limit that `charge` enforces. Absent or 0 means unlimited. */
  readonly memoryMax?: number | undefined;
  /** The default step of subqueries. */
  readonly subqueryStepMs: number;
  readonly delayedNameRemoval: boolean;
  readonly useStartTimes: boolean;
  /** Series carry the types of their metrics as labels. */
  readonly typeLabels: boolean;
  /** Present if the expression is a fragment that other workers evaluate over other series. */
  readonly fragment?: Partial<Pick<Fragment, 'histogramUse' | 'keepsTypeLabels'>> | undefined;
}

/** The sample counts of an expression's result. */
export interface ResultSamples {
  readonly samples: number;
  /** True for a scalar, which is the same on every worker. */
  readonly isShared: boolean;
  readonly atLastStep: number;
}

interface NodeMark {
  readonly held: HeldMark;
  readonly operandSamples: number;
}

/**
 * An aggregation's input counts as held up to this many samples, so that small queries report the same
 * statistics as in Prometheus.
 */
const consumedSamplesMax = 250_000;

/** State of one query. */
export class QueryContext extends Pace {
  readonly options: QueryOptions;
  readonly times: QueryTimes;
  readonly annotations: Annotations;
  /** Records each operator's output for `explain`. */
  readonly profile: QueryProfile | undefined;
  readonly data: Map<VectorSelector, readonly SeriesColumns[]> = new Map<
    VectorSelector,
    readonly SeriesColumns[]
  >();
  /** The result of each fragment. An error is thrown when evaluation reaches it, so earlier errors take precedence. */
  readonly remote: Map<number, RemoteResult | QueryError> = new Map<number, RemoteResult | QueryError>();
  readonly #clock: Clock;
  readonly #held = new HeldSamples();
  /** How many values the current expression's operands have at the last step. */
  #operandSamples = 0;
  /** The samples of subquery results in the current batch. */
  #subquerySamples = 0;
  #series = 0;
  /** The results of fragments, until evaluation reaches them. */
  readonly dataMemory: MemoryScope;
  /** The results of operators; an operator's operands are released when it is done. */
  readonly columnMemory: MemoryScope;
  readonly #startedMs: number;

  constructor(
    options: QueryOptions,
    times: QueryTimes,
    annotations: Annotations,
    deps: {
      clock: Clock;
      signal: AbortSignal;
      isUrgent?: boolean | undefined;
      profile?: QueryProfile | undefined;
    },
  ) {
    super(deps.clock, deps.signal, deps.isUrgent);
    this.profile = deps.profile;
    this.options = options;
    this.dataMemory = new MemoryScope(options.charge);
    this.columnMemory = new MemoryScope(options.charge);
    this.times = times;
    this.annotations = annotations;
    this.#clock = deps.clock;
    this.#startedMs = deps.clock.monotonicMs();
  }

  /** Throws TooManySamplesError above the limit. */
  hold(samples: number): void {
    this.#held.add(samples, false);
    this.#check(0);
  }

  /** Runs a subquery's inner expression. Its samples still count as held in later batches. */
  async insideSubquery(run: () => Promise<void>): Promise<void> {
    const before = this.#held.total;
    await run();
    this.#subquerySamples += this.#held.total - before;
  }

  /** Starts the next batch. `isConsumed` means that the earlier series were aggregated and released. */
  beginPart(isConsumed: boolean): void {
    const { total, shared } = this.#held.mark();
    if (isConsumed && total + this.#subquerySamples > consumedSamplesMax)
      this.#held.backTo({ total: shared, shared });
    else this.hold(this.#subquerySamples);
    this.#subquerySamples = 0;
  }

  /** Counts the current window towards the peak only. Throws TooManySamplesError above the limit. */
  holdBriefly(samples: number): void {
    this.#held.look(0, samples);
    this.#check(samples);
  }

  /**
   * Call before evaluating an expression. Returns the current sample counts, which `settle` restores.
   */
  begin(): NodeMark {
    const mark = { held: this.#held.mark(), operandSamples: this.#operandSamples };
    this.#operandSamples = 0;
    return mark;
  }

  /**
   * Call after evaluating an expression: its result counts from now on, instead of its operands. With `isStepwise`, the peak
   * is Prometheus', which holds the operands, the result and a copy of the operands' current step together.
   */
  settle({ held, operandSamples }: NodeMark, result: ResultSamples, isStepwise: boolean): void {
    if (isStepwise) {
      const beside = result.samples + this.#operandSamples;
      this.#held.look(result.isShared ? 0 : beside, result.isShared ? beside : 0);
      this.#check(beside);
    }
    this.#held.backTo(held);
    this.#held.add(result.samples, result.isShared);
    this.#operandSamples = operandSamples + result.atLastStep;
    this.#check(0);
  }

  /** Adds the samples that other workers held for the next part of the query. */
  heldElsewhere(stats: SampleStats): void {
    this.#held.look(stats.peakSamples - stats.peakShared, stats.peakShared);
    this.#check(stats.peakSamples);
    this.countSeries(stats.series);
  }

  /** The query's statistics so far, including an evaluator's counts. */
  stats(counts: SampleCounts): SampleStats {
    const { peak, peakShared } = this.#held;
    const workMs = this.#clock.monotonicMs() - this.#startedMs;
    return { ...counts.stats, peakSamples: peak, peakShared, series: this.#series, workMs };
  }

  countSeries(series: number): void {
    this.#series += series;
  }

  /** Releases the series of the current batch. */
  releaseData(): void {
    this.dataMemory.resize(0);
    this.data.clear();
  }

  #check(beside: number): void {
    if (this.#held.total + beside > this.options.samplesMax) throw new TooManySamplesError();
  }
}

/** Below this many steps, reading the clock costs as much as evaluating a series. */
const fewSteps = 32;
/** How many series may skip the clock check in a row. A bit mask, so one less than a power of two. */
const unaskedMax = 15;

/** Tells a per-series loop whether a pause is due, without reading the clock for every series. */
export function dueNowAndThen({ context, grid }: Pick<Evaluator, 'context' | 'grid'>): () => boolean {
  if (grid.steps > fewSteps) return () => context.due;
  let passed = 0;
  return () => (++passed & unaskedMax) === 0 && context.due;
}

/** Evaluates expressions on one grid; given to functions, which evaluate their arguments with it. */
export interface Evaluator {
  readonly context: QueryContext;
  readonly grid: Grid;
  /** Counts the samples that are read on this grid. */
  readonly counts: SampleCounts;
  evaluate(expr: Expr): Promise<Value>;
  /** Evaluates an expression of type instant vector. */
  vector(expr: Expr): Promise<VectorValue>;
  /** Streams the series one by one. The columns are read-only and valid until the next series. */
  each(expr: Expr, take: TakeSeries): Promise<void>;
  /** Evaluates an expression of type scalar: one value per step. */
  scalar(expr: Expr): Promise<Float64Array>;
  /** An evaluator for another grid. It counts its samples in `counts`; by default they are not reported. */
  on(grid: Grid, counts?: SampleCounts): Evaluator;
}
