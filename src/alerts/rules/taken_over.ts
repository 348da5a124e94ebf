/** How a rule continues the alerts that were copied from a Prometheus, when the cluster takes over from it. */
import type { AlertingRule } from './alerting_rule.ts';
import { holdMaxMs } from './hold.ts';

/** A group makes its first evaluation within this time and two intervals. */
const startMsMax = 60_000;

export interface TakenOver {
  readonly atMs: number;
  /** The cluster went ahead although history, jobs or pushed samples were missing. */
  readonly lacksInputs: boolean;
}

/**
 * Whether the rule's saved alerts are the copy. They are current then, however old their last ALERTS_FOR_STATE is,
 * so the time since that sample is no outage.
 */
export const hasCopiedAlerts = (
  rule: AlertingRule,
  takenOver: TakenOver | undefined,
  nowMs: number,
  intervalMs: number,
): boolean =>
  takenOver !== undefined && rule.alertCount > 0 && nowMs - takenOver.atMs <= startMsMax + 2 * intervalMs;

export const isRenewing = (takenOver: TakenOver | undefined, nowMs: number): boolean =>
  takenOver?.lacksInputs === true && nowMs < takenOver.atMs + holdMaxMs;

/** For five minutes, the alerts that fired on Prometheus are sent whether or not the rule finds them. */
export function renewCopiedAlerts(rule: AlertingRule, takenOver: TakenOver | undefined, nowMs: number): void {
  if (takenOver === undefined || !isRenewing(takenOver, nowMs)) return;
  for (const alert of rule.alerts) {
    if (alert.state !== 'firing' || alert.activeAtMs > takenOver.atMs) continue;
    alert.awaitedUntilMs = takenOver.atMs + holdMaxMs;
    alert.isRestored = false;
  }
}

/**
 * A restart of Prometheus ends a recorded series without a staleness marker, which looks like missed steps. But
 * Prometheus ran until a complete takeover, so the cluster has missed no step that began before it.
 */
export const endedOnPrometheus = (
  { fromMs }: { readonly fromMs: number },
  takenOver: TakenOver | undefined,
): boolean => takenOver?.lacksInputs === false && fromMs < takenOver.atMs;
