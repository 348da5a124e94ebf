/** Learns from the times of successful backups when the next one is overdue. Pure. */

const hourMs = 3_600_000;
/** Backups that are closer than this count as one, so that an afternoon of trials is no schedule. */
const gapMinMs = 20 * hourMs;
/** So many times include the weekends of a backup that runs only on working days. */
const timesMax = 16;
/** A gap of up to this many times the median belongs to the schedule. A longer one was an outage. */
const spreadMax = 4;
const lateFactor = 1.5;

export interface BackupRecord {
  readonly lastMs: number;
  /** The oldest comes first. */
  readonly timesMs: readonly number[];
}

export function withBackup(before: BackupRecord | undefined, nowMs: number): BackupRecord {
  // A clock that was ahead may have left later times.
  const timesMs = (before?.timesMs ?? []).filter((timeMs) => timeMs <= nowMs);
  if (nowMs - (timesMs.at(-1) ?? Number.NEGATIVE_INFINITY) >= gapMinMs) timesMs.push(nowMs);
  return { lastMs: nowMs, timesMs: timesMs.slice(-timesMax) };
}

/** The result is undefined until backups have come three times at similar intervals. */
export function overdueFromMs({ lastMs, timesMs }: BackupRecord): number | undefined {
  const gaps = timesMs.slice(1).map((timeMs, at) => timeMs - (timesMs[at] as number));
  const median = gaps.toSorted((a, b) => a - b)[(gaps.length - 1) >> 1] ?? 0;
  const usual = gaps.filter((gap) => gap <= spreadMax * median);
  return usual.length < 2 ? undefined : lastMs + lateFactor * Math.max(24 * hourMs, ...usual);
}
