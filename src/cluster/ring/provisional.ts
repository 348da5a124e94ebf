/**
 * What one side of a split, or the survivor of two, goes by while there is no majority that could commit a table: what its own
 * members own stays theirs, and the rest is theirs for the time being. Every member of the side computes the same. Once
 * there is a majority the committed table holds again, and what was written meanwhile is handed over.
 */
import { preferenceOrders } from './preference.ts';
import type { ShardEntry, ShardTable } from './shard_table.ts';

/**
 * The committed table as far as `reachable` members can go by it. Of those in sync the ones that are there go on, and one of them
 * owns the shard when its owner is away; a shard without any goes to a holder, else to the next in its order of preference
 * that has room. The others in sync are holders: they may store without this side. Version and epochs are the committed
 * ones, so that whatever is committed next outranks what is written now; and who takes over stores under epochs of its own.
 */
export function provisionalTable(committed: ShardTable, reachable: readonly string[]): ShardTable {
  const members = [...new Set(reachable)].sort();
  if (members.length === 0) return committed;
  const orders = preferenceOrders(members, committed.shards.length);
  const room = Math.ceil(committed.shards.length / members.length);
  const loads = new Map(members.map((member) => [member, 0]));
  const load = (member: string): number => loads.get(member) ?? 0;
  const numbers = numbersOf(committed);
  for (const { owner } of committed.shards) if (loads.has(owner)) loads.set(owner, load(owner) + 1);
  const shards = committed.shards.map((entry, shard): ShardEntry => {
    if (loads.has(entry.owner)) return withOwner(entry, entry.owner, loads);
    const order = orders[shard] as readonly string[];
    const owner =
      [...entry.inSync, ...entry.holders].find((node) => loads.has(node)) ??
      order.find((member) => load(member) < room) ??
      (order[0] as string);
    loads.set(owner, load(owner) + 1);
    return { ...withOwner(entry, owner, loads), standIn: numbers.get(owner) ?? 0 };
  });
  return { ...committed, shards };
}

/** All sides that know the same table give a node the same number. It names all nodes but those that have just come. */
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
  return { ...entry, owner, replicas: inSync, inSync, holders };
}
