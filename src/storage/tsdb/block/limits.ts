/** Sizes and bounds of blocks, in one place because they depend on each other. */
import { assert } from '../../../lib/base/index.ts';

/** The time range of a flushed block. Blocks begin at multiples of it. */
export const blockRangeMs = 7_200_000;
/**
 * The range into which compaction first merges flushed blocks, and the unit of anti-entropy, transfers and
 * downsampling.
 */
export const compactedBlockRangeMs = 86_400_000;
/** A compacted block lies within one aligned range of one of these lengths. Each divides the next. */
export const compactedLengthsMs: readonly number[] = [1, 3, 9, 27].map(
  (days) => days * compactedBlockRangeMs,
);
export const longestBlockMs: number = Math.max(...compactedLengthsMs);
/**
 * Limits on the combined source blocks of a block longer than a day. They bound compaction's memory and spare
 * disk.
 */
export const longBlockMax: Readonly<Record<'blocks' | 'bytes' | 'series' | 'samplesPerSeries', number>> = {
  blocks: 48,
  bytes: 128 * 2 ** 20,
  series: 300_000,
  samplesPerSeries: 2 ** 18,
};
/** A block longer than a day is rewritten only to add or remove this share of its samples, or for this many small changes. */
export const longBlockChangeMin = { share: 0.125, changes: 20 } as const;
/** The epoch of imported and restored samples: below that of every owner, so they never replace another sample. */
export const importedEpoch = 0;
/**
 * Once a day has this many blocks, receiving one starts compaction early, because compaction holds a few
 * pages of each in memory.
 */
export const blocksOfDayMax = 32;
/** A page is closed when its chunks have this size before compression. */
export const pageBytesTarget: number = 64 * 1024;
/** Pages or index chunks per batch of reads. Decoding a batch counts against one time slice. */
export const readsAtOnceMax = 8;
/** Blocks of one shard that a query reads at the same time. */
export const blocksAtOnceMax = 16;
/** A longer series is cut into chunks of this many samples, so that a page can't grow without bound. */
export const blockSamplesMax = 8192;
/** The maximum size of an index chunk, excluding its header. */
export const chunkBytesMax: number = 64 * 1024;
/** An index up to this size, that of a few hundred series, is read whole: one read instead of five in a row. */
export const smallIndexBytesMax: number = 16 * 1024;
/** A shard's list of label names or values is cached only if it is shorter. */
export const keptTextsMax: number = 1 << 14;
/** No step of a flush or compaction blocks the thread longer. */
const sliceMs = 20;
/** When work pauses: early enough that a last page or chunk still fits the slice. */
export const sliceBudgetMs = 10;
/** Deletions that wait for compaction; more are refused. */
export const tombstonesMax = 1024;
/** Matchers of one deletion. */
export const tombstoneMatchersMax = 64;

/** Whether the block is longer than a day. */
export const isLong = ({ lengthMs }: { readonly lengthMs: number }): boolean =>
  lengthMs > compactedBlockRangeMs;

/** The longest blocks that suit data which is removed at this age: a tenth of it, and at least a day. */
export function lengthForAge(ageMs: number): number {
  return compactedLengthsMs.findLast((lengthMs) => lengthMs * 10 <= ageMs) ?? compactedBlockRangeMs;
}

assert(compactedBlockRangeMs % blockRangeMs === 0, 'joined blocks hold whole blocks');
assert(sliceBudgetMs < sliceMs, 'work pauses before the slice is over');
