/** Adds up the stored digests of a shard's blocks and head, and finds the times for which that is not exact. */
import { compactedBlockRangeMs, longestBlockMs } from '../../block/limits.ts';
import { addDigests, type Digest, type Digests, digestSliceMs, emptyDigest, sliceAt } from '../../digest.ts';
import type { TimeRange } from '../../integrity/incident.ts';

interface Stored extends TimeRange {
  readonly digest: Digest;
  readonly isExact: boolean;
}

/** The part of `range` that lies in the slices from `first` to `last`. */
export function rangeOfSlices(first: number, last: number, range: TimeRange): TimeRange {
  return {
    fromMs: Math.max(range.fromMs, first * digestSliceMs),
    toMs: Math.min(range.toMs, (last + 1) * digestSliceMs - 1),
  };
}

export class SliceSources {
  /** By the first slice of each unit. */
  readonly digests: Digests = new Map();
  readonly #range: TimeRange;
  readonly #unitMs: number;
  readonly #stored: Stored[] = [];

  constructor(range: TimeRange, unitMs: number) {
    this.#range = range;
    this.#unitMs = unitMs;
  }

  /** The digests of one block or of the head, each of `lengthMs`. */
  add(digests: Digests, lengthMs: number, isExact: (slice: TimeRange) => boolean): void {
    for (const [slice, digest] of digests) {
      const time = { fromMs: slice * digestSliceMs, toMs: slice * digestSliceMs + lengthMs - 1 };
      if (time.toMs < this.#range.fromMs || time.fromMs > this.#range.toMs) continue;
      this.#stored.push({ ...time, digest, isExact: lengthMs <= this.#unitMs && isExact(time) });
    }
  }

  /**
   * Fills `digests` with the exact ones, and returns the ranges whose samples have to be added.
   * Before `wholeDaysBeforeMs`, the samples of a day depend on each other.
   */
  inexactRanges(wholeDaysBeforeMs: number): TimeRange[] {
    const ranges: TimeRange[] = [];
    const byTime = this.#stored.sort((a, b) => a.fromMs - b.fromMs || b.toMs - a.toMs);
    for (const [dayMs, ofDay] of Map.groupBy(
      byTime,
      ({ fromMs }) => fromMs - (fromMs % compactedBlockRangeMs),
    )) {
      let [fromMs, toMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
      for (const [i, one] of ofDay.entries()) {
        if (one.isExact && one.toMs < (ofDay[i + 1]?.fromMs ?? Number.POSITIVE_INFINITY)) continue;
        [fromMs, toMs] = [Math.min(fromMs, one.fromMs), Math.max(toMs, one.toMs)];
      }
      if (fromMs <= toMs && dayMs < wholeDaysBeforeMs)
        [fromMs, toMs] = [dayMs, dayMs + compactedBlockRangeMs - 1];
      // The days of a long block are decoded in one pass.
      const continues = ranges.at(-1)?.toMs === fromMs - 1 && fromMs % longestBlockMs !== 0;
      const firstMs = (continues ? ranges.pop()?.fromMs : undefined) ?? fromMs;
      if (fromMs <= toMs) ranges.push(rangeOfSlices(sliceAt(firstMs), sliceAt(toMs), this.#range));
      for (const one of ofDay) {
        if (one.fromMs >= fromMs && one.toMs <= toMs) continue;
        const key = sliceAt(one.fromMs - (one.fromMs % this.#unitMs));
        this.digests.set(key, addDigests(this.digests.get(key) ?? emptyDigest, one.digest));
      }
    }
    return ranges;
  }
}
