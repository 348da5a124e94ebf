/**
 * The dispatcher's alerts in the Raft state. Senders renew a firing alert every minute or so, and renewals are not
 * replicated: the entry records the lifetime that a renewal grants, and a new leader grants it once more.
 */

import type { EntryUpdate, KeyedEntries } from '../../cluster/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { isResolved, type StoredAlert } from '../alertmanager/index.ts';
import { neverMs, putJson, readJson } from './replication.ts';

/** Annotations that contain `$value` change at every renewal. */
const annotationsIntervalMs = 10 * 60_000;
/** An alert with a longer lifetime is assumed to have a fixed end, until a renewal is seen. */
const presumedRenewalMsMax = 10 * 60_000;
/** The time that rule groups and outside senders get to reach a new leader. */
const restoredLifetimeMsMin = 30_000;

/** `fixed`: it ends at its end time. `renewed`: its sender keeps moving the end. */
type Ending = 'fixed' | 'renewed' | 'resolved';

/** A tuple to save space: there is one per alert in the Raft log, the state and every snapshot. */
type AlertRecord = readonly [
  ending: Ending,
  labels: readonly string[],
  annotations: StoredAlert['annotations'],
  startsAtMs: number,
  endsAtMs: number,
  updatedAtMs: number,
  timeout: boolean,
  generatorUrl: string,
  /** The Raft state machine reads this position when it evicts. */
  consumer?: string,
];

interface Saved {
  readonly alert: StoredAlert;
  readonly ending: Ending;
}

const lifetimeOf = (alert: StoredAlert): number => alert.endsAtMs - alert.updatedAtMs;

function endingOf(alert: StoredAlert, saved: Saved | undefined, nowMs: number): Ending {
  if (isResolved(alert, nowMs)) return 'resolved';
  if (saved !== undefined && saved.ending !== 'resolved') {
    return alert.endsAtMs > saved.alert.endsAtMs ? 'renewed' : saved.ending;
  }
  const isPresumed = alert.timeout || alert.generatorUrl !== '';
  return isPresumed && lifetimeOf(alert) <= presumedRenewalMsMax ? 'renewed' : 'fixed';
}

function needsSaving(alert: StoredAlert, ending: Ending, saved: Saved | undefined): boolean {
  if (saved?.ending !== ending || saved.alert.startsAtMs !== alert.startsAtMs) return true;
  // The dispatcher keeps the same object while annotations are equal.
  const isAnnotated = alert.annotations !== saved.alert.annotations;
  if (ending !== 'renewed') return isAnnotated || alert.endsAtMs !== saved.alert.endsAtMs;
  if (lifetimeOf(alert) > Math.max(restoredLifetimeMsMin, 1.25 * lifetimeOf(saved.alert))) return true;
  return isAnnotated && alert.updatedAtMs - saved.alert.updatedAtMs >= annotationsIntervalMs;
}

export class AlertRecords {
  readonly #saved = new Map<string, Saved>();

  /** The alerts that a new dispatcher starts with. */
  restore(entries: Pick<KeyedEntries, 'entries'>, nowMs: number): StoredAlert[] {
    this.#saved.clear();
    return [...entries.entries()].map((entry) => {
      const [ending, flat, annotations, startsAtMs, endsAtMs, updatedAtMs, timeout, generatorUrl, consumer] =
        readJson<AlertRecord>(entry);
      // A stored record may have half surrogate pairs, which no silence can name.
      const labels = Labels.fromSortedFlat(flat.map((text) => text.toWellFormed()));
      const alert = {
        fingerprint: entry.key,
        labels,
        annotations,
        startsAtMs,
        endsAtMs,
        updatedAtMs,
        timeout,
        generatorUrl,
        ...(consumer !== undefined && { consumer }),
      };
      this.#saved.set(entry.key, { alert, ending });
      // The previous leader's clock may have been ahead.
      if (ending === 'resolved') return { ...alert, endsAtMs: Math.min(endsAtMs, nowMs) };
      if (ending === 'fixed') return alert;
      return { ...alert, endsAtMs: nowMs + Math.max(restoredLifetimeMsMin, lifetimeOf(alert)) };
    });
  }

  /** The updates that the caller must commit for these alerts; none for a plain renewal. */
  updatesFor(alerts: readonly StoredAlert[], removed: readonly string[], nowMs: number): EntryUpdate[] {
    const updates: EntryUpdate[] = [];
    for (const alert of alerts) {
      const saved = this.#saved.get(alert.fingerprint);
      if (alert.isUnreplicated && saved === undefined) continue;
      const ending = endingOf(alert, saved, nowMs);
      if (!needsSaving(alert, ending, saved)) continue;
      this.#saved.set(alert.fingerprint, { alert, ending });
      const { labels, annotations, startsAtMs, endsAtMs, updatedAtMs, timeout, generatorUrl } = alert;
      const record: AlertRecord = [
        ending,
        labels.flat,
        annotations,
        startsAtMs,
        endsAtMs,
        updatedAtMs,
        timeout,
        generatorUrl,
        ...(alert.consumer === undefined ? ([] as const) : ([alert.consumer] as const)),
      ];
      updates.push(putJson('alert', alert.fingerprint, record, neverMs));
    }
    for (const key of removed) if (this.#saved.delete(key)) updates.push({ space: 'alert', remove: key });
    return updates;
  }
}
