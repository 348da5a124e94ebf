/**
 * Makes one series of those that the replicas of a Prometheus pair stored. The replicas scrape at different instants and
 * their clocks differ, so interleaving them doubles the samples and makes counters fall. The first replica is therefore
 * used wherever it has samples, and the others only fill its gaps.
 */

import { Samples } from '../../../formats/prometheus_files/index.ts';
import { isStaleNaN } from '../../../lib/model/index.ts';

/** A distance of more than this many intervals between two samples is a gap. */
const gapIntervals = 1.5;
/** Assumed if no replica has two samples. */
const usualIntervalMs = 60_000;
/** How much of a replica's counter may be left out so that it meets the other's without falling. */
const bridgeMs = 240_000;
/** A series is treated as a counter if it rises this many times for each time that it falls. */
const risesPerFall = 20;

/** One replica's samples, sorted by time. */
class Replica {
  readonly samples: Samples;
  /** The positions of the samples that are not staleness markers. */
  readonly live: number[] = [];
  readonly #values: Float64Array;

  constructor(samples: Samples) {
    this.samples = samples;
    this.#values = new Float64Array(samples.words.buffer, 0, samples.length);
    for (let at = 0; at < samples.length; at++) if (!isStaleNaN(this.#values, at)) this.live.push(at);
  }

  /** Returns the timestamp of the nth live sample, or an infinity beyond either end. */
  timeMs(n: number): number {
    const at = this.live[n];
    return at === undefined ? (n < 0 ? -Infinity : Infinity) : (this.samples.timestamps[at] as number);
  }

  /** What falls when the counter resets; NaN beyond either end. */
  level(n: number): number {
    const at = this.live[n];
    return at === undefined
      ? Number.NaN
      : (this.samples.histograms[at]?.count ?? (this.#values[at] as number));
  }

  fallsAt(n: number): boolean {
    return this.level(n) < this.level(n - 1);
  }

  /** Appends the samples after the nth live one and before the mth, staleness markers included. */
  copyBetween(n: number, m: number, beforeMs: number, into: Samples): void {
    const end = this.live[m] ?? this.samples.length;
    for (let at = (this.live[n] ?? -1) + 1; at < end; at++) {
      if ((this.samples.timestamps[at] as number) < beforeMs) into.addFrom(this.samples, at);
    }
  }

  copy(n: number, into: Samples): void {
    const at = this.live[n];
    if (at !== undefined) into.addFrom(this.samples, at);
  }
}

/** `replicas` are in the order of preference, and each is sorted by time. */
export function mergeReplicas(replicas: readonly Samples[]): Samples {
  return replicas.reduce((merged, next) => fill(new Replica(merged), new Replica(next)));
}

function fill(first: Replica, other: Replica): Samples {
  const merged = new Samples();
  const intervalMs = intervalOf(first) ?? intervalOf(other) ?? usualIntervalMs;
  const isCounter = mostlyRises([first, other]);
  let to = 0;
  // The gap before the nth live sample, or after the last.
  for (let n = 0; n <= first.live.length; n++) {
    const [afterMs, beforeMs] = [first.timeMs(n - 1), first.timeMs(n)];
    let from = to;
    if (beforeMs - afterMs > gapIntervals * intervalMs) {
      while (other.timeMs(from) < afterMs + intervalMs / 2) from++;
      for (to = from; other.timeMs(to) < beforeMs - intervalMs / 2;) to++;
    }
    const [start, end] = isCounter && from < to ? withoutFalls(first, n, other, from, to) : [from, to];
    if (start === end) first.copyBetween(n - 1, n, Infinity, merged);
    for (let m = start; m < end; m++) {
      other.copy(m, merged);
      other.copyBetween(m, m + 1, beforeMs - intervalMs / 2, merged);
    }
    first.copy(n, merged);
  }
  return merged;
}

/** Narrows the samples `from` to `to` of `other`, which fill the gap before the nth of `first`, to add no reset. */
function withoutFalls(first: Replica, n: number, other: Replica, from: number, to: number): [number, number] {
  const [before, after] = [first.level(n - 1), first.level(n)];
  // If the first replica rose across the gap, leaving all of the gap empty keeps the increase right.
  const limitMs = before <= after ? Infinity : bridgeMs;
  let start = from;
  while (start < to && other.level(start) < before && !other.fallsAt(start)) start++;
  if (start > from && other.timeMs(start - 1) - first.timeMs(n - 1) > limitMs) start = from;
  let end = to;
  while (end > start && other.level(end - 1) > after && !other.fallsAt(end)) end--;
  if (end < to && first.timeMs(n) - other.timeMs(end) > limitMs) end = to;
  return [start, end];
}

/** The median distance between samples. */
function intervalOf(replica: Replica): number | undefined {
  const count = Math.max(0, replica.live.length - 1);
  const distances = Float64Array.from({ length: count }, (_, n) => replica.timeMs(n + 1) - replica.timeMs(n));
  return distances.sort()[(count - 1) >> 1];
}

function mostlyRises(replicas: readonly Replica[]): boolean {
  let balance = 0;
  for (const replica of replicas) {
    for (let n = 1; n < replica.live.length; n++) {
      if (replica.level(n) > replica.level(n - 1)) balance++;
      else if (replica.fallsAt(n)) balance -= risesPerFall;
    }
  }
  return balance > 0;
}
