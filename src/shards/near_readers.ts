/**
 * Who reads which shard of a small query. To ask another node costs more than to read a few series: what the asking node has in sync
 * it reads itself, and the rest is read on as few others as will do.
 */
import type { ShardEntry } from '../cluster/index.ts';

/** The node for each shard; undefined where nobody who can be asked has it in sync. */
export function nearReaders(
  shards: readonly ShardEntry[],
  self: string,
  canBeAsked: (node: string) => boolean,
): readonly (string | undefined)[] {
  const readers = new Array<string | undefined>(shards.length).fill(undefined);
  /** Of the nodes what else they could read. */
  const open = new Map<string, Set<number>>();
  for (const [shard, { inSync }] of shards.entries()) {
    if (inSync.includes(self)) readers[shard] = self;
    else
      for (const node of inSync.filter(canBeAsked)) open.set(node, (open.get(node) ?? new Set()).add(shard));
  }
  while (open.size > 0) {
    const [reader, own] = [...open].reduce((best, one) => (isBetter(one, best, self) ? one : best));
    open.delete(reader);
    for (const shard of own) readers[shard] = reader;
    for (const [node, left] of open) {
      for (const shard of own) left.delete(shard);
      if (left.size === 0) open.delete(node);
    }
  }
  return readers;
}

type Reader = readonly [node: string, shards: ReadonlySet<number>];

/** Of equal ones the next by name behind the asking node: so each is asked by others. */
function isBetter([a, ofA]: Reader, [b, ofB]: Reader, self: string): boolean {
  if (ofA.size !== ofB.size) return ofA.size > ofB.size;
  return a > self === b > self ? a < b : a > self;
}
