/** Computes the gaps that arise when the cluster gives up the data of some members. Pure. */
import { type KnownGap, withGap } from '../../lib/model/index.ts';
import type { Member } from '../gossip/types.ts';
import { type ShardTable, shardsRelyingOn } from '../ring/shard_table.ts';
import type { ControlCommand, MemberChange } from './commands.ts';
import type { ControlState } from './control_state.ts';
import { changeGaps } from './gap_entries.ts';

export interface GivenUp {
  /** Members that may still return with their disks. */
  readonly gone: readonly string[];
  /** Members that run with an empty disk. */
  readonly emptied?: readonly string[];
  /** Members that may have samples of any shard, stored without a quorum. */
  readonly unlisted?: readonly string[];
  readonly nowMs: number;
}

/** Adds a gap for each set of nodes that had the only copies of some samples. */
export function withLostShards(
  gaps: readonly KnownGap[],
  { shards }: ShardTable,
  { gone, emptied = [], unlisted = [], nowMs }: GivenUp,
): readonly KnownGap[] {
  const isLost = (id: string): boolean => gone.includes(id) || emptied.includes(id);
  // For an emptied member, `unlisted` refers to its new disk, which is not lost.
  const marked = unlisted.filter((id) => gone.includes(id));
  const losses = shards.flatMap(({ inSync, holders }, shard) =>
    [inSync, ...[...new Set([...holders, ...marked])].map((id) => [id])]
      .filter((nodes) => nodes.length > 0 && nodes.every(isLost))
      .map((nodes) => ({ shard, nodes: nodes.toSorted() })),
  );
  return [...Map.groupBy(losses, ({ nodes }) => nodes.join(' ')).values()].reduce((all, same) => {
    const { nodes } = same[0] as (typeof losses)[number];
    const mayReturn = nodes.filter((id) => gone.includes(id));
    return withGap(all, {
      ...(mayReturn.length > 0 ? { cause: 'node_gone', nodes: mayReturn } : { cause: 'disk_lost', nodes }),
      fromMs: 0,
      toMs: nowMs,
      shards: { numbers: [...new Set(same.map(({ shard }) => shard))], of: shards.length },
    });
  }, gaps);
}

/** One command, so that no result can lack both the samples and the warning. */
export function lossCommand(
  state: ControlState,
  change: MemberChange,
  withLoss: (gaps: readonly KnownGap[]) => readonly KnownGap[],
): ControlCommand {
  const gaps = changeGaps(state.entries('feature'), withLoss)?.updates ?? [];
  return {
    kind: 'recordLoss',
    change,
    shards: shardsRelyingOn(state.table, change.nodeId),
    gaps,
  };
}

/** What forgetting the node would give up, for the operator; undefined if nothing. `seen` is its state in gossip. */
export function lossOfForgetting(
  { table }: Pick<ControlState, 'table'>,
  nodeId: string,
  seen: Member | undefined,
): string | undefined {
  const shards = shardsRelyingOn(table, nodeId);
  if (shards.length > 0)
    return `${nodeId} has the only copy of samples in ${shards.length} of ${table?.shards.length} shards (${shards.join(', ')})`;
  return seen?.meta.hasUnlistedData === true
    ? `${nodeId} may have the only copy of samples that it stored without a quorum`
    : undefined;
}

/**
 * `seen` is the node's state in gossip. The command has its gaps even if it would be refused now, because a failover
 * that is logged just before it can end the refusal.
 */
export function forgetCommand(
  state: ControlState,
  nodeId: string,
  seen: Member | undefined,
  nowMs: number,
): ControlCommand {
  const { table } = state;
  const change = { kind: 'setMember', nodeId, status: 'forgotten' } as const;
  if (table === undefined) return change;
  const unlisted = seen?.meta.hasUnlistedData === true ? [nodeId] : [];
  return lossCommand(state, change, (gaps) =>
    withLostShards(gaps, table, { gone: [nodeId], unlisted, nowMs }),
  );
}
