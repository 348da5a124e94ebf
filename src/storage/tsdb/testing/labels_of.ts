/** Sorted label names, or the values of one label, of a single shard or set of blocks. */
import type { Matcher } from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import { FoundLabels } from '../label_query.ts';
import { findLabels } from '../shard/shard_labels.ts';
import type { ShardStore } from '../shard/shard_store.ts';

export async function labelsOf(
  source: ShardStore | BlockSet,
  name: string | undefined,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Promise<string[]> {
  const query = { name, matchers, fromMs, toMs };
  if ('labelSource' in source) return (await findLabels([source.labelSource], query)).sorted();
  const found = new FoundLabels();
  await source.labels(query, found);
  return found.sorted();
}
