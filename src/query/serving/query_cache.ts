/** This worker's share of the node's range query cache, and its metrics. */

import { type Clock, Counter, Gauge, type Registry } from '../../lib/base/index.ts';
import { ResultCache } from '../distributed/index.ts';

export function createQueryCache(
  bytesMax: number,
  { clock, registry }: { readonly clock: Clock; readonly registry: Registry },
): ResultCache {
  const steps = new Counter({
    name: 'torchring_query_cache_steps_total',
    help: 'Cacheable range query steps, by source: remembered (a cache hit) or computed.',
    labelNames: ['source'],
    registers: [registry],
  });
  const cache = new ResultCache(bytesMax, {
    clock,
    onAnswered: (remembered, all) => {
      steps.inc({ source: 'remembered' }, remembered);
      steps.inc({ source: 'computed' }, all - remembered);
    },
  });
  new Gauge({
    name: 'torchring_query_cache_bytes',
    help: 'Approximate size of the query result cache.',
    registers: [registry],
    collect() {
      this.set(cache.bytes);
    },
  });
  return cache;
}
