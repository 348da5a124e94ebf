/** Sizes the worker's label cache, and empties it now and then to drop the series and queries that have ended. */
import { type Clock, Gauge, type Registry, repeat } from '../../lib/base/index.ts';
import { labelCache, labelCacheBytesDefault } from '../../lib/model/index.ts';

/** The share of the memory limit for the caches of all workers. */
const memoryShare = 0.05;
const checkIntervalMs = 5 * 60_000;
/** Refilling costs about two evaluations without the cache. */
const checksPerLifetime = 6;

export function maintainLabelCache(
  {
    memoryLimitBytes,
    layout,
  }: { readonly memoryLimitBytes?: number; readonly layout: { readonly workers: number } },
  { clock, registry }: { readonly clock: Clock; readonly registry: Registry },
): { stop(): void } {
  const shareBytes = ((memoryLimitBytes ?? Number.POSITIVE_INFINITY) * memoryShare) / layout.workers;
  labelCache.bytesMax = Math.min(labelCacheBytesDefault, Math.floor(shareBytes));
  new Gauge({
    name: 'torchring_query_label_cache_bytes',
    help: 'Estimated memory of the label sets that are kept for repeated queries.',
    registers: [registry],
    collect() {
      this.set(labelCache.bytes);
    },
  });
  let checks = 0;
  const timer = repeat(clock, checkIntervalMs, () => {
    if (++checks < checksPerLifetime && !labelCache.isFull) return;
    checks = 0;
    labelCache.clear();
  });
  return { stop: () => timer.cancel() };
}
