/** Where in time a shard has samples, told without reading any. */
import type { HeadStore } from '../memory/head_store.ts';
import { joinedWindowMs } from '../window/limits.ts';
import { compareWindows } from '../window/window_header.ts';
import type { WindowSet } from '../window/window_set.ts';

/** A block, or a part of the head. */
export interface Extent {
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  /** Identifies the samples, on any replica. Undefined for the head and for a block with a pending deletion. */
  readonly content: string | undefined;
}

export function extentsOf(shard: number, head: HeadStore, windows: WindowSet): Extent[] {
  const blocks = windows
    .windows()
    .toSorted(compareWindows)
    .map((header) => {
      const { minTimeMs, maxTimeMs, epoch, samples, pageBytes, checksum } = header;
      const isKnown = checksum !== 0 && !windows.hasDeletions(header);
      const content = [minTimeMs, maxTimeMs, epoch, samples, pageBytes, checksum].join('/');
      return { minTimeMs, maxTimeMs, content: isKnown ? content : undefined };
    });
  const inOrder = { minTimeMs: head.minTimeMs(shard), maxTimeMs: head.maxTimeMs(shard) };
  const inMemory = [inOrder, head.timesBelowFloor(shard)].flatMap(({ minTimeMs, maxTimeMs }) =>
    headExtents(shard, head, minTimeMs, maxTimeMs),
  );
  return [...blocks, ...inMemory];
}

/** Leaves out long gaps: after a wrong clock, the head can span years. */
function headExtents(shard: number, head: HeadStore, minTimeMs: number, maxTimeMs: number): Extent[] {
  if (minTimeMs > maxTimeMs) return [];
  if (maxTimeMs - minTimeMs <= joinedWindowMs) return [{ minTimeMs, maxTimeMs, content: undefined }];
  const middleMs = Math.floor((minTimeMs + maxTimeMs) / 2);
  const within = (fromMs: number, toMs: number): Extent[] =>
    head.labelSets(shard, [], fromMs, toMs).length === 0 ? [] : headExtents(shard, head, fromMs, toMs);
  return [...within(minTimeMs, middleMs), ...within(middleMs + 1, maxTimeMs)];
}
