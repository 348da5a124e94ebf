/** Decides whether the operator is told of history that is older than the cluster's retention. */
import { type Expired, keptMsMax, shownTime } from '../../../bulk/migrate/index.ts';
import { formatDuration } from '../../../lib/model/index.ts';
import type { Skipped } from '../machine/state.ts';

/**
 * Undefined if a Prometheus with the cluster's retention would have that history too. `ranMs` is when Prometheus last ran.
 * The text stays in the status, so it must still be true after the operator has followed it.
 */
export function skippedHistory(
  expired: Expired | undefined,
  ranMs: number,
  unscrapedUntilMs: number | undefined,
): Skipped | undefined {
  if (expired === undefined || ranMs - expired.minMs <= keptMsMax(expired.retentionMs)) return undefined;
  const { minMs, maxMs, retentionMs, neededDays } = expired;
  // The end of the skipped period would be too early: more history expires until the retention is raised.
  const end =
    unscrapedUntilMs === undefined
      ? '--end set to a time before the cluster began to scrape'
      : `--end=${shownTime(unscrapedUntilMs)}`;
  const text =
    `The takeover skipped Prometheus' samples from about ${shownTime(minMs)} to ${shownTime(maxMs)}, because the cluster had a retention of ${formatDuration(retentionMs)}. ` +
    `Unless you have imported them since, set --storage.tsdb.retention.time=${neededDays}d or more on every node, and run "torchring import" with ${end}`;
  return { oldestMs: minMs, text };
}
