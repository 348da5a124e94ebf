/**
 * Which key ranges are compacted together. Whatever its range, a compaction first writes out what is in memory, and since that is of all
 * shards it rewrites the whole of LevelDB's first level: to take along what lies between two ranges is often less.
 */
import type { KeyRange, StoreEngine } from '../engine.ts';

/** About what the first level holds. */
const gapBytesMax = 8 << 20;
/** A store that closes waits for the compaction under way. */
const joinedBytesMax = 64 << 20;

/** Ranges that cover the given ones, which ascend and don't overlap. Rejects as the engine does. */
export async function* joinedRanges(
  ranges: readonly KeyRange[],
  engine: Pick<StoreEngine, 'approximateSize' | 'capabilities'>,
): AsyncGenerator<KeyRange> {
  let [joined] = ranges;
  if (joined === undefined) return;
  for (const { from, to } of ranges.slice(1)) {
    const isNear: boolean =
      engine.capabilities.sizeFromIndex &&
      (await engine.approximateSize({ from: joined.to, to: from })) <= gapBytesMax &&
      (await engine.approximateSize({ from: joined.from, to })) <= joinedBytesMax;
    if (!isNear) yield joined;
    joined = { from: isNear ? joined.from : from, to };
  }
  yield joined;
}
