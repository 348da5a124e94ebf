/** Chooses the samples to import from a series that both systems may produce, each with its own timestamps. */
import { isStaleAt, lowerBound, type SeriesColumns } from '../../../lib/model/index.ts';
import { overlapMs, type Range } from '../machine/state.ts';

/** How Prometheus has scraped or recorded a series. */
export interface Origin {
  /** The other samples were pushed, and are all imported. */
  readonly isProduced: (timeMs: number) => boolean;
  /** Prometheus' samples end at the cluster's first one from `beganMs` on, and at `endMs` at the latest. */
  readonly beganMs: number;
  readonly endMs: number;
  /** The cluster may produce the series from `ownFromMs` on, and may have yet to store a sample from `heldFromMs` on. */
  readonly ownFromMs: number;
  readonly heldFromMs: number;
  readonly covered: Range | undefined;
  /** A read of all series that begins earlier decides on the samples before this time too, and sees more of their past. */
  readonly decidedUntilMs?: number | undefined;
}

/** The cluster's timestamps of a series, and those among them of staleness markers. */
export interface Stored {
  readonly times: number[];
  readonly markers: number[];
}

type Choice = { readonly picks: number[]; readonly marker: number | undefined };
const nextOf = (all: Float64Array, ms: number): number => all[lowerBound(all, 0, all.length, ms)] ?? Infinity;
export const has = (all: Float64Array, ms: number): boolean => nextOf(all, ms) === ms;
const isWithin = (ms: number, range?: Range): boolean => !!range && ms >= range.minMs && ms <= range.maxMs;

/**
 * Returns the positions of the samples to import, and the position among them of one that becomes a staleness marker.
 * The stored samples outside `range` may be the cluster's own or imported ones.
 */
export function choose(series: SeriesColumns, inCluster: Stored, origin: Origin, range: Range): Choice {
  const [{ timestamps: times }, stored] = [series, Float64Array.from(inCluster.times)];
  const own = stored.filter((ms) => isWithin(ms, range) && !has(times, ms));
  // A marker ends samples that the cluster has produced before the range.
  const hasEnded = range.minMs >= origin.beganMs && inCluster.markers.includes(own[0] ?? Number.NaN);
  const firstMs = hasEnded ? range.minMs : nextOf(own, origin.beganMs);
  // The cluster may have produced and ended the series before the range. Only a read that begins earlier can tell.
  const fromMs = range.minMs > origin.beganMs ? (origin.decidedUntilMs ?? 0) : 0;
  const heldFromMs = firstMs < Infinity ? Infinity : Math.max(origin.heldFromMs, origin.ownFromMs);
  const endMs = Math.min(firstMs, origin.endMs);
  // The cluster may have run before this takeover. Each of its samples then stands for Prometheus' next one.
  const followsOwn = (i: number): boolean => nextOf(own, times[i - 1] ?? 0) < (times[i] as number);
  // The cluster's sample before Prometheus' first may lie outside the range. A marker can follow a scrape at once.
  const second = times.findIndex((_, i) => i > 0 && !isStaleAt(series, i));
  const isShared =
    second > 0
      ? nextOf(own, times[0] as number) < (times[second] as number)
      : own.length > 0 || (times.length === 1 && range.maxMs - range.minMs < overlapMs);
  const isFirstDouble = isShared && nextOf(stored, 0) < range.minMs && range.minMs >= origin.ownFromMs;
  // Without a marker, a series that only Prometheus produces would linger for the lookback.
  const end = lowerBound(times, 0, times.length, endMs);
  const lingers = end > 0 && nextOf(stored, endMs) === Infinity && !isStaleAt(series, end - 1);
  const isOver = (i: number) => isStaleAt(series, i) || (i > end && (times[end] as number) < heldFromMs);
  const picks: number[] = [];
  let marker: number | undefined;
  for (const [i, ms] of times.entries()) {
    const isPushed =
      !origin.isProduced(ms) && !(isStaleAt(series, i) && origin.isProduced(times[i - 1] ?? 0));
    if (has(stored, ms) || (!isPushed && (ms < fromMs || isWithin(ms, origin.covered)))) continue;
    const isDouble = followsOwn(i) || (isFirstDouble && (second < 0 || i < second));
    if (isPushed || (ms < Math.min(endMs, heldFromMs) && !isDouble)) picks.push(i);
    else if (i === end && lingers && times.some((_, j) => j >= end && isOver(j))) marker = picks.push(i) - 1;
  }
  return { picks, marker };
}
