/**
 * Evaluates a group's rules in order at one timestamp, writes their results, and hands their alerts to the sender. Rules
 * that were read together are written together, before the next query. A rule's failure is recorded in its health.
 */
import { errorText } from '../../lib/base/index.ts';
import { isHeartbeat } from '../../lib/model/index.ts';
import { onceQueriesGiveWay } from '../../lib/promql/index.ts';
import type { Alert } from './alert.ts';
import type { AlertClaim } from './alert_memory.ts';
import type { AlertRecovery } from './alert_recovery.ts';
import type { AlertSender } from './alert_sender.ts';
import { AlertingRule, type EvaluationContext, responseOf } from './alerting_rule.ts';
import { CertainAlerts } from './certain_alerts.ts';
import { AlertMemoryError, isRuleFault, PartialDataError, RuleSuspendedError } from './errors.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import { limitedIntervalOf } from './hold.ts';
import { hasHalved, type LargeRules, smallAlertsMax } from './large_rules.ts';
import { MissedSteps } from './missed_steps.ts';
import { withMissingInputs } from './missing_inputs.ts';
import { PendingSteps } from './pending_steps.ts';
import { metricsWritten, QueryBatches } from './query_batches.ts';
import { RecordingRule } from './recording_rule.ts';
import { ResultWriter } from './result_writer.ts';
import type { Rule } from './rule.ts';
import type { RuleRun, Step } from './step.ts';
import type { StepGaps } from './step_gaps.ts';
import type { PartialDataPolicy, QueryResponse, Round, VectorSample } from './types.ts';

type Deps = Omit<RuleGroupDeps, 'sendAlerts' | 'onRefusal' | 'reportGap'>;

/** The other parts of the group. */
interface Parts {
  readonly recovery: Pick<AlertRecovery, 'prepare'>;
  readonly sender: Pick<AlertSender, 'send' | 'renew' | 'letExpire'>;
  readonly large: LargeRules;
  readonly gaps: StepGaps;
}

export class Evaluator {
  readonly #group: GroupSetup;
  readonly #deps: Deps;
  readonly #parts: Parts;
  readonly #writer: ResultWriter;
  readonly #missedSteps: MissedSteps | undefined;
  readonly #pendingSteps: PendingSteps;
  readonly #certainAlerts: CertainAlerts;
  readonly #batches: QueryBatches | undefined;

  constructor(group: GroupSetup, deps: Deps, parts: Parts) {
    this.#group = group;
    this.#deps = deps;
    this.#parts = parts;
    this.#writer = new ResultWriter(deps.append, deps.clock);
    this.#missedSteps = this.#trackMissedSteps();
    this.#pendingSteps = new PendingSteps(group, deps, (slotMs, signal) => this.#context(slotMs, signal));
    this.#certainAlerts = new CertainAlerts(group, deps, (slotMs, signal) => this.#context(slotMs, signal));
    const { queryBatch } = deps;
    this.#batches = queryBatch && new QueryBatches(group.config, group.rules, { ...deps, queryBatch });
  }

  /** Resolves when all results are written. The alerts may still be on their way. Rejects only when aborted. */
  async evaluate(slotMs: number, signal: AbortSignal): Promise<Step> {
    await this.#missedSteps?.catchUp(slotMs, signal);
    const step = this.#beginStep(slotMs, signal);
    for (const [i, rule] of this.#group.rules.entries()) {
      signal.throwIfAborted();
      await this.#evaluateRule(i, rule, step);
      step.round.written.push(...metricsWritten(rule));
      if (this.#batches?.isRead(i + 1) !== true) await this.#writeResults(step);
    }
    this.#missedSteps?.evaluated(this.#deps.clock.monotonicMs() - step.startMs);
    return step;
  }

  /** Evaluates only these rules, with the data at `timeMs`, in place of their held evaluation at `retriedSlotMs`. */
  async retry(
    rules: ReadonlySet<Rule>,
    timeMs: number,
    retriedSlotMs: number,
    signal: AbortSignal,
  ): Promise<Step> {
    const step = { ...this.#beginStep(timeMs, signal), retriedSlotMs };
    for (const [i, rule] of this.#group.rules.entries()) {
      signal.throwIfAborted();
      if (!rules.has(rule)) continue;
      await this.#evaluateRule(i, rule, step);
      step.round.written.push(...metricsWritten(rule));
      await this.#writeResults(step);
    }
    return step;
  }

  #beginStep(slotMs: number, signal: AbortSignal): Step {
    const round: Round = { group: this, written: [] };
    const startMs = this.#deps.clock.monotonicMs();
    return { slotMs, startMs, signal, round, sends: [], unwritten: [], samplesWritten: 0 };
  }

  /** Evaluates the steps that were filled in once more, to report those whose inputs have changed since. */
  confirmFilledSteps(slotMs: number, signal: AbortSignal): Promise<void> {
    return this.#parts.gaps.confirm(slotMs, (rule, filledMs) => this.#evaluateMissed(rule, filledMs, signal));
  }

  /** Call when another node may have written steps, or the clock has stepped. */
  forgetSteps(): void {
    this.#missedSteps?.forget();
    this.#parts.gaps.forget();
    for (const rule of this.#group.rules) if (rule instanceof AlertingRule) rule.lastSlotMs = undefined;
  }

  async #evaluateRule(index: number, rule: Rule, step: Step): Promise<void> {
    const { clock } = this.#deps;
    const { slotMs, signal, round } = step;
    const batches = step.retriedSlotMs === undefined ? this.#batches : undefined;
    const batched = await batches?.take(index, slotMs - this.#group.queryOffsetMs, signal, round);
    const { large } = this.#parts;
    const isSlow = rule instanceof AlertingRule && (large.isRunning(rule) || large.isResting(rule));
    // Once the storm is over, the rule's own query costs no more than a count.
    const countsFirst = isSlow && (large.isRunning(rule) || rule.status.results > smallAlertsMax);
    if (countsFirst && (await this.#defers(rule, await this.#count(rule, step), step))) return;
    const startMs = clock.monotonicMs() - (batched?.durationMs ?? 0);
    const wasFailing = rule.status.health === 'err';
    const run: RuleRun = { index, rule, wasFailing, startMs, samples: [], durationMs: 0 };
    const response = this.#query(index, rule, batched?.answer, step);
    const results = (await response.catch(() => undefined))?.vector.length ?? 0;
    if (isSlow && !countsFirst && (await this.#defers(rule, results, step))) return;
    Object.assign(rule.status, { results, evaluatedResults: results, isDeferred: false });
    if (rule instanceof RecordingRule || results + rule.alertCount <= smallAlertsMax)
      return this.#apply(run, response, step);
    return this.#runLarge(rule, step, (own) => this.#apply(run, response, own));
  }

  /** The shards count a rule's results at a fraction of the cost of returning them. */
  async #count(rule: AlertingRule, { slotMs, signal }: Step): Promise<number> {
    const count = await this.#parts.recovery
      .prepare(rule, slotMs, signal)
      .then(() =>
        this.#deps.query(
          `count(${rule.config.expr}\n)`,
          slotMs - this.#group.queryOffsetMs,
          signal,
          this.#group.config,
        ),
      )
      .catch(() => undefined);
    return count?.vector[0]?.value ?? 0;
  }

  /** Whether a rule that is resting, or still busy with its last alerts, leaves this evaluation out. */
  async #defers(rule: AlertingRule, results: number, step: Step): Promise<boolean> {
    const { status } = rule;
    status.results = results;
    status.isDeferred = status.results > smallAlertsMax && !hasHalved(rule, status.evaluatedResults);
    // The end of a storm need not wait for the end of the rest. While it waits for the last posts, the rule is only late.
    if (!status.isDeferred && !this.#parts.large.isRunning(rule)) return false;
    this.#deps.metrics.deferred.inc({ rule_group: this.#group.key });
    if (!this.#parts.large.isRunning(rule))
      await this.#runLarge(rule, step, async (own) => this.#parts.sender.renew(rule, own));
    return true;
  }

  /** Gives the work a step of its own, which may outlast the group's. */
  async #runLarge(rule: AlertingRule, step: Step, work: (own: Step) => Promise<void>): Promise<void> {
    // The rule's templates may read them.
    await this.#writeResults(step);
    const { promise: stored, resolve } = Promise.withResolvers<void>();
    const sent = this.#parts.large.run(rule, step.signal, async (signal) => {
      const own: Step = { ...step, signal, stored, sends: [], unwritten: [], samplesWritten: 0 };
      await work(own)
        .then(() => this.#writeResults(own))
        .finally(resolve);
      step.samplesWritten += own.samplesWritten;
      await Promise.all(own.sends);
    });
    step.sends.push(this.#parts.large.wait(sent, step.startMs));
    // Later rules may read its ALERTS.
    await this.#parts.large.wait(stored, step.startMs);
  }

  /** Rejects if the rule must not evaluate this slot. */
  async #query(
    index: number,
    rule: Rule,
    batched: QueryResponse | undefined,
    step: Step,
  ): Promise<QueryResponse> {
    const { slotMs, signal, round } = step;
    if (rule instanceof AlertingRule) await this.#parts.recovery.prepare(rule, slotMs, signal);
    const reason = this.#partialData === 'hold' ? this.#deps.holdReason(rule.type) : undefined;
    if (reason !== undefined) {
      if (rule instanceof AlertingRule) rule.hold.keepWithoutLimit(step.retriedSlotMs ?? slotMs);
      throw new PartialDataError([reason]);
    }
    const timeMs = slotMs - this.#group.queryOffsetMs;
    const response =
      batched ?? (await this.#deps.query(rule.config.expr, timeMs, signal, this.#group.config, round));
    this.#batches?.answered(index, response);
    return response;
  }

  async #claim(kind: AlertClaim, alerts: number, { signal, stored }: Step): Promise<void> {
    const { clock, alertMemory } = this.#deps;
    if (stored !== undefined && alerts > smallAlertsMax)
      await onceQueriesGiveWay(clock, signal, () => alertMemory.claim(kind, alerts, stored));
  }

  /** Rejects only when aborted. */
  async #apply(run: RuleRun, pending: Promise<QueryResponse>, step: Step): Promise<void> {
    const { clock, metrics } = this.#deps;
    const { rule, startMs } = run;
    const { slotMs, signal } = step;
    rule.status.lastEvaluationMs = clock.nowMs() - Math.round(clock.monotonicMs() - startMs);
    metrics.evaluations.inc({ rule_group: this.#group.key });
    try {
      const response = await pending;
      const { length } = response.vector;
      const isLarge = step.stored !== undefined && length > smallAlertsMax;
      if (isLarge) await this.#claim('results', length, step);
      let context = this.#ruleContext(rule, response, step);
      if (rule instanceof AlertingRule) {
        const certainty = await this.#certainAlerts.find(rule, response, step);
        if (certainty !== undefined) context = { ...context, certainty };
        await this.#pendingSteps.check(rule, response, step);
      }
      const claimNew = (alerts: number): Promise<void> => this.#claim('new', alerts, step);
      run.samples = await rule.evaluate(isLarge ? { ...context, claimNew } : context);
      // The rule may read its own earlier steps.
      if (rule instanceof RecordingRule && (await this.#missedSteps?.catchUpRule(rule, slotMs, signal)))
        run.samples = await rule.evaluate(this.#context(slotMs, signal));
      rule.status.succeed();
      if (rule instanceof AlertingRule) {
        this.#countHold(rule);
        this.#parts.sender.send(rule, step);
      }
      run.durationMs = clock.monotonicMs() - startMs;
      // Staleness markers would hide the state that is still to be restored.
      if (rule instanceof RecordingRule || rule.restored) step.unwritten.push(run);
      else this.#succeeded(run, step);
    } catch (error) {
      run.durationMs = clock.monotonicMs() - startMs;
      this.#failed(run, error, step);
      if (!(rule instanceof AlertingRule)) return;
      if (isRuleFault(error)) return this.#parts.sender.letExpire(rule);
      if (error instanceof AlertMemoryError) rule.forgetSentResolutions();
      this.#parts.sender.renew(rule, step);
      if (error instanceof PartialDataError && rule.hold.hasHadCertain && rule.restored)
        step.unwritten.push({ ...run, samples: await rule.currentSamples({ clock, signal }), isHeld: true });
    }
  }

  #countHold({ hold: { effect } }: AlertingRule): void {
    const { metrics } = this.#deps;
    if (effect?.kind === 'evaluated') metrics.incomplete.inc({ rule_group: this.#group.key });
    if (effect?.kind === 'delayed') metrics.delayed.inc({ rule_group: this.#group.key }, effect.alerts);
  }

  /** Rejects only when aborted. */
  async #writeResults(step: Step): Promise<void> {
    const { clock } = this.#deps;
    const runs = step.unwritten.splice(0);
    const startMs = clock.monotonicMs();
    const errors = await this.#writer.write(runs, step.slotMs - this.#group.queryOffsetMs, step.signal);
    const shareMs = (clock.monotonicMs() - startMs) / runs.length;
    for (const run of runs) {
      run.durationMs += shareMs;
      if (run.isHeld) {
        if (!errors.has(run.rule)) await this.#stored(run.index, run.samples, step.slotMs);
      } else if (errors.has(run.rule)) {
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
    this.#parts.gaps.written(this.#group.rules[index] as Rule, slotMs, samples);
    const marking = this.#deps.onStored(index, slotMs - this.#group.queryOffsetMs);
    // Later rules of the group must not read series that have ended.
    if (marking !== undefined && this.#group.rules[index] instanceof RecordingRule) await marking;
  }

  #succeeded({ rule, samples, wasFailing, durationMs }: RuleRun, step: Step): void {
    if (rule instanceof RecordingRule) this.#missedSteps?.written(rule, step.slotMs);
    step.samplesWritten += samples.length;
    rule.status.failures = 0;
    if (wasFailing)
      this.#deps.log.info({ group: this.#group.config.name, rule: rule.name }, 'Rule evaluation recovered');
    this.#noteDuration(rule, durationMs);
  }

  /** Throws when aborted. */
  #failed({ rule, wasFailing, durationMs }: RuleRun, error: unknown, step: Step): void {
    const { metrics, log } = this.#deps;
    step.signal.throwIfAborted();
    rule.status.fail(errorText(error));
    if (step.retriedSlotMs === undefined) rule.status.failures++;
    if (rule instanceof RecordingRule) this.#missedSteps?.failed(rule, step.slotMs, error);
    const isHeld = error instanceof PartialDataError || error instanceof RuleSuspendedError;
    (isHeld ? metrics.held : metrics.evaluationFailures).inc({ rule_group: this.#group.key });
    if (rule instanceof AlertingRule && !isHeld) rule.hold.failed();
    // Logged when a rule starts and stops failing. In between, its health and the metrics show it.
    if (!wasFailing) {
      log.warn(
        { group: this.#group.config.name, file: this.#group.config.file, rule: rule.name, err: error },
        'Evaluating rule failed',
      );
    }
    this.#noteDuration(rule, durationMs);
  }

  #noteDuration(rule: Rule, durationMs: number): void {
    rule.status.evaluationDurationMs = durationMs;
    this.#deps.metrics.evaluationDuration.observe(durationMs / 1000);
  }

  #ruleContext(rule: Rule, response: QueryResponse, step: Step): EvaluationContext {
    const context = this.#context(step.slotMs, step.signal);
    return {
      ...context,
      response,
      slotMs: step.retriedSlotMs,
      lackingInputs: (alerts) => this.#lackingInputs(rule, alerts, step),
      // The queries of templates may read any earlier result.
      query: (...args) => this.#writeResults(step).then(() => context.query(...args)),
    };
  }

  get #partialData(): PartialDataPolicy {
    return this.#group.config.partialData ?? 'hold';
  }

  async #lackingInputs(
    rule: Rule,
    alerts: readonly Alert[],
    { slotMs, signal }: Step,
  ): Promise<readonly Alert[]> {
    const { stepInputs, readSeries, missingSamples, expressionsOf, clock } = this.#deps;
    if (this.#partialData !== 'hold' || isHeartbeat(rule.labels)) return [];
    if (!stepInputs || !readSeries) return [];
    // A tenant's group sets the tenant label too, even if it reads the series of other tenants.
    const tenant = this.#group.config.confinement?.tenant;
    const ownLabels = tenant ? rule.labels.with(tenant.label, tenant.value) : rule.labels;
    return withMissingInputs(
      alerts,
      {
        expr: rule.config.expr,
        ownLabels,
        timeMs: slotMs - this.#group.queryOffsetMs,
        clock,
        signal,
      },
      { ...stepInputs, readSeries, missingSamples, expressionsOf },
    );
  }

  #context(slotMs: number, signal: AbortSignal): EvaluationContext {
    return {
      timeMs: slotMs,
      queryOffsetMs: this.#group.queryOffsetMs,
      limit: this.#group.config.limit,
      query: (expr, timeMs, querySignal) => this.#deps.query(expr, timeMs, querySignal, this.#group.config),
      partialData: this.#partialData,
      limitedIntervalMs: limitedIntervalOf(this.#group.config, this.#group.schedule),
      clock: this.#deps.clock,
      signal,
      beginCharge: this.#deps.beginCharge,
      noteExpansion: (isGood) => {
        this.#deps.metrics.expansions.inc();
        if (!isGood) this.#deps.metrics.expansionFailures.inc();
      },
    };
  }

  #trackMissedSteps(): MissedSteps | undefined {
    const { stepInputs: inputs, readSeries, clock, metrics } = this.#deps;
    if (inputs === undefined || readSeries === undefined) return undefined;
    return new MissedSteps({
      rules: this.#group.rules.filter((rule) => rule instanceof RecordingRule),
      intervalMs: this.#group.schedule.intervalMs,
      queryOffsetMs: this.#group.queryOffsetMs,
      clock,
      readSeries,
      inputs,
      evaluate: (rule, slotMs, signal) => this.#evaluateMissed(rule, slotMs, signal),
      write: async (rule, samples, slotMs, signal) => {
        const errors = await this.#writer.write(
          [{ rule, samples }],
          slotMs - this.#group.queryOffsetMs,
          signal,
        );
        if (errors.has(rule)) throw errors.get(rule);
        await this.#stored(this.#group.rules.indexOf(rule), samples, slotMs);
        this.#parts.gaps.filled(rule, slotMs, samples);
        metrics.backfilled.inc({ rule_group: this.#group.key });
      },
      onResumed: (rule, slotMs) => this.#parts.gaps.resume(rule, slotMs),
      onGap: (steps) => metrics.leftEmpty.inc({ rule_group: this.#group.key }, steps),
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
}
