/**
 * Gives a group's alerting rules the state that they had before: on another node, before a restart, or before a reload.
 * Saved alerts are loaded for the whole group. Each rule then resumes before its first query, and Prometheus' restore of the
 * `for` state follows after two evaluations, for the rules that need it.
 */
import { predecessors } from '../../lib/base/index.ts';
import { AlertingRule } from './alerting_rule.ts';
import { RuleSuspendedError } from './errors.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import { restoreForState } from './restore.ts';
import { resumeRule } from './resume.ts';
import { hasCopiedAlerts, renewCopiedAlerts } from './taken_over.ts';

/** Evaluations before the `for` state is restored: scrapes and recording rules must have caught up. */
const evaluationsBeforeRestore = 2;
/** Attempts to restore from incomplete data before the rule continues without its state. */
const restoreAttemptsMax = 10;

type Deps = Pick<RuleGroupDeps, 'shared' | 'readSeries' | 'stepInputs' | 'clock' | 'log'>;

interface RecoveryEvents {
  /** The rules' alerts are about to be replaced by the saved ones. */
  readonly onLoading: () => void;
  readonly onLoaded: () => void;
  /** Called with the slot of the rule's last stored results, if alerts were active then. */
  readonly onResumed: (rule: AlertingRule, lastSlotMs: number | undefined) => void;
}

export class AlertRecovery {
  readonly #group: GroupSetup;
  readonly #deps: Deps;
  readonly #events: RecoveryEvents;
  readonly #rules: readonly AlertingRule[];
  /** Rules whose saved alerts are loaded and not yet resumed. */
  #unresumed = new Set<AlertingRule>();
  #evaluations = 0;
  #restoreAttempts = 0;

  constructor(group: GroupSetup, deps: Deps, events: RecoveryEvents) {
    this.#group = group;
    this.#deps = deps;
    this.#events = events;
    this.#rules = group.rules.filter((rule) => rule instanceof AlertingRule);
    for (const rule of this.#rules) rule.restored = deps.readSeries === undefined;
    deps.shared.attach(this.#rules);
  }

  /** The rules whose alerts may be sent. */
  get resumedRules(): AlertingRule[] {
    return this.#rules.filter((rule) => !this.#unresumed.has(rule));
  }

  /** Loads the saved alerts if the group has just arrived on this node. */
  async loadState(): Promise<void> {
    if (!this.#deps.shared.mustLoadState) return;
    this.#events.onLoading();
    await this.#deps.shared.loadState();
    this.#unresumed = new Set(this.#rules);
    const [{ options, schedule }, nowMs] = [this.#group, this.#deps.clock.nowMs()];
    for (const rule of this.#rules) {
      if (!hasCopiedAlerts(rule, options.takenOver, nowMs, schedule.intervalMs)) continue;
      this.#unresumed.delete(rule);
      rule.restored = true;
      renewCopiedAlerts(rule, options.takenOver, nowMs);
    }
    this.#events.onLoaded();
  }

  /** Call before the rule's query. Throws if the rule must not evaluate this slot. */
  async prepare(rule: AlertingRule, slotMs: number, signal: AbortSignal): Promise<void> {
    const { shared, readSeries, stepInputs, clock, log } = this.#deps;
    const { options, schedule, queryOffsetMs } = this.#group;
    if (shared.isSuspended) {
      rule.hold.wasSuspended = true;
      throw new RuleSuspendedError();
    }
    if (shared.mustLoadState) await this.loadState();
    if (!this.#unresumed.delete(rule) || readSeries === undefined) return;
    const times = {
      slotMs,
      timeMs: slotMs - queryOffsetMs,
      servingSinceMs: stepInputs?.servingSinceMs() ?? slotMs,
    };
    try {
      const resumption = { ...options.restore, ...schedule, ...times, readSeries, clock, signal };
      this.#events.onResumed(rule, await resumeRule(rule, resumption));
    } catch (error) {
      signal.throwIfAborted();
      // The rule continues with its saved alerts. If data is missing, its own query finds that out and holds it.
      log.warn({ rule: rule.name, err: error }, 'restoring alert state failed');
    }
    renewCopiedAlerts(rule, options.takenOver, slotMs);
  }

  /** Call after each evaluation of the group. Restores the `for` state when that is due. */
  async evaluated(signal: AbortSignal): Promise<void> {
    const { readSeries, clock, log } = this.#deps;
    if (++this.#evaluations < evaluationsBeforeRestore || readSeries === undefined) return;
    const unrestored = this.#rules.filter((rule) => !rule.restored);
    if (unrestored.length > 0) this.#restoreAttempts++;
    for (const rule of unrestored) {
      const outcome = await restoreForState(rule, clock, readSeries, this.#group.options.restore, signal);
      if (outcome.error !== undefined)
        log.warn({ rule: rule.name, err: outcome.error }, 'restoring alert state failed');
      rule.restored = !outcome.retry || this.#restoreAttempts >= restoreAttemptsMax;
    }
  }

  /**
   * Takes the alerts of the group that a reload replaced, including its progress in resuming them. Rules are matched by
   * name and labels, then by expression, then by order.
   */
  inherit(previous: AlertRecovery): void {
    const identity = ({ name, labels }: AlertingRule): string => `${name}\n${labels.key()}`;
    const exactly = (rule: AlertingRule): string => identity(rule) + rule.config.expr;
    const before = predecessors(previous.#rules, this.#rules, exactly, identity);
    const hasSameSlots = previous.#group.schedule.intervalMs === this.#group.schedule.intervalMs;
    for (const [i, rule] of this.#rules.entries()) {
      const from = before[i];
      rule.restored = from?.restored ?? true;
      // It may have come from another group.
      if (from === undefined || previous.#unresumed.has(from)) this.#unresumed.add(rule);
      if (from === undefined) continue;
      rule.replaceAlerts(from.alerts);
      rule.isNew = from.isNew;
      rule.hold = from.hold;
      if (hasSameSlots && from.config.expr === rule.config.expr) rule.lastSlotMs = from.lastSlotMs;
      rule.inheritedActiveAtMs = from.inheritedActiveAtMs;
    }
  }
}
