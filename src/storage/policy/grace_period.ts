/** Tracks the last change of `retention` and `downsampling`, after which no stored bytes are removed for a while. */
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

const rulesOf = ({ retention = [], downsampling = [] }: HistoryRules): HistoryRules => ({
  retention,
  downsampling,
});
const isSame = (a: HistoryRules, b: HistoryRules): boolean =>
  JSON.stringify(rulesOf(a)) === JSON.stringify(rulesOf(b));

export function historyOf({ policy, historyChange }: ChangedPolicy): HistoryInForce {
  const graceEndMs =
    historyChange === undefined
      ? 0
      : (historyChange.endedMs ?? historyChange.atMs + (policy.gracePeriodMs ?? gracePeriodMsDefault));
  return { ...rulesOf(policy), graceEndMs, formerLongestMs: historyChange?.formerLongestMs ?? 0 };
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
