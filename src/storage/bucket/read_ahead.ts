/** An aggregation or a series lookup over history reads one shard after another. With a cold cache, the next shards are fetched meanwhile. */
import type { DeletedRange as Selection } from '../tsdb/index.ts';
import type { BucketParts } from './parts.ts';
import type { RangeCache } from './range_cache.ts';

/** Their ranges fit the part of the cache that is in memory. */
const blocksAhead = 48;
const selectionsMax = 32;

interface Position {
  shard: number;
  /** The last shard that was fetched. */
  through: number;
  /** Fetched, and not read yet. */
  ahead: { readonly shard: number; readonly blocks: number }[];
  /** The cache's count when the read began. */
  readonly misses: number;
}

/** Returns the function to call before each selection from a shard's blocks in the bucket. */
export function readingAhead(
  { view, hosted }: BucketParts,
  cache: RangeCache,
): (shard: number, selection: Selection) => void {
  const recent = new Map<string, Position>();
  return (shard, selection) => {
    const key = `${selection.matchers} ${selection.fromMs}`;
    const last = recent.get(key);
    if (last === undefined || shard < last.shard) {
      if (recent.size >= selectionsMax) recent.clear();
      recent.set(key, { shard, through: shard, ahead: [], misses: cache.misses });
      return;
    }
    const isCold = shard > last.shard && cache.misses > last.misses;
    last.shard = shard;
    if (!isCold) return;
    last.ahead = last.ahead.filter((one) => one.shard > shard);
    let left = last.ahead.reduce((rest, { blocks }) => rest - blocks, blocksAhead);
    const next = hosted.hosted.filter((one) => one > Math.max(shard, last.through) && view.owns(one));
    for (const one of next.sort((a, b) => a - b)) {
      if (left <= 0) return;
      const blocks = hosted.store(one)?.bucket.list.readAhead(selection) ?? 0;
      last.ahead.push({ shard: one, blocks });
      last.through = one;
      left -= blocks;
    }
  };
}
