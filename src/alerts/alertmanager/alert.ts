/** An alert as the dispatcher keeps it, and how a newer report of the same alert is merged into it. */
import { compareBytes, type Labels } from '../../lib/model/index.ts';

export interface StoredAlert {
  readonly fingerprint: string;
  readonly labels: Labels;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAtMs: number;
  readonly endsAtMs: number;
  /** When it was last reported. */
  readonly updatedAtMs: number;
  /** The end was not given by the client but set by `resolve_timeout`. */
  readonly timeout: boolean;
  readonly generatorUrl: string;
  /** Its rule is new, so the incident may have begun before `startsAtMs`. */
  readonly mayBeOlder?: true;
  /** Its rule has too many alerts for Raft, and sends them again to a new leader. */
  readonly isUnreplicated?: true;
  /** The user or tenant that posted it. */
  readonly consumer?: string | undefined;
  /** The position of its last report in this dispatcher's order of posts. Absent if restored or handed off. */
  readonly turn?: number | undefined;
}

export function isResolved(alert: StoredAlert, nowMs: number): boolean {
  return alert.endsAtMs <= nowMs;
}

function overlaps(a: StoredAlert, b: StoredAlert): boolean {
  return (
    (b.endsAtMs > a.startsAtMs && b.endsAtMs < a.endsAtMs) ||
    (b.startsAtMs > a.startsAtMs && b.startsAtMs < a.endsAtMs)
  );
}

/**
 * Merges a newer report into an alert. Overlapping reports are one alert with the earliest start; any other report
 * replaces it. An explicit end overrides a timeout, and the latest explicit resolution wins.
 */
export function mergeAlerts(before: StoredAlert, report: StoredAlert, nowMs: number): StoredAlert {
  if (!overlaps(before, report)) return report;
  const [older, younger] = report.updatedAtMs < before.updatedAtMs ? [report, before] : [before, report];
  let endsAtMs = younger.endsAtMs;
  if (isResolved(younger, nowMs)) {
    if (isResolved(older, nowMs)) endsAtMs = Math.max(endsAtMs, older.endsAtMs);
  } else if (!older.timeout) {
    endsAtMs = Math.max(endsAtMs, older.endsAtMs);
  }
  return { ...younger, startsAtMs: Math.min(older.startsAtMs, younger.startsAtMs), endsAtMs };
}

/** `job`, then `instance` (alerts that have it first), then all labels: the order within a notification. */
export function compareAlerts(a: StoredAlert, b: StoredAlert): number {
  for (const name of ['job', 'instance']) {
    const x = a.labels.get(name);
    const y = b.labels.get(name);
    if (x === y) continue;
    if (x === '') return 1;
    if (y === '') return -1;
    return compareBytes(x, y);
  }
  return compareLabelSets(a.labels, b.labels);
}

/** Fewer labels first, then pair by pair; a set that lacks a name sorts before one that has it. */
export function compareLabelSets(a: Labels, b: Labels): number {
  if (a.size !== b.size) return a.size - b.size;
  for (let i = 0; i < a.flat.length; i += 2) {
    const order =
      compareBytes(b.flat[i] as string, a.flat[i] as string) ||
      compareBytes(a.flat[i + 1] as string, b.flat[i + 1] as string);
    if (order !== 0) return order;
  }
  return 0;
}
