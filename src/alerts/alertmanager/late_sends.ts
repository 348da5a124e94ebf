/**
 * A node that is paused as it sends can reach the receiver after a newer notification. No check before the request can
 * rule that out, so the node reports it afterwards, and the leader sends the true state again.
 */
import { clockToleranceMs } from '../../lib/base/index.ts';
import { entryAfter, type Intent, idempotencyKey, type LogEntry, type Outcome } from './notification_log.ts';

export interface LateSend {
  /** What the receiver may have got. Its time is that of the intent. */
  readonly entry: LogEntry;
  readonly endedAtMs: number;
}

export const lateSend = (intent: Intent, endedAtMs: number): LateSend => ({
  entry: entryAfter(intent, intent.createdAtMs),
  endedAtMs,
});

/** Whether it was decided before that time, and may have arrived after it. */
export const spans = ({ entry, endedAtMs }: LateSend, timeMs: number): boolean =>
  entry.timestampMs < timeMs && timeMs <= endedAtMs + clockToleranceMs;

/**
 * Logs the late notification as the last one, so that the next flush finds the difference, also on another leader. It
 * may not have arrived, so it adds only those firing alerts that have `ended`: another would never be announced.
 */
export function correctionOf(
  { entry: late }: LateSend,
  known: LogEntry,
  ended: readonly string[],
  nowMs: number,
): Outcome | undefined {
  const announced = new Set(known.firing);
  const common = late.firing.filter((each) => announced.has(each));
  const reopened = ended.filter((each) => !announced.has(each));
  if (reopened.length === 0 && common.length === announced.size) return undefined;
  const entry = { ...known, firing: [...common, ...reopened], resolved: late.resolved, timestampMs: nowMs };
  return { kind: 'outcome', key: idempotencyKey(entry, [], [], entry), atMs: nowMs, entry };
}
