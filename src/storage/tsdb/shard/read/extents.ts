/** Where in time a shard has samples, told without reading any. */

import type { BlockSet } from '../../block/block_set.ts';
import { type BlockHeader, compareBlocks } from '../../block/format/block_header.ts';
import { coversSequence, type Tombstone } from '../../block/format/tombstone.ts';
import { compactedBlockRangeMs } from '../../block/limits.ts';
import type { HeadStore } from '../../memory/head_store.ts';

/** A day of a block, or a part of the head. */
export interface Extent {
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  /** The newest sample of the whole block; for the head, `maxTimeMs`. */
  readonly lastMs: number;
  /** Identifies the visible samples. Undefined for the head. */
  readonly content: string | undefined;
}

export function extentsOf(shard: number, head: HeadStore, blocks: BlockSet): Extent[] {
  const hiding = blocks.hiding(Number.NEGATIVE_INFINITY);
  const stored = blocks
    .allHeaders()
    .toSorted(compareBlocks)
    .flatMap((header) => blockExtents(header, hiding, blocks.storage.shareOf(header)?.fraction));
  const inOrder = { minTimeMs: head.minTimeBoundMs(shard), maxTimeMs: head.maxTimeMs(shard) };
  const inMemory = [inOrder, head.timesBelowFloor(shard)].flatMap(({ minTimeMs, maxTimeMs }) =>
    headExtents(shard, head, minTimeMs, maxTimeMs),
  );
  return [...stored, ...inMemory];
}

/** By day, so that a deletion changes the content of its own days only. */
function blockExtents(header: BlockHeader, hiding: readonly Tombstone[], fraction = 1): Extent[] {
  const { epoch, samples, pageBytes, checksum } = header;
  const ofBlock = [header.minTimeMs, header.maxTimeMs, epoch, samples * fraction, pageBytes, checksum].join(
    '/',
  );
  // Not `covers`, whose result changes when compaction first looks at the block.
  const covering = hiding.filter((one) => coversSequence(one, header.sequence));
  const extents: Extent[] = [];
  for (let minTimeMs = header.minTimeMs; minTimeMs <= header.maxTimeMs;) {
    const nextDayMs = (Math.floor(minTimeMs / compactedBlockRangeMs) + 1) * compactedBlockRangeMs;
    const maxTimeMs = Math.min(header.maxTimeMs, nextDayMs - 1);
    const hidden = covering
      .filter(({ fromMs, toMs }) => fromMs <= maxTimeMs && toMs >= minTimeMs)
      .map(({ matchers, except = [], fromMs, toMs }) =>
        JSON.stringify([
          [matchers, ...except].map(String),
          Math.max(fromMs, minTimeMs),
          Math.min(toMs, maxTimeMs),
        ]),
      );
    extents.push({
      minTimeMs,
      maxTimeMs,
      lastMs: header.maxTimeMs,
      content: checksum === 0 ? undefined : ofBlock + hidden.join(''),
    });
    minTimeMs = nextDayMs;
  }
  return extents;
}

/** Leaves out long gaps: after a wrong clock, the head can span years. */
function headExtents(shard: number, head: HeadStore, minTimeMs: number, maxTimeMs: number): Extent[] {
  if (minTimeMs > maxTimeMs) return [];
  if (maxTimeMs - minTimeMs <= compactedBlockRangeMs)
    return [{ minTimeMs, maxTimeMs, lastMs: maxTimeMs, content: undefined }];
  const middleMs = Math.floor((minTimeMs + maxTimeMs) / 2);
  const within = (fromMs: number, toMs: number): Extent[] => {
    for (const { length } of head.reader.series(shard, { matchers: [], fromMs, toMs }))
      if (length > 0) return headExtents(shard, head, fromMs, toMs);
    return [];
  };
  return [...within(minTimeMs, middleMs), ...within(middleMs + 1, maxTimeMs)];
}
