/** Finds the series of a block that a deletion or a policy rule applies to, from its index alone. */

import type { Pace } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import type { Block } from '../block.ts';
import { storedBytes } from '../format/block_header.ts';
import { isInSet, type SeriesSet } from '../format/tombstone.ts';
import type { SeriesInfo } from './index_reader.ts';
import { type Ordinals, subtract } from './ordinals.ts';

type TimedSet = SeriesSet & { readonly fromMs: number; readonly toMs: number };

async function ordinalsIn({ index }: Block, set: SeriesSet, pace: Pace): Promise<Ordinals> {
  let found = await index.find(set.matchers, pace);
  for (const others of set.except ?? [])
    if (found.length > 0) found = subtract(found, await index.find(others, pace));
  return found;
}

/** The series of the set whose time span overlaps the range, each with the share of its span that does. */
async function* seriesIn(
  block: Block,
  set: TimedSet,
  pace: Pace,
): AsyncGenerator<SeriesInfo & { readonly share: number }> {
  const { fromMs, toMs } = set;
  const ordinals = await ordinalsIn(block, set, pace);
  for await (const some of block.index.describeInBatches(ordinals, fromMs, toMs, pace)) {
    for (const series of some) {
      const { minTimeMs, maxTimeMs } = series;
      const overlapMs = Math.min(toMs, maxTimeMs) - Math.max(fromMs, minTimeMs) + 1;
      yield { ...series, share: overlapMs / (maxTimeMs - minTimeMs + 1) };
    }
  }
}

/** An estimate of the share of the block's samples that are in the set and the range; 0 only if none is. */
export async function shareIn(block: Block, set: TimedSet, pace: Pace): Promise<number> {
  const { minTimeMs, maxTimeMs, series } = block.header;
  if (!block.overlaps(set.fromMs, set.toMs)) return 0;
  if (set.fromMs <= minTimeMs && set.toMs >= maxTimeMs)
    return (await ordinalsIn(block, set, pace)).length / series;
  let sum = 0;
  for await (const { share } of seriesIn(block, set, pace)) sum += share;
  return sum / series;
}

export async function hasSeriesIn(blocks: readonly Block[], set: SeriesSet, pace: Pace): Promise<boolean> {
  for (const block of blocks) if ((await ordinalsIn(block, set, pace)).length > 0) return true;
  return false;
}

export interface Usage {
  readonly series: number;
  readonly bytes: number;
}

/** The series of the set in the range, and their estimated bytes. The series of a page count as equally large. */
export async function usageOf(
  blocks: readonly Block[],
  inHead: Iterable<readonly Labels[]>,
  set: TimedSet,
  pace: Pace,
): Promise<Usage> {
  // Hashes take less memory than the labels of years of series.
  const idOf = (labels: Labels): number =>
    labels.hashWords().high * 2 ** 20 + (labels.hashWords().low >>> 12);
  const seen = new Set<number>();
  for (const some of inHead) {
    for (const labels of some) if (isInSet(set, labels)) seen.add(idOf(labels));
    await pace.pauseIfDue();
  }
  let bytes = 0;
  for (const block of blocks) {
    const { series, pageBytes } = block.header;
    const sizes = new Float64Array(series).fill((storedBytes(block.header) - pageBytes) / series);
    for (const { firstOrdinal, lastOrdinal, bytes: ofPage } of await block.index.pages())
      for (let i = firstOrdinal; i <= lastOrdinal; i++)
        sizes[i] = (sizes[i] as number) + ofPage / (lastOrdinal - firstOrdinal + 1);
    for await (const { labels, ordinal, share } of seriesIn(block, set, pace)) {
      seen.add(idOf(labels));
      bytes += (sizes[ordinal] as number) * share;
    }
  }
  return { series: seen.size, bytes: Math.round(bytes) };
}
