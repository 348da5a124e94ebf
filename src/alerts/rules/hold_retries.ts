/**
 * Decides when a group with a long interval retries its held rules. A group that runs every ten minutes cannot wait for its
 * next evaluation, because a hold ends after five. It therefore repeats the held queries until their results are complete.
 * It also repeats a failed attempt to save or post its alerts, which is common during the same failovers.
 */
import type { AlertingRule } from './alerting_rule.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import { holdMaxMs, limitedIntervalOf, unretriedIntervalMsMax } from './hold.ts';
import type { Rule } from './rule.ts';

/**
 * The shortest pause between retries. It is short because a node in a crash loop may answer queries for only a few
 * seconds at a time.
 */
const pauseMsMin = 5_000;
/**
 * The pause is also at least 10 times as long as the last attempt took, because groups with long intervals often have
 * expensive queries.
 */
const pauseFactor = 10;

/** The times at which the rule's hold, or the delay of one of its alerts, reaches five minutes. */
function deadlinesOf({ hold: { endMs }, alerts }: AlertingRule): number[] {
  const waiting = alerts.filter(
    ({ state }) => state === 'firing' || (state === 'pending' && endMs !== undefined),
  );
  return waiting
    .flatMap(({ heldSinceMs }) => (heldSinceMs === undefined ? [] : heldSinceMs + holdMaxMs))
    .concat(endMs ?? []);
}

export class HoldRetries {
  readonly #rules: readonly Rule[];
  readonly #metricsRead: RuleGroupDeps['metricsRead'];
  /** Empty if the group does not retry. */
  readonly #retried: readonly AlertingRule[];
  readonly #unsent: ReadonlySet<AlertingRule>;
  /** The time of the last evaluation or retry on this node. */
  #lastMs = 0;
  #pauseMs = pauseMsMin;

  constructor(
    { config, schedule, rules }: GroupSetup,
    { metricsRead }: Pick<RuleGroupDeps, 'metricsRead'>,
    unsent: ReadonlySet<AlertingRule>,
  ) {
    this.#unsent = unsent;
    const isSlow = (limitedIntervalOf(config, schedule) ?? 0) > unretriedIntervalMsMax;
    this.#rules = rules;
    this.#metricsRead = metricsRead;
    this.#retried = isSlow ? rules.filter((rule) => rule.type === 'alerting') : [];
  }

  /** Call after each evaluation and each retry. */
  attempted(timeMs: number, durationMs: number): void {
    this.#lastMs = timeMs;
    this.#pauseMs = Math.max(pauseMsMin, Math.ceil(pauseFactor * durationMs));
  }

  /** Follows a step of the wall clock. */
  shift(stepMs: number): void {
    this.#lastMs += stepMs;
  }

  /** When the next retry is due. Infinity if no rule needs one. */
  get dueMs(): number {
    const hasUnsent = this.#retried.some((rule) => this.#unsent.has(rule));
    const sendMs = hasUnsent ? this.#lastMs + this.#pauseMs : Number.POSITIVE_INFINITY;
    return this.#retried.reduce((min, rule) => Math.min(min, this.#dueMsOf(rule)), sendMs);
  }

  /**
   * The rules that a retry at this time evaluates. Beside the alerting rules that are due, these are the group's failed
   * recording rules whose results they read. Without those results they would find nothing, and resolve their alerts.
   */
  rulesAt(timeMs: number): Set<Rule> {
    const due = new Set<Rule>(this.#retried.filter((rule) => this.#dueMsOf(rule) <= timeMs));
    const isRead = ({ name }: Rule): boolean =>
      [...due].some(({ config }) => this.#metricsRead(config.expr)?.includes(name) ?? true);
    for (const rule of this.#rules.toReversed())
      if (rule.type === 'recording' && rule.status.health !== 'ok' && isRead(rule)) due.add(rule);
    return due;
  }

  #dueMsOf(rule: AlertingRule): number {
    const isKept = rule.hold.wasSuspended || (rule.hold.endMs ?? 0) > this.#lastMs;
    return deadlinesOf(rule)
      .filter((deadlineMs) => deadlineMs > this.#lastMs)
      .reduce((a, b) => Math.min(a, b), isKept ? this.#lastMs + this.#pauseMs : Number.POSITIVE_INFINITY);
  }
}
