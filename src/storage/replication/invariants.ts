/**
 * What replication relies on, checked in production. A violation is a bug: the operation fails with an AssertionError
 * instead of acknowledging a write that a replica lacks, or deleting the last copy of a shard.
 */

import type { ShardEntry, ShardTable } from '../../cluster/index.ts';
import { AssertionError } from '../../lib/base/index.ts';

function violated(shard: number, invariant: string, entry: ShardEntry | undefined): never {
  throw new AssertionError(
    `replication invariant violated in shard ${shard}: ${invariant} (${JSON.stringify(entry)})`,
  );
}

/** Both tables are committed ones, in the order in which the worker saw them. */
export function assertTableFollows(before: ShardTable | undefined, table: ShardTable): void {
  if (before === table) return;
  for (const [shard, entry] of table.shards.entries()) {
    const { owner, epoch, inSync, holders } = entry;
    const previous = before?.shards[shard] ?? entry;
    if (owner !== '' && !inSync.includes(owner)) violated(shard, 'the owner is in sync', entry);
    if (holders.includes(owner)) violated(shard, 'the owner has no pending handoff', entry);
    if (epoch < previous.epoch) violated(shard, 'the epoch never decreases', entry);
    if (epoch === previous.epoch && owner !== previous.owner)
      violated(shard, 'an epoch has one owner', entry);
  }
}

/** For the state machine. */
export function check(
  { shard, entry }: { readonly shard: number; readonly entry: ShardEntry },
  holds: boolean,
  invariant: string,
): asserts holds {
  if (!holds) violated(shard, invariant, entry);
}

/** Before the local replica of a shard is deleted. */
export function assertDeletable(shard: number, entry: ShardEntry | undefined, self: string): void {
  if (entry === undefined || entry.inSync.length === 0 || [...entry.inSync, ...entry.holders].includes(self))
    violated(shard, 'a copy is deleted only when other nodes have all of it', entry);
}
