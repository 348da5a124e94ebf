/** How a worker's caches of series divide their share of its memory. A series that is not cached costs several times the CPU. */
import { Gauge, type MemoryUse, type Registry, reclaimRoomFor } from '../../lib/base/index.ts';

const shares = { pushed: 0.15, routed: 0.03 };
const assumedMemoryBytes = 2 * 2 ** 30;
/** A cache that cannot hold the series of a few requests would be rebuilt all the time. */
const budgetShareMin = 1 / 16;

export interface WorkerMemory {
  readonly use: MemoryUse;
  readonly workers: number;
}

/**
 * A cache grows to its share only while there is room for it. Without room the budget falls below what the cache holds, which
 * is how a cache knows that it is full.
 */
export function cacheBudget(cache: keyof typeof shares, heldBytes: number, memory?: WorkerMemory): number {
  if (memory === undefined) return assumedMemoryBytes * shares[cache];
  const bytesMax = (memory.use.limitBytes * shares[cache]) / memory.workers;
  const roomBytes = reclaimRoomFor('series', memory.use) / memory.workers;
  return Math.min(bytesMax, Math.max(bytesMax * budgetShareMin, heldBytes + roomBytes));
}

export function reportCacheBytes(
  registry: Registry,
  caches: readonly { readonly heldBytes: number }[],
): void {
  new Gauge({
    name: 'torchring_series_cache_bytes',
    help: 'Estimated memory of the caches that recognize pushed and routed series.',
    registers: [registry],
    collect(): void {
      this.set(caches.reduce((sum, { heldBytes }) => sum + heldBytes, 0));
    },
  });
}
