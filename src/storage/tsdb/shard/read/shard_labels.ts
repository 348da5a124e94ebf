/** Series, label names and label values from the indexes. The shards of a store share a head, whose labels are read once for all. */

import { inSlices, type Pace, type SortedPage } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { FoundLabels, type LabelQuery, type SeriesQuery } from '../../label_query.ts';
import type { HeadStore } from '../../memory/head_store.ts';

/** Where the labels of one shard are. */
export interface LabelSource {
  readonly shard: number;
  readonly head: Pick<HeadStore, 'labels'>;
  readonly blocks: Pick<BlockSet, 'labels' | 'addKnownLabels' | 'addSeries'>;
  readonly pace: () => Pace;
  /** Whether some of the head's samples from this time on have expired by selector. */
  readonly hasExpiredInHead: (fromMs: number) => boolean;
  /** The head's series with an unexpired sample in the range, in batches. */
  readonly seriesOfHead: (query: SeriesQuery) => Iterable<readonly Labels[]>;
}

/** Reads the head before the blocks, so that a flush in between hides no series. */
export async function findSeries(
  source: LabelSource,
  query: SeriesQuery,
  found: SortedPage<Labels>,
  pace: Pace = source.pace(),
): Promise<void> {
  for (const some of source.seriesOfHead(query)) await inSlices(found.add(some), pace);
  await source.blocks.addSeries(query, found, pace);
}

export interface LabelLookupOptions {
  readonly pace?: Pace;
  /** The result to add to. Default: a new one for `limit`. */
  readonly found?: FoundLabels;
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
  { limit, onError, pace = sources[0]?.pace(), found = new FoundLabels(limit) }: LabelLookupOptions = {},
): Promise<FoundLabels> {
  if (pace === undefined) return found;
  const whole: LabelSource[] = [];
  for (const source of sources) {
    if (!source.hasExpiredInHead(query.fromMs)) {
      whole.push(source);
      continue;
    }
    for (const some of source.seriesOfHead(query)) {
      for (const labels of some) found.addOf(labels, query.name);
      await pace.pauseIfDue();
    }
  }
  for (const [head, ofHead] of Map.groupBy(whole, (source) => source.head)) {
    const shards = ofHead.map(({ shard }) => shard);
    for (const _ of head.labels(shards, query, found)) {
      const rest = pace.pauseIfDue();
      if (rest !== undefined) await rest;
    }
  }
  const withBlocks = sources.filter(({ blocks }) => !blocks.addKnownLabels(query, found));
  const read = ({ shard, blocks }: LabelSource): Promise<void> =>
    blocks.labels(query, found, pace).catch(onError && ((error: unknown) => onError(shard, error)));
  for (let from = 0; from < withBlocks.length; from += shardsAtOnce) {
    await Promise.all(withBlocks.slice(from, from + shardsAtOnce).map(read));
    await pace.pauseIfDue();
  }
  return found;
}
