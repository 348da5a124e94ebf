/** Reports the steps that a group's rules have left empty, or have filled in from inputs that were incomplete after all. */
import { type KnownGap, metricNameLabel, missedBetween } from '../../lib/model/index.ts';
import { alertsForStateMetric, alertsMetric } from './alerting_rule.ts';
import { RecordingRule } from './recording_rule.ts';
import type { Rule } from './rule.ts';
import type { VectorSample } from './types.ts';

/** A sender that was held up by a failover has delivered its backlog by then. */
const backlogMs = 5 * 60_000;
/** Sums differ in their last digits with the order of the shards. */
const toleranceShare = 1e-9;

interface Options {
  readonly intervalMs: number;
  readonly queryOffsetMs: number;
  /** When this node began to evaluate rules. */
  readonly startedMs: () => number;
  readonly report: (gap: KnownGap) => void;
}

interface Filled {
  readonly firstSlotMs: number;
  readonly slotMs: number;
  readonly series: number;
  readonly total: number;
}

const totalOf = (samples: readonly VectorSample[]): number =>
  samples.reduce((sum, { value, histogram }) => sum + (Math.abs(histogram?.count ?? value) || 0), 0);

export class StepGaps {
  readonly #options: Options;
  /** The last step of each rule, if it had results. */
  readonly #lastSlotMs = new Map<Rule, number>();
  readonly #filled = new Map<RecordingRule, Filled>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Where the rule's stored results end. Undefined if they have ended properly, or that is unknown. */
  resume(rule: Rule, slotMs: number | undefined): void {
    if (slotMs === undefined) this.#lastSlotMs.delete(rule);
    else this.#lastSlotMs.set(rule, slotMs);
  }

  /** Another node may have written since, or the clock has stepped. */
  forget(): void {
    this.#lastSlotMs.clear();
  }

  written(rule: Rule, slotMs: number, samples: readonly VectorSample[]): void {
    const { intervalMs, startedMs } = this.#options;
    const lastMs = this.#lastSlotMs.get(rule) ?? slotMs;
    this.resume(rule, samples.length > 0 ? slotMs : undefined);
    const range = missedBetween(lastMs, slotMs, { intervalMs, startedMs: startedMs() });
    if (range !== undefined) this.#report('rule_steps', rule, range);
  }

  /** A missed step was evaluated afterwards. A rule that reads its own results would differ at any second look. */
  filled(rule: RecordingRule, slotMs: number, samples: readonly VectorSample[]): void {
    if (rule.config.expr.includes(rule.name)) return;
    const firstSlotMs = this.#filled.get(rule)?.firstSlotMs ?? slotMs;
    if (slotMs - firstSlotMs > backlogMs) return;
    this.#filled.set(rule, { firstSlotMs, slotMs, series: samples.length, total: totalOf(samples) });
  }

  /** Evaluates filled steps once more. A series that began during the failover may have arrived only since. */
  async confirm(
    nowMs: number,
    evaluate: (rule: RecordingRule, slotMs: number) => Promise<VectorSample[] | undefined>,
  ): Promise<void> {
    for (const [rule, { firstSlotMs, slotMs, series, total }] of this.#filled) {
      if (nowMs < slotMs + backlogMs) continue;
      this.#filled.delete(rule);
      const samples = await evaluate(rule, slotMs).catch(() => undefined);
      if (samples === undefined) continue;
      if (samples.length !== series || Math.abs(totalOf(samples) - total) > total * toleranceShare)
        this.#report('rule_inputs', rule, {
          fromMs: firstSlotMs,
          toMs: slotMs + this.#options.intervalMs - 1,
        });
    }
  }

  #report(cause: KnownGap['cause'], rule: Rule, { fromMs, toMs }: Pick<KnownGap, 'fromMs' | 'toMs'>): void {
    const { queryOffsetMs, report } = this.#options;
    const series =
      rule instanceof RecordingRule
        ? [{ [metricNameLabel]: rule.name }]
        : [alertsMetric, alertsForStateMetric].map((name) => ({
            [metricNameLabel]: name,
            alertname: rule.name,
          }));
    report({ cause, fromMs: fromMs - queryOffsetMs, toMs: toMs - queryOffsetMs, series });
  }
}
