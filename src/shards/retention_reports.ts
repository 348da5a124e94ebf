/** What each replica still has of the past, and the time ranges in which replicas differ because of retention. */
import type { ShardTable } from '../cluster/index.ts';
import type { UnevenRetention } from '../query/index.ts';
import type { StoreDirectory } from '../tsdb/index.ts';

/** One store's part of the `retention` report. JSON has no Infinity, so the extreme safe integers stand for it. */
export interface RetentionReport {
  readonly bytes: number;
  readonly confirmedMs: number;
  readonly expiredBeforeMs: number;
  readonly retainedFromMs: number;
  readonly oldestMs: readonly (readonly [shard: number, timeMs: number])[];
}

const finite = (timeMs: number): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, timeMs));

export async function retentionReport(directory: StoreDirectory): Promise<RetentionReport> {
  const { bytes, confirmedMs, expiredBeforeMs, retainedFromMs, oldestMs } = await directory.retentionStatus();
  return {
    bytes,
    confirmedMs: finite(confirmedMs),
    expiredBeforeMs: finite(expiredBeforeMs),
    retainedFromMs: finite(retainedFromMs),
    oldestMs: Array.from(oldestMs, ([shard, timeMs]) => [shard, finite(timeMs)]),
  };
}

/** One range for each node that has expired samples which another in-sync replica still has. */
export function unevenRetention(
  table: ShardTable,
  reports: ReadonlyMap<string, readonly RetentionReport[]>,
): UnevenRetention[] {
  const replicas = [...reports].flatMap(([nodeId, stores]) =>
    stores.flatMap(({ oldestMs, expiredBeforeMs, retainedFromMs }) =>
      oldestMs.map(([shard, timeMs]) => ({ nodeId, shard, timeMs, expiredBeforeMs, retainedFromMs })),
    ),
  );
  const inSync = replicas.filter(({ nodeId, shard }) => table.shards[shard]?.inSync.includes(nodeId));
  const ranges = new Map<string, UnevenRetention>();
  for (const ofShard of Map.groupBy(inSync, ({ shard }) => shard).values()) {
    const fromMs = Math.min(...ofShard.map(({ timeMs }) => timeMs));
    for (const { nodeId, timeMs, expiredBeforeMs, retainedFromMs } of ofShard) {
      const toMs = Math.min(timeMs, Math.max(expiredBeforeMs, retainedFromMs));
      if (toMs <= fromMs) continue;
      const known: UnevenRetention = ranges.get(nodeId) ?? { nodeId, fromMs, toMs };
      const isRefillable = toMs > retainedFromMs;
      ranges.set(nodeId, {
        ...known,
        ...(isRefillable && { refillMark: Math.max(expiredBeforeMs, known.refillMark ?? expiredBeforeMs) }),
        fromMs: Math.min(fromMs, known.fromMs),
        toMs: Math.max(toMs, known.toMs),
      });
    }
  }
  return [...ranges.values()];
}
