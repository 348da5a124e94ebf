/** Drives an alerting rule's state machine through past evaluations, and notes when each alert was pending and firing. */
import { CodedError, type Pace } from '../../lib/base/index.ts';
import type { Labels } from '../../lib/model/index.ts';
import {
  type Alert,
  type AlertingRule,
  DuplicateLabelsError,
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
  /** The last evaluation that returned it, and its position in that vector. */
  step: number;
  position: number;
  period: Period | undefined;
}

const labelReference = /\{\{-? *(\$labels|\$externalLabels|\.Labels|\.ExternalLabels)\.\w+ *-?\}\}/g;

/** Whether the alert's state stays the same for as long as the expression returns it. */
const isSteady = (alert: Alert): boolean => alert.state === 'firing' && alert.keepFiringSinceMs === undefined;

export class AlertPeriods {
  /** In the order of their start. */
  readonly periods: Period[] = [];
  /** Another evaluation with the same series would change nothing, whatever their values. */
  isSteady = false;
  readonly #budget: { characters: number };
  readonly #rule: AlertingRule;
  /** By the labels of a series. Undefined if the rule's label templates may depend on the value or the time. */
  readonly #bySeries: WeakMap<Labels, Tracked> | undefined;
  readonly #byKey = new Map<string, Tracked>();
  readonly #active = new Set<Tracked>();
  #step = 0;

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
    this.isSteady = false;
    const step = ++this.#step;
    const begun: Tracked[] = [];
    let steadyCount = 0;
    for (let position = 0; position < vector.length; position++) {
      const sample = vector[position] as VectorSample;
      let tracked = this.#bySeries?.get(sample.labels);
      if (tracked === undefined) {
        tracked = await this.#track(sample, context, pace);
        await pace.pauseIfDue();
      }
      if (tracked.step === step) throw new DuplicateLabelsError('alert');
      tracked.step = step;
      tracked.position = position;
      if (tracked.period === undefined) {
        tracked.alert = pendingAlert(tracked.alert.labels, sample.value, context.timeMs);
        begun.push(tracked);
      } else if (isSteady(tracked.alert)) steadyCount++;
    }
    if (begun.length === 0 && steadyCount === this.#active.size) {
      this.isSteady = this.#bySeries !== undefined;
      return;
    }
    // The rule gets only the alerts that can change, unless it must count all of them for the group's limit.
    const needsAll = context.limit > 0 && this.#active.size + begun.length > context.limit;
    const changing: Tracked[] = [];
    for (const tracked of this.#active)
      if (needsAll || tracked.step !== step || !isSteady(tracked.alert)) changing.push(tracked);
    this.#rule.replaceAlerts(changing.map(({ alert }) => alert));
    const advanced = changing.concat(begun);
    const found = new Map<string, Alert>();
    for (const tracked of advanced) if (tracked.step === step) found.set(tracked.key, tracked.alert);
    try {
      await this.#rule.advance(found, context);
    } catch (error) {
      // The rule has dropped all its alerts.
      if (error instanceof RuleLimitError)
        for (const tracked of this.#active) this.#end(tracked, context.timeMs);
      throw error;
    }
    for (const tracked of advanced) this.#observe(tracked, vector, context.timeMs);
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
      step: 0,
      position: 0,
      period: undefined,
    };
    this.#byKey.set(key, tracked);
    this.#bySeries?.set(sample.labels, tracked);
    return tracked;
  }

  #observe(tracked: Tracked, vector: readonly VectorSample[], timeMs: number): void {
    const { alert } = tracked;
    // An alert begins or fires only at an evaluation that returns it.
    const sample = vector[tracked.position] as VectorSample;
    if (tracked.period === undefined) {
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
    if (alert.state === 'inactive') this.#end(tracked, timeMs);
    else if (alert.firedAtMs === timeMs) Object.assign(tracked.period, { firedAtMs: timeMs, sample });
  }

  #end(tracked: Tracked, timeMs: number): void {
    (tracked.period as Period).endedAtMs = timeMs;
    tracked.period = undefined;
    this.#active.delete(tracked);
  }
}
