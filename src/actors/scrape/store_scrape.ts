/**
 * Stores a completed scrape, also when its shard moves meanwhile. By the time such a scrape reaches the new owner, that
 * node may have newer samples of the target, and would refuse these as out of order.
 */
import { type Clock, delay } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import type { IngestOutcome, Router } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';

export interface ScrapeSink {
  readonly router: Pick<Router, 'ingest'>;
  readonly clock: Clock;
  readonly intervalMs: number;
  /** The epoch under which this node stored samples when it began to scrape the target. */
  readonly epoch: number;
  /** Whether the target has moved to another node. */
  readonly hasMoved: () => boolean;
  readonly isStopping: () => boolean;
  /** The time of the newest scrape that was passed to the router. */
  newestMs?: number;
  /** Since when the target's new series have been waiting for a series limit to be divided, on the monotonic clock. */
  deferredSinceMs?: number | undefined;
}

/** Nobody sends a scrape again, so it must outlast the 30 s in which the others take over the shards of a sick node. */
const ownerDeadlineMs = 45_000;
/**
 * The retry time can be long, because a target that has moved is no longer scraped here, so scrapes do not
 * pile up.
 */
const movedRetryMs = 120_000;
/**
 * Dividing a series limit takes a few seconds, unless there is no leader. This time is for all scrapes of a target together,
 * so that they do not pile up then.
 */
const deferredRetryMs = 20_000;
const retryPauseMs = 1_000;

export async function storeScrape(
  batch: WriteBatch,
  sink: ScrapeSink,
  lastDeletion: number,
): Promise<IngestOutcome> {
  const { router, clock, intervalMs, epoch, hasMoved, isStopping } = sink;
  const startMs = clock.monotonicMs();
  const elapsedMs = (): number => clock.monotonicMs() - startMs;
  const scrapeMs = batch.timestamps.at(-1) ?? 0;
  // After the clock is set back, earlier scrapes do not count as newer.
  sink.newestMs = (sink.newestMs ?? 0) > clock.nowMs() ? scrapeMs : Math.max(sink.newestMs ?? 0, scrapeMs);
  let outcome = await router.ingest(batch, { kind: 'scrape', lastDeletion, deadlineMs: ownerDeadlineMs });
  let { isHeld } = outcome;
  // A later scrape by this node may have arrived first: during a retry, or while this batch waited for an earlier one.
  const ageMs = (): number => Math.max(elapsedMs(), clock.nowMs() - scrapeMs);
  // After a stall, the next scrape may follow at once.
  const isDelayed = (): boolean => ageMs() >= intervalMs / 2 || (sink.newestMs ?? 0) > scrapeMs;
  const wasOvertaken = (): boolean => isRefusedAsOld(batch, outcome) && (hasMoved() || isDelayed());
  sink.deferredSinceMs = outcome.isDeferred ? (sink.deferredSinceMs ?? clock.monotonicMs()) : undefined;
  const deferredUntilMs = (sink.deferredSinceMs ?? 0) + deferredRetryMs;
  const mayWait = (): boolean =>
    (hasMoved() && elapsedMs() < movedRetryMs) ||
    (outcome.isDeferred === true && clock.monotonicMs() < deferredUntilMs);
  const isPending = (): boolean => outcome.unavailable > 0 && !isStopping() && mayWait();
  for (let isFirst = true; (isFirst && wasOvertaken()) || isPending(); isFirst = false) {
    if (outcome.unavailable > 0) await delay(clock, retryPauseMs);
    outcome = await router.ingest(batch, { kind: 'lateScrape', epoch, lastDeletion });
    isHeld ??= outcome.isHeld;
  }
  return isHeld === undefined ? outcome : { ...outcome, isHeld };
}

/**
 * Whether the store refused samples of the scrape's own timestamp as too old. The batch ends with the report
 * series, which have that timestamp. Samples with another one were exposed with it, and may really be old.
 */
function isRefusedAsOld(
  { timestamps }: WriteBatch,
  { outOfOrder, tooOld, verdicts }: IngestOutcome,
): boolean {
  if (outOfOrder + tooOld === 0) return false;
  const scrapeMs = timestamps.at(-1);
  // A spread target has series in several shards, and perhaps only some shards refused the scrape.
  const isOld = (verdict: number, i: number): boolean =>
    timestamps[i] === scrapeMs && (verdict === SampleVerdict.outOfOrder || verdict === SampleVerdict.tooOld);
  return verdicts?.some(isOld) ?? true;
}
