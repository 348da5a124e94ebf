/**
 * A rule group. It evaluates its rules in order at one timestamp, marks vanished series stale, and sends alerts. Rules that were
 * read together are written together, before the next query. It does no scheduling of its own: the caller gets
 * the next slot and calls `evaluate`.
 */

import { type Clock, errorText, type Logger, type OnRefusal, predecessors } from '../../lib/base/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import { isHeartbeat } from '../../lib/model/index.ts';
import { type Alert, isUnconfirmed, shiftAlert } from './alert.ts';
import type { AlertMemory } from './alert_memory.ts';
import { AlertingRule, type EvaluationContext, responseOf } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import { confiner } from './confinement.ts';
import { AlertMemoryError, PartialDataError, RuleSuspendedError } from './errors.ts';
import { holdMaxMs } from './hold.ts';
import { hasHalved, LargeRules, smallAlertsMax } from './large_rules.ts';
import { forgetGroup, type RuleMetrics } from './metrics.ts';
import { MissedSteps } from './missed_steps.ts';
import { type MissingInputs, withMissingInputs } from './missing_inputs.ts';
import { type OutgoingOptions, posterOf } from './outgoing.ts';
import { type BatchDeps, metricsWritten, QueryBatches } from './query_batches.ts';
import { RecordingRule } from './recording_rule.ts';
import { type RestoreOptions, restoreForState } from './restore.ts';
import { ResultWriter } from './result_writer.ts';
import { resumeAfterJump, resumeRule } from './resume.ts';
import type { Rule } from './rule.ts';
import { type GroupSchedule, nextSlot, scheduleOf } from './schedule.ts';
import type { SharedGroupState } from './shared_state.ts';
import type { RuleRun, Step } from './step.ts';
import { StepGaps } from './step_gaps.ts';
import type { StepInputs } from './step_inputs.ts';
import type {
  AlertSink,
  Appender,
  BatchQueryFunc,
  GroupQueryFunc,
  PartialDataPolicy,
  QueryResponse,
  Round,
  SeriesReader,
  VectorSample,
} from './types.ts';

export interface RuleGroupOptions {
  /** Used where the group has no interval of its own. */
  readonly defaultIntervalMs: number;
  readonly defaultQueryOffsetMs: number;
  readonly resendDelayMs: number;
  readonly outgoing: OutgoingOptions;
  readonly restore: RestoreOptions;
}

export const defaultResendDelayMs = 60_000;

export interface RuleGroupDeps
  extends Pick<BatchDeps, 'metricsRead'>,
    Partial<Pick<MissingInputs, 'missingSamples' | 'expressionsOf'>>,
    Pick<EvaluationContext, 'beginCharge'> {
  readonly query: GroupQueryFunc;
  /** Without it every query runs alone. */
  readonly queryBatch?: BatchQueryFunc;
  readonly append: Appender;
  /**
   * Called when a rule's results for a step are stored. Marks stale the series that a predecessor has left behind: the
   * group itself marks only those that vanish between two of its own steps.
   */
  readonly onStored?: (ruleIndex: number, timestampMs: number) => Promise<unknown> | undefined;
  readonly sendAlerts: AlertSink;
  readonly onRefusal?: OnRefusal;
  /** The reason why rules of this type lack recent samples although their queries are complete, if any. */
  readonly holdReason?: (type: Rule['type']) => string | undefined;
  /** Without it large rules do not take each other into account. */
  readonly alertMemory?: AlertMemory;
  /** Without it nothing is restored. */
  readonly readSeries?: SeriesReader;
  /** Without it missed steps stay empty. */
  readonly stepInputs?: StepInputs;
  readonly reportGap?: ((gap: KnownGap) => void) | undefined;
  /** Without it the group's state lives in memory only. */
  readonly shared?: SharedGroupState;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: RuleMetrics;
}

/** Evaluations before the `for` state is restored: scrapes and recording rules must have caught up. */
const evaluationsBeforeRestore = 2;
/** Attempts to restore from incomplete data before the rule continues without its state. */
const restoreAttemptsMax = 10;
const alertsPerPostMax = 1000;

/** Names a group in metrics and the API; group names need not be unique across files. */
export function ruleGroupKey(file: string, name: string): string {
  return `${file};${name}`;
}

export class RuleGroup {
  readonly config: RuleGroupConfig;
  readonly key: string;
  readonly schedule: GroupSchedule;
  readonly queryOffsetMs: number;
  readonly rules: readonly Rule[];
  readonly alertingRules: readonly AlertingRule[];
  readonly #options: RuleGroupOptions;
  readonly #deps: RuleGroupDeps;
  readonly #writer: ResultWriter;
  #lastSlotMs: number | undefined;
  #evaluations = 0;
  #restoreAttempts = 0;
  #restorePending: boolean;
  readonly #missedSteps: MissedSteps | undefined;
  readonly #gaps: StepGaps;
  readonly #large: LargeRules;
  readonly #batches: QueryBatches | undefined;
  /** Rules whose saved alerts are loaded and not yet resumed. */
  #unresumed = new Set<AlertingRule>();
  /** The start of the running evaluation, or of the first in a run of evaluations that overran the interval. */
  #busySinceMs: number | undefined;
  lastEvaluationMs: number | undefined;
  evaluationDurationMs = 0;

  constructor(config: RuleGroupConfig, options: RuleGroupOptions, deps: RuleGroupDeps) {
    this.config = config;
    this.key = ruleGroupKey(config.file, config.name);
    this.schedule = scheduleOf(config, options.defaultIntervalMs);
    this.queryOffsetMs = config.queryOffsetMs ?? options.defaultQueryOffsetMs;
    this.#options = options;
    this.#deps = deps;
    this.#restorePending = deps.readSeries !== undefined;
    const { externalLabels, externalUrl } = options.outgoing;
    const ofGroup = { groupLabels: config.labels, confine: confiner(config.confinement) };
    this.rules = config.rules.map((rule) =>
      rule.alert === ''
        ? new RecordingRule({ config: rule, ...ofGroup })
        : new AlertingRule({ config: rule, ...ofGroup, externalLabels, externalUrl }),
    );
    this.alertingRules = this.rules.filter((rule) => rule instanceof AlertingRule);
    for (const rule of this.alertingRules) rule.restored = !this.#restorePending;
    this.#writer = new ResultWriter(deps.append, deps.clock);
    this.#large = new LargeRules(deps.clock, this.schedule.intervalMs);
    this.#publishMetrics();
    this.#gaps = new StepGaps({
      group: this.config,
      intervalMs: this.schedule.intervalMs,
      queryOffsetMs: this.queryOffsetMs,
      startedMs: () => deps.stepInputs?.servingSinceMs() ?? 0,
      report: (gap) => deps.reportGap?.(gap),
    });
    this.#missedSteps = this.#trackMissedSteps();
    this.#batches =
      deps.queryBatch && new QueryBatches(config, this.rules, { ...deps, queryBatch: deps.queryBatch });
    deps.shared?.attach(this.alertingRules);
  }

  #publishMetrics(): void {
    const { metrics } = this.#deps;
    metrics?.rules.set({ rule_group: this.key }, this.rules.length);
    metrics?.interval.set({ rule_group: this.key }, this.schedule.intervalMs / 1000);
    // Starts the counter at 0, or `increase()` would miss the first failure.
    metrics?.evaluationFailures.inc({ rule_group: this.key }, 0);
  }

  /** For a group that stops on this node: its last evaluation must not look overdue. */
  removeMetrics(): void {
    if (this.#deps.metrics !== undefined) forgetGroup(this.#deps.metrics, this.key);
  }

  #trackMissedSteps(): MissedSteps | undefined {
    const { stepInputs: inputs, readSeries, clock, metrics } = this.#deps;
    if (inputs === undefined || readSeries === undefined) return undefined;
    return new MissedSteps({
      rules: this.rules.filter((rule) => rule instanceof RecordingRule),
      intervalMs: this.schedule.intervalMs,
      queryOffsetMs: this.queryOffsetMs,
      clock,
      readSeries,
      inputs,
      evaluate: (rule, slotMs, signal) => this.#evaluateMissed(rule, slotMs, signal),
      write: async (rule, samples, slotMs, signal) => {
        const errors = await this.#writer.write([{ rule, samples }], slotMs - this.queryOffsetMs, signal);
        if (errors.has(rule)) throw errors.get(rule);
        await this.#stored(this.rules.indexOf(rule), samples, slotMs);
        this.#gaps.filled(rule, slotMs, samples);
        metrics?.backfilled.inc({ rule_group: this.key });
      },
      onResumed: (rule, slotMs) => this.#gaps.resume(rule, slotMs),
      onGap: (steps) => metrics?.leftEmpty.inc({ rule_group: this.key }, steps),
    });
  }

  async #evaluateMissed(
    rule: RecordingRule,
    slotMs: number,
    signal: AbortSignal,
  ): Promise<VectorSample[] | undefined> {
    const context = this.#context(slotMs, signal);
    const response = await responseOf(rule.config.expr, context);
    const samples = await rule.evaluate({ ...context, response });
    return response.lacksPast === true ? undefined : samples;
  }

  /** Loads the saved alerts if the group has just arrived on this node. */
  async takeOver(): Promise<void> {
    if (this.#deps.shared?.mustTakeOver !== true) return;
    this.#large.abort();
    await this.#deps.shared.takeOver();
    this.#unresumed = new Set(this.alertingRules);
    this.#missedSteps?.forget();
    this.#gaps.forget();
  }

  /** Throws if the rule must not evaluate this slot. */
  async #prepare(rule: Rule, slotMs: number, signal: AbortSignal): Promise<void> {
    const { shared, readSeries, clock } = this.#deps;
    if (!(rule instanceof AlertingRule)) return;
    if (shared?.isSuspended) throw new RuleSuspendedError();
    if (shared?.mustTakeOver) await this.takeOver();
    // One attempt only: a read that keeps failing must not stop the rule for good.
    if (!this.#unresumed.delete(rule) || readSeries === undefined) return;
    const timeMs = slotMs - this.queryOffsetMs;
    try {
      const lastSlotMs = await resumeRule(rule, {
        ...this.#options.restore,
        ...this.schedule,
        slotMs,
        timeMs,
        readSeries,
        clock,
        signal,
      });
      this.#gaps.resume(rule, lastSlotMs);
    } finally {
      this.#restorePending ||= !rule.restored;
    }
  }

  /** For how long the group has failed to finish an evaluation within its interval. */
  get overdueMs(): number {
    if (this.#busySinceMs === undefined) return 0;
    return Math.max(0, this.#deps.clock.monotonicMs() - this.#busySinceMs - this.schedule.intervalMs);
  }

  /** The slot to evaluate next; due at once when it is not in the future. */
  nextSlotMs(nowMs: number): number {
    return nextSlot(this.schedule, this.#lastSlotMs, nowMs);
  }

  /** Shifts the schedule and the alerts after a wall clock step, by whole intervals so that slots keep their phase. */
  clockStepped(stepMs: number): void {
    const { intervalMs } = this.schedule;
    const shiftMs = Math.round(stepMs / intervalMs) * intervalMs;
    if (shiftMs !== 0) this.#shift(shiftMs);
    resumeAfterJump(this.alertingRules, stepMs, this.#deps.clock.nowMs());
  }

  #shift(shiftMs: number): void {
    this.#missedSteps?.forget();
    this.#gaps.forget();
    if (this.#lastSlotMs !== undefined) this.#lastSlotMs += shiftMs;
    for (const { hold, alerts } of this.alertingRules) {
      if (hold.incompleteSinceMs !== undefined) hold.incompleteSinceMs += shiftMs;
      for (const alert of alerts) shiftAlert(alert, shiftMs);
    }
  }

  /** Evaluates all rules for `slotMs`. A rule's failure is recorded in its health. Rejects only when aborted. */
  async evaluate(slotMs: number, signal: AbortSignal): Promise<void> {
    // The state came from a node, or an earlier run, whose clock was ahead.
    if (this.#lastSlotMs !== undefined && slotMs < this.#lastSlotMs)
      this.clockStepped(slotMs - this.schedule.intervalMs - this.#lastSlotMs);
    // A predecessor under another placement key may have removed the metrics when it stopped.
    if (this.#evaluations === 0) this.#publishMetrics();
    const missed = this.#countSlot(slotMs);
    resumeAfterJump(this.alertingRules, missed * this.schedule.intervalMs, slotMs);
    this.lastEvaluationMs = this.#deps.clock.nowMs();
    const startMs = this.#deps.clock.monotonicMs();
    this.#busySinceMs ??= startMs;
    // Each alerting rule tries again, and reports the failure.
    await this.takeOver().catch(() => undefined);
    await this.#missedSteps?.catchUp(slotMs, signal);
    const stepStartMs = this.#deps.clock.monotonicMs();
    const { sends, samplesWritten } = await this.#evaluateRules(slotMs, signal);
    this.#missedSteps?.evaluated(this.#deps.clock.monotonicMs() - stepStartMs);
    // Not awaited: holds begin in failovers, when a commit may be slow.
    void this.#deps.shared?.saveHolds();
    await Promise.all(sends);
    await this.#gaps.confirm(slotMs, (rule, filledMs) => this.#evaluateMissed(rule, filledMs, signal));
    await this.#deps.shared?.prune();
    this.#evaluations++;
    if (this.#restorePending && this.#evaluations >= evaluationsBeforeRestore) await this.#restore(signal);
    this.evaluationDurationMs = this.#deps.clock.monotonicMs() - startMs;
    const isStormEnding = this.rules.some((rule) => this.#large.isRunning(rule) && !rule.status.isDeferred);
    if (this.evaluationDurationMs <= this.schedule.intervalMs && !isStormEnding)
      this.#busySinceMs = undefined;
    const group = { rule_group: this.key };
    this.#deps.metrics?.lastSamples.set(group, samplesWritten);
    this.#deps.metrics?.groupDuration.observe(this.evaluationDurationMs / 1000);
    this.#deps.metrics?.lastDuration.set(group, this.evaluationDurationMs / 1000);
    this.#deps.metrics?.lastEvaluation.set(group, this.lastEvaluationMs / 1000);
  }

  /** Returns the number of slots that were missed before this one. */
  #countSlot(slotMs: number): number {
    const group = { rule_group: this.key };
    const last = this.#lastSlotMs ?? slotMs - this.schedule.intervalMs;
    const missed = Math.max(0, Math.round((slotMs - last) / this.schedule.intervalMs) - 1);
    this.#deps.metrics?.iterationsMissed.inc(group, missed);
    this.#deps.metrics?.iterations.inc(group, missed + 1);
    this.#lastSlotMs = slotMs;
    return missed;
  }

  async #evaluateRules(slotMs: number, signal: AbortSignal): Promise<Step> {
    const round: Round = { group: this, written: [] };
    const startMs = this.#deps.clock.monotonicMs();
    const step: Step = { slotMs, startMs, signal, round, sends: [], unwritten: [], samplesWritten: 0 };
    for (const [i, rule] of this.rules.entries()) {
      signal.throwIfAborted();
      await this.#evaluateRule(i, rule, step);
      round.written.push(...metricsWritten(rule));
      if (this.#batches?.isRead(i + 1) !== true) await this.#writeResults(step);
    }
    return step;
  }

  async #evaluateRule(index: number, rule: Rule, step: Step): Promise<void> {
    const { clock } = this.#deps;
    const { slotMs, signal, round } = step;
    const batched = await this.#batches?.take(index, slotMs - this.queryOffsetMs, signal, round);
    const isSlow = this.#large.isRunning(rule) || this.#large.isResting(rule);
    if (isSlow && rule instanceof AlertingRule && (await this.#defers(rule, step))) return;
    const startMs = clock.monotonicMs() - (batched?.durationMs ?? 0);
    const wasFailing = rule.status.health === 'err';
    const run: RuleRun = { index, rule, wasFailing, startMs, samples: [], durationMs: 0 };
    const response = this.#query(index, rule, batched?.answer, step);
    const results = (await response.catch(() => undefined))?.vector.length ?? 0;
    Object.assign(rule.status, { results, evaluatedResults: results, isDeferred: false });
    if (rule instanceof RecordingRule || results + rule.alertCount <= smallAlertsMax)
      return this.#apply(run, response, step);
    return this.#runLarge(rule, step, (own) => this.#apply(run, response, own));
  }

  /** Whether the rule leaves this evaluation out. It only counts its results then, which the shards do at a fraction of the cost. */
  async #defers(rule: AlertingRule, step: Step): Promise<boolean> {
    const { slotMs, signal } = step;
    const count = await this.#prepare(rule, slotMs, signal)
      .then(() =>
        this.#deps.query(`count(${rule.config.expr}\n)`, slotMs - this.queryOffsetMs, signal, this.config),
      )
      .catch(() => undefined);
    const { status } = rule;
    status.results = count?.vector[0]?.value ?? 0;
    status.isDeferred = status.results > smallAlertsMax && !hasHalved(rule, status.evaluatedResults);
    // The end of a storm need not wait for the end of the rest. While it waits for the last posts, the rule is only late.
    if (!status.isDeferred && !this.#large.isRunning(rule)) return false;
    this.#deps.metrics?.deferred.inc({ rule_group: this.key });
    if (!this.#large.isRunning(rule)) await this.#runLarge(rule, step, async (own) => this.#renew(rule, own));
    return true;
  }

  /** Gives the work a step of its own, which may outlast the group's. */
  async #runLarge(rule: AlertingRule, step: Step, work: (own: Step) => Promise<void>): Promise<void> {
    // The rule's templates may read them.
    await this.#writeResults(step);
    const { promise: stored, resolve } = Promise.withResolvers<void>();
    const sent = this.#large.run(rule, step.signal, async (signal) => {
      const own: Step = { ...step, signal, stored, sends: [], unwritten: [], samplesWritten: 0 };
      await work(own)
        .then(() => this.#writeResults(own))
        .finally(resolve);
      step.samplesWritten += own.samplesWritten;
      await Promise.all(own.sends);
    });
    step.sends.push(this.#large.wait(sent, step.startMs));
    // Later rules may read its ALERTS.
    await this.#large.wait(stored, step.startMs);
  }

  /** Rejects if the rule must not evaluate this slot. */
  async #query(
    index: number,
    rule: Rule,
    batched: QueryResponse | undefined,
    step: Step,
  ): Promise<QueryResponse> {
    const { slotMs, signal, round } = step;
    await this.#prepare(rule, slotMs, signal);
    const reason = this.#partialData === 'hold' ? this.#deps.holdReason?.(rule.type) : undefined;
    if (reason !== undefined) throw new PartialDataError([reason]);
    const timeMs = slotMs - this.queryOffsetMs;
    const response =
      batched ?? (await this.#deps.query(rule.config.expr, timeMs, signal, this.config, round));
    this.#batches?.answered(index, response);
    return response;
  }

  /** Rejects only when aborted. */
  async #apply(run: RuleRun, pending: Promise<QueryResponse>, step: Step): Promise<void> {
    const { clock, metrics } = this.#deps;
    const { rule, startMs } = run;
    const { slotMs, signal } = step;
    rule.status.lastEvaluationMs = clock.nowMs() - Math.round(clock.monotonicMs() - startMs);
    metrics?.evaluations.inc({ rule_group: this.key });
    try {
      const response = await pending;
      const { length } = response.vector;
      if (step.stored && length > smallAlertsMax) this.#deps.alertMemory?.claim(length, step.stored);
      run.samples = await rule.evaluate(this.#ruleContext(rule, response, step));
      // The rule may read its own earlier steps.
      if (rule instanceof RecordingRule && (await this.#missedSteps?.catchUpRule(rule, slotMs, signal)))
        run.samples = await rule.evaluate(this.#context(slotMs, signal));
      rule.status.succeed();
      if (rule instanceof AlertingRule) {
        this.#countHold(rule);
        this.#send(rule, step);
      }
      run.durationMs = clock.monotonicMs() - startMs;
      // Staleness markers would hide the state that is still to be restored.
      if (rule instanceof RecordingRule || rule.restored) step.unwritten.push(run);
      else this.#succeeded(run, step);
    } catch (error) {
      run.durationMs = clock.monotonicMs() - startMs;
      this.#failed(run, error, step);
    }
  }

  #countHold({ hold: { effect } }: AlertingRule): void {
    const { metrics } = this.#deps;
    if (effect?.kind === 'evaluated') metrics?.incomplete.inc({ rule_group: this.key });
    if (effect?.kind === 'delayed') metrics?.delayed.inc({ rule_group: this.key }, effect.alerts);
  }

  /** Rejects only when aborted. */
  async #writeResults(step: Step): Promise<void> {
    const { clock } = this.#deps;
    const runs = step.unwritten.splice(0);
    const startMs = clock.monotonicMs();
    const errors = await this.#writer.write(runs, step.slotMs - this.queryOffsetMs, step.signal);
    const shareMs = (clock.monotonicMs() - startMs) / runs.length;
    for (const run of runs) {
      run.durationMs += shareMs;
      if (errors.has(run.rule)) {
        // A batch reports only the first limit that it exceeds, which may be another rule's.
        this.#batches?.isolate(run.index);
        this.#failed(run, errors.get(run.rule), step);
      } else {
        await this.#stored(run.index, run.samples, step.slotMs);
        this.#succeeded(run, step);
      }
    }
  }

  async #stored(index: number, samples: readonly VectorSample[], slotMs: number): Promise<void> {
    this.#gaps.written(this.rules[index] as Rule, slotMs, samples);
    const marking = this.#deps.onStored?.(index, slotMs - this.queryOffsetMs);
    // Later rules of the group must not read series that have ended.
    if (marking !== undefined && this.rules[index] instanceof RecordingRule) await marking;
  }

  #succeeded({ rule, samples, wasFailing, durationMs }: RuleRun, step: Step): void {
    if (rule instanceof RecordingRule) this.#missedSteps?.written(rule, step.slotMs);
    step.samplesWritten += samples.length;
    rule.status.failures = 0;
    if (wasFailing)
      this.#deps.log.info({ group: this.config.name, rule: rule.name }, 'Rule evaluation recovered');
    this.#noteDuration(rule, durationMs);
  }

  /** Throws when aborted. */
  #failed({ rule, wasFailing, durationMs }: RuleRun, error: unknown, step: Step): void {
    const { metrics, log } = this.#deps;
    step.signal.throwIfAborted();
    rule.status.fail(errorText(error));
    rule.status.failures++;
    if (rule instanceof RecordingRule) this.#missedSteps?.failed(rule, step.slotMs, error);
    const isHeld = error instanceof PartialDataError || error instanceof RuleSuspendedError;
    (isHeld ? metrics?.held : metrics?.evaluationFailures)?.inc({ rule_group: this.key });
    if (rule instanceof AlertingRule) {
      if (error instanceof PartialDataError) rule.hold.keptMs += this.schedule.intervalMs;
      if (!isHeld) rule.hold.effect = undefined;
      if (error instanceof AlertMemoryError) rule.forgetSentResolutions();
      if (isHeld || error instanceof AlertMemoryError) this.#renew(rule, step);
    }
    // Logged when a rule starts and stops failing. In between, its health and the metrics show it.
    if (!wasFailing) {
      log.warn(
        { group: this.config.name, file: this.config.file, rule: rule.name, err: error },
        'Evaluating rule failed',
      );
    }
    this.#noteDuration(rule, durationMs);
  }

  #noteDuration(rule: Rule, durationMs: number): void {
    rule.status.evaluationDurationMs = durationMs;
    this.#deps.metrics?.evaluationDuration.observe(durationMs / 1000);
  }

  #ruleContext(rule: Rule, response: QueryResponse, step: Step): EvaluationContext {
    const context = this.#context(step.slotMs, step.signal);
    return {
      ...context,
      response,
      lackingInputs: (alerts) => this.#lackingInputs(rule, alerts, step),
      // The queries of templates may read any earlier result.
      query: (...args) => this.#writeResults(step).then(() => context.query(...args)),
    };
  }

  get #partialData(): PartialDataPolicy {
    return this.config.partialData ?? 'hold';
  }

  async #lackingInputs(
    rule: Rule,
    alerts: readonly Alert[],
    { slotMs, signal }: Step,
  ): Promise<readonly Alert[]> {
    const { stepInputs, readSeries, missingSamples, expressionsOf, clock } = this.#deps;
    if (this.#partialData !== 'hold' || isHeartbeat(rule.labels)) return [];
    if (!stepInputs || !readSeries || !missingSamples || !expressionsOf) return [];
    return withMissingInputs(
      alerts,
      { expr: rule.config.expr, ownLabels: rule.labels, timeMs: slotMs - this.queryOffsetMs, clock, signal },
      { ...stepInputs, readSeries, missingSamples, expressionsOf },
    );
  }

  #context(slotMs: number, signal: AbortSignal): EvaluationContext {
    return {
      timeMs: slotMs,
      queryOffsetMs: this.queryOffsetMs,
      limit: this.config.limit,
      query: (expr, timeMs, querySignal) => this.#deps.query(expr, timeMs, querySignal, this.config),
      partialData: this.#partialData,
      // An evaluation is held only if the next one comes in time. A group that asks for the hold has no limit.
      holdAgeMaxMs:
        this.config.partialData === 'hold' ? Number.POSITIVE_INFINITY : holdMaxMs - this.schedule.intervalMs,
      clock: this.#deps.clock,
      signal,
      beginCharge: this.#deps.beginCharge,
      noteExpansion: (isGood) => {
        this.#deps.metrics?.expansions.inc();
        if (!isGood) this.#deps.metrics?.expansionFailures.inc();
      },
    };
  }

  /** For a rule that was not evaluated: the receiver would consider its alerts resolved. The heartbeat must lapse instead. */
  #renew(rule: AlertingRule, step: Step): void {
    if (!isHeartbeat(rule.labels)) this.#send(rule, step);
  }

  /** Saved first, so that the group's next node knows of every alert that was sent. */
  #send(rule: AlertingRule, { slotMs, signal, sends }: Step): void {
    const post = async (): Promise<void> => {
      const due = rule.alertsToSend(slotMs, this.#options.resendDelayMs, this.schedule.intervalMs);
      await this.#post(rule, due, slotMs, signal);
    };
    sends.push(this.#deps.shared?.save(rule).then(post) ?? post());
  }

  /** Alerts that could not be sent count as unsent, so the next evaluation retries them. */
  async #post(rule: AlertingRule, due: readonly Alert[], slotMs: number, signal: AbortSignal): Promise<void> {
    const { shared, clock, onRefusal } = this.#deps;
    const [consumer, { evaluatedResults }] = [this.config.confinement?.consumer ?? rule.name, rule.status];
    if (due.length === 0 || shared?.isSuspended) return;
    // Relative to now: after a stalled evaluation, an end relative to the slot may be past and resolve the alert.
    const earliestEndMs = shared?.lifetimeMinMs ? clock.nowMs() + shared.lifetimeMinMs : 0;
    const hasEnded = (): boolean => signal.aborted || hasHalved(rule, evaluatedResults);
    const toPosted = posterOf(rule.config.expr, this.#options.outgoing);
    try {
      for (let at = 0; at < due.length && !signal.aborted; at += alertsPerPostMax) {
        const alerts = due.slice(at, at + alertsPerPostMax);
        const posted = alerts.flatMap((alert) => {
          alert.validUntilMs = Math.max(alert.validUntilMs ?? 0, earliestEndMs);
          return toPosted(alert) ?? [];
        });
        const refused = posted.length > 0 ? await this.#deps.sendAlerts(posted) : 0;
        if (refused) onRefusal?.('alerts', consumer, refused, hasEnded);
        for (const alert of alerts) alert.lastSentAtMs = slotMs;
      }
    } catch (error) {
      this.#deps.metrics?.alertSendFailures.inc({ rule_group: this.key });
      this.#deps.log.warn({ group: this.config.name, rule: rule.name, err: error }, 'sending alerts failed');
    }
  }

  /** Sends every firing and recently resolved alert again: for a dispatcher that just took over. */
  async resendAlerts(nowMs: number, signal: AbortSignal): Promise<void> {
    await this.takeOver();
    const validUntilMs = nowMs + 4 * Math.max(this.schedule.intervalMs, this.#options.resendDelayMs);
    const startMs = this.#deps.clock.monotonicMs();
    const posts = this.alertingRules
      .filter((rule) => !this.#unresumed.has(rule))
      .map((rule) => {
        const due = rule.alerts.filter((alert) => alert.state !== 'pending' && !isUnconfirmed(alert, nowMs));
        for (const alert of due) Object.assign(alert, { validUntilMs, lastSentAtMs: undefined });
        const post = (own: AbortSignal): Promise<void> => this.#post(rule, due, nowMs, own);
        // Its next evaluation sends them.
        if (this.#large.isRunning(rule)) return undefined;
        if (rule.alertCount <= smallAlertsMax) return post(signal);
        return this.#large.wait(this.#large.run(rule, signal, post), startMs);
      });
    await Promise.all(posts);
  }

  async #restore(signal: AbortSignal): Promise<void> {
    const { readSeries, clock, log } = this.#deps;
    if (readSeries === undefined) return;
    this.#restoreAttempts++;
    for (const rule of this.alertingRules) {
      if (rule.restored) continue;
      const outcome = await restoreForState(rule, clock, readSeries, this.#options.restore, signal);
      if (outcome.error !== undefined)
        log.warn({ rule: rule.name, err: outcome.error }, 'restoring alert state failed');
      rule.restored = !outcome.retry || this.#restoreAttempts >= restoreAttemptsMax;
    }
    this.#restorePending = this.alertingRules.some((rule) => !rule.restored);
  }

  /** Deletes the saved alerts of a group that has been removed from the configuration. */
  async retire(): Promise<void> {
    this.#large.abort();
    await this.#deps.shared?.clear();
  }

  /**
   * Takes over the state of the group that a reload replaced, including its progress in resuming alerts. Rules are
   * matched by name and labels, then by expression, then by order.
   */
  inherit(previous: RuleGroup): void {
    previous.#large.abort();
    const identity = ({ name, labels }: AlertingRule): string => `${name}\n${labels.key()}`;
    const rules = this.alertingRules;
    const before = predecessors(
      previous.alertingRules,
      rules,
      (rule) => identity(rule) + rule.config.expr,
      identity,
    );
    for (const [i, rule] of rules.entries()) {
      const from = before[i];
      rule.restored = from?.restored ?? true;
      // It may have come from another group.
      if (from === undefined || previous.#unresumed.has(from)) this.#unresumed.add(rule);
      if (from === undefined) continue;
      rule.replaceAlerts(from.alerts);
      rule.isNew = from.isNew;
      rule.hold = from.hold;
      rule.inheritedActiveAtMs = from.inheritedActiveAtMs;
    }
    this.#restorePending = rules.some((rule) => !rule.restored);
    // Without this, the API would show a firing rule as unknown until its next evaluation.
    const unchanged = predecessors(previous.rules, this.rules, (rule) =>
      JSON.stringify([rule.config, rule.labels.flat]),
    );
    for (const [i, { status }] of this.rules.entries()) Object.assign(status, unchanged[i]?.status);
    if (previous.schedule.intervalMs === this.schedule.intervalMs) this.#lastSlotMs = previous.#lastSlotMs;
  }
}
