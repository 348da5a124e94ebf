/** The free space that a node keeps on its disk, and the nodes that lack it. */
import type { ShardTable } from '../../cluster/index.ts';

/** The default reserve: room for a compaction, the Raft log and a restart. */
const reserveBytesMax = 256 << 20;
const reserveShareMax = 0.2;

/** New samples are refused below this much free space. */
export const diskReserveBytes = (minFreeBytes: number, totalBytes: number): number =>
  minFreeBytes || Math.min(reserveBytesMax, totalBytes * reserveShareMax);

/** The `full` nodes that own a shard. Such a shard stores no samples. */
export const fullOwners = ({ shards }: ShardTable, full: readonly string[]): string[] =>
  full.filter((id) => shards.some(({ owner }) => owner === id)).sort();
