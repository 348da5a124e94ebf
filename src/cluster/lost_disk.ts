/**
 * Tells a node that has lost its disk from one that is new. The table can name either as a shard's only replica before
 * the node has seen it, so each node leaves a mark in the Raft group once it uses a table.
 */
import type { ControlCommand } from './control/commands.ts';
import type { ControlState } from './control/control_state.ts';

/** The shards with samples that only this node's former disk had, and when it noticed. */
export interface LostDisk {
  readonly shards: readonly number[];
  readonly atMs: number;
}

export const diskMarkKey = (nodeId: string): string => `disk/${nodeId}`;

export function markDisk(nodeId: string): ControlCommand {
  const put = { key: diskMarkKey(nodeId), payload: new Uint8Array(), expiresAtMs: Number.MAX_SAFE_INTEGER };
  return { kind: 'updateEntries', updates: [{ space: 'feature', put }] };
}

/** For a node with an empty disk. An owner that still awaits a handoff did not have the shard's history. */
export function shardsLostWithDisk(state: Pick<ControlState, 'table' | 'get'>, nodeId: string): number[] {
  if (state.table === undefined || state.get('feature', diskMarkKey(nodeId)) === undefined) return [];
  return state.table.shards.flatMap(({ inSync, holders }, shard) => {
    const wasAlone = inSync.length === 1 && inSync[0] === nodeId && holders.length === 0;
    return wasAlone || holders.includes(nodeId) ? [shard] : [];
  });
}
