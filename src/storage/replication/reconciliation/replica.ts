/** What a reconciliation needs of a replica, and how this worker's replicas provide it. */
import { type Clock, CodedError } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import type { HostedShards } from '../../shards/index.ts';
import {
  addSamples,
  type BlockCopy,
  compactedBlockRangeMs,
  type Digests,
  digestSliceMs,
  type StoredSeries,
  splitError,
  type TimeRange,
} from '../../tsdb/index.ts';

/** Replicas apply the retention time at different moments. */
const expiryMarginMs = 10 * 60_000;
/** Exchanges pause for this long after a deletion without a number, which they could otherwise undo. */
const deletionPauseMs = 60_000;

export interface SliceDigests {
  /** Earlier slices are left out, because the replica's retention does not keep them. */
  readonly fromMs: number;
  readonly digests: Digests;
  /** How far the policy has removed and downsampled samples. Replicas at different stages agree only from `beforeMs` on. */
  readonly stage: { readonly id: number; readonly beforeMs: number };
  /** Series were deleted recently, so the replica refuses the other requests. */
  readonly isDeleting: boolean;
}

export interface Replica {
  /** One digest per time slice. `ours` are the requester's digests. */
  sliceDigests(range: TimeRange, ours: Digests): Promise<SliceDigests>;
  /** One digest per day, keyed by the day's first slice. */
  dayDigests(range: TimeRange): Promise<SliceDigests>;
  /** One digest per group of series (`groupOf`). */
  groupDigests(range: TimeRange): Promise<Digests>;
  /** In the order of `compareMetricFirst`. */
  series(range: TimeRange, groups: ReadonlySet<number>): AsyncIterable<StoredSeries>;
  /**
   * Sends the range to the other replicas as blocks, and resolves with their number. With `groups`, only the downsampled
   * series of those.
   */
  shareBlocks(range: TimeRange, groups?: ReadonlySet<number>): Promise<number>;
}

/** One of 4,096 groups. */
const groupOf = (labels: Labels): number => labels.hashWords().high >>> 20;

/** The first slice that is compared on a replica whose retention begins at that time. */
const comparableFromMs = (retainedFromMs: number): number =>
  Math.max(0, Math.ceil((retainedFromMs + expiryMarginMs) / digestSliceMs) * digestSliceMs);

async function digestsByGroup(all: AsyncIterable<StoredSeries>): Promise<Digests> {
  const digests: Digests = new Map();
  for await (const series of all) {
    const [times, count] = [series.timestamps, series.timestamps.length];
    addSamples(digests, groupOf(series.labels), { ...series, times, count }, 0, count);
  }
  return digests;
}

export interface LocalDeps {
  readonly hosted: Pick<HostedShards, 'store' | 'retainedFromMs' | 'stageOf'> & {
    readonly deletions03: Pick<HostedShards['deletions03'], 'deletedAtMs'>;
  };
  /** Resolves when all in-sync replicas have the block. */
  readonly shareBlock: (shard: number, copy: BlockCopy) => Promise<void>;
  readonly clock: Clock;
}

/** A shard that is not open counts as empty: this node may have lost all of it. */
export class LocalReplica implements Replica {
  readonly #shard: number;
  readonly #deps: LocalDeps;

  constructor(shard: number, deps: LocalDeps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  get isDeleting(): boolean {
    return this.#deps.clock.monotonicMs() - this.#deps.hosted.deletions03.deletedAtMs < deletionPauseMs;
  }

  assertNotDeleting(): void {
    if (this.isDeleting) throw new CodedError('unavailable', 'series were deleted within the last minute');
  }

  sliceDigests(range: TimeRange): Promise<SliceDigests> {
    return this.#digests(range, digestSliceMs);
  }

  dayDigests(range: TimeRange): Promise<SliceDigests> {
    return this.#digests(range, compactedBlockRangeMs);
  }

  async #digests(range: TimeRange, unitMs: number): Promise<SliceDigests> {
    const { hosted } = this.#deps;
    const retainedMs = comparableFromMs(await hosted.retainedFromMs(this.#shard));
    // Start at a whole day: a partial day has no stored digest, and would be downloaded at every scrub.
    const isInBucket = retainedMs <= (hosted.store(this.#shard)?.bucket.list.range.toMs ?? -1);
    const fromMs = Math.max(
      range.fromMs,
      isInBucket ? Math.ceil(retainedMs / compactedBlockRangeMs) * compactedBlockRangeMs : retainedMs,
    );
    const store = fromMs > range.toMs ? undefined : hosted.store(this.#shard);
    const { id, beforeMs } = hosted.stageOf(this.#shard);
    const digests = (await store?.scan.digests({ fromMs, toMs: range.toMs }, unitMs)) ?? new Map();
    return { fromMs, digests, stage: { id, beforeMs }, isDeleting: this.isDeleting };
  }

  groupDigests(range: TimeRange): Promise<Digests> {
    return digestsByGroup(this.series(range));
  }

  async *series(range: TimeRange, groups?: ReadonlySet<number>): AsyncGenerator<StoredSeries> {
    const isWanted = (labels: Labels): boolean => groups?.has(groupOf(labels)) ?? true;
    for await (const series of this.#deps.hosted.store(this.#shard)?.scan.series(range, isWanted) ?? []) {
      this.assertNotDeleting();
      yield series;
    }
  }

  async shareBlocks(range: TimeRange, groups?: ReadonlySet<number>): Promise<number> {
    const store = this.#deps.hosted.store(this.#shard);
    const lastDeletion = store?.lastDeletion ?? 0;
    const copies =
      groups === undefined
        ? store?.copyBlocks(range.fromMs, range.toMs)
        : store?.scan.copies(range, (labels) => groups.has(groupOf(labels)));
    let blocks = 0;
    for await (const copy of copies ?? []) {
      this.assertNotDeleting();
      if (store?.isRetired === true) throw splitError();
      await this.#deps.shareBlock(this.#shard, { lastDeletion, ...copy });
      blocks++;
    }
    return blocks;
  }
}
