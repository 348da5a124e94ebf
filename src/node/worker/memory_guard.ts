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
  repeat,
} from '../../lib/base/index.ts';
import { labelCache } from '../../lib/model/index.ts';
import type { NodeMemory } from '../../lib/promql/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import { headSeriesBytes, SeriesQuotas, SeriesReserve } from '../../storage/tsdb/index.ts';
import { bodyMemory } from '../body_memory.ts';
import { type MemoryAccount, type MemorySettings, memoryAccount } from '../memory_account.ts';
import { maintainLabelCache } from './label_cache_upkeep.ts';

/** Each round costs a large worker a full garbage collection. */
const tidyIntervalMs = 120_000;

interface MemoryGuard {
  readonly quotas: SeriesQuotas;
  readonly reads?: NodeMemory;
  readonly scrapeMemory?: ScrapeMemory;
  readonly memory?: MemoryAccount;
  readonly reserve?: SeriesReserve;
}

export function guardMemory(
  workerIndex: number,
  view: ClusterView,
  settings: MemorySettings,
  { clock, log, registry }: { readonly clock: Clock; readonly log: Logger; readonly registry: Registry },
): MemoryGuard {
  const quotas = new SeriesQuotas(clock, refusalReporter({ clock, log, registry }));
  reportRefusals(quotas, registry);
  const memory = memoryAccount(settings, workerIndex, clock);
  if (memory === undefined) return { quotas };
  const { layout } = settings;
  const refusedQueries = new Counter({
    name: 'torchring_memory_refused_queries_total',
    help: 'Queries and query fragments refused because the node was close to its memory limit.',
    registers: [registry],
  });
  const reserve = new SeriesReserve({
    clock,
    // The reserve is one margin: from 88% of the limit, where rationing begins, to 92%.
    get series(): number {
      return Math.ceil(marginBytes(memory.limitBytes) / headSeriesBytes / layout.workers);
    },
    memory,
    isFollowerLow: () => view.state.isFollowerMemoryLow === true,
  });
  reportRefusals(reserve, registry);
  // The control thread reports memory pressure. This worker first frees its caches and garbage, so that they cause no report.
  Problems.of(registry).watch(() => {
    memory.reclaim('queries');
    return [];
  });
  return {
    memory,
    reads: {
      addPending: (bytes) => memory.ledger.addPending(bytes),
      addHeld: (bytes) => memory.ledger.addHeld(bytes),
      refusal: (bytes, user) => {
        const refusal = memory.refusal(bytes, user);
        if (refusal !== undefined) refusedQueries.inc();
        return refusal;
      },
    },
    scrapeMemory: { bodies: bodyMemory(memory, layout.workers), use: memory },
    reserve,
    quotas,
  };
}

/** Empties the label cache and frees the garbage now and then. */
export function maintainMemory(
  memory: MemoryAccount | undefined,
  settings: MemorySettings,
  deps: { readonly clock: Clock; readonly registry: Registry },
): { stop(): void } {
  const labels = maintainLabelCache(settings, deps);
  const tidying = memory && repeat(deps.clock, tidyIntervalMs, () => memory.tidy());
  return {
    stop(): void {
      labels.stop();
      tidying?.cancel();
    },
  };
}

/** A worker knows only its own vacated memory, and assumes that the other workers have as much. */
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
