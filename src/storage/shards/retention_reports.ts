/** What each replica still has of the past, and the time ranges in which replicas differ because of retention or a loss. */
import type { ShardTable } from '../../cluster/index.ts';
import type { UnevenRetention } from '../../lib/model/index.ts';
import type { Loss, StoreDirectory } from '../tsdb/index.ts';

/** One store's part of the `retention` report. JSON has no Infinity, so the extreme safe integers stand for it. */
export interface RetentionReport {
  readonly bytes: number;
  readonly confirmedMs: number;
  readonly expiredBeforeMs: number;
  readonly retainedFromMs: number;
  /** With retention entries in the policy: the node's own retention time, which applies to all other series. */
  readonly hiddenAgeMs?: number;
  readonly oldestMs: readonly (readonly [shard: number, timeMs: number])[];
  /** Samples that no other replica had, until the operator accepts their loss. */
  readonly lost?: readonly Loss[];
}

const finite = (timeMs: number): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, timeMs));

export async function retentionReport(
  directory: StoreDirectory,
  losses: readonly Loss[],
): Promise<RetentionReport> {
  const { bytes, confirmedMs, expiredBeforeMs, retainedFromMs, hiddenAgeMs, oldestMs } =
    await directory.retentionStatus();
  const lost = losses.filter(({ state }) => state === 'lost');
  return {
    bytes,
    confirmedMs: finite(confirmedMs),
    expiredBeforeMs: finite(expiredBeforeMs),
    retainedFromMs: finite(retainedFromMs),
    ...(hiddenAgeMs !== undefined && { hiddenAgeMs: finite(hiddenAgeMs) }),
    ...(lost.length > 0 && { lost }),
    oldestMs: Array.from(oldestMs, ([shard, timeMs]) => [shard, finite(timeMs)]),
  };
}

/** One in-sync replica of a shard. */
interface Replica extends Omit<RetentionReport, 'oldestMs'> {
  readonly nodeId: string;
  readonly shard: number;
  readonly oldestMs: number;
}

/** One range for each node that has expired samples which another in-sync replica still has, and one for each that has lost some. */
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
    const marks = [known, gap].flatMap(({ refillMark }) => refillMark ?? []);
    ranges.set(gap.nodeId, {
      nodeId: gap.nodeId,
      fromMs: Math.min(gap.fromMs, known.fromMs),
      toMs: Math.max(gap.toMs, known.toMs),
      ...(marks.length > 0 && { refillMark: Math.max(...marks) }),
    });
  }
  return [...ranges.values(), ...lossesReadElsewhere(table, reports)];
}

/** The node that lost samples warns of them itself, but a replica that was copied from it knows of no loss. */
function lossesReadElsewhere(
  table: ShardTable,
  reports: ReadonlyMap<string, readonly RetentionReport[]>,
): UnevenRetention[] {
  return [...reports].flatMap(([nodeId, stores]) => {
    const losses = stores
      .flatMap(({ lost = [] }) => lost)
      .filter(({ shard }) => table.shards[shard]?.inSync.some((id) => id !== nodeId));
    if (losses.length === 0) return [];
    const fromMs = losses.reduce((oldest, loss) => Math.min(oldest, loss.fromMs), Number.MAX_SAFE_INTEGER);
    const toMs = losses.reduce((newest, loss) => Math.max(newest, loss.toMs), 0) + 1;
    return [{ nodeId, fromMs, toMs, isLost: true }];
  });
}

function droppedBlocks(replicas: readonly Replica[]): UnevenRetention[] {
  const fromMs = Math.min(...replicas.map(({ oldestMs }) => oldestMs));
  return replicas.map(({ nodeId, oldestMs, expiredBeforeMs, retainedFromMs }) => {
    const toMs = Math.min(oldestMs, Math.max(expiredBeforeMs, retainedFromMs));
    return { nodeId, fromMs, toMs, ...(toMs > retainedFromMs && { refillMark: expiredBeforeMs }) };
  });
}

/** Under retention entries a node's retention time acts within the blocks, so the oldest samples do not show it. */
function hiddenSeries(replicas: readonly Replica[], nowMs: number): UnevenRetention[] {
  const hiding = replicas.flatMap(({ nodeId, oldestMs, hiddenAgeMs }) =>
    hiddenAgeMs === undefined ? [] : [{ nodeId, oldestMs, toMs: nowMs - hiddenAgeMs }],
  );
  const fromMs = Math.min(...hiding.map(({ oldestMs, toMs }) => Math.max(oldestMs, toMs)));
  return hiding.map(({ nodeId, toMs }) => ({ nodeId, fromMs, toMs }));
}
