/** How much memory the bodies of requests and scrapes may take while they are in flight. */
import { type Capacity, type MemoryUse, reclaimRoomFor } from '../lib/base/index.ts';

/**
 * Shares of the memory limit. Bodies in flight always get 1/256, so that a full node still stores samples. They never get more
 * than 1/8, because further bodies would only wait for CPU time. A single body may take 1/4.
 */
const bodyShare = { min: 1 / 256, max: 1 / 8, ofOne: 1 / 4 } as const;
/** A body takes about three times its size while it is decompressed and decoded. */
const bodyCopies = 3;

/** The memory for request or scrape bodies in flight, in one of `threads`. A body above `bodyBytesMax` can never fit. */
export function bodyMemory(
  account: (MemoryUse & { readonly capBytes: number }) | undefined,
  threads = 1,
): Capacity & { readonly bodyBytesMax: number } {
  const { min, max, ofOne } = bodyShare;
  if (account === undefined) return { bodyBytesMax: Infinity, size: Infinity };
  return {
    bodyBytesMax: Math.floor(account.capBytes * ofOne),
    get size(): number {
      const { limitBytes } = account;
      const seriesRoomBytes = reclaimRoomFor('series', account);
      // Where new series have little room left, bodies may take half of all free memory. Garbage needs the other half.
      const roomBytes = Math.max(seriesRoomBytes, (limitBytes - account.usedBytes) / 2);
      return Math.min(max * limitBytes, Math.max(min * limitBytes, roomBytes / bodyCopies) / threads);
    },
  };
}
