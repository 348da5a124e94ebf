/**
 * Merges the series of blocks, as compaction writes them. Samples of different epochs keep their own, so that conflicts
 * with later handoffs resolve as before.
 */

import type { Pace } from '../../../../lib/base/index.ts';
import type { BlockHeader } from '../format/block_header.ts';
import type { FlushSeries } from '../format/block_writer.ts';
import { covers, type Tombstone, withoutDeleted } from '../format/tombstone.ts';
import { compareMetricFirst } from '../index/order.ts';
import { ColumnArena } from '../read/column_arena.ts';
import { comparePrecedence, mergeParts, type SeriesPart, withEpochs } from '../read/series_part.ts';

/** A block, or the head in the place of one. */
export interface SeriesLayer {
  readonly header: Pick<BlockHeader, 'epoch' | 'sequence' | 'minTimeMs' | 'maxTimeMs'>;
  /** In the order of `compareMetricFirst`. */
  stream(pace: Pace): AsyncGenerator<SeriesPart>;
}

/** The highest under which samples of the blocks were written. */
export function epochOf(blocks: readonly Pick<SeriesLayer, 'header'>[]): number {
  return Math.max(...blocks.map(({ header }) => header.epoch));
}

/**
 * The series of all blocks in their order, each once, without what was deleted; samples without an epoch have
 * `epochOf` these.
 */
export async function* mergedStream(
  blocks: readonly SeriesLayer[],
  tombstones: readonly Tombstone[],
  pace: Pace,
): AsyncGenerator<FlushSeries> {
  const byPrecedence = [...blocks].sort((a, b) => comparePrecedence(a.header, b.header));
  const arena = ColumnArena.ofSmallBuffers();
  const highest = epochOf(blocks);
  const streams = byPrecedence.map((block) => block.stream(pace));
  try {
    const heads: (SeriesPart | undefined)[] = [];
    for (const stream of streams) heads.push(await next(stream));
    for (let labels = smallest(heads); labels !== undefined; labels = smallest(heads)) {
      const parts: SeriesPart[] = [];
      for (const [i, head] of heads.entries()) {
        if (head === undefined || !head.labels.equals(labels)) continue;
        const { header } = byPrecedence[i] as SeriesLayer;
        const left = withoutDeleted(
          head,
          tombstones.filter((tombstone) => covers(tombstone, header)),
          arena,
        );
        if (left !== undefined) parts.push(left);
        heads[i] = await next(streams[i] as AsyncGenerator<SeriesPart>);
      }
      if (parts.length > 0) yield joinParts(parts, highest, arena);
    }
  } finally {
    for (const stream of streams) await stream.return(undefined);
  }
}

/** One series for a block of the `highest` epoch: samples of others have their own. */
function joinParts(parts: readonly SeriesPart[], highest: number, arena: ColumnArena): FlushSeries {
  const areMixed = parts.some(({ from, epochs }) => from.epoch !== highest || epochs !== undefined);
  const merged = mergeParts(areMixed ? parts.map((part) => withEpochs(part, arena)) : parts, arena);
  const isMixed = merged.epochs?.some((epoch) => epoch !== highest) === true;
  return { ...merged, epochs: isMixed ? merged.epochs : undefined, count: merged.times.length };
}

async function next(stream: AsyncGenerator<SeriesPart>): Promise<SeriesPart | undefined> {
  const step = await stream.next();
  return step.done === true ? undefined : step.value;
}

function smallest(heads: readonly (SeriesPart | undefined)[]): SeriesPart['labels'] | undefined {
  let labels: SeriesPart['labels'] | undefined;
  for (const head of heads) {
    if (head === undefined) continue;
    if (labels === undefined || compareMetricFirst(head.labels, labels) < 0) labels = head.labels;
  }
  return labels;
}
