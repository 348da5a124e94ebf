/** Loops of the storage engine that yield to the event loop. */
import { type Clock, Pace } from '../../../lib/base/index.ts';
import { sliceBudgetMs } from './limits.ts';

export const storagePace = (clock: Clock, breathe: () => Promise<void>): Pace =>
  new Pace(clock, { sliceMs: sliceBudgetMs, breathe });

/** Items between two looks at the clock. */
const mappedAtOnce = 256;

/** `items.map(map)`, with pauses. */
export async function mapPaced<T, U>(items: readonly T[], map: (item: T) => U, pace: Pace): Promise<U[]> {
  const mapped: U[] = [];
  for (const item of items) {
    mapped.push(map(item));
    if (mapped.length % mappedAtOnce === 0 && pace.due) await pace.pauseIfDue();
  }
  return mapped;
}

/** `items.map(map)` with at most `atOnce` under way. After a failure it waits for those, so that no read outlives its caller. */
export async function mapAtOnce<T, U>(
  items: readonly T[],
  atOnce: number,
  map: (item: T) => Promise<U>,
): Promise<U[]> {
  const mapped: U[] = [];
  for (let from = 0; from < items.length; from += atOnce) {
    const running = items.slice(from, from + atOnce).map((item) => map(item));
    for (const one of await Promise.allSettled(running)) {
      if (one.status === 'rejected') throw one.reason;
      mapped.push(one.value);
    }
  }
  return mapped;
}

/** Blocks that one request reads at a time, over all its shards and selectors. Each holds a few pages. */
const blocksOfReadMax = 32;
const blockReads = new WeakMap<Pace, { running: number; readonly waiting: (() => void)[] }>();

/** Reads a block once the request that `pace` belongs to has few enough others under way. */
export async function inTurn<T>(pace: Pace, read: () => Promise<T>): Promise<T> {
  const reads = blockReads.get(pace) ?? { running: 0, waiting: [] };
  if (reads.running === 0) blockReads.set(pace, reads);
  try {
    if (reads.running++ >= blocksOfReadMax) {
      await new Promise<void>((resolve) => reads.waiting.push(resolve));
      await pace.pauseIfDue();
    }
    return await read();
  } finally {
    reads.running--;
    reads.waiting.shift()?.();
  }
}
