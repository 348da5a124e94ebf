/** Where in time a shard has samples, told without reading any. */

import { compareBlocks } from '../block/block_header.ts';
import type { BlockSet } from '../block/block_set.ts';
import { compactedBlockRangeMs } from '../block/limits.ts';
import type { HeadStore } from '../memory/head_store.ts';

/** A block, or a part of the head. */
export interface Extent {
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  /** Identifies the samples, on any replica. Undefined for the head and for a block with a pending deletion. */
  readonly content: string | undefined;
}

export function extentsOf(shard: number, head: HeadStore, blocks: BlockSet): Extent[] {
  const stored = blocks
    .blocks()
    .toSorted(compareBlocks)
    .map((header) => {
      const { minTimeMs, maxTimeMs, epoch, samples, pageBytes, checksum } = header;
      const isKnown = checksum !== 0 && !blocks.hasDeletions(header);
      const content = [minTimeMs, maxTimeMs, epoch, samples, pageBytes, checksum].join('/');
      return { minTimeMs, maxTimeMs, content: isKnown ? content : undefined };
    });
  const inOrder = { minTimeMs: head.minTimeMs(shard), maxTimeMs: head.maxTimeMs(shard) };
  const inMemory = [inOrder, head.timesBelowFloor(shard)].flatMap(({ minTimeMs, maxTimeMs }) =>
    headExtents(shard, head, minTimeMs, maxTimeMs),
  );
  return [...stored, ...inMemory];
}

/** Leaves out long gaps: after a wrong clock, the head can span years. */
function headExtents(shard: number, head: HeadStore, minTimeMs: number, maxTimeMs: number): Extent[] {
  if (minTimeMs > maxTimeMs) return [];
  if (maxTimeMs - minTimeMs <= compactedBlockRangeMs) return [{ minTimeMs, maxTimeMs, content: undefined }];
  const middleMs = Math.floor((minTimeMs + maxTimeMs) / 2);
  const within = (fromMs: number, toMs: number): Extent[] =>
    head.labelSets(shard, [], fromMs, toMs).length === 0 ? [] : headExtents(shard, head, fromMs, toMs);
  return [...within(minTimeMs, middleMs), ...within(middleMs + 1, maxTimeMs)];
}
