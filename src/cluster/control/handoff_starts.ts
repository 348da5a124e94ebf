/**
 * For each node with pending handoffs: the time before which the in-sync replicas have all of its samples. If the node
 * is lost, the gap begins there. Part of the replicated state machine from cluster version 0.7.
 */
import type { ShardTable } from '../ring/shard_table.ts';
import type { ControlCommand, KeyedEntry } from './commands.ts';

/** The start for a node that hands off only as a precaution. */
export const noOwnSamplesMs: number = Number.MAX_SAFE_INTEGER;

interface Entries {
  get(space: 'feature', key: string): KeyedEntry | undefined;
}

const keyOf = (nodeId: string): string => `handoff/${nodeId}`;

/** 0 if unknown. */
export const handoffStartMs = (state: Entries, nodeId: string): number =>
  Number(new TextDecoder().decode(state.get('feature', keyOf(nodeId))?.payload));

/** For a table that no command has led to. */
export const forgetHandoffStarts = (nodeIds: readonly string[]): ControlCommand => ({
  kind: 'updateEntries',
  updates: nodeIds.map((id) => ({ space: 'feature', remove: keyOf(id) })),
});

/** The entries to put after the command has led from one table to the other. */
export function handoffStarts(
  state: Entries,
  command: ControlCommand,
  { shards: before }: ShardTable,
  { shards: after }: ShardTable,
): KeyedEntry[] {
  const added = new Set(command.kind === 'holderFound' ? [command.nodeId] : []);
  for (const [shard, { holders }] of before === after ? [] : after.entries())
    for (const id of holders) if (!before[shard % before.length]?.holders.includes(id)) added.add(id);
  return [...added].flatMap((id) => {
    const knownMs = handoffStartMs(state, id);
    const wasPending = before.some(({ holders }) => holders.includes(id));
    const startMs = Math.min(startBy(command, id), wasPending ? knownMs : noOwnSamplesMs);
    const payload = new TextEncoder().encode(String(startMs));
    return startMs === knownMs ? [] : { key: keyOf(id), payload, expiresAtMs: Number.MAX_SAFE_INTEGER };
  });
}

function startBy(command: ControlCommand, nodeId: string): number {
  if (command.kind === 'holderFound') return command.fromMs ?? 0;
  // The node has left another replica in sync, which reports its own losses.
  const isReport = command.kind === 'powerLost' || command.kind === 'shardsDamaged';
  return isReport && command.nodeId === nodeId ? noOwnSamplesMs : 0;
}
