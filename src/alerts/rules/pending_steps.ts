/**
 * Checks a rule's pending alerts against the steps that it missed through a failover, a stall or a failed query. A step
 * whose result lacks an alert would have reset its `for`. A wrong reset delays a page by up to a whole `for`, so any
 * doubt about a step leaves the alerts as they are.
 */
import { Pace, within } from '../../lib/base/index.ts';
import { type AlertingRule, type EvaluationContext, responseOf } from './alerting_rule.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import { smallAlertsMax } from './large_rules.ts';
import type { Step } from './step.ts';
import { completeTimes } from './step_inputs.ts';
import type { QueryResponse } from './types.ts';

const stepsMax = 20;
/** The longest that all checks together may delay one evaluation of a group, unless a quarter of its interval is less. */
const budgetMsMax = 1000;

type Deps = Pick<RuleGroupDeps, 'readSeries' | 'stepInputs' | 'clock'>;
type ContextAt = (slotMs: number, signal: AbortSignal) => EvaluationContext;

export class PendingSteps {
  readonly #group: GroupSetup;
  readonly #deps: Deps;
  readonly #contextAt: ContextAt;
  readonly #spentMs = new WeakMap<Step, number>();

  constructor(group: GroupSetup, deps: Deps, contextAt: ContextAt) {
    this.#group = group;
    this.#deps = deps;
    this.#contextAt = contextAt;
  }

  /** Call with the result of the rule's query for `step`, before the rule applies it. Rejects only when aborted. */
  async check(rule: AlertingRule, { vector, incomplete }: QueryResponse, step: Step): Promise<void> {
    // The missed steps would be incomplete too. A rule that is held checks them when its hold ends.
    if (incomplete) return;
    const slotMs = step.retriedSlotMs ?? step.slotMs;
    const slots = this.#missedSlots(rule, slotMs);
    rule.lastSlotMs = slotMs;
    if (slots.length === 0 || vector.length === 0) return;
    if (vector.length + rule.alertCount > smallAlertsMax) return;
    const { clock } = this.#deps;
    const [startMs, spentMs] = [clock.monotonicMs(), this.#spentMs.get(step) ?? 0];
    const leftMs = Math.min(budgetMsMax, this.#group.schedule.intervalMs / 4) - spentMs;
    if (leftMs <= 0) return;
    const ended = new AbortController();
    const checking = this.#checkSlots(rule, slots, AbortSignal.any([step.signal, ended.signal]));
    await within(clock, leftMs, checking).catch(() => undefined);
    ended.abort();
    this.#spentMs.set(step, spentMs + clock.monotonicMs() - startMs);
    step.signal.throwIfAborted();
  }

  /** Oldest first. Held steps are left out: their inputs were missing, and their time does not count towards `for`. */
  #missedSlots({ lastSlotMs, hold }: AlertingRule, slotMs: number): number[] {
    const { intervalMs } = this.#group.schedule;
    // Rounded, because the previous node's slots have another phase if its rule file has another path.
    const missed = Math.round((slotMs - (lastSlotMs ?? slotMs)) / intervalMs) - 1;
    if (missed <= 0) return [];
    const slots = Array.from(
      { length: Math.min(missed, stepsMax) },
      (_, i) => slotMs - (missed - i) * intervalMs,
    );
    return slots.filter((missedMs) => missedMs < (hold.keptSinceMs ?? slotMs));
  }

  async #checkSlots(rule: AlertingRule, slots: readonly number[], signal: AbortSignal): Promise<void> {
    const [{ stepInputs, readSeries }, { schedule, queryOffsetMs }] = [this.#deps, this.#group];
    const { intervalMs } = schedule;
    if (!stepInputs || !readSeries || !slots.some((slotMs) => rule.pendingAt(slotMs, intervalMs).length > 0))
      return;
    // Any gap counts as open: a scrape that the failover skipped can empty a `rate` although the condition still holds.
    const inputs = { ...stepInputs, readSeries, hasOpenGaps: () => true };
    const times = slots.map((slotMs) => slotMs - queryOffsetMs);
    const complete = await completeTimes(rule.config.expr, times, inputs, signal);
    for (const slotMs of slots) {
      signal.throwIfAborted();
      const pending = rule.pendingAt(slotMs, intervalMs);
      if (pending.length === 0 || !complete.has(slotMs - queryOffsetMs)) continue;
      const found = await foundKeys(rule, this.#contextAt(slotMs, signal));
      // After the deadline, the rule has gone on with its alerts.
      signal.throwIfAborted();
      for (const key of pending) if (found?.has(key) === false) rule.restartFor(key, slotMs + intervalMs);
    }
  }
}

/** The label sets of the alerts at a past step. Undefined if they are in doubt. */
async function foundKeys(rule: AlertingRule, context: EvaluationContext): Promise<Set<string> | undefined> {
  const { vector, incomplete, lacksPast, warnings } = await responseOf(rule.config.expr, context);
  if (incomplete || lacksPast === true || warnings.length > 0 || vector.length > smallAlertsMax)
    return undefined;
  const pace = new Pace(context.clock, context.signal, true);
  const keys = new Set<string>();
  let areExpanded = true;
  const noteExpansion = (isGood: boolean): void => {
    areExpanded &&= isGood;
  };
  for (const sample of vector)
    keys.add((await rule.labelsOf(sample, { ...context, noteExpansion }, pace)).key());
  return areExpanded ? keys : undefined;
}
