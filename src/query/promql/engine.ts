/**
 * The engine: parses, fetches, evaluates, and turns columns into a result, under the limits of one query. The clock is
 * the only source of time. A long query yields to the event loop, so that it notices its deadline and cancellation.
 */

import { seriesObjectBytes } from '../../formats/series/index.ts';
import { type Clock, CodedError, inSlices, Pace, type ReadBudget } from '../../lib/base/index.ts';
import { followsPrevious, type HistogramColumn, sortByLabels } from '../../lib/model/index.ts';
import {
  type AggregateExpr,
  type Charge,
  ExecutionError,
  type Expr,
  type MemoryUser,
  type NodeMemory,
  type ParserOptions,
  parseExpr,
  QueryCanceledError,
  QueryError,
  QueryTimeoutError,
  queryMemory,
  Reservation,
  typeOf,
  unwrapParens,
} from '../../lib/promql/index.ts';
import { evaluatePartially } from './eval/aggregate/aggregate.ts';
import type { AggregateState } from './eval/aggregate/aggregate_state.ts';
import { Annotations, PartialAnnotations } from './eval/annotations.ts';
import { QueryContext, type QueryOptions } from './eval/context.ts';
import { TreeEvaluator } from './eval/evaluate.ts';
import { extendedSamples } from './eval/extended.ts';
import { type Grid, gridOf, queryTimes } from './eval/grid.ts';
import type { PairNote } from './eval/pair_notes.ts';
import { batchingOfPartial, batchingOfVector, type NextPart, partReader } from './eval/parts.ts';
import { type BatchOptions, planReads, prefetch, type ReadPlan, type Sources } from './eval/prefetch.ts';
import type { QueryProfile } from './eval/profile.ts';
import { SampleCounts } from './eval/sample_counts.ts';
import { dropMarkedNames, withoutMetadata } from './eval/values.ts';
import { evaluateRange, moveWindow, Window } from './eval/windows.ts';
import { InstantVector, instantValue, rangeValue, refuseSameLabels } from './result.ts';
import type {
  EngineLimits,
  MatrixSeries,
  QueryRange,
  QueryResult,
  QueryValue,
  SampleStats,
} from './types.ts';

export interface EngineFeatures extends ParserOptions {
  /** Names are dropped when the query ends rather than by each function. Default false. */
  readonly delayedNameRemoval?: boolean;
  /** Sample start times reveal counter resets and are returned by start_timestamp(). Default false. */
  readonly useStartTimestamps?: boolean;
  /** The label `__type__` of series tells which are counters, rather than their names. Default false. */
  readonly typeAndUnitLabels?: boolean;
}

export interface EngineOptions {
  /** Defaults for queries that set no limits. */
  readonly limits: EngineLimits;
  readonly features?: EngineFeatures;
  /** The default subquery step: the global evaluation interval. */
  readonly subqueryStepMs?: number;
  readonly clock: Clock;
  /** Where reads reserve their memory. Default: there is always enough. */
  readonly memory?: NodeMemory | undefined;
}

const defaultSubqueryStepMs = 60_000;

export interface EvaluationRange extends QueryRange {
  readonly instant: boolean;
}

/** What a query may set differently from the engine's defaults. */
export interface EvaluationOptions {
  /** The source text of a query given as a tree, for the positions in annotations. */
  readonly text?: string;
  readonly limits?: Partial<EngineLimits>;
  readonly subqueryStepMs?: number;
  /** Records each operator. Requires a query given as a tree, so that operators can be identified. */
  readonly profile?: QueryProfile;
  /** Counts the samples of each step, too. */
  readonly countsSteps?: boolean;
  /** Charges memory to the query that this evaluation belongs to. Default: a separate count. */
  readonly charge?: Charge;
  /** See QueryOptions. */
  readonly fragment?: QueryOptions['fragment'];
}

interface Run {
  readonly expr: Expr;
  readonly grid: Grid;
  readonly context: QueryContext;
  readonly evaluator: TreeEvaluator;
  readonly timings: RunTimings;
  readonly plan: ReadPlan;
  /** Fetches the data that the expression reads, replacing the data fetched before. */
  readonly fetch: (sources: Sources, batch: BatchOptions) => Promise<void>;
}

class RunTimings {
  readonly #clock: Clock;
  preparation = 0;
  evaluation = 0;
  sorting = 0;
  #lastMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lastMs = clock.monotonicMs();
  }

  /** Seconds since the previous call. */
  #lap(): number {
    const sinceMs = this.#lastMs;
    this.#lastMs = this.#clock.monotonicMs();
    return (this.#lastMs - sinceMs) / 1000;
  }

  /** Times work that fetches data. The time between two calls counts as evaluation. */
  async prepare(work: () => Promise<void>): Promise<void> {
    this.evaluation += this.#lap();
    await work();
    this.preparation += this.#lap();
  }

  end(): this {
    this.evaluation += this.#lap();
    return this;
  }

  /** Runs work that sorts the result. */
  async sort<T>(work: () => Promise<T>): Promise<T> {
    const startMs = this.#clock.monotonicMs();
    const result = await work();
    this.sorting = (this.#clock.monotonicMs() - startMs) / 1000;
    return result;
  }
}

interface PartialEvaluation {
  readonly grid: Grid;
  readonly state: AggregateState;
  readonly warnings: string[];
  readonly infos: string[];
  readonly pairNotes: readonly PairNote[];
  readonly samples: SampleStats;
}

/** Rules and dashboards repeat their queries, and trees are immutable. */
const rememberedTextsMax = 4_096;
const rememberedLengthMax = 4_096;
/** The total over all cached texts. A tree takes about twenty times as many bytes. */
const rememberedCharactersMax = 1 << 20;

/** Evaluates queries, and caches only the trees of the most recent ones. */
export class Engine {
  readonly #trees = new Map<string, Expr>();
  #rememberedCharacters = 0;
  readonly #limits: EngineLimits;
  readonly #features: EngineFeatures;
  readonly #subqueryStepMs: number;
  readonly #clock: Clock;
  readonly #memory: NodeMemory | undefined;

  constructor(options: EngineOptions) {
    this.#memory = options.memory;
    this.#limits = options.limits;
    this.#features = options.features ?? {};
    this.#subqueryStepMs = options.subqueryStepMs ?? defaultSubqueryStepMs;
    this.#clock = options.clock;
  }

  /** Begins a read's reservation, which the caller must release. */
  reserve(isEssential = false): Reservation {
    return new Reservation(this.#memory, isEssential ? 'rule' : 'query');
  }

  /** Throws NodeMemoryError unless the node has room for so many bytes. */
  requireMemory(user: MemoryUser, bytes: number): void {
    const reservation = new Reservation(this.#memory, user);
    reservation.takeBuffer(bytes);
    reservation.release();
  }

  /** Starts the memory count of a query. */
  memoryFor({ memoryMax, isEssential, reservation }: Partial<EngineLimits>): Charge {
    const bytesMax = memoryMax || Number.POSITIVE_INFINITY;
    if (reservation !== undefined) return queryMemory(bytesMax, reservation);
    const unrecorded = this.reserve(isEssential);
    unrecorded.release();
    return queryMemory(bytesMax, unrecorded);
  }

  /** For a read outside the evaluator. By default it has the memory limit of a query. */
  budgetFor(signal: AbortSignal, limits: Partial<EngineLimits> = {}): ReadBudget {
    const { memoryMax = this.#limits.memoryMax ?? 0, isEssential = false } = limits;
    return {
      signal,
      pace: new Pace(this.#clock, signal, isEssential),
      charge: this.memoryFor({ memoryMax, isEssential, reservation: limits.reservation }),
    };
  }

  /** Parses with this engine's features. Throws ParseError. */
  parse(text: string): Expr {
    const known = this.#trees.get(text);
    if (known !== undefined) return known;
    const expr = parseExpr(text, this.#features);
    if (text.length > rememberedLengthMax) return expr;
    this.#trees.set(text, expr);
    this.#rememberedCharacters += text.length;
    for (const oldest of this.#trees.keys()) {
      if (this.#trees.size <= rememberedTextsMax && this.#rememberedCharacters <= rememberedCharactersMax)
        break;
      this.#trees.delete(oldest);
      this.#rememberedCharacters -= oldest.length;
    }
    return expr;
  }

  /**
   * Evaluates at range.startMs (instant) or at all steps of the range. Rejects with a QueryError: bad_data,
   * execution, timeout or canceled.
   */
  async evaluate(
    query: Expr | string,
    range: EvaluationRange,
    sources: Sources,
    signal: AbortSignal,
    options: EvaluationOptions = {},
  ): Promise<QueryResult> {
    const annotations = new Annotations(typeof query === 'string' ? query : options.text);
    return this.#run(query, range, annotations, signal, options, async (run) => {
      const isVector = range.instant && typeOf(run.expr) === 'vector';
      const nextPart = partReader(run, sources, isVector ? batchingOfVector(run.expr) : undefined);
      await nextPart();
      const value = await (range.instant
        ? evaluateInstant(run, range.startMs, nextPart)
        : evaluateSteps(run));
      const { preparation, evaluation, sorting } = run.timings.end();
      const timings = { preparation, evaluation, sorting };
      const stats = { samples: run.context.stats(run.evaluator.counts), timings };
      return { value, warnings: annotations.warnings, infos: annotations.infos, stats };
    });
  }

  /** An aggregation over the series of the sources, not finished: see AggregateState. Rejects as `evaluate` does. */
  async evaluatePartial(
    expr: AggregateExpr,
    range: QueryRange,
    sources: Sources,
    signal: AbortSignal,
    options: EvaluationOptions = {},
  ): Promise<PartialEvaluation> {
    const annotations = new PartialAnnotations(options.text);
    const steps = { ...range, instant: false };
    return this.#run(expr, steps, annotations, signal, options, async (run) => {
      const nextPart = partReader(run, sources, batchingOfPartial(expr));
      await nextPart();
      const state = await evaluatePartially(expr, run.evaluator, nextPart);
      const samples = run.context.stats(run.evaluator.counts);
      const { warnings, infos, pairNotes } = annotations;
      return { grid: run.grid, state, warnings, infos, pairNotes, samples };
    });
  }

  async #run<T>(
    query: Expr | string,
    range: EvaluationRange,
    annotations: Annotations,
    signal: AbortSignal,
    options: EvaluationOptions,
    evaluate: (run: Run) => Promise<T>,
  ): Promise<T> {
    const expr = typeof query === 'string' ? this.parse(query) : query;
    const limits = { ...this.#limits, ...options.limits };
    const guard = new Guard(this.#clock, limits.timeoutMs, signal);
    try {
      const grid = range.instant
        ? { startMs: range.startMs, stepMs: 1, steps: 1 }
        : gridOf(range.startMs, range.endMs, range.stepMs);
      const context = this.#context(range, annotations, limits, options, {
        clock: this.#clock,
        signal: guard.signal,
        isUrgent: limits.isEssential,
        profile: options.profile,
      });
      const counts = new SampleCounts(options.countsSteps === true ? grid.steps : undefined);
      const evaluator = new TreeEvaluator(context, grid, counts);
      const timings = new RunTimings(this.#clock);
      const plan = planReads(expr, grid, context);
      const fetch = async (sources: Sources, batch: BatchOptions): Promise<void> => {
        context.releaseData();
        if (context.due) await context.pause();
        await timings.prepare(() => guard.race(prefetch(plan, context, sources, batch, guard.signal)));
      };
      const result = await evaluate({ expr, grid, context, evaluator, timings, plan, fetch });
      guard.checkDeadline();
      return result;
    } catch (error) {
      throw guard.fail(asQueryError(error));
    } finally {
      guard.stop();
    }
  }

  #context(
    range: EvaluationRange,
    annotations: Annotations,
    limits: EngineLimits,
    { subqueryStepMs = this.#subqueryStepMs, fragment, charge = this.memoryFor(limits) }: EvaluationOptions,
    deps: ConstructorParameters<typeof QueryContext>[3],
  ): QueryContext {
    const options: QueryOptions = {
      lookbackMs: limits.lookbackMs,
      samplesMax: limits.samplesMax,
      charge,
      memoryMax: limits.memoryMax,
      subqueryStepMs,
      fragment,
      delayedNameRemoval: this.#features.delayedNameRemoval === true,
      useStartTimes: this.#features.useStartTimestamps === true,
      typeLabels: this.#features.typeAndUnitLabels === true,
    };
    return new QueryContext(options, queryTimes(range), annotations, deps);
  }
}

async function evaluateSteps(run: Run): Promise<QueryValue> {
  const type = typeOf(run.expr);
  if (type === 'string' || type === 'matrix') {
    const shown = type === 'string' ? 'string' : 'range vector';
    throw new QueryError(
      'bad_data',
      `invalid expression type "${shown}" for range query, must be Scalar or instant Vector`,
    );
  }
  const value = await run.evaluator.evaluate(run.expr);
  if (value.type === 'string') throw new ExecutionError('a range query has no string result');
  const settled =
    value.type === 'vector'
      ? { ...value, series: await inSlices(dropMarkedNames(value.series), run.context) }
      : value;
  return run.timings.sort(() =>
    inSlices(rangeValue(settled, run.grid, run.context.options.charge), run.context),
  );
}

async function evaluateInstant(run: Run, atMs: number, nextPart: NextPart): Promise<QueryValue> {
  const node = unwrapParens(run.expr);
  if (node.kind === 'matrix' || node.kind === 'subquery') return evaluateWindow(node, run);
  if (typeOf(node) === 'vector') {
    const vector = new InstantVector(atMs, run.context.options.charge);
    do {
      vector.beginPart();
      await run.evaluator.each(run.expr, (series) => void vector.add(series));
    } while (await nextPart());
    return inSlices(vector.value(), run.context);
  }
  const value = await run.evaluator.evaluate(run.expr);
  if (value.type === 'vector') throw new ExecutionError('an expression that is no vector gave one');
  return instantValue(value, atMs);
}

/** The samples in the window of a range selector, or the inner steps of a subquery. */
async function evaluateWindow(node: Expr, { evaluator, timings, context }: Run): Promise<QueryValue> {
  const inner = new SampleCounts();
  const range = await evaluateRange(node, evaluator, inner);
  evaluator.counts.queried.addAt(0, inner.queried.total);
  evaluator.counts.read.addAt(0, inner.read.total);
  const { extension } = range;
  const series: MatrixSeries[] = [];
  for (const { labels, dropName, timestamps, values, histograms, summaries } of range.series) {
    if (context.due) await context.pause();
    const window = new Window();
    window.timestamps = timestamps;
    window.values = values;
    moveWindow(window, range, evaluator.grid, 0);
    // Between two points of a downsampled series, the range is widened to the earlier one.
    const isBetween =
      window.count === 0 && summaries !== undefined && followsPrevious(timestamps, summaries, window.to);
    if (isBetween) window.from--;
    const { from, to } = window;
    if (to === from) continue;
    context.options.charge(seriesObjectBytes);
    if (node.kind === 'matrix') holdWindow(evaluator, to - from, histograms?.slice(from, to));
    const plain = {
      timestamps: timestamps.subarray(from, to),
      values: values.subarray(from, to),
      ...(histograms === undefined ? {} : { histograms: histograms.slice(from, to) }),
    };
    if (extension !== undefined && histograms !== undefined) refuseExtended(extension, plain.histograms);
    const samples = extension === undefined || isBetween ? plain : extendedSamples(window, extension);
    if (samples !== undefined)
      series.push({ labels: dropName === true ? withoutMetadata(labels) : labels, ...samples });
  }
  const sorting = sortByLabels(series, ({ labels }) => labels, refuseSameLabels);
  return { type: 'matrix', series: await timings.sort(() => inSlices(sorting, context)) };
}

function holdWindow(
  { context, counts }: TreeEvaluator,
  samples: number,
  histograms: HistogramColumn | undefined,
): void {
  let size = samples;
  for (let i = 0; histograms !== undefined && i < histograms.length; i++) size += histograms.sizeAt(i) - 1;
  context.hold(size);
  counts.addAt(0, size);
}

/** Edges of histograms are only interpolated for functions. */
function refuseExtended(extension: string, histograms: MatrixSeries['histograms']): void {
  if (histograms?.isEmpty === false) {
    throw new ExecutionError(`${extension} modifier is not supported with histograms`);
  }
}

function asQueryError(error: unknown): unknown {
  if (error instanceof QueryError) return error;
  if (error instanceof CodedError) return new ExecutionError(error.message, { cause: error });
  return error;
}

/** Combines a deadline and the caller's signal into one signal, whose reason tells them apart. */
class Guard {
  readonly #controller = new AbortController();
  readonly #outer: AbortSignal;
  readonly #onOuter: () => void;
  readonly #cancelTimer: () => void;
  readonly #clock: Clock;
  readonly #deadlineMs: number;

  constructor(clock: Clock, timeoutMs: number, outer: AbortSignal) {
    this.#clock = clock;
    this.#deadlineMs = clock.monotonicMs() + timeoutMs;
    this.#outer = outer;
    this.#onOuter = () => {
      const isLate = outer.reason instanceof QueryTimeoutError;
      this.#controller.abort(isLate ? outer.reason : new QueryCanceledError('expression evaluation'));
    };
    if (outer.aborted) this.#onOuter();
    else outer.addEventListener('abort', this.#onOuter, { once: true });
    const timer = clock.after(timeoutMs, () => {
      this.#controller.abort(new QueryTimeoutError('expression evaluation'));
    });
    this.#cancelTimer = () => timer.cancel();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * In a busy thread, a request to a replica can reach its deadline before this timer runs. That is a timeout, not a result
   * without that replica.
   */
  checkDeadline(): void {
    if (this.#clock.monotonicMs() >= this.#deadlineMs) throw new QueryTimeoutError('expression evaluation');
  }

  /** Rejects with the signal's reason when it fires before `work` is done. */
  async race<T>(work: Promise<T>): Promise<T> {
    const { signal } = this.#controller;
    // The work has started, and no other caller handles its rejection.
    if (signal.aborted) work.catch(() => undefined);
    signal.throwIfAborted();
    return new Promise<T>((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      signal.addEventListener('abort', onAbort, { once: true });
      work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
    });
  }

  /** Cancels the reads and fragments that are still running, since the caller may try another plan at once. */
  fail<E>(error: E): E {
    this.#controller.abort(error);
    return error;
  }

  stop(): void {
    this.#cancelTimer();
    this.#outer.removeEventListener('abort', this.#onOuter);
  }
}
