/** A worker's checks against the node's memory limit and the policy's series limits, and how they are reported. */

import type { ScrapeMemory } from '../../collect/scrape/index.ts';
import {
  type Clock,
  Counter,
  type Logger,
  marginBytes,
  Problems,
  type Registry,
  refusalReporter,
} from '../../lib/base/index.ts';
import { labelCache } from '../../lib/model/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import { SeriesQuotas, SeriesReserve } from '../../storage/tsdb/index.ts';
import { bodyMemory, type MemoryAccount, memoryAccount } from '../memory_account.ts';

interface MemoryGuard {
  readonly quotas: SeriesQuotas;
  readonly hasRoom: (moreBytes: number, isEssential: boolean) => boolean;
  readonly scrapeMemory?: ScrapeMemory;
  readonly memory?: MemoryAccount;
  readonly reserve?: SeriesReserve;
}

interface MemorySettings {
  readonly memoryLimitBytes?: number;
  readonly isMemoryShared?: boolean;
  readonly layout: { readonly workers: number };
}

/** What an ordinary series takes in the head. */
const seriesBytes = 600;

export function guardMemory(
  view: ClusterView,
  { memoryLimitBytes: limitBytes, isMemoryShared, layout }: MemorySettings,
  { clock, log, registry }: { readonly clock: Clock; readonly log: Logger; readonly registry: Registry },
): MemoryGuard {
  const quotas = new SeriesQuotas(clock, refusalReporter({ clock, log, registry }));
  reportRefusals(quotas, registry);
  if (limitBytes === undefined) return { hasRoom: () => true, quotas };
  const memory = memoryAccount(limitBytes, isMemoryShared, clock);
  const refusedQueries = new Counter({
    name: 'torchring_memory_refused_queries_total',
    help: 'Queries and query fragments refused because the node was close to its memory limit.',
    registers: [registry],
  });
  const reserve = new SeriesReserve({
    clock,
    // The one margin between the room of all sources and that of those that grow slowly.
    get series(): number {
      return Math.ceil(marginBytes(memory.limitBytes) / seriesBytes / layout.workers);
    },
    memory,
    isFollowerLow: () => view.state.isFollowerMemoryLow === true,
  });
  reportRefusals(reserve, registry);
  // The control thread reports a lack of memory. This thread's caches and garbage must not pass for one.
  Problems.of(registry).watch(() => {
    memory.fits('queries', 0);
    return [];
  });
  return {
    memory,
    hasRoom: (moreBytes, isEssential) => {
      const hasRoom = memory.fits(isEssential ? 'essential' : 'queries', moreBytes);
      if (!hasRoom) refusedQueries.inc();
      return hasRoom;
    },
    scrapeMemory: { bodies: bodyMemory(memory, layout.workers), use: memory },
    reserve,
    quotas,
  };
}

/** The other workers have probably given away as many series as this one. */
export function slackOf(
  hosted: HostedShards,
  results: { clear(): void },
  workers: number,
): MemoryAccount['slack'] {
  return {
    vacatedBytes: () => workers * hosted.directories.reduce((sum, one) => sum + one.vacatedBytes, 0),
    dropCaches(): void {
      for (const cache of [labelCache, results, ...hosted.directories.map((one) => one.blockCache)])
        cache.clear();
    },
  };
}

function reportRefusals(limit: { readonly recentRefusal: string | undefined }, registry: Registry): void {
  Problems.of(registry).watch(() => {
    const message = limit.recentRefusal;
    return message === undefined ? [] : [{ code: 'series_refused', severity: 'error', message }];
  });
}
