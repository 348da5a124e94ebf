/**
 * Decides whether a group must be notified now, from its last entry in the notification log, its firing and resolved
 * alerts, and the time. The reason appears in logs and metrics.
 */
import type { LogEntry, NotifyReason } from './notification_log.ts';
import { isPartlyDelivered } from './partial_delivery.ts';

export type SkipReason = 'nothing was ever sent' | 'already sent';
export type Decision =
  | { readonly notify: true; readonly reason: NotifyReason; readonly isRetry?: true }
  | { readonly notify: false; readonly reason: SkipReason };

export interface DedupInput {
  readonly entry: LogEntry | undefined;
  /** Fingerprints. */
  readonly firing: ReadonlySet<string>;
  readonly resolved: ReadonlySet<string>;
  readonly sendResolved: boolean;
  readonly repeatIntervalMs: number;
  readonly nowMs: number;
}

function subset(part: ReadonlySet<string>, whole: readonly string[]): boolean {
  const known = new Set(whole);
  for (const each of part) if (!known.has(each)) return false;
  return true;
}

export function decideNotification(input: DedupInput): Decision {
  const decision = decideForAll(input);
  if (decision.notify || !isPartlyDelivered(input.entry)) return decision;
  return {
    notify: true,
    reason: input.firing.size > 0 ? 'first notification' : 'all alerts resolved',
    isRetry: true,
  };
}

function decideForAll(input: DedupInput): Decision {
  const { entry, firing, resolved } = input;
  if (entry === undefined) {
    if (firing.size > 0) return { notify: true, reason: 'first notification' };
    return { notify: false, reason: 'nothing was ever sent' };
  }
  if (!subset(firing, entry.firing)) {
    // An entry without firing alerts was a resolution: a new incident begins.
    return { notify: true, reason: entry.firing.length === 0 ? 'first notification' : 'new alerts added' };
  }
  if (firing.size === 0) {
    // Regardless of send_resolved, the entry must lose its firing alerts. Alerts that fired and resolved in between
    // are never sent.
    if (entry.firing.length > 0) return { notify: true, reason: 'all alerts resolved' };
    return { notify: false, reason: 'already sent' };
  }
  if (input.sendResolved && !subset(resolved, entry.resolved)) {
    return { notify: true, reason: 'some alerts resolved' };
  }
  if (entry.timestampMs < input.nowMs - input.repeatIntervalMs) {
    return { notify: true, reason: 'repeat interval elapsed' };
  }
  return { notify: false, reason: 'already sent' };
}
