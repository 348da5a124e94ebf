/**
 * The notification log: the last notification of each receiver about each group, and the notifications that were
 * begun but not concluded. Its records are committed to the Raft log and applied in the same order on every node, so
 * applying is deterministic: time comes from the records. An intent is committed before a notification is sent, and
 * its outcome afterwards. A leader that finds an intent without an outcome completes it under the same idempotency
 * key.
 */
import { createHash } from 'node:crypto';

export type NotifyReason =
  | 'first notification'
  | 'new alerts added'
  | 'all alerts resolved'
  | 'some alerts resolved'
  | 'repeat interval elapsed';

/** Entries live at least this long after their last change. */
export const entryRetentionMs: number = 120 * 3_600_000;
const sweepIntervalMs = 15 * 60_000;
/** Alerts whose contents an intent carries; of larger groups a completing leader sends only these. */
export const intentAlertsMax = 1000;

export interface IntegrationKey {
  readonly receiver: string;
  /** `webhook`, ... */
  readonly integration: string;
  /** The slot among the receiver's integrations of that kind; see log_slots.ts. */
  readonly index: number;
  readonly groupKey: string;
  /** A digest of the integration's settings. It is not part of the key, and a stored record may lack it. */
  readonly settings?: string | undefined;
  /** The digests of all integrations of the receiver at that time, if it had several. */
  readonly siblings?: readonly string[] | undefined;
}

export interface LogEntry extends IntegrationKey {
  /** Fingerprints of the alerts that the last notification called firing. */
  readonly firing: readonly string[];
  readonly resolved: readonly string[];
  readonly timestampMs: number;
  readonly expiresAtMs: number;
  /** What the integration keeps between notifications, such as the ID of a message to update. */
  readonly receiverData?: Readonly<Record<string, string>>;
}

/** An alert as plain data. */
export interface NotifiedAlert {
  readonly fingerprint: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAtMs: number;
  /** undefined: firing. */
  readonly endsAtMs: number | undefined;
  readonly generatorUrl: string;
}

export interface Intent extends IntegrationKey {
  /** The idempotency key. */
  readonly key: string;
  /** The integration's position in the configuration. Default: `index`. */
  readonly position?: number;
  readonly groupLabels: Readonly<Record<string, string>>;
  /** The route's `labels`, not yet expanded. */
  readonly routeLabelTemplates?: Readonly<Record<string, string>> | undefined;
  readonly reason: NotifyReason;
  /** Only for the recipients that the last notification did not reach. */
  readonly isRetry?: boolean;
  readonly firing: readonly string[];
  readonly resolved: readonly string[];
  readonly alerts: readonly NotifiedAlert[];
  /** Alerts beyond `intentAlertsMax`. */
  readonly alertsOmitted: number;
  readonly createdAtMs: number;
  readonly groupIntervalMs: number;
  readonly repeatIntervalMs: number;
}

export type NotificationRecord =
  | { readonly kind: 'intent'; readonly intent: Intent }
  | {
      readonly kind: 'outcome';
      readonly key: string;
      readonly atMs: number;
      /** The new entry when it was delivered; undefined when it was given up. */
      readonly entry: LogEntry | undefined;
    };

export type Outcome = NotificationRecord & { readonly kind: 'outcome' };

export interface LogSnapshot {
  readonly entries: readonly LogEntry[];
  readonly intents: readonly Intent[];
  readonly lastSweepMs: number;
}

/** Also the key under which the Raft state stores the entry, so it must not change. */
export function entryKey(key: IntegrationKey): string {
  return JSON.stringify([key.receiver, key.integration, key.index, key.groupKey]);
}

/**
 * The same for every attempt to send the same content, including the next flush after a failure and attempts by
 * another leader. The last entry's time distinguishes repeats, and later incidents of the same alerts.
 */
export function idempotencyKey(
  target: IntegrationKey,
  firing: readonly string[],
  resolved: readonly string[],
  entry: LogEntry | undefined,
): string {
  const parts = [entryKey(target), [...firing].sort(), [...resolved].sort(), entry?.timestampMs ?? 0];
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}

export class NotificationLog {
  readonly #entries = new Map<string, LogEntry>();
  readonly #intents = new Map<string, Intent>();
  #lastSweepMs = 0;
  /** No entry has a slot from this number on. */
  slotCount = 0;

  entry(key: IntegrationKey): LogEntry | undefined {
    return this.#entries.get(entryKey(key));
  }

  intent(key: string): Intent | undefined {
    return this.#intents.get(key);
  }

  /** Begun and not concluded, oldest first. */
  get intents(): readonly Intent[] {
    return [...this.#intents.values()];
  }

  /** Applies a committed record. */
  apply(record: NotificationRecord): void {
    if (record.kind === 'intent') {
      this.#intents.set(record.intent.key, record.intent);
      this.#sweep(record.intent.createdAtMs);
      return;
    }
    this.#intents.delete(record.key);
    if (record.entry !== undefined) this.#put(record.entry);
    this.#sweep(record.atMs);
  }

  #put(entry: LogEntry): void {
    this.#entries.set(entryKey(entry), entry);
    this.slotCount = Math.max(this.slotCount, entry.index + 1);
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#lastSweepMs < sweepIntervalMs) return;
    this.#lastSweepMs = nowMs;
    for (const [key, entry] of this.#entries) if (entry.expiresAtMs < nowMs) this.#entries.delete(key);
  }

  snapshot(): LogSnapshot {
    return {
      entries: [...this.#entries.values()],
      intents: this.intents,
      lastSweepMs: this.#lastSweepMs,
    };
  }

  static restore(snapshot: LogSnapshot): NotificationLog {
    const log = new NotificationLog();
    for (const entry of snapshot.entries) log.#put(entry);
    for (const intent of snapshot.intents) log.#intents.set(intent.key, intent);
    log.#lastSweepMs = snapshot.lastSweepMs;
    return log;
  }
}

/** The entry that a delivered notification leaves behind. */
export function entryAfter(intent: Intent, atMs: number, retentionMs: number = entryRetentionMs): LogEntry {
  return {
    receiver: intent.receiver,
    integration: intent.integration,
    index: intent.index,
    groupKey: intent.groupKey,
    settings: intent.settings,
    siblings: intent.siblings,
    firing: intent.firing,
    resolved: intent.resolved,
    timestampMs: atMs,
    // Longer than the repeat interval, or the repetition would look like a first notification.
    expiresAtMs: atMs + Math.max(retentionMs, 2 * intent.repeatIntervalMs),
  };
}
