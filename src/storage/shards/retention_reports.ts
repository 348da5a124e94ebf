/** What each replica still has of the past, and the time ranges in which replicas differ because of retention. */
import type { ShardTable } from '../../cluster/index.ts';
import type { UnevenRetention } from '../../lib/model/index.ts';
import type { StoreDirectory } from '../tsdb/index.ts';

/** One store's part of the `retention` report. JSON has no Infinity, so the extreme safe integers stand for it. */
export interface RetentionReport {
  readonly bytes: number;
  readonly confirmedMs: number;
  readonly expiredBeforeMs: number;
  readonly retainedFromMs: number;
  /** A stored report may lack this field. */
  readonly limits?: string;
  /** With retention entries in the policy: the node's own retention time, which applies to all other series. */
  readonly hiddenAgeMs?: number;
  readonly oldestMs: readonly (readonly [shard: number, timeMs: number])[];
}

const finite = (timeMs: number): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, timeMs));

export async function retentionReport(directory: StoreDirectory): Promise<RetentionReport> {
  const { bytes, confirmedMs, expiredBeforeMs, retainedFromMs, limits, hiddenAgeMs, oldestMs } =
    await directory.retentionStatus();
  return {
    bytes,
    confirmedMs: finite(confirmedMs),
    expiredBeforeMs: finite(expiredBeforeMs),
    retainedFromMs: finite(retainedFromMs),
    limits,
    ...(hiddenAgeMs !== undefined && { hiddenAgeMs: finite(hiddenAgeMs) }),
    oldestMs: Array.from(oldestMs, ([shard, timeMs]) => [shard, finite(timeMs)]),
  };
}

/** One in-sync replica of a shard. */
interface Replica extends Omit<RetentionReport, 'oldestMs'> {
  readonly nodeId: string;
  readonly shard: number;
  readonly oldestMs: number;
}

/** One range for each node that has expired samples which another in-sync replica still has. */
export function unevenRetention(
  table: ShardTable,
  reports: ReadonlyMap<string, readonly RetentionReport[]>,
  nowMs: number,
): UnevenRetention[] {
  const replicas = [...reports].flatMap(([nodeId, stores]) =>
    stores.flatMap((store) =>
      store.oldestMs.map(([shard, oldestMs]): Replica => ({ ...store, nodeId, shard, oldestMs })),
    ),
  );
  const inSync = replicas.filter(({ nodeId, shard }) => table.shards[shard]?.inSync.includes(nodeId));
  const gaps = [...Map.groupBy(inSync, ({ shard }) => shard).values()].flatMap((ofShard) => [
    ...droppedBlocks(ofShard),
    ...hiddenSeries(ofShard, nowMs),
  ]);
  const ranges = new Map<string, UnevenRetention>();
  for (const gap of gaps.filter(({ fromMs, toMs }) => fromMs < toMs)) {
    const known = ranges.get(gap.nodeId) ?? gap;
    const [refillMark] = [known, gap]
      .flatMap((one) => one.refillMark ?? [])
      .sort()
      .reverse();
    ranges.set(gap.nodeId, {
      nodeId: gap.nodeId,
      fromMs: Math.min(gap.fromMs, known.fromMs),
      toMs: Math.max(gap.toMs, known.toMs),
      ...(refillMark !== undefined && { refillMark }),
    });
  }
  return [...ranges.values()];
}

function droppedBlocks(replicas: readonly Replica[]): UnevenRetention[] {
  const fromMs = Math.min(...replicas.map(({ oldestMs }) => oldestMs));
  return replicas.map(({ nodeId, oldestMs, expiredBeforeMs, retainedFromMs, limits = '' }) => {
    const toMs = Math.min(oldestMs, Math.max(expiredBeforeMs, retainedFromMs));
    // A limit can be raised twice before the node expires anything more, and the first refill stops at the first limit.
    const refillMark = `${expiredBeforeMs}/${limits}`;
    return { nodeId, fromMs, toMs, ...(toMs > retainedFromMs && { refillMark }) };
  });
}

/**
 * With retention entries in the policy, a node's retention time hides series inside blocks, so the oldest
 * sample does not reveal it.
 */
function hiddenSeries(replicas: readonly Replica[], nowMs: number): UnevenRetention[] {
  const hiding = replicas.flatMap(({ nodeId, oldestMs, hiddenAgeMs }) =>
    hiddenAgeMs === undefined ? [] : [{ nodeId, oldestMs, toMs: nowMs - hiddenAgeMs }],
  );
  const fromMs = Math.min(...hiding.map(({ oldestMs, toMs }) => Math.max(oldestMs, toMs)));
  return hiding.map(({ nodeId, toMs }) => ({ nodeId, fromMs, toMs }));
}
