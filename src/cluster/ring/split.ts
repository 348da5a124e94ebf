/** Doubles the shard table. See docs/design/storage.md. */

import { conflictingJobs, halfOf, type Labels, placementShard, type Split } from '../../lib/model/index.ts';
import type { ShardTable } from './shard_table.ts';

export const shardsMax = 4_096;

/** A shard's number means something only together with this count. */
export const splitCount = (table: ShardTable): number => table.splits?.length ?? 0;

/** The number of shards at the bootstrap. */
export const firstShardCount = ({ splits, shards }: ShardTable): number => splits?.[0]?.from ?? shards.length;

/** Both halves keep their parent's entry. Returns `table` itself if the split is not the next one. */
export function doubled(table: ShardTable, split: Split): ShardTable {
  const { shards, splits = [] } = table;
  if (split.from !== shards.length || 2 * split.from > shardsMax) return table;
  return { ...table, shards: [...shards, ...shards], splits: [...splits, split] };
}

/** The first of a store's splits that the table lacks, or has with other rules and without allowing for that. */
export const unknownSplit = ({ splits = [] }: ShardTable, stored: readonly Split[]): Split | undefined =>
  stored.find(({ rules }, i) => splits[i] === undefined || conflictingJobs(splits[i], rules).length > 0);

/** The committed table after a split. The higher epochs void what the former ownerships have in flight. */
export function splitTable(table: ShardTable, from: number, given?: Split['rules']): ShardTable {
  const inForce = table.placement?.jobs.filter(({ labels }) => labels.length > 0) ?? [];
  const next = doubled(table, { from, rules: given ?? inForce.map(({ job, labels }) => ({ job, labels })) });
  if (next === table) return table;
  const shards = next.shards.map(({ lastLeave: _, ...entry }) => ({ ...entry, epoch: entry.epoch + 1 }));
  return { ...next, version: table.version + 1, shards };
}

/**
 * The shard of samples that were placed by `labels`. It differs from `placementShard` for samples from before the job's
 * present rule, where that rule left the series in its target's shard and a split then moved it.
 */
export function storedShard(table: ShardTable, series: Labels, labels: readonly string[]): number {
  const { shards, placement, splits } = table;
  if (labels.length > 0 || splits === undefined) return placementShard(series, shards.length, labels);
  const job = series.get('job');
  const ruleIn = (rules: Split['rules'] = []): string =>
    JSON.stringify(rules.find((rule) => rule.job === job)?.labels);
  // Only the present rule may separate a target's series, because pushed-down joins rely on it.
  const later = splits.slice(
    splits.findLastIndex(({ rules }) => ruleIn(rules) !== ruleIn(placement?.jobs)) + 1,
  );
  const before = placementShard(series, later[0]?.from ?? shards.length);
  return later.reduce((shard, split) => halfOf(series, shard, split), before);
}
