/** Label names and values of many shards at once. The shards of a store share a head, which is read once for all. */

import type { Pace } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import { FoundLabels, type LabelQuery } from '../label_query.ts';
import type { HeadStore } from '../memory/head_store.ts';

/** Where the labels of one shard are. */
export interface LabelSource {
  readonly shard: number;
  readonly head: Pick<HeadStore, 'labels' | 'matches'>;
  readonly blocks: Pick<BlockSet, 'labels' | 'addKnownLabels'>;
  readonly pace: () => Pace;
  /** The head's series for the query, if some of its samples have expired by selector; otherwise undefined. */
  readonly unexpiredOfHead?: (query: LabelQuery) => readonly Labels[] | undefined;
}

export interface LabelLookupOptions {
  /** Only the first so many are wanted; 0 means all. */
  readonly limit?: number;
  /** Told of a shard whose blocks cannot be read. Without it, or if it throws, the lookup fails. */
  readonly onError?: (shard: number, error: unknown) => void;
}

/** Shards whose blocks are read at the same time. */
const shardsAtOnce = 8;

/** Heads are read before blocks, so that a flush in between can only repeat a label and never hide one. */
export async function findLabels(
  sources: readonly LabelSource[],
  query: LabelQuery,
  { limit = 0, onError }: LabelLookupOptions = {},
): Promise<FoundLabels> {
  const found = new FoundLabels();
  const pace = sources[0]?.pace();
  if (pace === undefined) return found;
  const whole: LabelSource[] = [];
  for (const source of sources) {
    const unexpired = source.unexpiredOfHead?.(query);
    if (unexpired === undefined) whole.push(source);
    for (const labels of unexpired ?? []) found.addOf(labels, query.name);
  }
  for (const [head, ofHead] of Map.groupBy(whole, (source) => source.head)) {
    const shards = ofHead.map(({ shard }) => shard);
    for (const _ of head.labels(shards, query, found)) {
      found.trim(limit);
      const rest = pace.pauseIfDue();
      if (rest !== undefined) await rest;
    }
  }
  const withBlocks = sources.filter(({ blocks }) => !blocks.addKnownLabels(query, found));
  found.trim(limit);
  const read = ({ shard, blocks }: LabelSource): Promise<void> =>
    blocks.labels(query, found).catch(onError && ((error: unknown) => onError(shard, error)));
  for (let from = 0; from < withBlocks.length; from += shardsAtOnce) {
    await Promise.all(withBlocks.slice(from, from + shardsAtOnce).map(read));
    found.trim(limit);
    await pace.pauseIfDue();
  }
  return found;
}
