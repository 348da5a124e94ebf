/** The work on samples when a shard's blocks move to and from the bucket. src/storage/bucket decides when. */
import type { Clock, Pace } from '../../../../lib/base/index.ts';
import type { PastChanges, Split } from '../../../../lib/model/index.ts';
import type { Block } from '../../block/block.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { epochOf, mergedStream } from '../../block/compaction/compaction.ts';
import { type PlanRules, planCompaction } from '../../block/compaction/compaction_plan.ts';
import { type BlockCopy, copyInto, copyOfBlock } from '../../block/copy/block_copy.ts';
import { copiesOfSeries } from '../../block/copy/memory_block.ts';
import { BlockError, blockErrorCodes } from '../../block/errors.ts';
import type { BlockHeader } from '../../block/format/block_header.ts';
import { BlockWriter } from '../../block/format/block_writer.ts';
import { covers, type Tombstone } from '../../block/format/tombstone.ts';
import { shareIn } from '../../block/index/series_sets.ts';
import { blockRangeMs, compactedBlockRangeMs } from '../../block/limits.ts';
import type { BucketBlock, BucketBlocks } from '../../block/read/bucket_blocks.ts';
import { ByteCache } from '../../block/read/byte_cache.ts';
import { encodeEntry } from '../../block/stored/catalog_entry.ts';
import type { BlockSink, WrittenBlock } from '../../block/stored/contents.ts';
import { FileSink } from '../../block/stored/file_sink.ts';
import {
  addBySlice,
  addDigests,
  type Digest,
  type Digests,
  digestSliceMs,
  emptyDigest,
  isSameDigest,
} from '../../digest.ts';
import type { TimeRange } from '../../integrity/incident.ts';
import type { History } from '../../retention/history.ts';
import type { Stage } from '../../retention/stage.ts';
import type { StoreTime } from '../../retention/store_time.ts';
import type { DeletedRange } from './deletions.ts';

interface Deps {
  readonly blocks: BlockSet;
  readonly rules: History;
  readonly time: StoreTime | undefined;
  readonly pastChanges: Pick<PastChanges, 'note'>;
  readonly clock: Clock;
}

type Append = (bytes: readonly Uint8Array[]) => Promise<void>;

/** Only whole days move, once their last block has been flushed. */
export function movedBeforeMs(nowMs: number, ageMs: number): number {
  return Math.floor((nowMs - Math.max(ageMs, blockRangeMs)) / compactedBlockRangeMs) * compactedBlockRangeMs;
}

export class ShardBucket {
  readonly list: Pick<BucketBlocks, 'blocks' | 'range' | 'load' | 'overlapping' | 'onSelect' | 'readAhead'>;
  readonly history: Pick<History, 'stage' | 'retentionMs' | 'nodeRetentionMs' | 'hiddenAgeMs'>;
  readonly #deps: Deps;
  readonly #set: BlockSet;
  #recalled: BlockHeader | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#set = deps.blocks;
    this.list = deps.blocks.bucket;
    this.history = deps.rules;
  }

  /** See `BucketBlocks.expect`. */
  expect(range: TimeRange, load: () => Promise<void>): void {
    // An adoption or a recovery may bring samples that cached results lack.
    if (this.list.blocks.length === 0 || range.fromMs === -Infinity) this.#noteChange(range.fromMs);
    this.#set.bucket.expect(range, load);
  }

  show(listed: readonly BucketBlock[], committed?: readonly Split[]): void {
    const { bucket } = this.#set;
    const before = new Set(bucket.blocks);
    bucket.show(listed, committed);
    const added = bucket.blocks.filter((block) => !before.delete(block));
    this.#noteChange(
      Math.min(
        ...[...added, ...before].map(({ header }) => header.startMs),
        ...bucket.tombstones.map(({ fromMs }) => fromMs),
      ),
    );
  }

  #noteChange(fromMs: number): void {
    if (fromMs < Infinity) this.#deps.pastChanges.note(fromMs, this.#deps.clock.nowMs());
  }

  /** Retention counts back from this time. */
  get deletionMs(): number {
    return this.#deps.time?.deletionMs ?? this.#deps.clock.nowMs();
  }

  /** The local blocks of the days that ended at least this long ago. */
  olderThan(ageMs: number): Block[] {
    const endMs = this.#dayBefore(ageMs);
    return this.#set.local.filter((block) => block.endMs <= endMs);
  }

  #dayBefore(ageMs: number): number {
    return movedBeforeMs(this.#deps.time?.confirmedMs ?? this.#deps.clock.nowMs(), ageMs);
  }

  /** Whether local compaction is done with the block. */
  isFinal(block: Block): boolean {
    return this.#set.compactor.settled.has(block);
  }

  /** Whether the block has samples in the range. Reads its index. */
  async hasAnyOf(block: Block, range: DeletedRange): Promise<boolean> {
    return (await shareIn(block, range, this.#set.pace())) > 0;
  }

  /** May read the block's index. */
  isChangedBy(stage: Stage, block: Block): Promise<boolean> {
    return this.#reading([block], (_, pace) => stage.changes(block, pace));
  }

  /** Whether reads leave out some of the stored samples. */
  isFiltered(block: Block): boolean {
    return block.share !== undefined || this.#set.tombstones.some((one) => covers(one, block.header));
  }

  /** The next blocks to rewrite as one. A range is merged once all of it is as old as `ageMs`. */
  plan(
    blocks: readonly Block[],
    ageMs: number,
    rules: Pick<PlanRules<Block>, 'isDirty' | 'isBlocked'>,
  ): Block[] {
    const nowMs = this.#deps.clock.nowMs();
    return planCompaction(blocks, {
      ...rules,
      nowMs: this.#dayBefore(ageMs) + blockRangeMs,
      lengthMaxMs: (endMs) => this.#deps.rules.lengthMaxMs(nowMs - endMs, Infinity),
    });
  }

  /**
   * Passes the samples of the blocks to `append` as one block file, without those that are deleted at the time of the call.
   * Undefined if none is left. Throws BlockError.
   */
  write(
    group: readonly Block[],
    stage: Stage,
    append: Append,
  ): Promise<{ readonly header: BlockHeader; readonly encoded: string } | undefined> {
    const only = group.length === 1 ? group.find((block) => !this.isFiltered(block)) : undefined;
    return this.#reading(group, async (tombstones, pace) => {
      const startMs = Math.min(...group.map(({ header }) => header.startMs));
      const span = { startMs, lengthMs: Math.max(...group.map(({ endMs }) => endMs)) - startMs };
      const plan = {
        ...span,
        epoch: epochOf(group),
        generation: 0,
        sequence: 0,
        downsampledAs: stage.markOf(span),
      };
      const sink = sinkTo(append);
      const written =
        only !== undefined && !(await stage.changes(only, pace))
          ? await this.#copy(only, sink, pace)
          : await new BlockWriter(plan, sink, pace).write(
              stage.applied(mergedStream(group, tombstones, pace)),
            );
      if (written === undefined) return undefined;
      const entry = encodeEntry({ ...written.header, sequence: 0 }, written.digests);
      return { header: written.header, encoded: Buffer.from(entry).toString('base64') };
    });
  }

  async #copy(block: Block, sink: BlockSink, pace: Pace): Promise<WrittenBlock> {
    // Copying does not check the pages of times.
    await block.verifyPages(async () => pace.pauseIfDue());
    const digests = await this.#set.digests.of(block, pace);
    return { ...(await copyInto(sink, block, 0)), digests };
  }

  /** Whether reads give the same samples without this local block. Unless the stored digests show it, the bucket is read. */
  isRedundant(block: Block): Promise<boolean> {
    const others = this.list.overlapping(block);
    const whole = others.filter((one) => !this.isFiltered(one));
    const { stage } = this.history;
    const range = {
      fromMs: block.header.startMs - (block.header.startMs % compactedBlockRangeMs),
      toMs: Math.ceil(block.endMs / compactedBlockRangeMs) * compactedBlockRangeMs - 1,
    };
    return this.#reading([block], async (tombstones, pace) => {
      const own = sumOf(await this.#set.digests.of(block, pace), range);
      if (whole.some((one) => isSameDigest(own, sumOf(one.inBucket?.digests(), range)))) return true;
      const digestOf = async (blocks: readonly Block[]): Promise<Digest> => {
        const layers = blocks.map((one) => ({ header: one.header, stream: () => one.stream(pace, range) }));
        const digests: Digests = new Map();
        for await (const series of stage.applied(mergedStream(layers, tombstones, pace)))
          addBySlice(digests, series, compactedBlockRangeMs);
        return sumOf(digests, range);
      };
      return isSameDigest(await digestOf(others), await digestOf([...others, block]));
    });
  }

  /** Drops redundant blocks if `confirm` agrees. A recall that begins after it was called does not count on them. */
  async release(blocks: readonly Block[], confirm: () => Promise<boolean>): Promise<void> {
    const { copies } = this.#set;
    copies.leaving = blocks.map(({ header }) => header);
    try {
      if (await confirm()) await this.#set.drop(blocks);
    } finally {
      copies.leaving = [];
    }
  }

  /** Passes a block of the bucket to `store`, without the samples that are deleted at the time of the call. */
  recall(block: Block, store: (copy: BlockCopy) => Promise<void>): Promise<void> {
    const isFiltered = this.isFiltered(block);
    this.#recalled = block.header;
    return this.#reading([block], async (tombstones, pace) => {
      const copies = isFiltered
        ? copiesOfSeries(block.header, mergedStream([block], tombstones, pace), pace)
        : [await copyOfBlock(block)];
      for await (const copy of copies) await store(copy);
    }).finally(() => {
      this.#recalled = undefined;
    });
  }

  /** Whether an arriving block comes from the bucket, so that its samples are not new. */
  isRecalled({ startMs, epoch }: BlockHeader): boolean {
    return this.#recalled?.startMs === startMs && this.#recalled.epoch === epoch;
  }

  /** The tombstones of a block that has left the shard may be gone. */
  async #reading<T>(
    blocks: readonly Block[],
    read: (tombstones: readonly Tombstone[], pace: Pace) => Promise<T>,
  ): Promise<T> {
    const { local, tombstones } = this.#set;
    if (!blocks.every((block) => local.includes(block) || this.list.blocks.includes(block)))
      throw new BlockError(blockErrorCodes.replaced, 'a block was replaced meanwhile');
    return this.#set.holding(blocks, (pace) => read(tombstones, pace));
  }
}

function sumOf(digests: Digests | undefined, { fromMs, toMs }: TimeRange): Digest {
  let sum = emptyDigest;
  for (const [slice, digest] of digests ?? [])
    if (slice * digestSliceMs >= fromMs && slice * digestSliceMs <= toMs) sum = addDigests(sum, digest);
  return sum;
}

function sinkTo(append: Append): BlockSink {
  const nothing = async (): Promise<void> => undefined;
  return new FileSink(
    0,
    { startMs: 0, generation: 0, sequence: 0 },
    {
      write: (_name, _offset, bytes) => append(bytes),
      read: () => Promise.reject(new Error('an upload cannot be read')),
      sync: nothing,
      remove: nothing,
    },
    new ByteCache(0),
  );
}
