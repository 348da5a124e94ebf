/**
 * An acknowledgement is a silence for one incident of one alert. Whether it applies follows from the replicated alert
 * alone, so the next incident pages even if no leader has expired the silence yet.
 */
import { isResolved, type StoredAlert } from './alert.ts';
import type { AlertStore } from './alert_store.ts';
import { entryRetentionMs, idempotencyKey, type LogEntry, type Outcome } from './notification_log.ts';
import { type Silence, silenceMatches, silenceState } from './silence.ts';

/** An incident's start can move earlier, when a second sender reports it, but never later. */
function isOngoing(silence: Silence, alert: StoredAlert | undefined, nowMs: number): boolean {
  if (alert === undefined || silence.acknowledges === undefined || isResolved(alert, nowMs)) return false;
  return (
    Math.floor(alert.startsAtMs) <= silence.acknowledges.startsAtMs && silenceMatches(silence, alert.labels)
  );
}

export class Acknowledgements {
  readonly #byFingerprint: ReadonlyMap<string, readonly Silence[]>;

  constructor(silences: readonly Silence[]) {
    this.#byFingerprint = Map.groupBy(
      silences.filter(({ acknowledges }) => acknowledges !== undefined),
      ({ acknowledges }) => acknowledges?.fingerprint ?? '',
    );
  }

  of(alert: StoredAlert, nowMs: number): Silence[] {
    return (this.#byFingerprint.get(alert.fingerprint) ?? []).filter(
      (silence) => silenceState(silence, nowMs) === 'active' && isOngoing(silence, alert, nowMs),
    );
  }

  /** The IDs of the unexpired acknowledgements whose incident is over. */
  ended(alerts: Pick<AlertStore, 'get'>, nowMs: number): string[] {
    return [...this.#byFingerprint].flatMap(([fingerprint, silences]) =>
      silences
        .filter(
          (one) => silenceState(one, nowMs) !== 'expired' && !isOngoing(one, alerts.get(fingerprint), nowMs),
        )
        .map(({ id }) => id),
    );
  }

  /**
   * Whether `report` began after `stored` was acknowledged, which means that a resolution between them was lost.
   * Prometheus sends a start and an end. If either is missing, the start may just be the time of the post.
   */
  isSuperseded(stored: StoredAlert, report: StoredAlert, nowMs: number): boolean {
    const hasBothTimes = !report.timeout && report.startsAtMs < report.endsAtMs;
    return (
      hasBothTimes &&
      report.mayBeOlder !== true &&
      report.startsAtMs > stored.startsAtMs &&
      this.of(stored, nowMs).some(({ startsAtMs }) => report.startsAtMs > startsAtMs)
    );
  }

  /** Whether the alert began after the last notification, which was about an incident that was then acknowledged. */
  #isNextIncident(alert: StoredAlert, { timestampMs }: LogEntry, nowMs: number): boolean {
    if (isResolved(alert, nowMs) || alert.startsAtMs <= timestampMs || alert.startsAtMs > nowMs) return false;
    return (this.#byFingerprint.get(alert.fingerprint) ?? []).some(
      (silence) =>
        silence.endsAtMs >= timestampMs &&
        silenceMatches(silence, alert.labels) &&
        !isOngoing(silence, alert, nowMs),
    );
  }

  /**
   * Selects the alerts to consider for an integration whose last notification was `entry`. An acknowledged
   * alert counts as `known`, so it causes no notification. It is still listed, or the receiver would see its
   * group resolve without it.
   */
  select(
    alerts: readonly StoredAlert[],
    entry: LogEntry | undefined,
    nowMs: number,
  ): {
    readonly alerts: readonly StoredAlert[];
    readonly known: LogEntry | undefined;
    readonly repeats: boolean;
  } {
    const affected = alerts.filter(({ fingerprint }) => this.#byFingerprint.has(fingerprint));
    if (affected.length === 0) return { alerts, known: entry, repeats: true };
    const acknowledged = new Set(affected.filter((alert) => this.of(alert, nowMs).length > 0));
    const others = alerts.filter((alert) => !acknowledged.has(alert));
    const repeats = acknowledged.size === 0 || others.some((alert) => !isResolved(alert, nowMs));
    if (entry === undefined || entry.firing.length === 0)
      return { alerts: repeats ? alerts : others, known: entry, repeats };
    const firing = new Set(entry.firing);
    for (const alert of affected) {
      if (acknowledged.has(alert)) firing.add(alert.fingerprint);
      else if (this.#isNextIncident(alert, entry, nowMs)) firing.delete(alert.fingerprint);
    }
    return { alerts, known: { ...entry, firing: [...firing] }, repeats };
  }
}

/** Extends a log entry that no repeat renews, because resolutions need the entry. Undefined if not yet due. */
export function renewalOf(entry: LogEntry, groupIntervalMs: number, nowMs: number): Outcome | undefined {
  const lifetimeMs = Math.max(entryRetentionMs, 4 * groupIntervalMs);
  if (entry.expiresAtMs > nowMs + lifetimeMs / 2) return undefined;
  const key = idempotencyKey(entry, [], [], entry);
  return { kind: 'outcome', key, atMs: nowMs, entry: { ...entry, expiresAtMs: nowMs + lifetimeMs } };
}
