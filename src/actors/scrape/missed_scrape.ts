/**
 * When a target moves, its last scheduled scrape may have fallen between the two owners. The new owner looks for that
 * scrape in its replica of the shard, and makes up for it if it is not there.
 */

import { lateShareMax, nextScrapeMs, type Target } from '../../collect/scrape/index.ts';
import { type Clock, delay } from '../../lib/base/index.ts';
import { Matcher, metricNameLabel } from '../../lib/model/index.ts';
import type { ShardStore } from '../../storage/tsdb/index.ts';

export interface MovedTarget {
  readonly target: Pick<Target, 'publicLabels' | 'intervalMs'>;
  readonly offsetMs: number;
  /** A former owner that is up may still be scraping. */
  readonly isFormerOwnerUp: boolean;
  readonly store: () => Pick<ShardStore, 'select'> | undefined;
}

interface StoredScrape {
  readonly timestampMs: number;
  readonly durationMs: number;
}

/** Time for the former owner's scrape to arrive, beyond twice the target's last scrape duration. */
const arrivalMs = 1_000;
/** All targets of a crashed node are overdue at once; their scrapes are spread over this time at most. */
const spreadMs = 500;
const historyIntervals = 10;

/** Resolves with whether the target needs an extra scrape now. Call it when the target has moved to this node. */
export async function isScrapeMissed(moved: MovedTarget, clock: Clock): Promise<boolean> {
  const { target, offsetMs, isFormerOwnerUp } = moved;
  const { intervalMs } = target;
  const nearMs = intervalMs * lateShareMax;
  const dueMs = nextScrapeMs(clock.nowMs(), intervalMs, offsetMs) - intervalMs;
  const isDue = (last: StoredScrape | undefined): boolean => (last?.timestampMs ?? 0) < dueMs - nearMs;
  const read = (): Promise<StoredScrape | undefined> =>
    lastScrape(moved, dueMs - historyIntervals * intervalMs, dueMs + intervalMs);
  const last = await read();
  // Without earlier samples, as with a replication factor of 1, this replica cannot tell.
  if (!isDue(last) || (last === undefined && isFormerOwnerUp)) return false;
  const waitMs = isFormerOwnerUp
    ? dueMs + Math.min(intervalMs / 2, arrivalMs + 2 * (last?.durationMs ?? 0)) - clock.nowMs()
    : (offsetMs / intervalMs) * Math.min(spreadMs, nearMs);
  if (waitMs > 0) await delay(clock, waitMs);
  return isDue(await read()) && clock.nowMs() < dueMs + intervalMs - nearMs;
}

/** The target's newest scrape in the range, as far as this replica has it. */
async function lastScrape(
  { target, store }: Pick<MovedTarget, 'target' | 'store'>,
  fromMs: number,
  toMs: number,
): Promise<StoredScrape | undefined> {
  const labels = { ...target.publicLabels.toRecord(), [metricNameLabel]: 'scrape_duration_seconds' };
  const matchers = Object.entries(labels).map(([name, value]) => Matcher.create('=', name, value));
  const found = await store()?.select(matchers, fromMs, toMs);
  // Another target may have all of these labels and more.
  const series = found?.find((one) => Object.keys(one.labels.toRecord()).length === matchers.length);
  const at = series?.timestamps.findLastIndex((timeMs) => timeMs <= toMs) ?? -1;
  if (series === undefined || at < 0) return undefined;
  // A staleness marker is NaN.
  const durationMs = (series.values[at] || 0) * 1000;
  return { timestampMs: series.timestamps[at] as number, durationMs };
}
