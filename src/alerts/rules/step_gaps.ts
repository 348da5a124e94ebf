/** Reports the steps that a group's rules skipped, or filled in from inputs that later proved incomplete. */
import { type KnownGap, metricNameLabel, missedBetween } from '../../lib/model/index.ts';
import { alertsForStateMetric, alertsMetric } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import { RecordingRule, recordedLabels } from './recording_rule.ts';
import type { Rule } from './rule.ts';
import type { VectorSample } from './types.ts';

/** Time for a sender that a failover delayed to deliver its backlog. */
const backlogMs = 5 * 60_000;
/** Steps that cannot be confirmed within an hour are a gap. */
const failuresMax = 12;
/** The last digits of a sum depend on the order of the shards. */
const toleranceShare = 1e-9;

interface Options {
  readonly group: RuleGroupConfig;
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
  /** Evaluations that could not read all inputs. */
  failures: number;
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

  /** Sets the rule's last stored step. Undefined if its series ended normally, or the step is unknown. */
  resume(rule: Rule, slotMs: number | undefined): void {
    if (slotMs === undefined) this.#lastSlotMs.delete(rule);
    else this.#lastSlotMs.set(rule, slotMs);
  }

  /** Call when another node may have written steps, or the clock has stepped. */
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

  /** Records a filled-in step. Rules that read their own results are skipped: re-evaluation would always differ. */
  filled(rule: RecordingRule, slotMs: number, samples: readonly VectorSample[]): void {
    if (rule.config.expr.includes(rule.name)) return;
    const firstSlotMs = this.#filled.get(rule)?.firstSlotMs ?? slotMs;
    if (slotMs - firstSlotMs > backlogMs) return;
    this.#filled.set(rule, {
      firstSlotMs,
      slotMs,
      series: samples.length,
      total: totalOf(samples),
      failures: 0,
    });
  }

  /** Re-evaluates filled-in steps, because a series that began during the failover may have arrived later. */
  async confirm(
    nowMs: number,
    evaluate: (rule: RecordingRule, slotMs: number) => Promise<VectorSample[] | undefined>,
  ): Promise<void> {
    for (const [rule, filled] of this.#filled) {
      const { firstSlotMs, slotMs, series, total } = filled;
      if (nowMs < slotMs + backlogMs * (filled.failures + 1)) continue;
      const samples = await evaluate(rule, slotMs).catch(() => undefined);
      if (samples === undefined && ++filled.failures < failuresMax) continue;
      this.#filled.delete(rule);
      if (samples?.length !== series || Math.abs(totalOf(samples) - total) > total * toleranceShare)
        this.#report('rule_inputs', rule, {
          fromMs: firstSlotMs,
          toMs: slotMs + this.#options.intervalMs - 1,
        });
    }
  }

  #report(cause: KnownGap['cause'], rule: Rule, { fromMs, toMs }: Pick<KnownGap, 'fromMs' | 'toMs'>): void {
    const { group, queryOffsetMs, report } = this.#options;
    const series =
      rule instanceof RecordingRule
        ? [recordedLabels(group, rule.config).toRecord()]
        : [alertsMetric, alertsForStateMetric].map((name) => ({
            [metricNameLabel]: name,
            alertname: rule.name,
          }));
    report({ cause, fromMs: fromMs - queryOffsetMs, toMs: toMs - queryOffsetMs, series });
  }
}
