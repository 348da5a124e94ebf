/** When the next local block becomes old enough for the bucket. An import can make one block of many weeks, which moves as a whole. */
import type { BucketPointer } from '../../cluster/index.ts';
import { blockRangeMs, compactedBlockRangeMs as dayMs, type ShardReader } from '../tsdb/index.ts';

/** Infinity if no samples are waiting for their time. Reads neither the disk nor the bucket. */
export function nextDueMs(
  store: ShardReader,
  pointer: BucketPointer,
  afterMs: number,
  nowMs: number,
): number {
  let nextMs = Infinity;
  for (const { lastMs } of store.extents()) {
    const dueMs = (Math.floor(lastMs / dayMs) + 1) * dayMs + Math.max(afterMs, blockRangeMs);
    if (dueMs > nowMs && (pointer.blocks === 0 || lastMs > pointer.toMs)) nextMs = Math.min(nextMs, dueMs);
  }
  return nextMs;
}
