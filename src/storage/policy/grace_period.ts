/**
 * Tracks the last change of the policy's `retention` and `downsampling`, and the last shortening of the nodes' retention
 * time. After either, no stored bytes are removed for a while.
 */
import { type HistoryInForce, type HistoryRules, longestRetentionMs } from '../../lib/model/index.ts';
import type { Policy } from './policy_file.ts';

const gracePeriodMsDefault = 86_400_000;

/** Plain JSON, stored in the Raft log with the policy. */
export interface HistoryChange {
  readonly atMs: number;
  /** Set once the grace period is over, after which `grace_period` no longer moves its end. */
  readonly endedMs?: number;
  /** The longest retention of all rules since the last whose grace period ended, including those. */
  readonly formerLongestMs: number;
  /** The last rules whose grace period ended. Going back to them needs no new one. */
  readonly settled: HistoryRules;
}

export interface ChangedPolicy {
  readonly policy: Policy;
  readonly historyChange?: HistoryChange | undefined;
}

interface Shortening {
  readonly atMs: number;
  /** The longest retention time since the last whose grace period ended, including that. */
  readonly formerMs: number;
}

/** Plain JSON, stored in the Raft log. The largest safe integer stands for no limit. */
export interface AgreedRetention {
  /** The longest retention time of all nodes. */
  readonly timeMs: number;
  readonly shortening?: Shortening | undefined;
}

const graceMsOf = ({ gracePeriodMs }: Policy): number => gracePeriodMs ?? gracePeriodMsDefault;

export const shorteningEndMs = ({ atMs }: Shortening, policy: Policy): number => atMs + graceMsOf(policy);

/** The record after the longest retention time of all nodes has become `timeMs`. */
export function withRetention(
  agreed: AgreedRetention | undefined,
  timeMs: number,
  policy: Policy,
  nowMs: number,
): AgreedRetention {
  const last = agreed?.shortening;
  if (agreed === undefined || timeMs >= agreed.timeMs)
    return { timeMs, shortening: last !== undefined && timeMs < last.formerMs ? last : undefined };
  const pendingMs = last !== undefined && nowMs < shorteningEndMs(last, policy) ? last.formerMs : 0;
  return { timeMs, shortening: { atMs: nowMs, formerMs: Math.max(agreed.timeMs, pendingMs) } };
}

const rulesOf = ({ retention = [], downsampling = [] }: HistoryRules): HistoryRules => ({
  retention,
  downsampling,
});
const isSame = (a: HistoryRules, b: HistoryRules): boolean =>
  JSON.stringify(rulesOf(a)) === JSON.stringify(rulesOf(b));

/** Grace periods that overlap become one, and otherwise the later one counts. */
export function historyOf({ policy, historyChange }: ChangedPolicy, shortening?: Shortening): HistoryInForce {
  const periods = [
    historyChange && {
      atMs: historyChange.atMs,
      endMs: historyChange.endedMs ?? historyChange.atMs + graceMsOf(policy),
      formerMs: historyChange.formerLongestMs,
    },
    shortening && { ...shortening, endMs: shorteningEndMs(shortening, policy) },
  ].filter((period) => period !== undefined);
  const lastMs = Math.max(...periods.map(({ atMs }) => atMs));
  const current = periods.filter(({ endMs }) => endMs >= lastMs);
  return {
    ...rulesOf(policy),
    graceEndMs: Math.max(0, ...current.map(({ endMs }) => endMs)),
    formerLongestMs: Math.max(0, ...current.map(({ formerMs }) => formerMs)),
  };
}

/** Whether the rules are the settled ones again, and only a longer retention in between is still in its grace period. */
export function isUndone({ policy, historyChange }: ChangedPolicy): boolean {
  return historyChange !== undefined && isSame(policy, historyChange.settled);
}

/** The change that is pending when `next` replaces the policy in force, if any. */
export function changeTo(
  next: Policy,
  inForce: ChangedPolicy | undefined,
  nowMs: number,
): HistoryChange | undefined {
  const former = inForce?.policy ?? {};
  const pending =
    inForce !== undefined && nowMs < historyOf(inForce).graceEndMs ? inForce.historyChange : undefined;
  const last = inForce?.historyChange;
  // Stores go by the confirmed time, for which the grace period may not be over.
  if (isSame(next, former))
    return pending ?? (inForce && last && { ...last, endedMs: historyOf(inForce).graceEndMs });
  const settled = pending?.settled ?? rulesOf(former);
  const formerLongestMs = Math.max(longestRetentionMs(former), pending?.formerLongestMs ?? 0);
  // Rules that kept more in the meantime may have kept samples that the settled ones remove.
  if (isSame(next, settled) && formerLongestMs <= longestRetentionMs(settled)) return undefined;
  return { atMs: nowMs, formerLongestMs, settled };
}
