/** Computes the past evaluations of rules as range queries, one window of steps at a time. */
import { errorText, Pace } from '../../lib/base/index.ts';
import { formatGoTime, type SeriesColumns } from '../../lib/model/index.ts';
import { bytesOfSeries, ExecutionError, QueryError, type QueryValue } from '../../query/promql/index.ts';
import { type QuerySpec, vectorOf } from '../../query/serving/index.ts';
import {
  confiner,
  type EvaluationContext,
  type QueryResponse,
  RecordingRule,
  readsOf,
  slotBefore,
  type VectorSample,
} from '../rules/index.ts';
import { overlayOf } from './overlay.ts';
import { mayRead, type ReplayedRule } from './replayed_rules.ts';
import { RecordedSeries, stepVectors } from './step_vectors.ts';
import type { ReplayDeps, ReplaySpec, TimeRange } from './types.ts';

/** A window grows until its result or its query's duration reaches these. */
const window = { firstSteps: 256, stepsMax: 11_000, bytes: 16 << 20, durationMs: 5_000 };
/** A failing step costs a query of its own, so a rule that keeps failing is given up. */
const failedQueriesMax = 1_000;
/** The size limit of the computed results that one query reads. */
const overlayBytesMax = 64 << 20;
const warningsMax = 20;

export interface Outcome {
  evaluations: number;
  failedEvaluations: number;
  error?: string;
  /** The first evaluation that was not made. */
  nextMs: number;
}

interface Replay extends TimeRange {
  /** A rejection counts as a failed evaluation. */
  readonly evaluate: (vector: readonly VectorSample[], slotMs: number) => Promise<void>;
  /** Whether an evaluation with the same series as the last one can be skipped. */
  readonly isSteady?: () => boolean;
  /** Ends the replay after the current evaluation. */
  readonly isEnough?: () => boolean;
  /** Ends the replay after the current window. */
  readonly isLate?: () => boolean;
  /** The rules that wait for this one's results. */
  readonly readers?: readonly ReplayedRule[];
}

class OverlayTooLargeError extends ExecutionError {}

const isTooLarge = (error: unknown): boolean =>
  (error instanceof QueryError && error.limit !== undefined) || error instanceof OverlayTooLargeError;

const responseOf = (vector: readonly VectorSample[]): QueryResponse => ({
  vector,
  incomplete: false,
  warnings: [],
});

function fail(outcome: Outcome, error: unknown, steps = 1): void {
  outcome.failedEvaluations += steps;
  outcome.error ??= `at ${formatGoTime(outcome.nextMs)}: ${errorText(error)}`;
}

export class Evaluations {
  readonly spec: ReplaySpec;
  readonly deps: ReplayDeps;
  readonly pace: Pace;
  readonly warnings: Set<string> = new Set();
  readonly #computed: readonly ReplayedRule[];
  readonly #failedInputs = new Set<ReplayedRule>();

  /** Queries read the series of the `computed` rules from a replay of those rules, not from storage. */
  constructor(spec: ReplaySpec, deps: ReplayDeps, computed: readonly ReplayedRule[]) {
    this.spec = spec;
    this.deps = deps;
    this.pace = new Pace(deps.clock, deps.signal);
    this.#computed = computed.filter(({ config }) => config.record !== '');
  }

  warn(text: string): void {
    if (this.warnings.size < warningsMax) this.warnings.add(text);
  }

  /** Warns of a recording rule's first failure. */
  noteFailure(rule: ReplayedRule, { error }: Outcome): void {
    if (error === undefined || this.#failedInputs.has(rule)) return;
    this.#failedInputs.add(rule);
    this.warnings.add(`incomplete answer: recording rule ${rule.config.record} failed ${error}`);
  }

  /** Its `query` runs an instant query, as templates need. */
  contextOf(rule: ReplayedRule, timeMs: number): EvaluationContext {
    const { clock, signal } = this.deps;
    const query: EvaluationContext['query'] = async (expr, atMs) =>
      responseOf(vectorOf(await this.#query(rule, { expr, startMs: atMs, endMs: atMs, instant: true }, [])));
    return {
      timeMs,
      queryOffsetMs: rule.queryOffsetMs,
      limit: rule.group.limit,
      query,
      partialData: 'hold',
      clock,
      signal,
      isReplay: true,
    };
  }

  /** Calls `evaluate` for each of the rule's slots in the range, in order. Rejects if the data cannot be read. */
  async replay(rule: ReplayedRule, replay: Replay): Promise<Outcome> {
    const { intervalMs } = rule.schedule;
    const outcome: Outcome = {
      evaluations: 0,
      failedEvaluations: 0,
      nextMs: slotBefore(rule.schedule, replay.startMs - 1) + intervalMs,
    };
    let [size, growth, failedQueries] = [window.firstSteps, 8, 0];
    while (outcome.nextMs <= replay.endMs && replay.isEnough?.() !== true) {
      const left = Math.floor((replay.endMs - outcome.nextMs) / intervalMs) + 1;
      const steps = rule.isStepwise ? Math.max(1, Math.min(Math.floor(size), left, window.stepsMax)) : 1;
      try {
        size = steps * Math.min(growth, await this.#window(rule, steps, replay, outcome));
      } catch (error) {
        // Smaller windows fit into memory, or isolate the steps at which the expression fails.
        const isOfRule = error instanceof QueryError && ['execution', 'bad_data'].includes(error.errorType);
        if (!isOfRule || (steps === 1 && isTooLarge(error))) throw error;
        [size, growth] = [steps / 4, 2];
        if (steps > 1) continue;
        const skipped = ++failedQueries < failedQueriesMax ? 1 : left;
        fail(outcome, error, skipped);
        if (skipped > 1) outcome.error += ` (stopped after ${failedQueriesMax} failures)`;
        outcome.evaluations += skipped;
        outcome.nextMs += skipped * intervalMs;
      }
      await this.pace.pauseIfDue();
      if (replay.isLate?.() === true) break;
    }
    return outcome;
  }

  /** Resolves with the factor by which the next window may be longer. */
  async #window(rule: ReplayedRule, steps: number, replay: Replay, outcome: Outcome): Promise<number> {
    const { clock, signal } = this.deps;
    const { intervalMs } = rule.schedule;
    const startMs = outcome.nextMs - rule.queryOffsetMs;
    const range = { startMs, endMs: startMs + (steps - 1) * intervalMs, instant: steps === 1 };
    const beganMs = clock.monotonicMs();
    const value = await this.#query(rule, { ...range, expr: rule.config.expr }, replay.readers ?? []);
    const durationMs = clock.monotonicMs() - beganMs;
    const series = value.type === 'matrix' ? value.series : [];
    for (const vector of range.instant
      ? [vectorOf(value)]
      : stepVectors(series, startMs, intervalMs, steps, replay.isSteady)) {
      try {
        if (vector !== undefined) await replay.evaluate(vector, outcome.nextMs);
      } catch (error) {
        signal.throwIfAborted();
        fail(outcome, error);
      }
      outcome.evaluations++;
      outcome.nextMs += intervalMs;
      if (this.pace.due) await this.pace.pause();
      if (replay.isEnough?.() === true) break;
    }
    return Math.min(window.bytes / bytesOfSeries(series), window.durationMs / durationMs);
  }

  /** Adds a recording rule's results to `recorded`. The range is that of the samples' timestamps. */
  record(
    rule: ReplayedRule,
    recorded: RecordedSeries,
    replay: Omit<Replay, 'evaluate'> & { readonly onEmpty?: (timeMs: number) => void },
    delayMs = 0,
  ): Promise<Outcome> {
    const { config, group, queryOffsetMs } = rule;
    const recording = new RecordingRule({
      config,
      groupLabels: group.labels,
      confine: confiner(group.confinement),
    });
    return this.replay(rule, {
      ...replay,
      startMs: replay.startMs + queryOffsetMs,
      endMs: replay.endMs + queryOffsetMs,
      evaluate: async (vector, slotMs) => {
        if (vector.length === 0) replay.onEmpty?.(slotMs - queryOffsetMs);
        const context = { ...this.contextOf(rule, slotMs), query: async () => responseOf(vector) };
        recorded.add(slotMs - queryOffsetMs + delayMs, await recording.evaluate(context));
      },
    });
  }

  async #query(
    rule: ReplayedRule,
    query: Pick<QuerySpec, 'expr' | 'startMs' | 'endMs' | 'instant'>,
    readers: readonly ReplayedRule[],
  ): Promise<QueryValue> {
    const { limits, isTableOld = false } = this.spec;
    const scope = readsOf(rule.group.confinement, query.expr);
    const stepMs = query.instant ? 1 : rule.schedule.intervalMs;
    // Partial data would look like a period without alerts, or be recorded permanently.
    const spec = {
      ...query,
      stepMs,
      scope,
      limits,
      isTableOld,
      partialResponse: false,
      isReplay: true,
      seriesMax: 0,
      isFresh: true,
    };
    const inputs = await this.#inputs(rule, spec, [...readers, rule]);
    const { value, warnings } = await this.deps.queries.run(
      spec,
      this.deps.signal,
      inputs.size === 0 ? undefined : (remote) => overlayOf(inputs, scope, remote),
    );
    for (const warning of warnings) this.warn(`${rule.config.alert || rule.config.record}: ${warning}`);
    return value;
  }

  /** The results of the recording rules that the query reads, as far back as it reads them. */
  async #inputs(
    rule: ReplayedRule,
    spec: QuerySpec,
    readers: readonly ReplayedRule[],
  ): Promise<Map<ReplayedRule, SeriesColumns[]>> {
    const inputs = new Map<ReplayedRule, SeriesColumns[]>();
    const reads = this.#computed.length === 0 ? [] : await this.deps.queries.plannedReads(spec);
    let bytesLeft = overlayBytesMax;
    for (const input of this.#computed) {
      const own = reads.filter(({ matchers }) => mayRead(matchers, input));
      if (own.length === 0) continue;
      const name = input.config.record;
      if (readers.includes(input)) {
        this.warn(`${name} depends on its own results, and reads the stored ones`);
        continue;
      }
      const recorded = new RecordedSeries();
      const isEnough = (): boolean => recorded.bytes > bytesLeft;
      const range = {
        startMs: Math.min(...own.map(({ fromMs }) => fromMs)) - 1,
        endMs: Math.max(...own.map(({ toMs }) => toMs)),
      };
      // A later rule of the same group has not run yet when this one does.
      const delayMs = input.group === rule.group && input.position > rule.position ? 1 : 0;
      const outcome = await this.record(input, recorded, { ...range, isEnough, readers }, delayMs);
      if (isEnough())
        throw new OverlayTooLargeError(
          `the results of ${name} are too large to preview; backfill that rule, and preview the file without it`,
        );
      this.noteFailure(input, outcome);
      bytesLeft -= recorded.bytes;
      inputs.set(input, recorded.finish());
    }
    return inputs;
  }
}
