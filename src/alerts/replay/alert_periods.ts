/** Drives an alerting rule's state machine through past evaluations, and notes when each alert was pending and firing. */
import { CodedError, type Pace } from '../../lib/base/index.ts';
import type { Labels } from '../../lib/model/index.ts';
import {
  type Alert,
  type AlertingRule,
  DuplicateAlertLabelsError,
  type EvaluationContext,
  pendingAlert,
  RuleLimitError,
  type VectorSample,
} from '../rules/index.ts';

export interface Period {
  readonly labels: Labels;
  readonly activeAtMs: number;
  firedAtMs: number | undefined;
  endedAtMs: number | undefined;
  /** What the expression returned when the alert began to fire, or else to be pending. */
  sample: VectorSample;
}

/** One label set of the rule's alerts. */
interface Tracked {
  readonly key: string;
  alert: Alert;
  sample: VectorSample;
  period: Period | undefined;
}

const labelReference = /\{\{-? *(\$labels|\$externalLabels|\.Labels|\.ExternalLabels)\.\w+ *-?\}\}/g;

export class AlertPeriods {
  /** In the order of their start. */
  readonly periods: Period[] = [];
  readonly #budget: { characters: number };
  readonly #rule: AlertingRule;
  /** By the labels of a series. Undefined if the rule's label templates may depend on the value or the time. */
  readonly #bySeries: WeakMap<Labels, Tracked> | undefined;
  readonly #byKey = new Map<string, Tracked>();
  readonly #active = new Set<Tracked>();

  /** `budget` is for the label sets of all rules of the preview. */
  constructor(rule: AlertingRule, budget: { characters: number }) {
    this.#budget = budget;
    this.#rule = rule;
    // Such a rule makes no ALERTS samples.
    rule.restored = false;
    const isFixed = [...rule.labels].every(([, text]) => !text.replace(labelReference, '').includes('{{'));
    this.#bySeries = isFixed ? new WeakMap() : undefined;
  }

  /** Unlike a live evaluation, it expands no annotations. Rejects as a live one does. */
  async evaluate(vector: readonly VectorSample[], context: EvaluationContext, pace: Pace): Promise<void> {
    if (vector.length === 0 && this.#active.size === 0) return;
    const found = new Map<string, Alert>();
    const begun: Tracked[] = [];
    for (const sample of vector) {
      let tracked = this.#bySeries?.get(sample.labels);
      if (tracked === undefined) {
        tracked = await this.#track(sample, context, pace);
        await pace.pauseIfDue();
      }
      tracked.sample = sample;
      if (tracked.period === undefined) {
        tracked.alert = pendingAlert(tracked.alert.labels, sample.value, context.timeMs);
        begun.push(tracked);
      }
      found.set(tracked.key, tracked.alert);
    }
    if (found.size < vector.length) throw new DuplicateAlertLabelsError();
    try {
      await this.#rule.advance(found, context);
    } catch (error) {
      // The rule has dropped all its alerts.
      if (error instanceof RuleLimitError)
        for (const tracked of this.#active) this.#end(tracked, context.timeMs);
      throw error;
    }
    this.#observe(begun, context.timeMs);
  }

  /** The label sets and periods that are held in memory. */
  get size(): number {
    return Math.max(this.#byKey.size, this.periods.length);
  }

  async #track(sample: VectorSample, context: EvaluationContext, pace: Pace): Promise<Tracked> {
    const labels = await this.#rule.labelsOf(sample, context, pace);
    const key = labels.key();
    if (!this.#byKey.has(key)) this.#budget.characters -= key.length;
    if (this.#budget.characters < 0)
      throw new CodedError('rule_limit', 'the labels of the alerts are too large');
    const tracked = this.#byKey.get(key) ?? {
      key,
      alert: pendingAlert(labels, 0, 0),
      sample,
      period: undefined,
    };
    this.#byKey.set(key, tracked);
    this.#bySeries?.set(sample.labels, tracked);
    return tracked;
  }

  #observe(begun: readonly Tracked[], timeMs: number): void {
    for (const tracked of begun) {
      const { alert, sample } = tracked;
      tracked.period = {
        labels: alert.labels,
        activeAtMs: timeMs,
        firedAtMs: undefined,
        endedAtMs: undefined,
        sample,
      };
      this.periods.push(tracked.period);
      this.#active.add(tracked);
    }
    for (const tracked of this.#active) {
      const { alert, period, sample } = tracked;
      if (alert.state === 'inactive') this.#end(tracked, timeMs);
      else if (alert.firedAtMs === timeMs) Object.assign(period as Period, { firedAtMs: timeMs, sample });
    }
  }

  #end(tracked: Tracked, timeMs: number): void {
    (tracked.period as Period).endedAtMs = timeMs;
    tracked.period = undefined;
    this.#active.delete(tracked);
  }
}
