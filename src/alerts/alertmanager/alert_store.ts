/** The dispatcher's alerts by fingerprint, and the limits on their number. */
import { isResolved, mergeAlerts, type StoredAlert } from './alert.ts';

const alertsMax = 200_000;

function sameTexts(a: StoredAlert['annotations'], b: StoredAlert['annotations']): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}

export class AlertStore {
  readonly #alerts = new Map<string, StoredAlert>();
  readonly #perAlertnameLimit: number;
  /** The fingerprints that count against the limit of each alert name. */
  readonly #counted = new Map<string, Set<string>>();

  /** `perAlertnameLimit` 0: no limit. */
  constructor(perAlertnameLimit: number) {
    this.#perAlertnameLimit = perAlertnameLimit;
  }

  get(fingerprint: string): StoredAlert | undefined {
    return this.#alerts.get(fingerprint);
  }

  values(): IterableIterator<StoredAlert> {
    return this.#alerts.values();
  }

  /** The limit that this alert would exceed, if any. */
  exceededLimit({ fingerprint, labels }: StoredAlert, nowMs: number): 'total' | 'alertname' | undefined {
    if (this.#alerts.size >= alertsMax && !this.#alerts.has(fingerprint)) return 'total';
    const counted = this.#counted.get(labels.get('alertname'));
    if (counted === undefined || counted.size < this.#perAlertnameLimit || counted.has(fingerprint))
      return undefined;
    for (const other of counted) {
      if (isResolved(this.#alerts.get(other) as StoredAlert, nowMs)) counted.delete(other);
    }
    return counted.size < this.#perAlertnameLimit ? undefined : 'alertname';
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
        annotations: sameTexts(before.annotations, merged.annotations)
          ? before.annotations
          : merged.annotations,
        generatorUrl: before.generatorUrl === merged.generatorUrl ? before.generatorUrl : merged.generatorUrl,
      };
    }
    this.#alerts.set(alert.fingerprint, alert);
    if (this.#perAlertnameLimit > 0) {
      const name = alert.labels.get('alertname');
      this.#counted.set(name, (this.#counted.get(name) ?? new Set<string>()).add(alert.fingerprint));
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

  delete({ fingerprint, labels }: StoredAlert): void {
    this.#alerts.delete(fingerprint);
    const name = labels.get('alertname');
    const counted = this.#counted.get(name);
    if (counted?.delete(fingerprint) === true && counted.size === 0) this.#counted.delete(name);
  }
}
