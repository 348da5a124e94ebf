/** How late a page may be. On an ordinary day, only a failing receiver's pages may be late at all. */
import {
  type Day,
  type Group,
  isWithin,
  killTimes,
  lookbackMs,
  minuteMs,
  type Rule,
  type Span,
  secondMs,
} from './day.ts';

/** To notice that a node is gone, elect a leader, and take over its shards, rule groups and notifications. */
const failoverMs = 30 * secondMs;
/** Missing data changes an alert's timing by the lookback at most. */
const missingDataMs = lookbackMs;
/** The longest wait before a failed notification is retried, whatever `Retry-After` says. */
const retryMs = minuteMs;

/** A change of an alert's state within the span may be paged this much later. */
export interface Delay extends Span {
  readonly delayMs: number;
  readonly isForResolutions?: boolean;
  /** When the rule's query may fail, because a shard's only replica is down. */
  readonly holds?: readonly Span[];
}

/** The delays that the day's disturbances can cause in the state of a rule's alerts. */
export function stateDelays(day: Day, { intervalMs }: Group, rule: Rule): Delay[] {
  const { events, copies, jobs } = day;
  const delays: Delay[] = events.map((event) => {
    const { kind, atMs, downMs } = event;
    const lacksData = copies === 1 && kind !== 'join';
    // All crashes together may delay an alert only as much as one.
    const delayMs = failoverMs + (lacksData ? missingDataMs : 0) + intervalMs;
    const starts = kind === 'crashes' ? killTimes(event, day) : [atMs];
    // Shards move again when a node is back. A `for` that began late also ends late.
    const returnMs = (starts.at(-1) ?? atMs) + (kind === 'restart' || kind === 'crashes' ? downMs : 0);
    const toMs = returnMs + delayMs + rule.forMs + rule.keepFiringForMs;
    const holds = starts.map((fromMs) => ({ fromMs, toMs: fromMs + delayMs }));
    return { fromMs: atMs, toMs, delayMs, ...(lacksData && { holds }) };
  });
  if (jobs.some(({ name, seriesMax }) => name === rule.job && seriesMax !== undefined)) {
    const delayMs = missingDataMs + intervalMs;
    delays.push({ fromMs: 0, toMs: Number.POSITIVE_INFINITY, delayMs, isForResolutions: true });
  }
  return delays;
}

/** When the receiver must know of a change at `timeMs`. */
export function dueMs(
  day: Day,
  { route }: Rule,
  delays: readonly Delay[],
  timeMs: number,
  isFiring: boolean,
): number {
  const flushMs = Math.max(route.groupWaitMs, route.groupIntervalMs);
  const applying = delays.filter(
    // A change shortly before the span may still be waiting for its flush.
    ({ fromMs, toMs, isForResolutions }) =>
      isWithin(timeMs, { fromMs: fromMs - flushMs, toMs }) && !(isFiring && isForResolutions),
  );
  let due = timeMs + applying.reduce((sum, { delayMs }) => sum + delayMs, 0) + flushMs;
  if (route.receiver === 'failing')
    for (const { fromMs, toMs } of day.receiverOutages)
      if (fromMs <= due && timeMs < toMs + retryMs) due = Math.max(due, toMs + retryMs + flushMs);
  return due;
}
