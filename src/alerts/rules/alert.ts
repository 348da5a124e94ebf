/** One alert of an alerting rule: a label set that the expression returned, and its state. */
import type { Labels } from '../../lib/model/index.ts';

export type AlertState = 'inactive' | 'pending' | 'firing';

export interface Alert {
  readonly labels: Labels;
  annotations: Readonly<Record<string, string>>;
  state: AlertState;
  /** The expression's value at the last evaluation that returned it. */
  value: number;
  /** When the expression first returned it. */
  activeAtMs: number;
  firedAtMs: number | undefined;
  /** Set once resolved: undefined means still active. */
  resolvedAtMs: number | undefined;
  lastSentAtMs: number | undefined;
  /** The end time that was last sent to the receiver. */
  validUntilMs: number | undefined;
  keepFiringSinceMs: number | undefined;
  /**
   * Set while holds delay the alert's next change: the earliest time at which it could have fired (if it is pending) or
   * resolved (if it is firing) without them. The change happens at most five minutes after this time.
   */
  heldSinceMs?: number | undefined;
  /**
   * Set if the alert fired before an outage or a jump in time. Its inputs may not have been scraped again yet, so it does not
   * resolve before this time. Cleared when a query returns the alert.
   */
  awaitedUntilMs?: number | undefined;
  /** The alert may have ended while no node evaluated its rule, so it is not sent while `awaitedUntilMs` applies. */
  isRestored?: boolean;
  /** Found by the rule's first evaluation, so it may already have been firing in another group. */
  mayBeOlder?: true;
  /** It began in a storm of over `replicatedAlertsMax` results that has not ended, so Raft has no entry for it. */
  isUnreplicated?: true | undefined;
}

/** Per rule. More would evict the state of other rules, and keep the control threads busy with Raft entries. */
export const replicatedAlertsMax = 20_000;

/** Estimated size of an alert's objects, its two samples and its saved state, excluding strings. */
export const alertBytes = 2048;

export function pendingAlert(labels: Labels, value: number, activeAtMs: number): Alert {
  return {
    labels,
    annotations: {},
    state: 'pending',
    value,
    activeAtMs,
    firedAtMs: undefined,
    resolvedAtMs: undefined,
    lastSentAtMs: undefined,
    validUntilMs: undefined,
    keepFiringSinceMs: undefined,
  };
}

/** A resolved alert is kept and resent for 15 minutes, since receivers may have been down. */
export const resolvedRetentionMs: number = 15 * 60_000;

export const isUnconfirmed = (alert: Alert, timeMs: number): boolean =>
  alert.isRestored === true && alert.state === 'firing' && timeMs < (alert.awaitedUntilMs ?? 0);

/** Pending alerts are not sent. A resolution is sent at once, everything else every `resendDelayMs`. */
export function needsSending(alert: Alert, timeMs: number, resendDelayMs: number): boolean {
  if (alert.state === 'pending' || isUnconfirmed(alert, timeMs)) return false;
  const lastSentAtMs = alert.lastSentAtMs ?? Number.NEGATIVE_INFINITY;
  if (alert.resolvedAtMs !== undefined && alert.resolvedAtMs > lastSentAtMs) return true;
  return lastSentAtMs + resendDelayMs < timeMs;
}

/** Moves an alert's timestamps with a step of the clock, so that `for` and `keep_firing_for` measure elapsed time. */
export function shiftAlert(alert: Alert, stepMs: number): void {
  alert.activeAtMs += stepMs;
  if (alert.firedAtMs !== undefined) alert.firedAtMs += stepMs;
  if (alert.resolvedAtMs !== undefined) alert.resolvedAtMs += stepMs;
  if (alert.keepFiringSinceMs !== undefined) alert.keepFiringSinceMs += stepMs;
  if (alert.heldSinceMs !== undefined) alert.heldSinceMs += stepMs;
  if (alert.awaitedUntilMs !== undefined) alert.awaitedUntilMs += stepMs;
  // Force a resend, because the receiver's end time is based on the old clock.
  alert.lastSentAtMs = undefined;
}
