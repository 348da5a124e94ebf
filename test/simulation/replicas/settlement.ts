/** The storage model's rule for what a node commits after it has stored samples without a quorum. */
import type { ShardEntry } from '../../../src/cluster/index.ts';

/** A node's memory of a shard while others may not have known what it did. */
export interface AloneTime {
  /** The nodes that have everything stored meanwhile, this one included: those in sync in every provisional table. */
  readonly sharers: readonly string[];
  /** The version of the last committed table that the node followed before this time. */
  readonly version: number;
}

/** What a node has to have committed of a shard. */
export interface Settlement {
  /** These leave those in sync. */
  readonly leaving: readonly string[];
  /** The node is a holder. */
  readonly isHolder: boolean;
}

/**
 * What `self`, which stored samples of the shard without a quorum, must commit now that there is one; undefined if
 * the committed table already accounts for them. Call it with every table, since the owner may change before the
 * commit. A replica that is not in sync leaves too, because its join may be in flight.
 */
export function settlementOf(
  { owner, replicas, inSync, holders, lastLeave = 0 }: ShardEntry,
  self: string,
  { sharers, version }: AloneTime,
): Settlement | undefined {
  if (holders.includes(self)) return undefined;
  const wrongly = inSync.filter((node) => !sharers.includes(node));
  if (wrongly.length > 0 && !sharers.includes(owner)) return { leaving: [], isHolder: true };
  const joining = lastLeave > version ? [] : replicas.filter((node) => !sharers.includes(node));
  const leaving = [...new Set([...wrongly, ...joining])];
  return leaving.length === 0 ? undefined : { leaving, isHolder: false };
}
