/**
 * Reads a time range of a whole shard in one pass, to compare it with another replica. Neither read is a snapshot: it
 * can miss samples that are flushed meanwhile, so a difference has to be seen twice.
 */

import type { Pace } from '../../../../lib/base/index.ts';
import { type Labels, lowerBound, type SeriesColumns } from '../../../../lib/model/index.ts';
import type { Block } from '../../block/block.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { epochOf, mergedStream, type SeriesLayer } from '../../block/compaction/compaction.ts';
import type { BlockCopy } from '../../block/copy/block_copy.ts';
import { copiesOfSeries } from '../../block/copy/memory_block.ts';
import { digestUnitMs } from '../../block/format/block_digests.ts';
import type { BlockHeader } from '../../block/format/block_header.ts';
import type { FlushSeries } from '../../block/format/block_writer.ts';
import { covers, isInSet, type SeriesSet, type Tombstone } from '../../block/format/tombstone.ts';
import { hasSeriesIn, type Usage, usageOf } from '../../block/index/series_sets.ts';
import { compactedBlockRangeMs } from '../../block/limits.ts';
import { columnsOf } from '../../block/read/select_blocks.ts';
import { type SeriesPart, slicePart } from '../../block/read/series_part.ts';
import { addBySlice, type Digests, digestSliceMs } from '../../digest.ts';
import type { TimeRange } from '../../integrity/incident.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import type { History } from '../../retention/history.ts';
import type { Stage } from '../../retention/stage.ts';
import type { ShardParts } from '../read/shard_queries.ts';
import { SliceSources } from './slice_sources.ts';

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
  readonly #history: History;

  constructor(shard: number, { head, blocks, rules }: ShardParts) {
    this.#shard = shard;
    this.#head = head;
    this.#blocks = blocks;
    this.#history = rules;
  }

  /** All reads give the samples as compaction leaves them at this stage, whether or not it has run. */
  get #stage(): Stage {
    return this.#history.stage;
  }

  /** Returns the headers of the blocks that overlap the range. */
  headers({ fromMs, toMs }: TimeRange): Promise<BlockHeader[]> {
    return this.#blocks.reading(fromMs, toMs, async ({ blocks }) => blocks.map(({ header }) => header));
  }

  /** In the order of `compareMetricFirst`, with a few pages of each block in memory. Throws BlockError. */
  series(range: TimeRange, isWanted: IsWanted = () => true): AsyncGenerator<StoredSeries> {
    const merge = this.#merge.bind(this, range, isWanted, this.#stage);
    const { fromMs, toMs } = this.#readRange(range);
    return this.#blocks.streaming(fromMs, toMs, async function* (blocks, tombstones, pace) {
      const epoch = epochOf([...blocks, { header: headLayer }]);
      for await (const series of merge(blocks, tombstones, pace)) {
        const epochs = series.epochs ?? new Float64Array(series.count).fill(epoch);
        yield { ...columnsOf(series), epochs };
      }
    });
  }

  /** The samples of the range as blocks. With `isWanted`, the whole days of those series that are downsampled. */
  copies(range: TimeRange, isWanted?: IsWanted): AsyncGenerator<BlockCopy> {
    const stage = this.#stage;
    const merge = this.#merge.bind(
      this,
      isWanted ? wholeDays(range) : range,
      isWanted ?? (() => true),
      stage,
    );
    const { fromMs: startMs, toMs } = wholeDays(range);
    return this.#blocks.streaming(startMs, toMs, async function* (blocks, tombstones, pace) {
      const mayBeDownsampled =
        startMs < stage.beforeMs || blocks.some(({ header }) => header.resolutionMs !== undefined);
      if (isWanted !== undefined && !mayBeDownsampled) return;
      async function* wanted(): AsyncGenerator<FlushSeries> {
        for await (const series of merge(blocks, tombstones, pace))
          if (isWanted === undefined || series.summaries !== undefined) yield series;
      }
      const epoch = epochOf([...blocks, { header: headLayer }]);
      yield* copiesOfSeries({ startMs, lengthMs: toMs + 1 - startMs, epoch }, wanted(), pace);
    });
  }

  /**
   * By slice or by day. A block is decoded only for a slice that it shares with another block or the head, that has a pending
   * change, or that lies partly outside the range, and a long block for anything finer than days. Throws BlockError.
   */
  digests(range: TimeRange, unitMs: number = digestSliceMs): Promise<Digests> {
    const stage = this.#stage;
    const read = this.#readRange(range);
    return this.#blocks.reading(read.fromMs, read.toMs, async ({ blocks }, tombstones, pace) => {
      const slices = new SliceSources(range, unitMs);
      const ofHead: Digests = new Map();
      for (const series of this.#head.scan(this.#shard, range, 'unsorted')) {
        if (series !== undefined) addBySlice(ofHead, series);
        const rest = pace.pauseIfDue();
        if (rest !== undefined) await rest;
      }
      const downsampled = blocks.map(({ header }) => header).filter((one) => one.resolutionMs !== undefined);
      const mayBeCovered = (slice: TimeRange, own?: BlockHeader): boolean =>
        downsampled.length > 0 &&
        hasSummaries(
          downsampled.filter((one) => one !== own),
          wholeDays(slice),
        );
      slices.add(ofHead, digestSliceMs, (slice) => slice.fromMs >= stage.beforeMs && !mayBeCovered(slice));
      for (const block of blocks) {
        const isPending = await stage.changes(block, pace);
        slices.add(
          await this.#blocks.digests.of(block, pace),
          digestUnitMs(block.header),
          (slice) =>
            isWhole(block, slice, range, tombstones) &&
            !mayBeCovered(slice, block.header) &&
            !(isPending && slice.fromMs < stage.beforeMs),
        );
      }
      for (const inexact of slices.inexactRanges(stage.beforeMs)) {
        const { fromMs, toMs } = this.#readRange(inexact);
        const involved = blocks.filter((block) => block.overlaps(fromMs, toMs));
        for await (const series of this.#merge(inexact, () => true, stage, involved, tombstones, pace))
          addBySlice(slices.digests, series, unitMs);
      }
      return slices.digests;
    });
  }

  /** The start has restored the deletions up to this number from their second copy. Undefined if there was none to read. */
  lastCopiedDeletion(): Promise<number | undefined> {
    return this.#blocks.storage.deletions.lastAtStart();
  }

  /** Whether the shard stores any series of the set. Throws BlockError. */
  async hasSeries(set: SeriesSet): Promise<boolean> {
    const always = { ...set, fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };
    return this.#blocks.reading(always.fromMs, always.toMs, async ({ blocks }, _, pace) => {
      for (const some of this.#head.reader.series(this.#shard, always)) {
        if (some.some((labels) => isInSet(set, labels))) return true;
        await pace.pauseIfDue();
      }
      return hasSeriesIn(blocks, set, pace);
    });
  }

  /** Estimates what the shard stores of a set of series before a time, from the indexes. Throws BlockError. */
  usage(set: SeriesSet, beforeMs: number): Promise<Usage> {
    const range = { ...set, fromMs: Number.NEGATIVE_INFINITY, toMs: beforeMs - 1 };
    const inHead = this.#head.reader.series(this.#shard, range);
    return this.#blocks.reading(range.fromMs, range.toMs, ({ blocks }, _, pace) =>
      usageOf(blocks, inHead, range, pace),
    );
  }

  /** Downsampling needs whole days, and so does finding the samples that a summary covers. */
  #readRange(range: TimeRange): TimeRange {
    if (!Number.isFinite(range.fromMs + range.toMs)) return range;
    const days = wholeDays(range);
    return range.fromMs < this.#stage.beforeMs || hasSummaries(this.#blocks.allHeaders(), days)
      ? days
      : range;
  }

  #merge(
    range: TimeRange,
    isWanted: IsWanted,
    stage: Stage,
    blocks: readonly Block[],
    tombstones: readonly Tombstone[],
    pace: Pace,
  ): AsyncGenerator<FlushSeries> {
    const read = this.#readRange(range);
    const layers = blocks.map(
      (block): SeriesLayer => ({
        header: block.header,
        stream: () => only(block.stream(pace, read), isWanted),
      }),
    );
    const head = { header: headLayer, stream: () => this.#headParts(read, isWanted, pace) };
    return within(stage.applied(mergedStream([...layers, head], tombstones, pace)), range);
  }

  async *#headParts(range: TimeRange, isWanted: IsWanted, pace: Pace): AsyncGenerator<SeriesPart> {
    for (const series of this.#head.scan(this.#shard, range, 'sorted')) {
      if (series !== undefined && isWanted(series.labels)) {
        const { count, times, values, epochs } = series;
        const columns = { times: times.slice(0, count), values: values.slice(0, count) };
        yield { ...series, ...columns, epochs: epochs?.slice(0, count), from: headLayer };
      }
      await pace.pauseIfDue();
    }
  }
}

function hasSummaries(headers: readonly BlockHeader[], { fromMs, toMs }: TimeRange): boolean {
  return headers.some(
    (one) => one.resolutionMs !== undefined && one.minTimeMs <= toMs && one.maxTimeMs >= fromMs,
  );
}

function wholeDays({ fromMs, toMs }: TimeRange): TimeRange {
  const startOf = (timeMs: number): number =>
    Math.floor(timeMs / compactedBlockRangeMs) * compactedBlockRangeMs;
  return { fromMs: startOf(fromMs), toMs: startOf(toMs) + compactedBlockRangeMs - 1 };
}

/** Whether all of the block's samples in the slice are within the range and not deleted. */
function isWhole(
  { header }: Block,
  slice: TimeRange,
  range: TimeRange,
  tombstones: readonly Tombstone[],
): boolean {
  const fromMs = Math.max(slice.fromMs, header.minTimeMs);
  const toMs = Math.min(slice.toMs, header.maxTimeMs);
  // A deletion also changes the summary that follows it.
  const reachMs = header.resolutionMs ?? 0;
  const isDeleted = tombstones.some(
    (one) => covers(one, header) && one.fromMs <= toMs && one.toMs + reachMs >= fromMs,
  );
  return fromMs >= range.fromMs && toMs <= range.toMs && !isDeleted;
}

async function* only(parts: AsyncIterable<SeriesPart>, isWanted: IsWanted): AsyncGenerator<SeriesPart> {
  for await (const part of parts) if (isWanted(part.labels)) yield part;
}

async function* within(
  all: AsyncIterable<FlushSeries>,
  { fromMs, toMs }: TimeRange,
): AsyncGenerator<FlushSeries> {
  for await (const series of all) {
    const from = lowerBound(series.times, 0, series.count, fromMs);
    const to = lowerBound(series.times, from, series.count, toMs + 1);
    if (to - from === series.count) yield series;
    else if (from < to) yield { ...slicePart({ ...series, from: headLayer }, from, to), count: to - from };
  }
}
