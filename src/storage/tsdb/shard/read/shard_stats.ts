/** The figures of a shard's head and blocks as one. */

import type { ShardStats } from '../shard_store.ts';
import type { ShardParts } from './shard_queries.ts';

export function statsOfShard(shard: number, { head, blocks }: ShardParts, walBytes: number): ShardStats {
  const { series, samples } = head.stats(shard);
  const outOfOrder = head.timesBelowFloor(shard);
  const flushed = blocks.stats();
  const headMinTimeMs = Math.min(head.minTimeBoundMs(shard), outOfOrder.minTimeMs);
  return {
    series,
    samples: samples + flushed.samples,
    minTimeMs: Math.min(headMinTimeMs, flushed.minTimeMs, blocks.bucket.minTimeMs),
    headMinTimeMs,
    maxTimeMs: Math.max(head.maxTimeMs(shard), outOfOrder.maxTimeMs, flushed.maxTimeMs),
    walBytes,
    blocks: flushed.blocks,
    blocksBytes: flushed.bytes,
  };
}
