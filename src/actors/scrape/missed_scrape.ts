/**
 * When a target moves, its last scheduled scrape may have fallen between the two owners. The new owner looks for that
 * scrape in its replica of the shard, and makes up for it if it is not there.
 */

import { nextScrapeMs, type Target } from '../../collect/scrape/index.ts';
import { type Clock, delay } from '../../lib/base/index.ts';
import { Matcher, metricNameLabel } from '../../lib/model/index.ts';
import type { ShardStore } from '../../storage/tsdb/index.ts';

export interface Takeover {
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
/** A scrape that is closer than this share of the interval to a scheduled one stands for it. */
const nearShare = 0.1;

/** Resolves when the target should be scraped out of turn, or with false. To be called at the takeover. */
export async function isScrapeMissed(takeover: Takeover, clock: Clock): Promise<boolean> {
  const { target, offsetMs, isFormerOwnerUp } = takeover;
  const { intervalMs } = target;
  const nearMs = intervalMs * nearShare;
  const dueMs = nextScrapeMs(clock.nowMs(), intervalMs, offsetMs) - intervalMs;
  const isDue = (last: StoredScrape | undefined): boolean => (last?.timestampMs ?? 0) < dueMs - nearMs;
  const last = await lastScrape(takeover, dueMs);
  // Without earlier samples, as with a replication factor of 1, this replica cannot tell.
  if (!isDue(last) || (last === undefined && isFormerOwnerUp)) return false;
  const waitMs = isFormerOwnerUp
    ? dueMs + Math.min(intervalMs / 2, arrivalMs + 2 * (last?.durationMs ?? 0)) - clock.nowMs()
    : (offsetMs / intervalMs) * Math.min(spreadMs, nearMs);
  if (waitMs > 0) await delay(clock, waitMs);
  return isDue(await lastScrape(takeover, dueMs)) && clock.nowMs() < dueMs + intervalMs - nearMs;
}

async function lastScrape({ target, store }: Takeover, dueMs: number): Promise<StoredScrape | undefined> {
  const labels = { ...target.publicLabels.toRecord(), [metricNameLabel]: 'scrape_duration_seconds' };
  const matchers = Object.entries(labels).map(([name, value]) => Matcher.create('=', name, value));
  const { intervalMs } = target;
  const found = await store()?.select(matchers, dueMs - historyIntervals * intervalMs, dueMs + intervalMs);
  // Another target may have all of these labels and more.
  const series = found?.find((one) => Object.keys(one.labels.toRecord()).length === matchers.length);
  const timestampMs = series?.timestamps.at(-1);
  // A staleness marker is NaN.
  return timestampMs === undefined
    ? undefined
    : { timestampMs, durationMs: (series?.values.at(-1) || 0) * 1000 };
}
