/**
 * A shard's part of the store's head. It is rebuilt from the WAL, and whatever leaves it, by a flush, a deletion or
 * retention, leaves the WAL too. The caller runs these changes one at a time.
 */
import { atOnce, type ByteWriter, inSlices, type Pace, type Steps } from '../../../lib/base/index.ts';
import type { BatchMetadata } from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import type { StoreEngine } from '../engine.ts';
import type { GroupCommit } from '../group_commit.ts';
import type { ExemplarRing } from '../memory/exemplar_ring.ts';
import type { HeadStore } from '../memory/head_store.ts';
import { DamagedSnapshotError } from '../wal/head_snapshot_store.ts';
import type { ShardWal } from '../wal/shard_wal.ts';
import type { Flushed } from '../wal/state.ts';
import { dropped, flushCut } from './maintenance/block_flush.ts';
import { HeadReplay } from './restart/replay.ts';
import type { ReplayLot } from './restart/replay_lot.ts';
import type { HeadSnapshotter } from './restart/snapshotter.ts';
import type { ShardCounts } from './shard_counts.ts';
import type { ShardTime } from './shard_time.ts';

interface Deps {
  readonly head: HeadStore;
  readonly exemplars: ExemplarRing;
  readonly log: ShardWal;
  readonly blocks: BlockSet;
  readonly commit: GroupCommit;
  readonly snapshotter: HeadSnapshotter;
  readonly shardTime: ShardTime;
  readonly counts: ShardCounts;
  readonly pace: () => Pace;
  /** Records of the shard's WAL were deleted. */
  readonly onTruncated: (shard: number) => void;
  /** Retention has removed samples from the head. */
  readonly onExpired: () => void;
}

export class ShardHead {
  readonly metadata: Map<string, BatchMetadata> = new Map();
  /** Counts the times that everything was deleted. */
  incarnation = 0;
  readonly #shard: number;
  readonly #deps: Deps;
  /** WAL ids of series that are gone and whose definitions may still be on the disk. */
  #gone: number[] = [];
  #isFlushing = false;
  #isCutOpen = false;

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  get isFlushing(): boolean {
    return this.#isFlushing;
  }

  /** A flush is running or has failed: the floor may not be on the disk, and the samples below it may be in no block. */
  get isCutOpen(): boolean {
    return this.#isCutOpen;
  }

  isSnapshotDue(): boolean {
    return this.#deps.snapshotter.isDue(this.#deps.head, this.#shard);
  }

  /** In place of `replay`, for a half of a split shard. */
  continueFrom(parent: ShardHead): void {
    const { series, samples } = this.#deps.head.stats(this.#shard);
    for (const [metric, one] of parent.metadata) this.metadata.set(metric, one);
    this.#isCutOpen = parent.#isCutOpen;
    this.#deps.counts.inherit(series);
    this.#deps.snapshotter.note(samples);
  }

  /** Rebuilds the head; to be called once, before anything else. Rejects with what the engine throws. */
  async replay(engine: StoreEngine, lot: ReplayLot): Promise<void> {
    try {
      await this.#replay(engine, lot);
    } catch (error) {
      if (!(error instanceof DamagedSnapshotError)) throw error;
      this.forget();
      lot.clear();
      await this.#replay(engine, lot);
    }
    this.#countSeries();
  }

  async #replay(engine: StoreEngine, lot: ReplayLot): Promise<void> {
    const { head, log, exemplars } = this.#deps;
    const replay = new HeadReplay(this.#shard, head, exemplars, this.metadata, lot);
    replay.isForeign = log.lineage?.isForeign;
    await log.replay(engine, replay, (flushed) => head.cut(this.#shard, flushed.floorMs));
    replay.finish();
    this.#deps.blocks.copies.lastDeletion = log.replayedDeletion;
    this.#gone = replay.unmadeIds();
    this.#deps.snapshotter.note(replay.replayed);
  }

  isFlushDue(nowMs: number): boolean {
    // While a round is under way there is nothing to decide, and finding the oldest sample takes long.
    return !this.#isFlushing && (this.#isCutOpen || this.#deps.shardTime.isFlushDue(nowMs));
  }

  /** Flushes what is older than `floorMs`, and what came out of order or was left behind by a round that failed. */
  async flush(floorMs: number): Promise<void> {
    const { commit, head, log, blocks } = this.#deps;
    const isAnythingOld = head.minTimeMs(this.#shard) < floorMs || head.outOfOrderCount(this.#shard) > 0;
    if (!isAnythingOld && !this.#isCutOpen) return;
    commit.assertReady();
    this.#isFlushing = true;
    this.#isCutOpen = true;
    try {
      const cut = head.cut(this.#shard, floorMs);
      const throughSequence = log.lastSequence;
      const incarnation = this.incarnation;
      const isCurrent = (): boolean => incarnation === this.incarnation;
      const parts = { head, log, blocks, shard: this.#shard, pace: this.#deps.pace(), isCurrent };
      const gone = await flushCut(parts, cut, throughSequence);
      if (!isCurrent()) return;
      for (const id of gone) this.#gone.push(id);
      this.#countSeries();
      await this.#truncate(throughSequence, cut.floorMs);
      this.#isCutOpen = false;
      if (log.snapshot.exists && isCurrent()) this.#deps.snapshotter.renew();
    } finally {
      this.#isFlushing = false;
    }
  }

  async raiseFloor(floorMs: number): Promise<void> {
    const { head, log } = this.#deps;
    if (floorMs <= head.floorMs(this.#shard) && !this.#isCutOpen) return;
    await this.flush(Math.max(floorMs, head.floorMs(this.#shard)));
    if (floorMs <= head.floorMs(this.#shard)) return;
    // There was nothing to flush.
    this.#isCutOpen = true;
    head.cut(this.#shard, floorMs);
    await this.#truncate(log.lastSequence, floorMs);
    this.#isCutOpen = false;
  }

  /**
   * In memory first, so that expired samples are hidden even if the disk refuses deletions. `sparesLate` tells whether
   * older samples that have arrived meanwhile must stay.
   */
  async dropBefore(floorMs: number, sparesLate?: () => boolean): Promise<void> {
    if (floorMs === Number.NEGATIVE_INFINITY) return;
    const { head, log, blocks } = this.#deps;
    const isAnythingOld = head.minTimeMs(this.#shard) < floorMs || head.outOfOrderCount(this.#shard) > 0;
    const hasOldHead =
      isAnythingOld &&
      Math.min(head.minTimeMs(this.#shard), head.timesBelowFloor(this.#shard).minTimeMs) < floorMs;
    if (hasOldHead || blocks.oldestEndMs <= floorMs) this.#deps.shardTime.noteExpired(floorMs);
    const [incarnation, throughSequence] = [this.incarnation, log.lastSequence];
    if (isAnythingOld) {
      const steps = head.dropBefore(this.#shard, floorMs, sparesLate);
      for (const id of await dropped(steps, this.#deps.pace())) this.#gone.push(id);
      this.#countSeries();
    }
    if (hasOldHead) this.#deps.onExpired();
    await blocks.dropBefore(floorMs);
    if (isAnythingOld && incarnation === this.incarnation)
      await this.#truncate(sparesLate ? throughSequence : log.lastSequence, floorMs);
  }

  /** Drops the series that a deletion has left without samples. */
  async dropEmpty(): Promise<void> {
    const { head, pace } = this.#deps;
    for (const id of await dropped(head.dropEmpty(this.#shard), pace())) this.#gone.push(id);
    this.#countSeries();
  }

  /**
   * Empties the shard's head at once, and resolves when its memory has been freed. It may be called during a flush, a
   * snapshot or a retention pass, which sees that `incarnation` has changed and stops.
   */
  deleteAll(): Promise<void> {
    this.incarnation++;
    const freeing = this.#drop();
    this.#gone = [];
    this.#isCutOpen = false;
    this.#deps.snapshotter.forget();
    return inSlices(freeing, this.#deps.pace());
  }

  async makeSnapshot(payload: ByteWriter): Promise<void> {
    const { head, log, exemplars } = this.#deps;
    const incarnation = this.incarnation;
    await this.#deps.snapshotter.run({
      head,
      log,
      exemplars,
      payload,
      shard: this.#shard,
      pace: this.#deps.pace(),
      isCurrent: () => incarnation === this.incarnation,
      define: () => this.#letGo(log.flushed),
    });
  }

  async #truncate(throughSequence: number, floorMs: number): Promise<void> {
    await this.#letGo({ throughSequence, floorMs });
    this.#deps.onTruncated(this.#shard);
  }

  async #letGo({ throughSequence, floorMs }: Flushed): Promise<void> {
    const { head, log } = this.#deps;
    const gone = this.#gone;
    const live = head.liveSince(this.#shard, log.checkpointId);
    await log.truncate(throughSequence, floorMs, live, gone, this.metadata);
    this.#gone = [];
  }

  forget(): void {
    atOnce(this.#drop());
  }

  #drop(): Steps<void> {
    const freeing = this.#deps.head.dropShard(this.#shard);
    this.#deps.exemplars.dropShard(this.#shard);
    this.metadata.clear();
    this.#countSeries();
    return freeing;
  }

  #countSeries(): void {
    this.#deps.counts.series(this.#deps.head.stats(this.#shard).series);
  }
}
