/**
 * Distinguishes a node that has lost its disk from a new one. The table can name either as a shard's only
 * replica before the node has seen it, so each node commits a mark to the Raft group once it uses a table.
 * The mark also records the node's Raft log index, by which it later recognizes an older copy of its disk
 * (`control/log_guard.ts`).
 */
import type { ControlCommand } from './control/commands.ts';
import type { ControlState } from './control/control_state.ts';
import { nodeOf } from './raft/raft_id.ts';
import type { ShardEntry, ShardTable } from './ring/shard_table.ts';

export const diskMarkKey = (nodeId: string): string => `disk/${nodeId}`;

/** The disk with this Raft ID has the log up to this index. */
export interface LogMark {
  readonly raftId: string;
  readonly index: number;
}

/** The payload is `RAFT_ID INDEX`, or empty. */
export function markDisk(nodeId: string, mark?: LogMark): ControlCommand {
  const payload = new TextEncoder().encode(mark === undefined ? '' : `${mark.raftId} ${mark.index}`);
  const put = { key: diskMarkKey(nodeId), payload, expiresAtMs: Number.MAX_SAFE_INTEGER };
  return { kind: 'updateEntries', updates: [{ space: 'feature', put }] };
}

/** The log index in this disk's mark, which its log has reached at least. 0 if unknown. */
export function markedIndex(state: Pick<ControlState, 'get'>, raftId: string): number {
  const payload = state.get('feature', diskMarkKey(nodeOf(raftId)))?.payload;
  const [marked, index] = new TextDecoder().decode(payload).split(' ');
  return marked === raftId ? Number(index) : 0;
}

/** For a node with an older copy of its disk: the shards that it may have written to without another replica. */
export function shardsLostWithCopy({ shards }: ShardTable, nodeId: string): number[] {
  return shards.flatMap(({ replicas, inSync, holders }, shard) => {
    const isNeeded = holders.includes(nodeId) || (inSync.length === 1 && inSync[0] === nodeId);
    return isNeeded && !replicas.some((id) => id !== nodeId && holders.includes(id)) ? [shard] : [];
  });
}

/** For a node with an empty disk: the shards with samples that only its former disk had. */
export function shardsLostWithDisk(state: Pick<ControlState, 'table' | 'get'>, nodeId: string): number[] {
  if (state.table === undefined || state.get('feature', diskMarkKey(nodeId)) === undefined) return [];
  return state.table.shards.flatMap(({ inSync, holders }, shard) => {
    const wasAlone = inSync.length === 1 && inSync[0] === nodeId;
    return wasAlone || holders.includes(nodeId) ? [shard] : [];
  });
}

/**
 * For a node that has reported a power failure: the shards in which it was the only in-sync replica at the report,
 * because the others lost power too or had left before, and those that a temporary owner has since returned to it.
 */
export function shardsLostWithPower(
  atReport: readonly ShardEntry[],
  current: readonly ShardEntry[],
  nodeId: string,
): number[] {
  const isAlone = (entry: ShardEntry | undefined): boolean => entry?.inSync.join() === nodeId;
  return atReport.flatMap((entry, shard) =>
    isAlone(entry) || (entry.holders.includes(nodeId) && isAlone(current[shard])) ? [shard] : [],
  );
}
