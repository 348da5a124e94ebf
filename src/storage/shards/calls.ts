/** The calls about a worker's shards. */

import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import { type BlockTotal, sumBlocks } from '../tsdb/index.ts';
import type { ClusterView } from './cluster_view.ts';
import type { HostedShards } from './hosted_shards.ts';
import type { SplitStatus } from './messages.ts';
import { type RetentionReport, retentionReport } from './retention_reports.ts';
import type { ShardSplitter } from './shard_splitter.ts';

export interface ShardSize {
  readonly shard: number;
  /** The number of series in the head. */
  readonly series: number;
  /** The size of the local blocks. */
  readonly bytes: number;
}

export interface Count {
  readonly name: string;
  readonly count: number;
}

export interface WorkerCardinality {
  readonly series: number;
  readonly seriesByMetric: readonly Count[];
  readonly seriesByPair: readonly Count[];
  readonly valuesByLabel: readonly Count[];
  readonly minTimeMs: number | null;
  readonly maxTimeMs: number | null;
  /** Null if the head is empty. */
  readonly headMinTimeMs: number | null;
}

export const shardSizesCall: WorkerCall<void, ShardSize> = workerCall('shardSizes');
/** `limit` applies to each list of each store. */
export const cardinalityCall: WorkerCall<{ limit: number }, WorkerCardinality> = workerCall('cardinality');
/** Sums the blocks of the shards that the worker owns. */
export const blockTotalsCall: WorkerCall<void, BlockTotal> = workerCall('blockTotals');
/** Returns the bytes of the values of one label, in the local blocks of the shards that the worker owns. */
export const diskUseCall: WorkerCall<{ label: string }, Count> = workerCall('diskUse', {
  deadlineMs: 60_000,
});
export const retentionCall: WorkerCall<void, RetentionReport> = workerCall('retention');
export const splitCall: WorkerCall<void, SplitStatus> = workerCall('split');
/** Once it has succeeded, a power failure loses no write of the worker. */
export const syncStoresCall: LocalCall<void, void> = localCall('syncStores');

type Parts = { calls: CallHandlers; hosted: HostedShards; view: ClusterView; splitter: ShardSplitter };

export function handleShardCalls({ calls, hosted, view, splitter }: Parts): void {
  calls.handle(shardSizesCall, () =>
    hosted.hosted.map((shard) => {
      const stats = hosted.store(shard)?.stats();
      return { shard, series: stats?.series ?? 0, bytes: stats?.blocksBytes ?? 0 };
    }),
  );
  calls.handle(cardinalityCall, async ({ limit }) => [await cardinality(hosted, view, limit)]);
  calls.handle(blockTotalsCall, () =>
    sumBlocks(
      hosted.hosted
        .filter((shard) => view.owns(shard))
        .flatMap((shard) => hosted.store(shard)?.blockTotals() ?? []),
    ),
  );
  calls.handle(diskUseCall, ({ label }, { signal }) => diskUse(hosted, view, label, signal));
  calls.handle(retentionCall, () => Promise.all(hosted.directories.map(retentionReport)));
  calls.handle(syncStoresCall, async () => {
    await Promise.all(hosted.directories.map(({ writes }) => writes.syncFromNowOn()));
  });
  calls.handle(splitCall, () => [splitter.status()]);
}

/** Only owners count their shards, or every replica would be counted. */
async function cardinality(
  hosted: HostedShards,
  view: ClusterView,
  topMax: number,
): Promise<WorkerCardinality> {
  const owns = (shard: number): boolean => view.owns(shard);
  const stats = hosted.hosted.filter(owns).flatMap((shard) => hosted.store(shard)?.stats() ?? []);
  const stores = await hosted.cardinality(owns, topMax);
  return {
    series: stores.reduce((sum, { series }) => sum + series, 0),
    seriesByMetric: stores.flatMap(({ seriesByMetric }) => seriesByMetric),
    seriesByPair: stores.flatMap(({ seriesByPair }) => seriesByPair),
    valuesByLabel: stores.flatMap(({ valuesByLabel }) => valuesByLabel),
    // JSON cannot represent Infinity.
    minTimeMs: finite(Math.min(...stats.map(({ minTimeMs }) => minTimeMs))),
    headMinTimeMs: finite(Math.min(...stats.map(({ headMinTimeMs }) => headMinTimeMs))),
    maxTimeMs: finite(Math.max(...stats.map(({ maxTimeMs }) => maxTimeMs))),
  };
}

/** A label with more values loses its smallest ones, which bounds the memory and the response. */
const diskValuesMax = 10_000;

async function diskUse(
  hosted: HostedShards,
  view: ClusterView,
  label: string,
  signal: AbortSignal,
): Promise<Count[]> {
  let sums = new Map<string, number>();
  const largest = () => [...sums].sort(([, a], [, b]) => b - a).slice(0, diskValuesMax);
  for (const shard of hosted.hosted.filter((one) => view.owns(one))) {
    await hosted.store(shard)?.eachDiskUse(label, (ofBlock) => {
      signal.throwIfAborted();
      for (const [value, bytes] of ofBlock) sums.set(value, (sums.get(value) ?? 0) + bytes);
      if (sums.size > 4 * diskValuesMax) sums = new Map(largest());
    });
  }
  return largest().map(([name, bytes]) => ({ name, count: Math.round(bytes) }));
}

const finite = (timeMs: number): number | null => (Number.isFinite(timeMs) ? timeMs : null);
