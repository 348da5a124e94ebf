/**
 * Evaluates the steps that recording rules missed through a failover, a restart or a slow evaluation. Samples must be
 * written in order, so this runs before the current step. A rule's own output tells where another node stopped.
 */
import { type Clock, CodedError } from '../base/index.ts';
import {
  isStaleNaN,
  type Labels,
  Matcher,
  MatchType,
  metricNameLabel,
  type SeriesColumns,
} from '../model/index.ts';
import type { RecordingRule } from './recording_rule.ts';
import type { SeriesReader } from './types.ts';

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

export interface MissedStepsOptions {
  readonly rules: readonly RecordingRule[];
  readonly intervalMs: number;
  readonly queryOffsetMs: number;
  readonly clock: Clock;
  readonly readSeries: SeriesReader;
  /** Evaluates and writes one past step. */
  readonly evaluate: (rule: RecordingRule, slotMs: number, signal: AbortSignal) => Promise<void>;
  /** Receives the series of a rule's last step on another node, which need staleness markers when they vanish. */
  readonly adopt: (rule: RecordingRule, series: readonly Labels[]) => void;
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
    this.#lastSlotMs.set(rule, slotMs);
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
    const { rules, intervalMs, clock, evaluate } = this.#options;
    const failed = new Map<RecordingRule, unknown>();
    if (this.#overruns >= overrunsMax) return failed;
    const attempt = (rule: RecordingRule, work: Promise<void>): Promise<void> =>
      work.catch((error: unknown) => {
        signal.throwIfAborted();
        failed.set(rule, error);
      });
    for (const rule of rules) {
      if (!this.#lastSlotMs.has(rule)) await attempt(rule, this.#findLastSlot(rule, slotMs, signal));
    }
    // The previous node's slots have another phase if its rule file has another path.
    const lacks = (rule: RecordingRule, stepMs: number): boolean =>
      !failed.has(rule) && stepMs > (this.#lastSlotMs.get(rule) ?? slotMs) + intervalMs / 2;
    const behind = rules.filter((rule) => lacks(rule, slotMs - intervalMs));
    const endMs = clock.monotonicMs() + budgetMs;
    for (let back = this.#steps; back > 0 && behind.length > 0 && clock.monotonicMs() < endMs; back--) {
      const stepMs = slotMs - back * intervalMs;
      for (const rule of behind) if (lacks(rule, stepMs)) await attempt(rule, evaluate(rule, stepMs, signal));
    }
    return new Map(
      [...failed].filter(([, error]) => error instanceof CodedError && transientCodes.includes(error.code)),
    );
  }

  async #findLastSlot(rule: RecordingRule, slotMs: number, signal: AbortSignal): Promise<void> {
    const { rules, intervalMs, queryOffsetMs, readSeries, adopt } = this.#options;
    const timeMs = slotMs - queryOffsetMs;
    const matchers = [[metricNameLabel, rule.name] as const, ...rule.labels].map(([name, value]) =>
      Matcher.create(MatchType.Equal, name, value),
    );
    // Other groups may record under the same name; the phase of the timestamps tells them apart.
    const isOwn = (series: SeriesColumns): boolean => (timeMs - lastTimeMs(series)) % intervalMs === 0;
    const read = async (steps: number): Promise<readonly SeriesColumns[]> =>
      (await readSeries(matchers, timeMs - steps * intervalMs, timeMs, signal)).series;
    let found = await read(firstLookSteps);
    if (!found.some(isOwn)) found = await read(this.#steps + 1);
    const own = found.filter(isOwn);
    const latestMs = (own.length > 0 ? own : found).reduce(
      (max, series) => Math.max(max, lastTimeMs(series)),
      0,
    );
    this.written(rule, latestMs === 0 ? slotMs - intervalMs : latestMs + queryOffsetMs);
    if (rules.some((other) => other !== rule && other.name === rule.name)) return;
    const live = own.filter(
      (series) => lastTimeMs(series) === latestMs && !isStaleNaN(series.values, series.values.length - 1),
    );
    adopt(
      rule,
      live.map(({ labels }) => labels),
    );
  }
}
