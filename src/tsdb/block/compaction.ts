/**
 * Plans compactions and streams their series. Overlapping blocks are merged, blocks with deletions are rewritten, and
 * the blocks of a finished day become one. Samples of different epochs keep their own, so that conflicts with later
 * handoffs resolve as before.
 */

import type { BlockHeader } from './block_header.ts';
import type { FlushSeries } from './block_writer.ts';
import { ColumnArena } from './column_arena.ts';
import { blockRangeMs, compactedBlockRangeMs } from './limits.ts';
import { compareMetricFirst } from './order.ts';
import type { Pace } from './pace.ts';
import { comparePrecedence, mergeParts, type SeriesPart, withEpochs } from './series_part.ts';
import { covers, type Tombstone, withoutDeleted } from './tombstone.ts';

interface Compactable {
  readonly header: BlockHeader;
}

/** A block, or the head in the place of one. */
export interface SeriesLayer {
  readonly header: Pick<BlockHeader, 'epoch' | 'sequence' | 'minTimeMs' | 'maxTimeMs'>;
  /** In the order of `compareMetricFirst`. */
  stream(pace: Pace): AsyncGenerator<SeriesPart>;
}

/**
 * The oldest group of blocks that is to be rewritten as one block; empty when there is nothing to do. Groups with a
 * block that `isBlocked` are left alone.
 */
export function planCompaction<T extends Compactable>(
  blocks: readonly T[],
  tombstones: readonly Tombstone[],
  nowMs: number,
  isBlocked: (block: T) => boolean = () => false,
): T[] {
  const days = new Map<number, T[]>();
  for (const block of blocks) {
    const day = Math.floor(block.header.startMs / compactedBlockRangeMs);
    days.set(day, [...(days.get(day) ?? []), block]);
  }
  for (const day of [...days.keys()].sort((a, b) => a - b)) {
    for (const group of groupsOfDay(days.get(day) ?? [], (day + 1) * compactedBlockRangeMs, nowMs)) {
      const isDirty = group.some(({ header }) => tombstones.some((tombstone) => covers(tombstone, header)));
      if ((group.length > 1 || isDirty) && !group.some(isBlocked)) return group;
    }
  }
  return [];
}

/** Blocks of one day that belong together, the oldest first. */
function groupsOfDay<T extends Compactable>(blocks: readonly T[], dayEndMs: number, nowMs: number): T[][] {
  const byStart = [...blocks].sort((a, b) => a.header.startMs - b.header.startMs);
  // The last block of a day is flushed some time after the day's end.
  return dayEndMs + blockRangeMs <= nowMs ? [byStart] : overlapping(byStart);
}

/** Splits blocks, sorted by their start, where no block crosses. */
function overlapping<T extends Compactable>(byStart: readonly T[]): T[][] {
  const groups: T[][] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const block of byStart) {
    const { startMs, lengthMs } = block.header;
    if (startMs >= endMs) groups.push([block]);
    else groups.at(-1)?.push(block);
    endMs = Math.max(endMs, startMs + lengthMs);
  }
  return groups;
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
  const arena = new ColumnArena();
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
