/** An aggregation over history reads one shard after another. With a cold cache, the next shards are fetched meanwhile. */
import type { DeletedRange as Selection } from '../tsdb/index.ts';
import type { BucketParts } from './parts.ts';
import type { RangeCache } from './range_cache.ts';

const shardsAhead = 4;
const selectionsMax = 32;

/** Returns the function to call before each selection from a shard's blocks in the bucket. */
export function readingAhead(
  { view, hosted }: BucketParts,
  cache: RangeCache,
): (shard: number, selection: Selection) => void {
  const recent = new Map<string, { shard: number; through: number; readonly misses: number }>();
  return (shard, selection) => {
    const key = `${selection.matchers} ${selection.fromMs}`;
    const last = recent.get(key);
    if (last === undefined || shard < last.shard) {
      if (recent.size >= selectionsMax) recent.clear();
      recent.set(key, { shard, through: shard, misses: cache.misses });
      return;
    }
    const isCold = shard > last.shard && cache.misses > last.misses;
    last.shard = shard;
    if (!isCold) return;
    const next = hosted.hosted
      .filter((one) => one > shard && view.owns(one))
      .sort((a, b) => a - b)
      .slice(0, shardsAhead);
    for (const one of next) if (one > last.through) hosted.store(one)?.bucket.list.readAhead(selection);
    last.through = Math.max(last.through, ...next);
  };
}
