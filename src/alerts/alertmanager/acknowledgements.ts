/**
 * An acknowledgement is a silence for one incident of one alert. Whether it applies follows from the replicated alert
 * alone, so the next incident pages even if no leader has expired the silence yet.
 */
import { isResolved, type StoredAlert } from './alert.ts';
import type { AlertStore } from './alert_store.ts';
import { entryRetentionMs, idempotencyKey, type LogEntry, type Outcome } from './notification_log.ts';
import { type Silence, silenceMatches, silenceState } from './silence.ts';

/** The start of an incident can move back, when a second sender reports it, but never forward. */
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

  /** The IDs of the acknowledgements that were made before the incident of this report began. */
  predating({ fingerprint, startsAtMs }: StoredAlert): string[] {
    return (this.#byFingerprint.get(fingerprint) ?? [])
      .filter((silence) => startsAtMs > Math.max(silence.startsAtMs, silence.acknowledges?.startsAtMs ?? 0))
      .map(({ id }) => id);
  }

  /**
   * The alerts for an integration whose last notification was `entry`. An acknowledged alert causes no notification,
   * but stays listed once announced: otherwise the receiver would see the group resolve early, and the alert never.
   */
  select(
    alerts: readonly StoredAlert[],
    entry: LogEntry | undefined,
    nowMs: number,
  ): { readonly alerts: readonly StoredAlert[]; readonly repeats: boolean } {
    if (this.#byFingerprint.size === 0) return { alerts, repeats: true };
    const acknowledged = new Set(alerts.filter((alert) => this.of(alert, nowMs).length > 0));
    if (acknowledged.size === 0) return { alerts, repeats: true };
    const announced = new Set(entry?.firing);
    return {
      alerts: alerts.filter((alert) => !acknowledged.has(alert) || announced.has(alert.fingerprint)),
      repeats: alerts.some((alert) => !acknowledged.has(alert) && !isResolved(alert, nowMs)),
    };
  }
}

/** Extends a log entry that no repeat renews, since a resolution is sent only while it exists. Undefined if not yet due. */
export function renewalOf(entry: LogEntry, groupIntervalMs: number, nowMs: number): Outcome | undefined {
  const lifetimeMs = Math.max(entryRetentionMs, 4 * groupIntervalMs);
  if (entry.expiresAtMs > nowMs + lifetimeMs / 2) return undefined;
  const key = idempotencyKey(entry, [], [], entry);
  return { kind: 'outcome', key, atMs: nowMs, entry: { ...entry, expiresAtMs: nowMs + lifetimeMs } };
}
