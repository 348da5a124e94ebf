/**
 * Chooses the samples of one series of Prometheus that the cluster imports. While both scrape a target or evaluate a rule,
 * each has its own timestamps, and storing both would double the result of `count_over_time` or `sum_over_time`.
 */
import { isStaleAt, lowerBound, type SeriesColumns } from '../../../lib/model/index.ts';
import type { Range } from '../machine/state.ts';

/** Stored samples that are further than this from the imported range are not read. */
export const neighbourMsMax = 300_000;
/** A sample that is closer than this share of the interval to a stored one doubles it. No gap then exceeds two intervals. */
const nearShare = 0.75;
/** For this many intervals after the cluster's newest sample, its next one may still be on its way. */
const awaitedIntervals = 3;
/** `nearShare`, and one interval for the scrape itself, which is the longest possible `scrape_timeout`. */
const heldIntervals = nearShare + 1;
/** A node that has just started is busy, so it may store its first scrape this long after the response. */
const storingMs = 10_000;
const intervalDefaultMs = 60_000;

/** The timestamps at which a rule group stores its results. */
export interface RuleSchedule {
  readonly intervalMs: number;
  readonly phaseMs: number;
}

export interface SeamRules {
  /** The range that was requested from Prometheus. */
  readonly range: Range;
  readonly nowMs: number;
  /** Prometheus scrapes the series' job. */
  readonly isScraped: boolean;
  /** The cluster's first scrape may be about to come. The newest samples, which it could double, are left to a later read. */
  readonly awaitsScrapes?: boolean;
  /** Senders may write to the cluster from this time on. Each of their samples goes to one system, so it doubles none. */
  readonly pushedFromMs: number;
  /** The schedules of the rules that store this metric, and the time from which only the cluster's results count. */
  readonly schedules: readonly RuleSchedule[];
  readonly ownRulesFromMs: number;
  /**
   * For a directory: the times for which a server has already given its scrapes, and its rule results. Those of the other
   * server of a pair differ, so an alert would be both pending and firing.
   */
  readonly covered?: { readonly scrapes: Range; readonly results: Range } | undefined;
}

export interface Choice {
  /** The positions of the samples to import. */
  readonly picks: number[];
  /** Some samples were left out because they would double the cluster's own. */
  readonly hasDoubles: boolean;
}

const has = (times: ArrayLike<number>, timeMs: number): boolean =>
  times[lowerBound(times as Float64Array, 0, times.length, timeMs)] === timeMs;

const isWithin = (timeMs: number, range: Range | undefined): boolean =>
  range !== undefined && timeMs >= range.minMs && timeMs <= range.maxMs;

const isProduced = ({ isScraped, schedules }: SeamRules): boolean => isScraped || schedules.length > 0;

/** Its timestamp tells a rule's result from a pushed sample of the same metric. */
const isResult = (timeMs: number, { schedules }: SeamRules): boolean =>
  schedules.some(({ intervalMs, phaseMs }) => (timeMs - phaseMs) % intervalMs === 0);

const isCovered = (timeMs: number, rules: SeamRules): boolean =>
  (rules.isScraped && isWithin(timeMs, rules.covered?.scrapes)) ||
  (isWithin(timeMs, rules.covered?.results) && isResult(timeMs, rules));

/** The lower quartile of the distances, which neither a missed scrape nor a staleness marker changes. */
function intervalOf(times: Float64Array): number | undefined {
  const distances = times.subarray(1).map((timeMs, i) => timeMs - (times[i] as number));
  return distances.sort()[distances.length >> 2];
}

/** `stored` has the cluster's timestamps of the series, in the range and up to `neighbourMsMax` around it. */
export function choose(series: SeriesColumns, stored: Float64Array, rules: SeamRules): Choice {
  const { timestamps } = series;
  const own = stored.filter((timeMs) => !has(timestamps, timeMs));
  const isDouble = isShared(own, rules) ? doubleTest(timestamps, own, rules) : () => false;
  const isLate = lateResultTest(series, rules);
  const isHeld = rules.awaitsScrapes === true && rules.isScraped && rules.schedules.length === 0;
  const intervalMs = isHeld ? (intervalOf(timestamps) ?? intervalDefaultMs) : 0;
  const heldFromMs = isHeld
    ? rules.nowMs - Math.min(heldIntervals * intervalMs + storingMs, neighbourMsMax / 2)
    : Infinity;
  const picks: number[] = [];
  let hasDoubles = false;
  for (const [i, timeMs] of timestamps.entries()) {
    if (has(stored, timeMs) || isCovered(timeMs, rules)) continue;
    if (isDouble(timeMs)) hasDoubles = true;
    else if (!isLate(i) && timeMs < heldFromMs) picks.push(i);
  }
  return { picks, hasDoubles };
}

/**
 * Whether both systems produce the series. A stored sample outside the range may have been imported, and proves
 * nothing. It counts only beside a range that is too short to be sure of containing one.
 */
function isShared(own: Float64Array, rules: SeamRules): boolean {
  const { range, pushedFromMs } = rules;
  const isShort = range.maxMs - range.minMs < neighbourMsMax;
  return own.some(
    (timeMs) => (isShort || isWithin(timeMs, range)) && (isProduced(rules) || timeMs < pushedFromMs),
  );
}

function doubleTest(given: Float64Array, own: Float64Array, rules: SeamRules): (timeMs: number) => boolean {
  const { range, nowMs, pushedFromMs } = rules;
  const intervalMs = Math.min(neighbourMsMax, intervalOf(given) ?? intervalOf(own) ?? intervalDefaultMs);
  const rivals = isProduced(rules) ? own : own.filter((timeMs) => timeMs < pushedFromMs);
  const newestMs = rivals.at(-1) as number;
  const isAwaited = newestMs >= range.minMs && nowMs - newestMs < awaitedIntervals * intervalMs;
  return (timeMs) => {
    const at = lowerBound(rivals, 0, rivals.length, timeMs);
    if (at === rivals.length && isAwaited) return true;
    const distanceMs = Math.min(timeMs - (rivals[at - 1] ?? -Infinity), (rivals[at] ?? Infinity) - timeMs);
    return distanceMs < nearShare * intervalMs;
  };
}

/**
 * Tests for the results that Prometheus computes after the cluster has begun to.
 * The first staleness marker still counts, since it may end a series that only Prometheus wrote.
 */
function lateResultTest(series: SeriesColumns, rules: SeamRules): (at: number) => boolean {
  const { ownRulesFromMs } = rules;
  let hasEnded = false;
  return (at) => {
    const timeMs = series.timestamps[at] as number;
    if (timeMs < ownRulesFromMs || !isResult(timeMs, rules)) return false;
    if (hasEnded || timeMs > ownRulesFromMs + neighbourMsMax || !isStaleAt(series, at)) return true;
    hasEnded = true;
    return false;
  };
}
