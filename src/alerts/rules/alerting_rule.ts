/**
 * An alerting rule: inactive → pending (while `for` lasts) → firing → resolved, per label set that the
 * expression returns. Its state is also written as series: `ALERTS{alertstate}` = 1 and `ALERTS_FOR_STATE` =
 * when it became active, in seconds, from which a restarted rule restores how long it has been pending.
 */
import {
  type Clock,
  CodedError,
  errorText,
  forEachPaced,
  Pace,
  type ReadBudget,
} from '../../lib/base/index.ts';
import { Labels, LabelsBuilder, metadataLabels, metricNameLabel } from '../../lib/model/index.ts';
import {
  type CompiledTemplate,
  compileTemplate,
  prometheusFunctions,
  prometheusFunctionsForCheck,
  sampleValue,
  TemplateMap,
  TemplateStruct,
  type TemplateValue,
} from '../../lib/template/index.ts';
import {
  type Alert,
  type AlertState,
  alertBytes,
  needsSending,
  pendingAlert,
  replicatedAlertsMax,
  resolvedRetentionMs,
} from './alert.ts';
import type { RuleConfig } from './config.ts';
import type { Confine } from './confinement.ts';
import { AlertMemoryError, DuplicateLabelsError, PartialDataError, RuleLimitError } from './errors.ts';
import { backdate, Hold, type HoldContext, isOverdue, slotOf } from './hold.ts';
import { RuleStatus } from './rule_status.ts';
import type { QueryFunc, QueryResponse, VectorSample } from './types.ts';

export const alertNameLabel = 'alertname';
const alertStateLabel = 'alertstate';
export const alertsMetric = 'ALERTS';
export const alertsForStateMetric = 'ALERTS_FOR_STATE';

/** For the expanded templates of one alert in a replay, which has no memory accounting. */
const replayedBytesMax = 2 << 20;
/** At most, since strings are UTF-16. */
const characterBytes = 2;

/** Variables that are predefined in every label and annotation template. */
export const templateVariables: readonly string[] = ['labels', 'externalLabels', 'externalURL', 'value'];

export interface AlertingRuleOptions {
  readonly config: RuleConfig;
  readonly groupLabels: Readonly<Record<string, string>>;
  readonly externalLabels: Labels;
  readonly externalUrl: string;
  readonly confine?: Confine | undefined;
}

export interface EvaluationContext extends HoldContext {
  readonly queryOffsetMs: number;
  /** 0: none. */
  readonly limit: number;
  readonly query: QueryFunc;
  /** The result of the rule's own query, if the caller has run it. */
  readonly response?: QueryResponse;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** A replay has no schedule to keep, so it gets no priority over other work. */
  readonly isReplay?: boolean;
  /** Starts memory accounting for the alerts. Default: no limit. */
  readonly beginCharge?: (() => ReadBudget['charge']) | undefined;
  /** Set for a large result. Rejects with AlertMemoryError unless so many new alerts fit in memory. */
  readonly claimNew?: (alerts: number) => Promise<void>;
  /** Called for each label and annotation that was expanded. */
  readonly noteExpansion?: (isGood: boolean) => void;
}

/** A label or annotation; a text that doesn't compile expands to its error, as any failing template does. */
interface ExpandableText {
  readonly name: string;
  readonly template: CompiledTemplate | { readonly error: string };
}

type Expand = (text: ExpandableText) => Promise<string>;

function replayedCharge(): ReadBudget['charge'] {
  let totalBytes = 0;
  return (bytes) => {
    totalBytes += bytes;
    if (totalBytes > replayedBytesMax)
      throw new CodedError('rule_limit', 'the labels of an alert exceed 2 MiB');
  };
}

function compileText(rule: string, name: string, text: string): ExpandableText {
  const options = { name: `__alert_${rule}`, variables: templateVariables };
  try {
    return { name, template: compileTemplate(text, prometheusFunctionsForCheck, options) };
  } catch (error) {
    return { name, template: { error: `error parsing template ${options.name}: ${errorText(error)}` } };
  }
}

export const responseOf = async (expr: string, context: EvaluationContext): Promise<QueryResponse> =>
  context.response ?? context.query(expr, context.timeMs - context.queryOffsetMs, context.signal);

export class AlertingRule {
  readonly type = 'alerting';
  readonly name: string;
  readonly config: RuleConfig;
  /** The group's labels overridden by the rule's, with templates unexpanded. */
  readonly labels: Labels;
  readonly status: RuleStatus = new RuleStatus();
  /** No series are written until the `for` state is restored, because they would hide the state to restore. */
  restored = true;
  /** Activation times from the rule's previous node, by label set, for alerts that the next evaluation finds. */
  inheritedActiveAtMs: Map<string, number> | undefined;
  /** The last step that the alerts reflect, on any node. Undefined if it is unknown. */
  lastSlotMs: number | undefined;
  /** Whether the rule has yet to complete its first evaluation. */
  isNew = true;
  hold: Hold = new Hold();
  readonly #options: AlertingRuleOptions;
  readonly #labelTexts: readonly ExpandableText[];
  readonly #annotationTexts: readonly ExpandableText[];
  #active = new Map<string, Alert>();
  #lastFound = 0;

  constructor(options: AlertingRuleOptions) {
    const { config } = options;
    this.#options = options;
    this.name = config.alert;
    this.config = config;
    this.labels = Labels.fromRecord({ ...options.groupLabels, ...config.labels });
    this.#labelTexts = [...this.labels].map(([name, text]) => compileText(config.alert, name, text));
    this.#annotationTexts = Object.entries(config.annotations).map(([name, text]) =>
      compileText(config.alert, name, text),
    );
  }

  /** All alerts, resolved ones that are still kept included. */
  get alerts(): readonly Alert[] {
    return [...this.#active.values()];
  }

  get alertCount(): number {
    return this.#active.size;
  }

  /** For a rule that is short of time or memory. These are kept only to be sent again. */
  forgetSentResolutions(): void {
    for (const [key, { resolvedAtMs, lastSentAtMs = 0 }] of this.#active)
      if (resolvedAtMs !== undefined && lastSentAtMs >= resolvedAtMs) this.#active.delete(key);
  }

  replaceAlerts(alerts: Iterable<Alert>): void {
    this.#active = new Map();
    for (const alert of alerts) this.#active.set(alert.labels.key(), alert);
  }

  /**
   * The label sets of the alerts that were pending when the missed step at `slotMs` was due. An alert that could have fired
   * at an earlier step is not among them, because it still owes that page.
   */
  pendingAt(slotMs: number, intervalMs: number): string[] {
    const { forMs } = this.config;
    const wasPending = (activeAtMs: number, firesAtMs = activeAtMs + forMs): boolean =>
      activeAtMs <= slotMs && slotMs - intervalMs < firesAtMs;
    const keys: string[] = [];
    for (const [key, { state, activeAtMs, heldSinceMs }] of this.#active)
      if (state === 'pending' && wasPending(activeAtMs, heldSinceMs)) keys.push(key);
    for (const [key, activeAtMs] of this.inheritedActiveAtMs ?? [])
      if ((this.#active.get(key)?.state ?? 'inactive') === 'inactive' && wasPending(activeAtMs))
        keys.push(key);
    return keys;
  }

  /** The last step whose alerts are known, with the time since which each pending one had been found at every step. */
  lastKnown(intervalMs: number): {
    slotMs: number;
    sinceMs: ReadonlyMap<string, number>;
    firing: ReadonlySet<string>;
  } {
    const firing = new Set(this.#active.keys().filter((key) => this.#active.get(key)?.state === 'firing'));
    if (this.hold.certain !== undefined) return { ...this.hold.certain, firing };
    const beforeHoldMs = (this.hold.keptSinceMs ?? Number.POSITIVE_INFINITY) - intervalMs;
    const slotMs = Math.min(this.lastSlotMs ?? Number.NEGATIVE_INFINITY, beforeHoldMs);
    const sinceMs = new Map(this.inheritedActiveAtMs);
    for (const [key, { state, activeAtMs }] of this.#active)
      if (state === 'pending') sinceMs.set(key, activeAtMs);
    return { slotMs, sinceMs, firing };
  }

  /** Starts `for` again at `activeAtMs`, for an alert from `pendingAt`. */
  restartFor(key: string, activeAtMs: number): void {
    const alert = this.#active.get(key);
    if (alert?.state === 'pending') Object.assign(alert, { activeAtMs, heldSinceMs: undefined });
    else this.inheritedActiveAtMs?.set(key, activeAtMs);
  }

  /** The worst state of its alerts; unknown before the first evaluation. */
  get state(): AlertState | 'unknown' {
    if (this.status.lastEvaluationMs === undefined) return 'unknown';
    let worst: AlertState = 'inactive';
    for (const alert of this.#active.values()) {
      if (alert.state === 'firing') return 'firing';
      if (alert.state === 'pending') worst = 'pending';
    }
    return worst;
  }

  /**
   * Advances every alert and returns the samples to write; the caller adds timestamps. The state is unchanged if the
   * query fails or the alerts do not fit in memory. A rule that is held throws PartialDataError, and advances only the
   * alerts that are certain or have waited five minutes.
   */
  async evaluate(context: EvaluationContext): Promise<VectorSample[]> {
    const response = await responseOf(this.config.expr, context);
    // This retry is only for a delayed resolution. The other alerts have had their evaluation.
    if (context.slotMs !== undefined && this.hold.endMs === undefined && !this.hold.wasSuspended)
      return this.#endDelays(response, context);
    const { isKept, sinceMs } = this.hold.admit(response, context);
    if (isKept) {
      await this.#advanceCertain(context);
      await this.#advanceOverdue(response, context);
      throw new PartialDataError(response.warnings);
    }
    const found = await this.#foundAlerts(response.vector, context);
    if (context.claimNew !== undefined) await context.claimNew(await this.#countNew(found, context));
    this.hold.release(this.#active.values(), found, this.config, context);
    const ending = this.alerts.filter(
      (alert) =>
        alert.state === 'firing' &&
        !found.has(alert.labels.key()) &&
        !this.#keepsFiring(alert, slotOf(context)),
    );
    const delayed = await this.hold.delay(ending, sinceMs, context);
    context.signal.throwIfAborted();
    return this.advance(found, context, new Set(delayed));
  }

  async #advanceCertain(context: EvaluationContext): Promise<void> {
    const { certainty, limit } = context;
    if (certainty === undefined) return;
    const found = await this.#foundAlerts(certainty.vector, context);
    if (limit > 0 && found.size > limit) {
      this.#active.clear();
      throw new RuleLimitError(limit, found.size, 'alerts');
    }
    if (context.claimNew !== undefined) await context.claimNew(await this.#countNew(found, context));
    await forEachPaced(found, context, ([key, alert]) => {
      const known = this.#active.get(key);
      // Without the missing data, this alert might have resolved and be only pending now, so its deadline stays.
      if (known?.state === 'firing' && known.heldSinceMs !== undefined) return void found.delete(key);
      // The staleness marker that ended its ALERTS_FOR_STATE may be among the missing data.
      this.inheritedActiveAtMs?.delete(key);
      this.#merge(key, alert);
    });
    await forEachPaced(this.#active, context, ([key, alert]) => {
      const sinceMs = found.has(key) ? certainty.sinceMs.get(key) : undefined;
      backdate(alert, sinceMs);
      // An alert that was pending before the hold waits for its end, unless it has been certain for a whole `for`.
      if (
        sinceMs !== undefined &&
        (alert.state === 'firing' || certainty.slotMs - sinceMs >= this.config.forMs)
      )
        this.#advance(key, alert, true, context);
      const beganInHold = alert.state === 'pending' && alert.activeAtMs >= (this.hold.keptSinceMs as number);
      if (sinceMs === undefined && beganInHold) this.#active.delete(key);
    });
  }

  /**
   * Fires the overdue pending alerts that the result has, and resolves the overdue firing alerts that it lacks. A pending
   * alert that an incomplete result lacks stays pending, because starting its `for` again would delay it further.
   */
  async #advanceOverdue({ vector }: QueryResponse, context: EvaluationContext): Promise<void> {
    const overdue = this.alerts.filter((alert) => isOverdue(alert, context));
    if (overdue.length === 0) return;
    const found = await this.#foundAlerts(vector, context);
    await forEachPaced(overdue, context, (alert) => {
      const key = alert.labels.key();
      const again = found.get(key);
      if (again !== undefined) this.#merge(key, again);
      if (again !== undefined || alert.state === 'firing')
        this.#advance(key, alert, again !== undefined, context);
    });
  }

  async #endDelays(response: QueryResponse, context: EvaluationContext): Promise<VectorSample[]> {
    await this.#advanceOverdue(response, context);
    const isDelayed = ({ state, heldSinceMs }: Alert): boolean =>
      state === 'firing' && heldSinceMs !== undefined;
    this.hold.noteDelayed(this.alerts.filter(isDelayed).length);
    return this.currentSamples(context);
  }

  /** The samples of the alerts as they are. */
  async currentSamples(pacing: Parameters<typeof forEachPaced>[1]): Promise<VectorSample[]> {
    const samples: VectorSample[] = [];
    await forEachPaced(this.restored ? this.alerts : [], pacing, (alert) => {
      if (alert.state !== 'inactive') samples.push(...this.#samples(alert));
    });
    return samples;
  }

  /** One step of the state machine. `found` has the alerts that the expression returned, by label set; the rule keeps the new ones. */
  async advance(
    found: ReadonlyMap<string, Alert>,
    context: EvaluationContext,
    delayed?: ReadonlySet<Alert>,
  ): Promise<VectorSample[]> {
    await forEachPaced(found, context, ([key, alert]) => this.#merge(key, alert));
    this.inheritedActiveAtMs = undefined;
    this.lastSlotMs = slotOf(context);
    this.isNew = false;
    this.#lastFound = found.size;
    const samples: VectorSample[] = [];
    let activeCount = 0;
    await forEachPaced(this.#active, context, ([key, alert]) => {
      if (!delayed?.has(alert) && !this.#advance(key, alert, found.has(key), context)) return;
      activeCount++;
      if (this.restored) samples.push(...this.#samples(alert));
    });
    if (context.limit > 0 && activeCount > context.limit) {
      this.#active.clear();
      throw new RuleLimitError(context.limit, activeCount, 'alerts');
    }
    return samples;
  }

  async #countNew(found: ReadonlyMap<string, Alert>, context: EvaluationContext): Promise<number> {
    let count = 0;
    await forEachPaced(found, context, ([key]) => {
      if (!this.#active.has(key)) count++;
    });
    return count;
  }

  #merge(key: string, found: Alert): void {
    const known = this.#active.get(key);
    if (known !== undefined && known.state !== 'inactive') {
      known.value = found.value;
      known.annotations = found.annotations;
      known.isUnreplicated &&= found.isUnreplicated;
      if (known.heldSinceMs !== undefined && known.state === 'firing') known.heldSinceMs = undefined;
      if (known.awaitedUntilMs !== undefined)
        Object.assign(known, { awaitedUntilMs: undefined, isRestored: false });
      return;
    }
    const inheritedMs = this.inheritedActiveAtMs?.get(key) ?? 0;
    if (inheritedMs > (known?.resolvedAtMs ?? 0)) found.activeAtMs = inheritedMs;
    if (this.isNew && known === undefined) found.mayBeOlder = true;
    this.#active.set(key, found);
  }

  async #foundAlerts(
    vector: readonly VectorSample[],
    context: EvaluationContext,
  ): Promise<Map<string, Alert>> {
    const found = new Map<string, Alert>();
    if (vector.length === 0) return found;
    const pace = new Pace(context.clock, context.signal, true);
    const charge = context.beginCharge?.();
    const reserve = (bytes: number): void => {
      try {
        charge?.(bytes);
      } catch (error) {
        throw new AlertMemoryError(vector.length, error);
      }
    };
    // All at once, so that a rule that cannot fit fails before it has spent any time on templates.
    reserve(vector.length * alertBytes);
    // The previous result counts too, so that the alerts that start while a storm subsides also stay out of the replicated state.
    const isStorm = Math.max(vector.length, this.#lastFound) > replicatedAlertsMax;
    const functions = this.#functionsFor(context);
    await forEachPaced(vector, context, async (sample) => {
      const expand = this.#expander(sample, context, pace, reserve, functions);
      const alert = pendingAlert(await this.#labels(sample, expand), sample.value, slotOf(context));
      if (found.has(alert.labels.key())) throw new DuplicateLabelsError('alert');
      alert.annotations = await this.#annotations(expand);
      if (isStorm) alert.isUnreplicated = true;
      reserve(characterBytes * alert.labels.key().length);
      found.set(alert.labels.key(), alert);
    });
    return found;
  }

  labelsOf(sample: VectorSample, context: EvaluationContext, pace: Pace): Promise<Labels> {
    return this.#labels(sample, this.#expander(sample, context, pace, replayedCharge()));
  }

  annotationsOf(sample: VectorSample, context: EvaluationContext, pace: Pace): Promise<Alert['annotations']> {
    const expand = this.#expander(sample, context, pace, replayedCharge());
    return this.#annotations((text) =>
      expand(text).catch(() => {
        context.signal.throwIfAborted();
        return "<error expanding template: the rule's annotations are too large>";
      }),
    );
  }

  async #labels(sample: VectorSample, expand: Expand): Promise<Labels> {
    const builder = new LabelsBuilder(sample.labels);
    for (const text of this.#labelTexts) builder.set(text.name, await expand(text));
    for (const name of metadataLabels) builder.delete(name);
    const labels = builder.set(alertNameLabel, this.name).labels();
    return this.#options.confine?.(labels) ?? labels;
  }

  async #annotations(expand: Expand): Promise<Alert['annotations']> {
    const annotations: [string, string][] = [];
    for (const text of this.#annotationTexts) annotations.push([text.name, await expand(text)]);
    // Assignment would treat a name like __proto__ specially.
    return Object.fromEntries(annotations);
  }

  #functionsFor(context: EvaluationContext): ReturnType<typeof prometheusFunctions> {
    return prometheusFunctions({
      externalUrl: this.#options.externalUrl,
      timeMs: context.timeMs,
      query: async (expr) => (await context.query(expr, context.timeMs, context.signal)).vector,
    });
  }

  /** A rule may have any number of templates, so each one is paced and charged. */
  #expander(
    sample: VectorSample,
    context: EvaluationContext,
    pace: Pace,
    charge: ReadBudget['charge'],
    functions = this.#functionsFor(context),
  ): Expand {
    const { externalLabels, externalUrl } = this.#options;
    const labels = TemplateMap.ofStrings(sample.labels);
    const external = TemplateMap.ofStrings(externalLabels);
    const data = new TemplateStruct('AlertTemplateData', {
      Labels: labels,
      ExternalLabels: external,
      ExternalURL: externalUrl,
      Value: sampleValue(sample),
    });
    const variables: Record<string, TemplateValue> = {
      labels,
      externalLabels: external,
      externalURL: externalUrl,
      value: sampleValue(sample),
    };
    return async ({ template }) => {
      await pace.pauseIfDue();
      const outcome =
        'error' in template
          ? template
          : await template
              .execute(data, { variables, functions, signal: context.signal })
              .catch((error: unknown) => {
                context.signal.throwIfAborted();
                return { error: `error executing template ${template.name}: ${errorText(error)}` };
              });
      context.noteExpansion?.(typeof outcome === 'string');
      const expanded = typeof outcome === 'string' ? outcome : `<error expanding template: ${outcome.error}>`;
      charge(characterBytes * expanded.length);
      return expanded;
    };
  }

  /** Advances one alert by one evaluation. Returns whether it is pending or firing afterwards. */
  #advance(key: string, alert: Alert, found: boolean, context: HoldContext): boolean {
    const [{ forMs }, { timeMs }, slotMs] = [this.config, context, slotOf(context)];
    if (found) alert.keepFiringSinceMs = undefined;
    else if (!this.#keepsFiring(alert, slotMs)) {
      this.#resolve(key, alert, timeMs);
      return false;
    }
    if (alert.state === 'pending' && slotMs - alert.activeAtMs >= forMs) {
      alert.state = 'firing';
      alert.firedAtMs = timeMs;
      if (alert.heldSinceMs !== undefined) alert.heldSinceMs = undefined;
    } else if (alert.state === 'firing' && slotMs - alert.activeAtMs < forMs) {
      // `for` was increased, or the restored activation time is later.
      alert.state = 'pending';
      alert.firedAtMs = undefined;
      alert.lastSentAtMs = undefined;
      alert.keepFiringSinceMs = undefined;
    }
    return true;
  }

  #keepsFiring(alert: Alert, timeMs: number): boolean {
    const { keepFiringForMs } = this.config;
    if (alert.state !== 'firing' || keepFiringForMs === 0) return false;
    alert.keepFiringSinceMs ??= timeMs;
    return timeMs - alert.keepFiringSinceMs < keepFiringForMs;
  }

  #resolve(key: string, alert: Alert, timeMs: number): void {
    const expired = alert.resolvedAtMs !== undefined && timeMs - alert.resolvedAtMs > resolvedRetentionMs;
    if (alert.state === 'pending' || expired) this.#active.delete(key);
    if (alert.state !== 'inactive') {
      alert.state = 'inactive';
      alert.resolvedAtMs = timeMs;
    }
  }

  #samples(alert: Alert): VectorSample[] {
    const state = new LabelsBuilder(alert.labels)
      .set(metricNameLabel, alertsMetric)
      .set(alertNameLabel, this.name)
      .set(alertStateLabel, alert.state);
    const forState = new LabelsBuilder(alert.labels)
      .set(metricNameLabel, alertsForStateMetric)
      .set(alertNameLabel, this.name);
    return [
      { labels: state.labels(), value: 1 },
      { labels: forState.labels(), value: Math.floor(alert.activeAtMs / 1000) },
    ];
  }

  /**
   * The alerts to send now, each with a new end time that lets two evaluations or deliveries fail before the receiver
   * considers it resolved.
   */
  alertsToSend(timeMs: number, resendDelayMs: number, intervalMs: number): Alert[] {
    const due = this.alerts.filter((alert) => needsSending(alert, timeMs, resendDelayMs));
    for (const alert of due) alert.validUntilMs = timeMs + 4 * Math.max(intervalMs, resendDelayMs);
    return due;
  }
}
