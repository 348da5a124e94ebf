/**
 * A rule group's life on one node: its slots, steps of the clock, reloads and metrics. The rules themselves run in
 * evaluator.ts. A group does not schedule itself: the caller gets the next slot and calls `evaluate`.
 */
import { predecessors } from '../../lib/base/index.ts';
import { shiftAlert } from './alert.ts';
import { AlertRecovery } from './alert_recovery.ts';
import { AlertSender } from './alert_sender.ts';
import { AlertingRule } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import { confiner } from './confinement.ts';
import { Evaluator } from './evaluator.ts';
import type { GroupSetup, RuleGroupDeps, RuleGroupOptions } from './group_deps.ts';
import { HoldRetries } from './hold_retries.ts';
import { LargeRules } from './large_rules.ts';
import { forgetGroup } from './metrics.ts';
import { RecordingRule } from './recording_rule.ts';
import { resumeAfterJump } from './resume.ts';
import type { Rule } from './rule.ts';
import { type GroupSchedule, nextSlot, scheduleOf, slotBefore } from './schedule.ts';
import { StepGaps } from './step_gaps.ts';

/** Names a group in metrics and the API; group names need not be unique across files. */
export function ruleGroupKey(file: string, name: string): string {
  return `${file};${name}`;
}

function setupOf(config: RuleGroupConfig, options: RuleGroupOptions): GroupSetup {
  const { externalLabels, externalUrl } = options.outgoing;
  const ofGroup = { groupLabels: config.labels, confine: confiner(config.confinement) };
  return {
    config,
    options,
    key: ruleGroupKey(config.file, config.name),
    schedule: scheduleOf(config, options.defaultIntervalMs),
    queryOffsetMs: config.queryOffsetMs ?? options.defaultQueryOffsetMs,
    rules: config.rules.map((rule) =>
      rule.alert === ''
        ? new RecordingRule({ config: rule, ...ofGroup })
        : new AlertingRule({ config: rule, ...ofGroup, externalLabels, externalUrl }),
    ),
  };
}

export class RuleGroup {
  readonly config: RuleGroupConfig;
  readonly key: string;
  readonly schedule: GroupSchedule;
  readonly queryOffsetMs: number;
  readonly rules: readonly Rule[];
  readonly alertingRules: readonly AlertingRule[];
  readonly #deps: Pick<RuleGroupDeps, 'shared' | 'clock' | 'metrics'>;
  readonly #large: LargeRules;
  readonly #recovery: AlertRecovery;
  readonly #sender: AlertSender;
  readonly #evaluator: Evaluator;
  readonly #retries: HoldRetries;
  #lastSlotMs: number | undefined;
  #isNew = true;
  /** The start of the running evaluation, or of the first in a run of evaluations that overran the interval. */
  #busySinceMs: number | undefined;
  lastEvaluationMs: number | undefined;
  evaluationDurationMs = 0;

  constructor(config: RuleGroupConfig, options: RuleGroupOptions, deps: RuleGroupDeps) {
    const setup = setupOf(config, options);
    this.config = config;
    this.key = setup.key;
    this.schedule = setup.schedule;
    this.queryOffsetMs = setup.queryOffsetMs;
    this.rules = setup.rules;
    this.alertingRules = this.rules.filter((rule) => rule instanceof AlertingRule);
    this.#deps = deps;
    this.#publishMetrics();
    const large = new LargeRules(deps.clock, this.schedule.intervalMs);
    const gaps = new StepGaps({
      group: config,
      intervalMs: this.schedule.intervalMs,
      queryOffsetMs: this.queryOffsetMs,
      startedMs: () => deps.stepInputs?.servingSinceMs() ?? 0,
      report: deps.reportGap,
    });
    this.#large = large;
    this.#recovery = new AlertRecovery(setup, deps, {
      onLoading: () => large.abort(),
      onLoaded: () => this.#evaluator.forgetSteps(),
      onResumed: (rule, lastSlotMs) => gaps.resume(rule, lastSlotMs),
    });
    this.#sender = new AlertSender(setup, deps, large);
    this.#retries = new HoldRetries(setup, deps, this.#sender.unsent);
    this.#evaluator = new Evaluator(setup, deps, {
      recovery: this.#recovery,
      sender: this.#sender,
      large,
      gaps,
    });
  }

  #publishMetrics(): void {
    const { metrics } = this.#deps;
    metrics.rules.set({ rule_group: this.key }, this.rules.length);
    metrics.interval.set({ rule_group: this.key }, this.schedule.intervalMs / 1000);
    // Starts the counter at 0, or `increase()` would miss the first failure.
    metrics.evaluationFailures.inc({ rule_group: this.key }, 0);
  }

  /** For a group that stops on this node: its last evaluation must not look overdue. */
  removeMetrics(): void {
    forgetGroup(this.#deps.metrics, this.key);
  }

  /** Loads the saved alerts if the group has just arrived on this node. */
  loadState(): Promise<void> {
    return this.#recovery.loadState();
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
    this.#evaluator.forgetSteps();
    this.#retries.shift(shiftMs);
    if (this.#lastSlotMs !== undefined) this.#lastSlotMs += shiftMs;
    for (const { hold, alerts } of this.alertingRules) {
      hold.shift(shiftMs);
      for (const alert of alerts) shiftAlert(alert, shiftMs);
    }
  }

  /** Evaluates all rules for `slotMs`. A rule's failure is recorded in its health. Rejects only when aborted. */
  evaluate(slotMs: number, signal: AbortSignal): Promise<void> {
    return this.#sender.renewDuring(this.alertingRules, () => this.#evaluate(slotMs, signal));
  }

  async #evaluate(slotMs: number, signal: AbortSignal): Promise<void> {
    // The state came from a node, or an earlier run, whose clock was ahead.
    if (this.#lastSlotMs !== undefined && slotMs < this.#lastSlotMs)
      this.clockStepped(slotMs - this.schedule.intervalMs - this.#lastSlotMs);
    // A predecessor under another placement key may have removed the metrics when it stopped.
    if (this.#isNew) this.#publishMetrics();
    const missed = this.#countSlot(slotMs);
    resumeAfterJump(this.alertingRules, missed * this.schedule.intervalMs, slotMs);
    this.lastEvaluationMs = this.#deps.clock.nowMs();
    const startMs = this.#deps.clock.monotonicMs();
    this.#busySinceMs ??= startMs;
    // Each alerting rule tries again, and reports the failure.
    await this.loadState().catch(() => undefined);
    const { sends, samplesWritten } = await this.#evaluator.evaluate(slotMs, signal);
    // This is not awaited, because holds usually begin during a failover, when a commit may be slow.
    void this.#deps.shared.saveHolds();
    await Promise.all(sends);
    await this.#evaluator.confirmFilledSteps(slotMs, signal);
    await this.#deps.shared.prune();
    this.#isNew = false;
    await this.#recovery.evaluated(signal);
    this.evaluationDurationMs = this.#deps.clock.monotonicMs() - startMs;
    this.#retries.attempted(slotMs, this.evaluationDurationMs);
    const isStormEnding = this.rules.some((rule) => this.#large.isRunning(rule) && !rule.status.isDeferred);
    if (this.evaluationDurationMs <= this.schedule.intervalMs && !isStormEnding)
      this.#busySinceMs = undefined;
    const group = { rule_group: this.key };
    this.#deps.metrics.lastSamples.set(group, samplesWritten);
    this.#deps.metrics.groupDuration.observe(this.evaluationDurationMs / 1000);
    this.#deps.metrics.lastDuration.set(group, this.evaluationDurationMs / 1000);
    this.#deps.metrics.lastEvaluation.set(group, this.lastEvaluationMs / 1000);
  }

  /** When `retry` is due. Infinity unless the group has a long interval and something to retry. */
  get nextRetryMs(): number {
    return this.#retries.dueMs;
  }

  /** Evaluates the held rules again, between two slots. Rejects only when aborted. */
  async retry(timeMs: number, signal: AbortSignal): Promise<void> {
    const { clock, shared } = this.#deps;
    const startMs = clock.monotonicMs();
    await this.loadState().catch(() => undefined);
    // After a move, the evaluation that was held ran on another node.
    const slotMs = this.#lastSlotMs ?? slotBefore(this.schedule, timeMs);
    const rules = this.#retries.rulesAt(timeMs);
    const step = await this.#evaluator.retry(rules, timeMs, slotMs, signal);
    for (const rule of [...this.#sender.unsent]) if (!rules.has(rule)) this.#sender.send(rule, step);
    void shared.saveHolds();
    await Promise.all(step.sends);
    this.#retries.attempted(timeMs, clock.monotonicMs() - startMs);
  }

  /** Returns the number of slots that were missed before this one. */
  #countSlot(slotMs: number): number {
    const group = { rule_group: this.key };
    const last = this.#lastSlotMs ?? slotMs - this.schedule.intervalMs;
    const missed = Math.max(0, Math.round((slotMs - last) / this.schedule.intervalMs) - 1);
    this.#deps.metrics.iterationsMissed.inc(group, missed);
    this.#deps.metrics.iterations.inc(group, missed + 1);
    this.#lastSlotMs = slotMs;
    return missed;
  }

  /** Sends every firing and recently resolved alert again: for a dispatcher that just took over. */
  async resendAlerts(nowMs: number, signal: AbortSignal): Promise<void> {
    await this.loadState();
    await this.#sender.resend(this.#recovery.resumedRules, nowMs, signal);
  }

  /** Deletes the saved alerts of a group that has been removed from the configuration. */
  async retire(): Promise<void> {
    this.#large.abort();
    await this.#deps.shared.clear();
  }

  /** Inherits the state of the group that a reload replaced. */
  inherit(previous: RuleGroup): void {
    previous.#large.abort();
    this.#recovery.inherit(previous.#recovery);
    // Without this, the API would show a firing rule as unknown until its next evaluation.
    const unchanged = predecessors(previous.rules, this.rules, (rule) =>
      JSON.stringify([rule.config, rule.labels.flat]),
    );
    for (const [i, { status }] of this.rules.entries()) Object.assign(status, unchanged[i]?.status);
    if (previous.schedule.intervalMs === this.schedule.intervalMs) this.#lastSlotMs = previous.#lastSlotMs;
  }
}
