/**
 * Evaluates the steps that recording rules missed through a failover, a restart or a slow evaluation, as far as their
 * inputs are complete. Samples must be written in order, so this runs before the current step is written. A rule's own
 * output tells where another node stopped.
 */
import { type Clock, CodedError } from '../../lib/base/index.ts';
import {
  isStaleAt,
  Matcher,
  MatchType,
  metricNameLabel,
  outageMsMax,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { PartialDataError } from './errors.ts';
import type { RecordingRule } from './recording_rule.ts';
import { completeTimes, readBytesMax, type StepInputs } from './step_inputs.ts';
import type { SeriesReader, VectorSample } from './types.ts';

const stepsMax = 60;
const ageMsMax = 3_600_000;
/** The longest that catch-up may delay the current step, excluding waits for the cluster. */
const budgetMs = 15_000;
/**
 * After this many overruns in a row whose catch-up was slow too, the group is too slow for its interval, and catching
 * up would slow it further. An overrun alone proves nothing: the step may have waited for an unreachable node.
 */
const overrunsMax = 3;
/** Enough after most moves, and much cheaper to read than `stepsMax`. */
const firstLookSteps = 3;
/** Errors that stop once a failover is complete. */
const transientCodes: readonly string[] = ['partial_data', 'unavailable', 'shard_unavailable'];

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
  /** Called with the last step of a rule whose series, written by another node or before a restart, are not stale. */
  readonly onResumed?: (rule: RecordingRule, slotMs: number) => void;
  /** Called with the number of missed steps that can no longer be filled in because a later step was written. */
  readonly onGap: (steps: number) => void;
}

const lastTimeMs = ({ timestamps }: SeriesColumns): number => timestamps.at(-1) ?? 0;
const latestOf = (all: readonly SeriesColumns[]): number =>
  all.reduce((max, series) => Math.max(max, lastTimeMs(series)), 0);

/** The catch-up state of one group evaluation. */
class CatchUp {
  /** The rules that have not had their turn. */
  readonly waiting: Set<RecordingRule>;
  spentMs = 0;
  longestWriteMs = 0;
  /** The most steps that a rule has missed. */
  missed = 0;
  /** The time allowed for each of them. */
  stepMsMax = budgetMs;

  constructor(rules: readonly RecordingRule[]) {
    this.waiting = new Set(rules);
  }

  /** The longest write is not counted: it may have waited for a failover, which can take the whole budget. */
  hasTimeAfter(elapsedMs: number): boolean {
    return (
      this.spentMs + elapsedMs - this.longestWriteMs <
      Math.min(budgetMs, Math.max(1, this.missed) * this.stepMsMax)
    );
  }
}

/** One rule's turn to catch up. */
interface Turn {
  readonly startMs: number;
  readonly readSeries: SeriesReader;
  readonly signal: AbortSignal;
  /** Whether a read has lacked data. */
  isIncomplete: boolean;
  /** Whether that data may soon be readable. */
  isUnsettled: boolean;
  hasWritten: boolean;
}

export class MissedSteps {
  readonly #options: MissedStepsOptions;
  readonly #steps: number;
  readonly #lastSlotMs = new Map<RecordingRule, number>();
  /** The rules whose last step failed for a transient reason. */
  readonly #held = new Set<RecordingRule>();
  #catchUp = new CatchUp([]);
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
    this.#held.delete(rule);
  }

  /** A step that failed because of the rule itself is not retried. */
  failed(rule: RecordingRule, slotMs: number, error: unknown): void {
    if (isTransient(error)) this.#held.add(rule);
    else this.written(rule, slotMs);
  }

  /** Notes how long the current step took. */
  evaluated(durationMs: number): void {
    const { intervalMs } = this.#options;
    const catchUp = this.#catchUp;
    const isCheap = catchUp.hasTimeAfter(0) && catchUp.spentMs <= (catchUp.missed * intervalMs) / 2;
    const isSlow = this.#overruns >= overrunsMax || !isCheap;
    this.#overruns = durationMs > intervalMs && isSlow && this.#held.size === 0 ? this.#overruns + 1 : 0;
  }

  /** Call when another node may have written steps, or the clock has stepped. */
  forget(): void {
    this.#lastSlotMs.clear();
  }

  /**
   * Call before the step, so that all of its rules see the filled-in steps. Stops at the first rule that cannot read or
   * write, because each attempt may wait for an unreachable node. Rejects only when aborted.
   */
  async catchUp(slotMs: number, signal: AbortSignal): Promise<void> {
    const [{ intervalMs, rules }, { spentMs, longestWriteMs }] = [this.#options, this.#catchUp];
    this.#catchUp = new CatchUp(this.#overruns >= overrunsMax ? [] : rules);
    // Steps that the last catch-up has cost get half their time, or catching up would renew itself and keep alerts late.
    if (spentMs - longestWriteMs > intervalMs) this.#catchUp.stepMsMax = intervalMs / 2;
    // Rule by rule, so that a rule finds the steps of the earlier ones filled in.
    for (const rule of this.#catchUp.waiting) {
      if (this.#held.has(rule)) return;
      const turn = await this.#takeTurn(rule, slotMs, signal).catch(() => signal.throwIfAborted());
      if (turn === undefined || turn.isIncomplete) return;
      this.#endTurn(rule, turn);
    }
  }

  /**
   * Call between a rule's query for `slotMs` and its write, for the rules that `catchUp` has left. Returns whether it
   * wrote steps. Rejects if the rule must skip `slotMs` to keep its gap fillable.
   */
  async catchUpRule(rule: RecordingRule, slotMs: number, signal: AbortSignal): Promise<boolean> {
    if (!this.#catchUp.waiting.has(rule)) return false;
    const turn = await this.#takeTurn(rule, slotMs, signal);
    const mayHaveGap = !this.#lastSlotMs.has(rule) || this.#missedSlots(rule, slotMs).length > 0;
    if (turn.isUnsettled && mayHaveGap) throw new PartialDataError([]);
    this.#endTurn(rule, turn);
    return turn.hasWritten;
  }

  /** Rejects on a transient failure. */
  async #takeTurn(rule: RecordingRule, slotMs: number, signal: AbortSignal): Promise<Turn> {
    const readSeries: SeriesReader = async (...args) => {
      const read = await this.#options.readSeries(...args);
      turn.isIncomplete ||= read.incomplete;
      turn.isUnsettled ||= read.isUnsettled === true;
      return read;
    };
    const startMs = this.#options.clock.monotonicMs();
    const turn: Turn = {
      startMs,
      readSeries,
      signal,
      isIncomplete: false,
      isUnsettled: false,
      hasWritten: false,
    };
    try {
      if (!this.#lastSlotMs.has(rule)) await this.#findLastSlot(rule, slotMs, turn);
      const missed = this.#missedSlots(rule, slotMs);
      this.#catchUp.missed = Math.max(this.#catchUp.missed, missed.length);
      if (missed.length > 0 && this.#hasTime(turn)) await this.#fill(rule, missed, turn);
    } catch (error) {
      signal.throwIfAborted();
      if (isTransient(error)) throw error;
    }
    return turn;
  }

  /** Only completed turns are charged to the budget, so that one rule's failed wait causes no gap in the others. */
  #endTurn(rule: RecordingRule, { startMs }: Turn): void {
    this.#catchUp.waiting.delete(rule);
    this.#catchUp.spentMs += this.#options.clock.monotonicMs() - startMs;
  }

  #hasTime({ startMs }: Turn): boolean {
    return this.#catchUp.hasTimeAfter(this.#options.clock.monotonicMs() - startMs);
  }

  /** Oldest first. */
  #missedSlots(rule: RecordingRule, slotMs: number): number[] {
    const { intervalMs } = this.#options;
    // The previous node's slots have another phase if its rule file has another path.
    const doneMs = (this.#lastSlotMs.get(rule) ?? slotMs) + intervalMs / 2;
    const count = Math.max(0, Math.min(this.#steps, Math.ceil((slotMs - doneMs) / intervalMs) - 1));
    return Array.from({ length: count }, (_, i) => slotMs - (count - i) * intervalMs);
  }

  async #fill(rule: RecordingRule, slots: readonly number[], turn: Turn): Promise<void> {
    const { queryOffsetMs, clock, evaluate, write, inputs } = this.#options;
    const { readSeries, signal } = turn;
    const times = slots.map((slotMs) => slotMs - queryOffsetMs);
    const complete = await completeTimes(rule.config.expr, times, { ...inputs, readSeries }, signal);
    for (const slotMs of slots) {
      if (!complete.has(slotMs - queryOffsetMs) || !this.#hasTime(turn)) continue;
      const samples = await evaluate(rule, slotMs, signal);
      if (samples === undefined) continue;
      const startMs = clock.monotonicMs();
      await write(rule, samples, slotMs, signal);
      this.#catchUp.longestWriteMs = Math.max(this.#catchUp.longestWriteMs, clock.monotonicMs() - startMs);
      turn.hasWritten = true;
      this.written(rule, slotMs);
    }
  }

  async #findLastSlot(rule: RecordingRule, slotMs: number, turn: Turn): Promise<void> {
    const { intervalMs, queryOffsetMs, inputs, onResumed } = this.#options;
    const { readSeries, signal } = turn;
    const timeMs = slotMs - queryOffsetMs;
    const matchers = [[metricNameLabel, rule.name] as const, ...rule.labels].map(([name, value]) =>
      Matcher.create(MatchType.Equal, name, value),
    );
    // Other groups may record the same name; the phase of the timestamps tells them apart. A stale series may date from
    // an earlier time when this rule had the same phase.
    const isOwn = (series: SeriesColumns): boolean =>
      (timeMs - lastTimeMs(series)) % intervalMs === 0 && !isStaleAt(series, series.values.length - 1);
    const read = async (steps: number): Promise<readonly SeriesColumns[]> =>
      (await readSeries(matchers, timeMs - steps * intervalMs, timeMs, signal, readBytesMax)).series;
    let found = await read(firstLookSteps);
    if (!found.some(isOwn)) found = await read(this.#steps + 1);
    const own = found.filter(isOwn);
    // The rule's series may be on a node that did not respond.
    if (own.length === 0 && turn.isIncomplete) return;
    const latestMs = latestOf(own.length > 0 ? own : found);
    this.written(rule, latestMs === 0 ? slotMs - intervalMs : latestMs + queryOffsetMs);
    // After an outage of the whole cluster, the last results are older than any step that can be filled in.
    const isOutage = found.length === 0 && inputs.servingSinceMs() > timeMs - this.#steps * intervalMs;
    const last = isOutage
      ? (await readSeries(matchers, timeMs - outageMsMax, timeMs, signal, readBytesMax, true)).series.filter(
          isOwn,
        )
      : own;
    if (last.length > 0 && !turn.isIncomplete) onResumed?.(rule, latestOf(last) + queryOffsetMs);
  }
}
