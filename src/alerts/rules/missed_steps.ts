/**
 * Evaluates the steps that recording rules missed through a failover, a restart or a slow evaluation, as far as their
 * inputs are complete. Samples must be written in order, so this runs before the current step. A rule's own output
 * tells where another node stopped.
 */
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { isStaleAt, Matcher, MatchType, metricNameLabel, type SeriesColumns } from '../../lib/model/index.ts';
import type { RecordingRule } from './recording_rule.ts';
import { completeTimes, readBytesMax, type StepInputs } from './step_inputs.ts';
import type { SeriesReader, VectorSample } from './types.ts';

const stepsMax = 60;
const ageMsMax = 3_600_000;
/** The current step waits no longer. A write that stalls for one failover must not use it up. */
const budgetMs = 15_000;
/** After this many overruns in a row the group is too slow for its interval, and catching up would slow it further. */
const overrunsMax = 3;
/** Enough after most moves, and much cheaper to read than `stepsMax`. */
const firstLookSteps = 3;
/** Failures that pass once a failover is complete. */
const transientCodes: readonly string[] = ['partial_data', 'unavailable'];

const isTransient = (error: unknown): boolean =>
  error instanceof CodedError && transientCodes.includes(error.code);

export interface MissedStepsOptions {
  readonly rules: readonly RecordingRule[];
  readonly intervalMs: number;
  readonly queryOffsetMs: number;
  readonly clock: Clock;
  readonly readSeries: SeriesReader;
  readonly inputs: StepInputs;
  /** Evaluates one past step. Undefined if some of its data could not be read. */
  readonly evaluate: (
    rule: RecordingRule,
    slotMs: number,
    signal: AbortSignal,
  ) => Promise<VectorSample[] | undefined>;
  readonly write: (
    rule: RecordingRule,
    samples: VectorSample[],
    slotMs: number,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Receives the number of missed steps that a later step has left empty for good. */
  readonly onGap: (steps: number) => void;
}

const lastTimeMs = ({ timestamps }: SeriesColumns): number => timestamps.at(-1) ?? 0;

export class MissedSteps {
  readonly #options: MissedStepsOptions;
  readonly #steps: number;
  readonly #lastSlotMs = new Map<RecordingRule, number>();
  #overruns = 0;

  constructor(options: MissedStepsOptions) {
    this.#options = options;
    this.#steps = Math.max(1, Math.min(stepsMax, Math.floor(ageMsMax / options.intervalMs)));
  }

  written(rule: RecordingRule, slotMs: number): void {
    const { intervalMs, onGap } = this.#options;
    const steps = Math.round((slotMs - (this.#lastSlotMs.get(rule) ?? slotMs)) / intervalMs) - 1;
    if (steps > 0) onGap(steps);
    this.#lastSlotMs.set(rule, slotMs);
  }

  /** A step that failed by the rule's own fault is not tried again. */
  failed(rule: RecordingRule, slotMs: number, error: unknown): void {
    if (!isTransient(error)) this.written(rule, slotMs);
  }

  /** Notes how long the current step took. */
  evaluated(durationMs: number): void {
    this.#overruns = durationMs > this.#options.intervalMs ? this.#overruns + 1 : 0;
  }

  /** Another node may have written since, or the clock has stepped. */
  forget(): void {
    this.#lastSlotMs.clear();
  }

  /** Returns the rules that must skip `slotMs` to keep their gap fillable, with the reason. Rejects only when aborted. */
  async catchUp(slotMs: number, signal: AbortSignal): Promise<ReadonlyMap<RecordingRule, unknown>> {
    const { rules, clock } = this.#options;
    const deferred = new Map<RecordingRule, unknown>();
    if (this.#overruns >= overrunsMax) return deferred;
    const endMs = clock.monotonicMs() + budgetMs;
    // Rule by rule, so that a rule finds the steps of the earlier ones filled in.
    for (const rule of rules) {
      try {
        if (!this.#lastSlotMs.has(rule)) await this.#findLastSlot(rule, slotMs, signal);
        const missed = this.#missedSlots(rule, slotMs);
        if (missed.length > 0 && clock.monotonicMs() < endMs) await this.#fill(rule, missed, endMs, signal);
      } catch (error) {
        signal.throwIfAborted();
        if (isTransient(error)) deferred.set(rule, error);
      }
    }
    return deferred;
  }

  /** Oldest first. */
  #missedSlots(rule: RecordingRule, slotMs: number): number[] {
    const { intervalMs } = this.#options;
    // The previous node's slots have another phase if its rule file has another path.
    const doneMs = (this.#lastSlotMs.get(rule) ?? slotMs) + intervalMs / 2;
    const count = Math.max(0, Math.min(this.#steps, Math.ceil((slotMs - doneMs) / intervalMs) - 1));
    return Array.from({ length: count }, (_, i) => slotMs - (count - i) * intervalMs);
  }

  async #fill(
    rule: RecordingRule,
    slots: readonly number[],
    endMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { queryOffsetMs, clock, evaluate, write, inputs, readSeries } = this.#options;
    // A rule that is still held fails here, which costs less than reading its inputs.
    if (rule.status.health === 'err') await evaluate(rule, slots[0] as number, signal);
    const times = slots.map((slotMs) => slotMs - queryOffsetMs);
    const complete = await completeTimes(rule.config.expr, times, { ...inputs, readSeries }, signal);
    for (const slotMs of slots) {
      if (!complete.has(slotMs - queryOffsetMs) || clock.monotonicMs() >= endMs) continue;
      const samples = await evaluate(rule, slotMs, signal);
      if (samples === undefined) continue;
      await write(rule, samples, slotMs, signal);
      this.written(rule, slotMs);
    }
  }

  async #findLastSlot(rule: RecordingRule, slotMs: number, signal: AbortSignal): Promise<void> {
    const { intervalMs, queryOffsetMs, readSeries } = this.#options;
    const timeMs = slotMs - queryOffsetMs;
    const matchers = [[metricNameLabel, rule.name] as const, ...rule.labels].map(([name, value]) =>
      Matcher.create(MatchType.Equal, name, value),
    );
    // Other groups may record under the same name; the phase of the timestamps tells them apart. A series that has
    // ended may be from a time when this rule had that phase before.
    const isOwn = (series: SeriesColumns): boolean =>
      (timeMs - lastTimeMs(series)) % intervalMs === 0 && !isStaleAt(series, series.values.length - 1);
    const read = async (steps: number): Promise<readonly SeriesColumns[]> =>
      (await readSeries(matchers, timeMs - steps * intervalMs, timeMs, signal, readBytesMax)).series;
    let found = await read(firstLookSteps);
    if (!found.some(isOwn)) found = await read(this.#steps + 1);
    const own = found.filter(isOwn);
    const latestMs = (own.length > 0 ? own : found).reduce(
      (max, series) => Math.max(max, lastTimeMs(series)),
      0,
    );
    this.written(rule, latestMs === 0 ? slotMs - intervalMs : latestMs + queryOffsetMs);
  }
}
