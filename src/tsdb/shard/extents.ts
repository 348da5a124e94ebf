/** Where in time a shard has samples, told without reading any. */
import type { HeadStore } from '../memory/head_store.ts';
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
  const inMemory = [
    { minTimeMs: head.minTimeMs(shard), maxTimeMs: head.maxTimeMs(shard), content: undefined },
    { ...head.timesBelowFloor(shard), content: undefined },
  ];
  return [...blocks, ...inMemory.filter(({ minTimeMs, maxTimeMs }) => minTimeMs <= maxTimeMs)];
}
