/**
 * The table that one side of a partition, or the survivor of two nodes, uses without a quorum. The side's members
 * keep their shards and temporarily own the rest. Every member of the side computes the same table. Once there is a
 * quorum, the committed table applies again and the writes made meanwhile are handed off.
 */
import { preferenceOrder } from './preference.ts';
import type { ShardEntry, ShardTable } from './shard_table.ts';

/**
 * The committed table, restricted to the `reachable` members. The reachable in-sync replicas continue, and one of
 * them owns the shard if its owner is unreachable. A shard without any goes to a node with a pending handoff, or else
 * to the next in its preference order with spare capacity. Unreachable in-sync replicas get a pending handoff,
 * because they may store without this side. Version and epochs stay as committed, so that the next committed table
 * outranks these writes; a stand-in owner stores under its own sample epochs.
 */
export function provisionalTable(committed: ShardTable, reachable: readonly string[]): ShardTable {
  const members = [...new Set(reachable)].sort();
  if (members.length === 0) return committed;
  const orderOf = preferenceOrder(members);
  const room = Math.ceil(committed.shards.length / members.length);
  const loads = new Map(members.map((member) => [member, 0]));
  const load = (member: string): number => loads.get(member) ?? 0;
  const numbers = numbersOf(committed);
  for (const { owner } of committed.shards) if (loads.has(owner)) loads.set(owner, load(owner) + 1);
  const shards = committed.shards.map((entry, shard): ShardEntry => {
    if (loads.has(entry.owner)) return withOwner(entry, entry.owner, loads);
    const owner =
      [...entry.inSync, ...entry.holders].find((node) => loads.has(node)) ??
      orderOf(shard).find((member) => load(member) < room) ??
      (orderOf(shard)[0] as string);
    loads.set(owner, load(owner) + 1);
    return { ...withOwner(entry, owner, loads), standIn: numbers.get(owner) ?? 0 };
  });
  return { ...committed, shards };
}

/**
 * All sides with the same table give a node the same number. The table names all nodes except those that have just
 * joined.
 */
function numbersOf({ shards }: ShardTable): ReadonlyMap<string, number> {
  const nodes = new Set(
    shards.flatMap(({ replicas, inSync, holders }) => [...replicas, ...inSync, ...holders]),
  );
  return new Map([...nodes].sort().map((node, i) => [node, i + 1]));
}

function withOwner(entry: ShardEntry, owner: string, reachable: ReadonlyMap<string, number>): ShardEntry {
  const survivors = entry.inSync.filter((node) => reachable.has(node));
  if (owner === entry.owner && survivors.length === entry.inSync.length) return entry;
  const inSync = survivors.includes(owner) ? [...new Set([owner, ...survivors])] : [owner];
  const holders = [...new Set([...entry.inSync, ...entry.holders])].filter((node) => !inSync.includes(node));
  const wereInSync = entry.inSync.filter((node) => !reachable.has(node));
  return {
    ...entry,
    owner,
    replicas: inSync,
    inSync,
    holders,
    ...(survivors.includes(owner) && { wereInSync }),
  };
}
