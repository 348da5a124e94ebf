/**
 * When a target is scraped. Each target has a fixed offset inside its interval, derived from its labels, so that
 * a node's scrapes spread evenly and a target keeps its beat when it moves to another node; scrape times are
 * absolute multiples of the interval plus the offset, so timestamps are exactly an interval apart.
 */

/** A scrape that is late by this share of the interval still counts as the scheduled one. */
export const lateShareMax = 0.1;
/** A timer can fire this early by the wall clock. */
const earlyMsMax = 2;

/**
 * Offsets are multiples of this, or of a tenth of a short interval. Scrapes that coincide share a turn of the event
 * loop, a WAL write and warm CPU caches. A longer step would save little more, and make scrapes wait for each other.
 */
const beatMs = 100;
const beatsMin = 10;

/**
 * Where in its interval a target is scraped: 0 <= offset < intervalMs. `labelsHash` is that of the target's
 * labels, `seed` one number per cluster, so that two clusters that scrape the same targets don't do it together.
 */
export function targetOffsetMs(labelsHash: bigint, intervalMs: number, seed: bigint): number {
  const offsetMs = Number(
    BigInt.asUintN(64, labelsHash ^ seed) % BigInt(Math.max(1, Math.floor(intervalMs))),
  );
  const stepMs = Math.max(1, Math.min(beatMs, Math.floor(intervalMs / beatsMin)));
  return offsetMs - (offsetMs % stepMs);
}

/** The first scheduled time after `nowMs`. */
export function nextScrapeMs(nowMs: number, intervalMs: number, offsetMs: number): number {
  return (Math.floor((nowMs - offsetMs) / intervalMs) + 1) * intervalMs + offsetMs;
}

/**
 * The timestamp of a scrape that starts at `nowMs`: the last scheduled time if that is near, and otherwise the true time.
 * Two nodes can make the same scrape, during a move or a partition. With timestamps a few milliseconds apart, both samples
 * would be stored, and a counter that the target read in the other order would seem to be reset.
 * The result never falls as `nowMs` grows, so it keeps the order of any two scrapes.
 */
export function scrapeTimestampMs(
  nowMs: number,
  intervalMs: number,
  offsetMs: number,
  toleranceMs: number = Number.POSITIVE_INFINITY,
): number {
  const lateMsMax = Math.min(toleranceMs, intervalMs * lateShareMax);
  const scheduledMs =
    nextScrapeMs(nowMs + Math.min(lateMsMax, earlyMsMax), intervalMs, offsetMs) - intervalMs;
  return nowMs - scheduledMs <= lateMsMax ? scheduledMs : Math.round(nowMs);
}
