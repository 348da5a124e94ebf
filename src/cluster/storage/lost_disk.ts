/**
 * Distinguishes a node that has lost its disk from a new one. The table can name either as a shard's only
 * replica before the node has seen it, so each node commits a mark to the Raft group once it uses a table.
 * The mark also records the node's Raft log index, by which it later recognizes an older copy of its disk
 * (`control/log_guard.ts`).
 */
import type { ControlCommand } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';
import { handoffStartMs, noOwnSamplesMs } from '../control/handoff_starts.ts';
import { nodeOf } from '../raft/raft_id.ts';
import { type ShardTable, shardsRelyingOn } from '../ring/shard_table.ts';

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

const markOf = (state: Pick<ControlState, 'get'>, nodeId: string): string[] =>
  new TextDecoder().decode(state.get('feature', diskMarkKey(nodeId))?.payload).split(' ');

/** The Raft ID in the node's mark. Empty if unknown. */
export const markedDisk = (state: Pick<ControlState, 'get'>, nodeId: string): string =>
  markOf(state, nodeId)[0] ?? '';

/** The log index in this disk's mark, which its log has reached at least. 0 if unknown. */
export function markedIndex(state: Pick<ControlState, 'get'>, raftId: string): number {
  const [marked, index] = markOf(state, nodeOf(raftId));
  return marked === raftId ? Number(index) : 0;
}

/** For a node with an older copy of its disk: the shards that it may have written to without another replica. */
export function shardsLostWithCopy({ shards }: ShardTable, nodeId: string): number[] {
  return shards.flatMap(({ replicas, inSync, holders }, shard) => {
    const isNeeded = holders.includes(nodeId) || (inSync.length === 1 && inSync[0] === nodeId);
    return isNeeded && !replicas.some((id) => id !== nodeId && holders.includes(id)) ? [shard] : [];
  });
}

/** The samples that only this node may have: the shards, by the time from which it has them. */
export function ownSamples(
  state: Pick<ControlState, 'table' | 'get'>,
  nodeId: string,
): Map<number, number[]> {
  const startMs = handoffStartMs(state, nodeId);
  const byStart = Map.groupBy(shardsRelyingOn(state.table, nodeId), (shard) =>
    state.table?.shards[shard]?.inSync.includes(nodeId) ? 0 : startMs,
  );
  byStart.delete(noOwnSamplesMs);
  return byStart;
}
