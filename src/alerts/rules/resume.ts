/**
 * Resumes an alerting rule on a node that has just loaded its saved alerts. The saved state holds transitions only, so
 * ALERTS_FOR_STATE tells how long the rule went unevaluated. It also covers alerts that could not be saved: during a
 * rolling upgrade, or without a quorum.
 */
import type { Clock } from '../../lib/base/index.ts';
import type { AlertingRule } from './alerting_rule.ts';
import { recordedAlerts, stateMatchers } from './restore.ts';
import type { SeriesReader } from './types.ts';

/** A longer gap, beyond two intervals, is an outage: it does not count towards `for`. */
const failoverMsMax = 60_000;
/** After an outage, scrapes need this long before an empty result means that an alert has cleared. */
const warmUpMsMax = 120_000;
const warmUpIntervals = 15;

export interface ResumeOptions {
  /** The timestamp of the samples that the coming evaluation writes. */
  readonly timeMs: number;
  readonly slotMs: number;
  readonly intervalMs: number;
  readonly outageToleranceMs: number;
  readonly gracePeriodMs: number;
  /** When this node began to evaluate rules. */
  readonly servingSinceMs: number;
  readonly readSeries: SeriesReader;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Resolves with the slot of the rule's last results, if alerts were active then. Leaves `rule.restored` false where Prometheus' restore
 * after an outage is still to run. Rejects if the read fails.
 */
export async function resumeRule(rule: AlertingRule, options: ResumeOptions): Promise<number | undefined> {
  const { timeMs, slotMs, intervalMs } = options;
  const gapMsMax = failoverMsMax + 2 * intervalMs;
  const fromMs = timeMs - Math.max(options.outageToleranceMs, gapMsMax);
  const isStateless = rule.config.forMs === 0 && rule.alerts.length === 0;
  const { series, incomplete } = isStateless
    ? { series: [], incomplete: false }
    : await options.readSeries(stateMatchers(rule), fromMs, timeMs, options.signal);
  const recorded = await recordedAlerts(series, timeMs, options);
  const lastAgeMs = [...recorded.values()].reduce((least, one) => Math.min(least, one.ageMs), Infinity);
  // An alert that the last step lacks has ended, even if its staleness marker is on a node that is down.
  const ageMsMax = incomplete ? Math.min(gapMsMax, lastAgeMs + intervalMs / 2) : gapMsMax;
  const recent = [...recorded].filter(
    ([, { ageMs, activeAtMs }]) => ageMs <= ageMsMax && activeAtMs >= 0 && activeAtMs <= slotMs,
  );
  rule.inheritedActiveAtMs = new Map(recent.map(([key, { activeAtMs }]) => [key, activeAtMs]));
  // Old samples do not always mean an outage. A rule that is held writes none, and newer ones may be on a node that is down.
  const wasRunning =
    rule.hold.incompleteSinceMs !== undefined || (incomplete && slotMs - options.servingSinceMs > gapMsMax);
  rule.restored = recorded.size === 0 || recent.length > 0 || (wasRunning && rule.alerts.length > 0);
  const kept = rule.alerts.filter((alert) => {
    if (wasRunning) return true;
    const gapMs = recorded.get(alert.labels.key())?.ageMs ?? (incomplete ? 0 : slotMs - alert.activeAtMs);
    const isOutage = gapMs > gapMsMax;
    if (alert.state === 'firing' && gapMs > 2 * intervalMs) {
      alert.isRestored = true;
      alert.awaitedUntilMs = slotMs + Math.min(warmUpMsMax, (isOutage ? warmUpIntervals : 2) * intervalMs);
      if (isOutage && rule.config.keepFiringForMs > 0) alert.keepFiringSinceMs ??= slotMs - gapMs;
    }
    return alert.state !== 'pending' || !isOutage;
  });
  rule.replaceAlerts(kept);
  rule.restored ||= firesWithoutRestore(rule, [...recorded.keys()], options.gracePeriodMs);
  rule.lastSlotMs = recorded.size === 0 ? undefined : slotMs - lastAgeMs;
  return incomplete ? undefined : rule.lastSlotMs;
}

/**
 * Whether the rule has firing alerts, and the restore would change nothing. A rule writes no ALERTS while it waits for the restore,
 * but it sends its firing alerts. A rule over ALERTS, such as one that inhibits them, would resolve meanwhile.
 */
function firesWithoutRestore(
  rule: AlertingRule,
  recorded: readonly string[],
  gracePeriodMs: number,
): boolean {
  const firing = new Set(
    rule.alerts.flatMap(({ state, labels }) => (state === 'firing' ? [labels.key()] : [])),
  );
  return firing.size > 0 && (rule.config.forMs < gracePeriodMs || recorded.every((key) => firing.has(key)));
}

/**
 * For rules whose time has jumped, by a step of the clock or a pause of the process. Their inputs have no recent samples
 * until the next scrapes, so firing alerts wait for those.
 */
export function resumeAfterJump(rules: readonly AlertingRule[], jumpMs: number, nowMs: number): void {
  if (Math.abs(jumpMs) <= failoverMsMax) return;
  for (const alert of rules.flatMap((rule) => rule.alerts))
    if (alert.state === 'firing') alert.awaitedUntilMs ??= nowMs + warmUpMsMax;
}
