/** The dispatcher's alerts by fingerprint, and the limits on their number and size. */

import { FairPool } from '../../lib/base/index.ts';
import { isResolved, mergeAlerts, type StoredAlert } from './alert.ts';

const allAlerts = { limit: 200_000 };
/** Leaves room for the posts that arrive between two collections of resolved alerts. */
const crowdedShare = 0.9;
const charactersPerAlert = 2_048;
/** An alert with a distant end is probably not renewed, and must not outlast a pause by as much. */
const extensionMsMax = 10 * 60_000;

const alertBytesMin = 256;

function charactersOf({ labels, annotations, generatorUrl }: StoredAlert): number {
  const texts = [...labels.flat, ...Object.entries(annotations).flat(), generatorUrl];
  return texts.reduce((sum, { length }) => sum + length, 1);
}

/** A user's large alert counts as several. */
const weightOf = (alert: StoredAlert): number =>
  alert.consumer === undefined ? 1 : Math.ceil(charactersOf(alert) / charactersPerAlert);

const bytesOf = (alert: StoredAlert): number => alertBytesMin + charactersOf(alert);

/** Without users, a flood of one alert must still leave room for the others. */
export const sourceOf = ({ consumer, labels }: StoredAlert): string => consumer ?? labels.get('alertname');

function sameTexts(a: StoredAlert['annotations'], b: StoredAlert['annotations']): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}

export class AlertStore {
  readonly #alerts = new Map<string, StoredAlert>();
  readonly #pool = new FairPool<string>();
  readonly #bytes = new FairPool<string>();
  readonly #bytesMax: number;
  readonly #perAlertnameLimit: () => number;
  /** The fingerprints that count against the limit of each alert name. */
  readonly #counted = new Map<string, FairPool<string>>();

  /** `perAlertnameLimit` 0: no limit. */
  constructor(perAlertnameLimit: () => number, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#bytesMax = bytesMax;
    this.#perAlertnameLimit = perAlertnameLimit;
  }

  get(fingerprint: string): StoredAlert | undefined {
    return this.#alerts.get(fingerprint);
  }

  values(): IterableIterator<StoredAlert> {
    return this.#alerts.values();
  }

  get isCrowded(): boolean {
    return Math.max(this.#pool.used / allAlerts.limit, this.#bytes.used / this.#bytesMax) >= crowdedShare;
  }

  /** Whether a later post of this alert has arrived first. */
  isOvertaken({ fingerprint, turn }: StoredAlert): boolean {
    return turn !== undefined && turn < (this.#alerts.get(fingerprint)?.turn ?? turn);
  }

  /** The limit that this alert would exceed, if any. */
  exceededLimit(alert: StoredAlert, nowMs: number): 'total' | 'alertname' | undefined {
    const { fingerprint, labels, consumer = '' } = alert;
    if (!this.#pool.admits(allAlerts, fingerprint, sourceOf(alert), weightOf(alert))) return 'total';
    const bytes = bytesOf(alert);
    // A renewal that is refused for a longer value in its text would resolve the alert.
    const isRenewal = bytes < 2 * this.#bytes.sizeOf(fingerprint);
    if (!isRenewal && !this.#bytes.admits({ limit: this.#bytesMax }, fingerprint, sourceOf(alert), bytes))
      return 'total';
    const counted = this.#counted.get(labels.get('alertname'));
    const perName = { limit: this.#perAlertnameLimit() };
    if (counted === undefined || counted.admits(perName, fingerprint, consumer)) return undefined;
    for (const other of counted.keys()) {
      if (isResolved(this.#alerts.get(other) as StoredAlert, nowMs)) counted.delete(other);
    }
    return counted.admits(perName, fingerprint, consumer) ? undefined : 'alertname';
  }

  /** Merges a report into the stored alert. Unchanged parts are shared, so a renewal leaves little garbage behind. */
  put(report: StoredAlert, nowMs: number): StoredAlert {
    const before = this.#alerts.get(report.fingerprint);
    let alert = report;
    if (before !== undefined) {
      const merged = mergeAlerts(before, report, nowMs);
      alert = {
        ...merged,
        fingerprint: before.fingerprint,
        labels: before.labels,
        turn: report.turn ?? before.turn,
        annotations: sameTexts(before.annotations, merged.annotations)
          ? before.annotations
          : merged.annotations,
        generatorUrl: before.generatorUrl === merged.generatorUrl ? before.generatorUrl : merged.generatorUrl,
      };
    }
    this.#alerts.set(alert.fingerprint, alert);
    this.#pool.set(alert.fingerprint, sourceOf(alert), weightOf(alert));
    this.#bytes.set(alert.fingerprint, sourceOf(alert), bytesOf(alert));
    if (this.#perAlertnameLimit() > 0) {
      const name = alert.labels.get('alertname');
      const counted = this.#counted.get(name) ?? new FairPool();
      counted.set(alert.fingerprint, alert.consumer ?? '');
      this.#counted.set(name, counted);
    }
    return alert;
  }

  /** Moves every alert's times with a step of the wall clock, and returns the alerts. */
  shift(stepMs: number): IterableIterator<StoredAlert> {
    for (const alert of this.values()) {
      this.#alerts.set(alert.fingerprint, {
        ...alert,
        startsAtMs: alert.startsAtMs + stepMs,
        endsAtMs: alert.endsAtMs + stepMs,
        updatedAtMs: alert.updatedAtMs + stepMs,
      });
    }
    return this.values();
  }

  /** Gives the alerts that fired before a pause the time that they had left, and returns all alerts. */
  extend(pausedMs: number, nowMs: number): IterableIterator<StoredAlert> {
    for (const alert of this.values()) {
      const endsAtMs = Math.min(alert.endsAtMs + pausedMs, nowMs + extensionMsMax);
      if (endsAtMs > Math.max(nowMs, alert.endsAtMs))
        this.#alerts.set(alert.fingerprint, { ...alert, endsAtMs });
    }
    return this.values();
  }

  delete({ fingerprint, labels }: StoredAlert): void {
    this.#alerts.delete(fingerprint);
    this.#pool.delete(fingerprint);
    this.#bytes.delete(fingerprint);
    const name = labels.get('alertname');
    const counted = this.#counted.get(name);
    counted?.delete(fingerprint);
    if (counted?.used === 0) this.#counted.delete(name);
  }
}
