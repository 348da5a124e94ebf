/**
 * Reads a time range of a whole shard in one pass, to compare it with another replica. Neither read is a snapshot: it
 * can miss samples that are flushed meanwhile, so a difference has to be seen twice.
 */
import type { Labels, SeriesColumns } from '../../model/index.ts';
import type { Block } from '../block/block.ts';
import type { BlockSet } from '../block/block_set.ts';
import type { FlushSeries } from '../block/block_writer.ts';
import { ColumnArena } from '../block/column_arena.ts';
import { epochOf, mergedStream, type SeriesLayer } from '../block/compaction.ts';
import { compactedBlockRangeMs } from '../block/limits.ts';
import type { Pace } from '../block/pace.ts';
import { columnsOf } from '../block/select_blocks.ts';
import { cutOut, type SeriesPart } from '../block/series_part.ts';
import { covers, type Tombstone } from '../block/tombstone.ts';
import { addBySlice, type Digests, digestSliceMs, sliceAt } from '../digest.ts';
import type { TimeRange } from '../integrity/incident.ts';
import type { HeadStore } from '../memory/head_store.ts';

/** A series with the epoch of each sample. */
export interface StoredSeries extends SeriesColumns {
  readonly epochs: Float64Array;
}

type IsWanted = (labels: Labels) => boolean;

/** The head loses to a block within one epoch, and no tombstone covers it. */
const headLayer = { epoch: 0, sequence: Infinity, minTimeMs: -Infinity, maxTimeMs: Infinity };

export class ShardScan {
  readonly #shard: number;
  readonly #head: HeadStore;
  readonly #blocks: BlockSet;

  constructor(shard: number, { head, blocks }: { readonly head: HeadStore; readonly blocks: BlockSet }) {
    this.#shard = shard;
    this.#head = head;
    this.#blocks = blocks;
  }

  /** In the order of `compareMetricFirst`, with a few pages of each block in memory. Throws BlockError. */
  series(range: TimeRange, isWanted: IsWanted = () => true): AsyncGenerator<StoredSeries> {
    const merge = this.#merge.bind(this, range, isWanted);
    return this.#blocks.streaming(range.fromMs, range.toMs, async function* (blocks, tombstones, pace) {
      const epoch = epochOf([...blocks, { header: headLayer }]);
      for await (const series of merge(blocks, tombstones, pace)) {
        const epochs = series.epochs ?? new Float64Array(series.count).fill(epoch);
        yield { ...columnsOf({ ...series, from: headLayer }), epochs };
      }
    });
  }

  /**
   * By slice. A block is decoded only for a slice that it shares with another block or the head, that has a pending
   * deletion, or that lies partly outside the range. Throws BlockError.
   */
  digests(range: TimeRange): Promise<Digests> {
    return this.#blocks.reading(range.fromMs, range.toMs, async ({ blocks }, tombstones, pace) => {
      const digests: Digests = new Map();
      for (const series of this.#head.scan(this.#shard, range, 'unsorted')) {
        if (series !== undefined) addBySlice(digests, series);
        const rest = pace.pause();
        if (rest !== undefined) await rest;
      }
      const blocksOfSlice = new Map<number, Block[]>();
      const inexact = new Set<number>();
      for (const block of blocks) {
        for (const [slice, digest] of await this.#blocks.digests.of(block, pace)) {
          if (slice < sliceAt(range.fromMs) || slice > sliceAt(range.toMs)) continue;
          if (digests.has(slice) || !isWhole(block, slice, range, tombstones)) inexact.add(slice);
          digests.set(slice, digest);
          blocksOfSlice.set(slice, [...(blocksOfSlice.get(slice) ?? []), block]);
        }
      }
      const dayOf = (slice: number): number => Math.floor((slice * digestSliceMs) / compactedBlockRangeMs);
      for (const slices of Map.groupBy(inexact, dayOf).values()) {
        const involved = [...new Set(slices.flatMap((slice) => blocksOfSlice.get(slice) ?? []))];
        const hull = rangeOfSlices(Math.min(...slices), Math.max(...slices), range);
        const exact: Digests = new Map();
        for await (const series of this.#merge(hull, () => true, involved, tombstones, pace))
          addBySlice(exact, series);
        for (const slice of slices) {
          const digest = exact.get(slice);
          if (digest === undefined) digests.delete(slice);
          else digests.set(slice, digest);
        }
      }
      return digests;
    });
  }

  #merge(
    range: TimeRange,
    isWanted: IsWanted,
    blocks: readonly Block[],
    tombstones: readonly Tombstone[],
    pace: Pace,
  ): AsyncGenerator<FlushSeries> {
    const layers = blocks.map(
      (block): SeriesLayer => ({
        header: block.header,
        stream: () => within(block.stream(pace), range, isWanted),
      }),
    );
    const head = { header: headLayer, stream: () => this.#headParts(range, isWanted, pace) };
    return mergedStream([...layers, head], tombstones, pace);
  }

  async *#headParts(range: TimeRange, isWanted: IsWanted, pace: Pace): AsyncGenerator<SeriesPart> {
    for (const series of this.#head.scan(this.#shard, range, 'sorted')) {
      if (series !== undefined && isWanted(series.labels)) {
        const { count, times, values, epochs } = series;
        const columns = { times: times.slice(0, count), values: values.slice(0, count) };
        yield { ...series, ...columns, epochs: epochs?.slice(0, count), from: headLayer };
      }
      await pace.pause();
    }
  }
}

/** The part of `range` that lies in the slices from `first` to `last`. */
export function rangeOfSlices(first: number, last: number, range: TimeRange): TimeRange {
  return {
    fromMs: Math.max(range.fromMs, first * digestSliceMs),
    toMs: Math.min(range.toMs, (last + 1) * digestSliceMs - 1),
  };
}

/** Whether all of the block's samples in the slice are within the range and not deleted. */
function isWhole(
  { header }: Block,
  slice: number,
  range: TimeRange,
  tombstones: readonly Tombstone[],
): boolean {
  const { fromMs, toMs } = rangeOfSlices(slice, slice, { fromMs: header.minTimeMs, toMs: header.maxTimeMs });
  const isDeleted = tombstones.some((one) => covers(one, header) && one.fromMs <= toMs && one.toMs >= fromMs);
  return fromMs >= range.fromMs && toMs <= range.toMs && !isDeleted;
}

async function* within(
  parts: AsyncIterable<SeriesPart>,
  { fromMs, toMs }: TimeRange,
  isWanted: IsWanted,
): AsyncGenerator<SeriesPart> {
  const arena = new ColumnArena();
  for await (const part of parts) {
    const later = isWanted(part.labels) ? cutOut(part, -Infinity, fromMs - 1, arena) : undefined;
    const inside = later && cutOut(later, toMs + 1, Infinity, arena);
    if (inside !== undefined) yield inside;
  }
}
