/** Sorted label names, or the values of one label, of a single shard or set of blocks. */

import { atOnce } from '../../../lib/base/index.ts';
import { type Labels, type Matcher, seriesPage } from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import { FoundLabels } from '../label_query.ts';
import type { HeadStore } from '../memory/head_store.ts';
import { findLabels } from '../shard/read/shard_labels.ts';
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

/** The head's label sets with a sample in the range, sorted. */
export function labelSetsOf(
  head: HeadStore,
  shard: number,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Labels[] {
  return [...head.reader.series(shard, { matchers, fromMs, toMs })].flat().sort((a, b) => a.compare(b));
}

/** The same of blocks. */
export async function listedSeries(
  set: BlockSet,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Promise<Labels[]> {
  const found = seriesPage({});
  await set.addSeries({ matchers, fromMs, toMs }, found);
  return atOnce(found.sorted());
}
