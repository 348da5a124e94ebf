/** Sends a group's alerts to the alert leader: after an evaluation, in place of one, and again for a new leader. */
import { repeat } from '../../lib/base/index.ts';
import { isHeartbeat } from '../../lib/model/index.ts';
import { type Alert, isUnconfirmed } from './alert.ts';
import type { AlertingRule } from './alerting_rule.ts';
import type { GroupSetup, RuleGroupDeps } from './group_deps.ts';
import { hasHalved, type LargeRules, smallAlertsMax } from './large_rules.ts';
import { posterOf } from './outgoing.ts';
import type { Step } from './step.ts';

const alertsPerPostMax = 1000;

type Deps = Pick<RuleGroupDeps, 'sendAlerts' | 'shared' | 'onRefusal' | 'clock' | 'log' | 'metrics'>;

export class AlertSender {
  /** The rules whose alerts could not be saved or posted at the last attempt. */
  readonly unsent: Set<AlertingRule> = new Set();
  readonly #group: GroupSetup;
  readonly #deps: Deps;
  readonly #large: LargeRules;
  readonly #expiring = new Set<AlertingRule>();
  /** While an evaluation overruns its interval: the earliest end of the alerts that it sends. Otherwise 0. */
  #overrunEndMs = 0;

  constructor(group: GroupSetup, deps: Deps, large: LargeRules) {
    this.#group = group;
    this.#deps = deps;
    this.#large = large;
  }

  /** Saves the alerts first, so that the group's next node knows of every alert that was sent. */
  send(rule: AlertingRule, { slotMs, signal, sends }: Step): void {
    const { options, schedule } = this.#group;
    this.unsent.delete(rule);
    this.#expiring.delete(rule);
    const post = async (isSaved: boolean): Promise<void> => {
      if (!isSaved && rule.alertCount > 0) this.unsent.add(rule);
      const due = rule.alertsToSend(slotMs, options.resendDelayMs, schedule.intervalMs);
      await this.#post(rule, due, slotMs, signal);
    };
    sends.push(this.#deps.shared.save(rule).then(post));
  }

  /**
   * Sends the alerts of a rule that could not be evaluated, or the receiver would let them expire. A heartbeat alert is not
   * sent, because its absence is how the receiver learns that rules do not run.
   */
  renew(rule: AlertingRule, step: Step): void {
    // A query that timed out has taken two minutes, so the alerts may have become due since the slot.
    const slotMs = Math.max(step.slotMs, Math.floor(this.#deps.clock.nowMs()));
    if (!isHeartbeat(rule.labels)) this.send(rule, { ...step, slotMs });
  }

  /** For a rule that fails through its own fault. Its alerts are not renewed until it sends them again. */
  letExpire(rule: AlertingRule): void {
    this.#expiring.add(rule);
  }

  /**
   * Runs an evaluation, and renews the rules' firing alerts in each interval that it overruns. They would otherwise expire at the
   * receiver while a query waits for CPU time, or for the rules before it.
   */
  async renewDuring<T>(rules: readonly AlertingRule[], evaluate: () => Promise<T>): Promise<T> {
    const timer = repeat(this.#deps.clock, this.#group.schedule.intervalMs, (signal) =>
      this.#renewSent(rules, signal),
    );
    try {
      return await evaluate();
    } finally {
      timer.cancel();
      this.#overrunEndMs = 0;
    }
  }

  /** Leaves `lastSentAtMs` as it is, so that the running evaluation still sends a resolution at once. */
  async #renewSent(rules: readonly AlertingRule[], signal: AbortSignal): Promise<void> {
    const { options, schedule } = this.#group;
    const periodMs = Math.max(schedule.intervalMs, options.resendDelayMs);
    const endMs = Math.floor(this.#deps.clock.nowMs()) + 4 * periodMs;
    this.#overrunEndMs = endMs;
    const isDue = ({ state, validUntilMs = endMs }: Alert): boolean =>
      state === 'firing' && validUntilMs <= endMs - periodMs;
    // A large rule that is running sends its own alerts.
    const waiting = rules.filter(
      (rule) => !isHeartbeat(rule.labels) && !this.#expiring.has(rule) && !this.#large.isRunning(rule),
    );
    await Promise.all(waiting.map((rule) => this.#post(rule, rule.alerts.filter(isDue), undefined, signal)));
  }

  /** Sends every firing and recently resolved alert of these rules again. */
  async resend(rules: readonly AlertingRule[], nowMs: number, signal: AbortSignal): Promise<void> {
    const { options, schedule } = this.#group;
    const validUntilMs = nowMs + 4 * Math.max(schedule.intervalMs, options.resendDelayMs);
    const startMs = this.#deps.clock.monotonicMs();
    const posts = rules.map((rule) => {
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

  /** Alerts that could not be sent count as unsent, so the next evaluation or retry sends them. */
  async #post(
    rule: AlertingRule,
    due: readonly Alert[],
    sentAtMs: number | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { shared, clock, onRefusal, metrics, log } = this.#deps;
    const { config, options, key } = this.#group;
    const [consumer, { evaluatedResults }] = [config.confinement?.consumer ?? rule.name, rule.status];
    if (due.length === 0 || shared.isSuspended) return;
    // Relative to now: after a stalled evaluation, an end relative to the slot may be past and resolve the alert.
    const failoverEndMs = shared.lifetimeMinMs ? clock.nowMs() + shared.lifetimeMinMs : 0;
    const earliestEndMs = Math.max(failoverEndMs, this.#overrunEndMs);
    const hasEnded = (): boolean => signal.aborted || hasHalved(rule, evaluatedResults);
    const toPosted = posterOf(rule.config.expr, options.outgoing);
    try {
      for (let at = 0; at < due.length && !signal.aborted; at += alertsPerPostMax) {
        const alerts = due.slice(at, at + alertsPerPostMax);
        const posted = alerts.flatMap((alert) => {
          alert.validUntilMs = Math.max(alert.validUntilMs ?? 0, earliestEndMs);
          return toPosted(alert) ?? [];
        });
        const refused = posted.length > 0 ? await this.#deps.sendAlerts(posted) : 0;
        if (refused) onRefusal('alerts', consumer, refused, hasEnded);
        if (sentAtMs !== undefined) for (const alert of alerts) alert.lastSentAtMs = sentAtMs;
      }
    } catch (error) {
      this.unsent.add(rule);
      metrics.alertSendFailures.inc({ rule_group: key });
      log.warn({ group: config.name, rule: rule.name, err: error }, 'sending alerts failed');
    }
  }
}
