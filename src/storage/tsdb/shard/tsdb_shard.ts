/**
 * One shard replica: recent samples in the store's shared head, older ones in blocks, and a WAL of what is not
 * flushed. An append is validated and applied to the head at once, and acknowledged when its record is in the WAL. A
 * batch of duplicates waits for pending WAL writes too, since the samples that it repeats may not be durable yet.
 * Reads take the head and the list of blocks in one synchronous step.
 */

import { delay, type Pace } from '../../../lib/base/index.ts';
import type { BatchMetadata, Labels, Matcher, SeriesColumns, WriteBatch } from '../../../lib/model/index.ts';
import type { BlockCopy, BlockIntake } from '../block/copy/block_copy.ts';
import { blockRangeMs, importedEpoch, isLong } from '../block/limits.ts';
import { storagePace } from '../block/pace.ts';
import type { Cardinality } from '../cardinality.ts';
import type { Entry } from '../engine.ts';
import { StoreError, splitError, storeErrorCodes } from '../errors.ts';
import { DamagedSnapshotError } from '../wal/head_snapshot_store.ts';
import { encodeSamples, noSamples } from '../wal/record.ts';
import type { RecordOptions, ShardWal } from '../wal/shard_wal.ts';
import type { Flushed } from '../wal/state.ts';
import { Changes } from './changes.ts';
import { dropped, flushCut } from './maintenance/block_flush.ts';
import {
  assertRoomForTombstones,
  type DeletedRange,
  deleteRanges,
  withoutRanges,
} from './maintenance/deletions.ts';
import { ShardBucket } from './maintenance/shard_bucket.ts';
import { type Extent, extentsOf } from './read/extents.ts';
import { SeriesReads } from './read/series_reads.ts';
import type { LabelSource } from './read/shard_labels.ts';
import { keptFromMs, labelSourceOf, type SelectOptions, seriesOfShard } from './read/shard_queries.ts';
import { ShardSlicer } from './read/shard_slices.ts';
import { statsOfShard } from './read/shard_stats.ts';
import { copyShard, type ExportedBatch } from './replica/export.ts';
import { receiveBlock } from './replica/received_blocks.ts';
import { copyOf, recordOf, repeatedRecord } from './replica/replica_records.ts';
import type { Replicate } from './replica/replicate.ts';
import { ShardScan } from './replica/shard_scan.ts';
import { SyncSource } from './replica/sync_source.ts';
import { SyncTarget } from './replica/sync_target.ts';
import { HeadReplay } from './restart/replay.ts';
import type { ReplayLot } from './restart/replay_lot.ts';
import { ShardCounts } from './shard_counts.ts';
import type { ShardDeps } from './shard_deps.ts';
import type { AppendOptions, BlockOptions, ExemplarSeries, ShardStats, ShardStore } from './shard_store.ts';
import { ShardTime } from './shard_time.ts';
import { assertEpoch, oldestOf } from './write/admission.ts';
import { hasDeltas, withTotals } from './write/delta_totals.ts';
import { acceptFlushedRetry } from './write/flushed_retries.ts';
import { type ShardObserver, withNotes } from './write/observer.ts';
import type { AppendOutcome } from './write/verdicts.ts';

/** Compactions of one shard in one round of maintenance. */
const compactionsMax = 4;

export class TsdbShard implements ShardStore {
  readonly shard: number;
  readonly splits: number;
  isRetired = false;
  readonly scan: ShardScan;
  readonly slicer: ShardSlicer;
  readonly bySeries: SeriesReads;
  readonly bucket: ShardBucket;
  readonly syncSource: SyncSource;
  readonly syncTarget: SyncTarget;
  observer: ShardObserver | undefined;
  /** The last round of maintenance ended before compaction was done. */
  isCompactionDue = false;
  readonly #deps: ShardDeps<TsdbShard>;
  readonly #metadata = new Map<string, BatchMetadata>();
  readonly #counts: ShardCounts;
  #replicate: Replicate | undefined;
  readonly #time: ShardTime;
  /** WAL ids of series that are gone and whose definitions may still be on the disk. */
  #gone: number[] = [];
  incarnation = 0;
  #isFlushing = false;
  #flushed: Promise<void> | undefined;
  /** A flush failed: the floor may not be on the disk, and the samples below it may be in no block. */
  #isCutOpen = false;
  /** The shard was deleted in memory, but perhaps not on disk. */
  #isEraseDue = false;
  #erasing: Promise<void> | undefined;
  readonly #changes = new Changes();
  /** The steps of those changes that read or shrink the head. A deletion waits for these, but not for a compaction. */
  readonly #headChanges = new Changes();

  constructor(shard: number, deps: ShardDeps<TsdbShard>) {
    this.shard = shard;
    this.#deps = deps;
    this.splits = deps.splits;
    this.scan = new ShardScan(shard, deps);
    this.slicer = new ShardSlicer(shard, deps);
    this.bucket = new ShardBucket(deps);
    this.bySeries = new SeriesReads(shard, deps);
    this.#counts = new ShardCounts(deps.metrics);
    this.#time = new ShardTime(shard, deps, deps.clock.nowMs());
    this.syncSource = new SyncSource(shard, deps);
    this.syncTarget = new SyncTarget(
      {
        shard,
        assertWritable: () => this.#assertWritable(),
        write: (newestMs, encode, options) => this.#write(0, newestMs, encode, options),
        onHeadPart: (nowMs) => this.#time.noteAppend(nowMs),
      },
      deps,
    );
  }

  #assertWritable(): void {
    this.#deps.commit.assertReady();
    if (this.isRetired) throw splitError();
    if (this.#isEraseDue) throw new StoreError(storeErrorCodes.failed, 'the shard is being deleted');
  }

  /** Rebuilds the head; to be called once, before anything else. Rejects with what the engine throws. */
  async replay(lot: ReplayLot): Promise<void> {
    try {
      await this.#replay(lot);
    } catch (error) {
      if (!(error instanceof DamagedSnapshotError)) throw error;
      this.#forgetMemory();
      lot.clear();
      await this.#replay(lot);
    }
    this.#countSeries();
  }

  async #replay(lot: ReplayLot): Promise<void> {
    const { head, log, exemplars, engine } = this.#deps;
    const replay = new HeadReplay(this.shard, head, exemplars, this.#metadata, lot);
    replay.isForeign = log.lineage?.isForeign;
    await log.replay(engine, replay, (flushed) => head.cut(this.shard, flushed.floorMs));
    replay.finish();
    this.#deps.blocks.copies.lastDeletion = log.replayedDeletion;
    this.#gone = replay.unmadeIds();
    this.#deps.snapshotter.note(replay.replayed);
    this.syncTarget.accountForBlocks();
  }

  /** Ends all changes, for a split. Resolves with the WAL once it has everything. May be called again after a rejection. */
  async retire(): Promise<ShardWal> {
    this.isRetired = true;
    await Promise.all([this.#changes, this.#headChanges].map((changes) => changes.refuse(splitError())));
    if (this.#isEraseDue) await this.#erase();
    await this.#deps.log.endForSplit();
    return this.#deps.log;
  }

  /** In place of `replay`, for a half of the retired `parent`, once the head is divided. */
  continueFrom(parent: TsdbShard): void {
    const { head, log, blocks, snapshotter } = this.#deps;
    log.continueFrom(parent.#deps.log);
    blocks.copies.lastDeletion = parent.lastDeletion;
    for (const [metric, one] of parent.#metadata) this.#metadata.set(metric, one);
    this.#isCutOpen = parent.#isCutOpen;
    this.#time.deltasAtMs = parent.#time.deltasAtMs;
    this.#counts.inherit(head.stats(this.shard).series);
    snapshotter.note(head.stats(this.shard).samples);
  }

  async append(whole: WriteBatch, options: AppendOptions): Promise<AppendOutcome> {
    const { admission, commit, log } = this.#deps;
    assertEpoch(options.epoch);
    commit.assertHasRoom();
    commit.assertReady();
    if (this.#isEraseDue) {
      await this.#erase();
      commit.assertReady();
    }
    if (this.#time.isOverfull()) {
      await this.#deps.requestMaintenance(this);
      commit.assertReady();
    }
    if (this.isRetired) throw splitError();
    options.precondition?.();
    const sent = withoutRanges(whole, options.missedDeletions?.());
    const isReplica = options.isReplica === true;
    const batch = hasDeltas(sent) ? withTotals(sent, this.#deps.head, this.shard, options) : sent;
    if (batch !== sent) this.#time.deltasAtMs = options.nowMs;
    const admitRules = this.#time.admitRules(batch === sent ? options : { ...options, isRepeated: true });
    const place = { shard: this.shard, nextId: () => log.nextId(), metadata: this.#metadata };
    const { outcome, parts: admitted, newestMs } = admission.admit(place, batch, admitRules);
    const parts =
      this.observer === undefined
        ? admitted
        : withNotes(this.observer, { ...place, head: this.#deps.head, batch, parts: admitted });
    const mayBeFlushed = outcome.tooOld > 0 && admitRules.isRepeated && batch === sent;
    if (!mayBeFlushed) this.#counts.appended(outcome, batch);
    this.#deps.snapshotter.note(outcome.appended);
    if (outcome.appended > 0) this.#time.noteAppend(options.nowMs);
    // A duplicate that raises a sample's epoch is logged too, and may now win over a block's value.
    if (admitted !== undefined) this.#deps.pastChanges.note(oldestOf(batch.timestamps), options.nowMs);
    const isBulk = options.bypassOutOfOrder === true;
    const logged = this.syncTarget.toLog(parts, options.origin, outcome);
    options.onAdmitted?.(outcome);
    if (logged !== undefined) {
      const encode = (): void => encodeSamples(this.#deps.payload, logged.parts, this.#deps.blocks.format);
      const mayWait = options.mayWait === true;
      const written = this.#write(options.epoch, newestMs, encode, { mayWait, origin: logged.origin });
      const stamp = log.stamps.lastOwn;
      const replicated = this.#replicate?.(copyOf(this.#deps.payload), {
        mayWait,
        isBulk,
        isLogged: true,
        stamp,
      });
      const repeated = outcome.duplicates > 0 ? this.#repeat(batch, outcome, isBulk) : undefined;
      const throttled = this.#maintainIfDue(options.nowMs);
      await (replicated === undefined ? written : Promise.all([written, replicated, repeated]));
      if (throttled !== undefined) await throttled;
    } else if (outcome.duplicates > 0 || isReplica)
      await Promise.all([log.settled(), this.#repeat(batch, outcome, isBulk)]);
    if (!mayBeFlushed) return outcome;
    const retried = await acceptFlushedRetry(this.bySeries, batch, outcome);
    this.#counts.appended(retried, batch);
    if (retried !== outcome) await this.#repeat(batch, retried, isBulk);
    return retried;
  }

  /** While flushing is behind, returns a delay for the acknowledgement. Delaying the append itself would reorder samples. */
  #maintainIfDue(nowMs: number): Promise<void> | undefined {
    if (!this.#isCutOpen && (this.#isSnapshotDue() || this.#isFlushDue(nowMs)))
      this.#flushed = this.#deps.requestMaintenance(this);
    else if (!this.#isFlushing) return undefined;
    const delayMs = this.#time.throttleMs();
    return delayMs > 0 ? Promise.race([this.#flushed, delay(this.#deps.clock, delayMs)]) : undefined;
  }

  setReplicator(replicate: Replicate | undefined): void {
    this.#replicate = replicate;
  }

  async barrier(): Promise<void> {
    await Promise.all([
      this.#deps.log.settled(),
      this.#replicate?.(recordOf(this.#deps.payload, noSamples), {}),
    ]);
  }

  get lastSequence(): number {
    return this.#deps.log.lastSequence;
  }

  /**
   * Replicates samples that this replica already had. A crashed worker or former owner may never have sent them, and
   * the sender relies on them from now on.
   */
  #repeat(batch: WriteBatch, { verdicts }: AppendOutcome, isBulk: boolean): Promise<void> | undefined {
    if (this.#replicate === undefined) return undefined;
    const { head, payload } = this.#deps;
    return this.#replicate(
      repeatedRecord(payload, batch, verdicts, head, this.shard, this.#deps.blocks.format),
      { isBulk },
    );
  }

  select(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    options: SelectOptions = {},
  ): SeriesColumns[] | Promise<SeriesColumns[]> {
    return this.#deps.windows.select(this, matchers, fromMs, toMs, options);
  }

  matchCount(matchers: readonly Matcher[]): number {
    return this.#deps.head.matchCount(this.shard, matchers);
  }

  series(matchers: readonly Matcher[], fromMs: number, toMs: number, limit?: number): Promise<Labels[]> {
    return seriesOfShard(this.labelSource, { matchers, fromMs, toMs }, limit);
  }

  keptFromMs(labels: Labels): number {
    return keptFromMs(this.#deps.rules.expiries(Number.NEGATIVE_INFINITY), labels);
  }

  get labelSource(): LabelSource {
    return labelSourceOf(this.shard, this.#deps, () => this.#pace());
  }

  exemplars(anyOf: readonly (readonly Matcher[])[], fromMs: number, toMs: number): ExemplarSeries[] {
    return this.#deps.exemplars.select(this.shard, anyOf, fromMs, toMs);
  }

  metadata(): ReadonlyMap<string, BatchMetadata> {
    return this.#metadata;
  }

  async cardinality(topMax: number): Promise<Cardinality> {
    const steps = this.#deps.head.cardinality([this.shard], topMax);
    const pace = this.#pace();
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      await pace.pauseIfDue();
    }
  }

  stats(): ShardStats {
    return statsOfShard(this.shard, this.#deps, this.#deps.log.bytes);
  }

  get retainedWalBytes(): number {
    return this.#deps.log.retainedBytes;
  }

  extents(): Extent[] {
    return extentsOf(this.shard, this.#deps.head, this.#deps.blocks);
  }

  get lastDeletion(): number {
    return this.#deps.blocks.copies.lastDeletion;
  }

  readonly assertRoomForDeletion = (): void => assertRoomForTombstones(this.#deps.blocks);

  delete(matchers: readonly Matcher[], fromMs: number, toMs: number): Promise<void> {
    return this.applyDeletions([{ matchers, fromMs, toMs }]);
  }

  applyDeletions(ranges: readonly DeletedRange[], lastDeletion?: number): Promise<void> {
    const { head } = this.#deps;
    if (this.isRetired) return Promise.reject(splitError());
    const own = { shard: this.shard, bySeries: this.bySeries, write: this.#write.bind(this) };
    const apply = (): Promise<void> => deleteRanges({ ...this.#deps, ...own }, ranges, lastDeletion);
    if (!this.#isEraseDue && ranges.every(({ matchers }) => this.matchCount(matchers) === 0)) return apply();
    // During a flush, the deleted samples might or might not be in the new block.
    return this.#headChanges.make(async () => {
      while (this.#isEraseDue && lastDeletion !== undefined) await this.#erase();
      if (this.lastDeletion < (lastDeletion ?? Infinity)) await apply();
      for (const id of await dropped(head.dropEmpty(this.shard), this.#pace())) this.#gone.push(id);
      this.#countSeries();
    });
  }

  copy(samplesMax: number): AsyncGenerator<ExportedBatch | BlockCopy> {
    return copyShard(this.shard, this.#deps, samplesMax);
  }

  async *copyBlocks(fromMs: number, toMs: number): AsyncGenerator<BlockCopy> {
    const { blocks } = this.#deps;
    const outside = blocks.blocks().filter((one) => one.minTimeMs < fromMs || one.maxTimeMs > toMs);
    if (outside.some((one) => isLong(one) && one.minTimeMs <= toMs && one.maxTimeMs >= fromMs))
      yield* this.scan.copies({ fromMs, toMs });
    else yield* blocks.copies.except(new Set(outside));
  }

  receiveBlock(
    head: Uint8Array,
    { passOn, origin = 'own', isAlwaysLogged }: BlockOptions = {},
  ): Promise<BlockIntake | undefined> {
    if (this.isRetired) return Promise.reject(splitError());
    return receiveBlock(this.#deps, head, passOn, {
      raiseFloor: (floorMs) => this.#changeHead(() => this.#raiseFloor(floorMs)),
      requestMaintenance: () => void this.#deps.requestMaintenance(this),
      onArriving: (header) =>
        origin === 'earlier' ? undefined : this.syncTarget.expectBlock(header, origin === 'later'),
      onKnown: (header) =>
        isAlwaysLogged ? this.syncTarget.logBlock(header, 'own', this.#replicate) : undefined,
      onStored: (header) => {
        if (origin !== 'earlier') this.syncTarget.logBlock(header, origin, this.#replicate);
        if (header.epoch !== importedEpoch && !this.bucket.isRecalled(header))
          this.observer?.blockReceived(header.minTimeMs, header.maxTimeMs);
      },
    });
  }

  async #raiseFloor(floorMs: number): Promise<void> {
    const { head, log } = this.#deps;
    if (floorMs <= head.floorMs(this.shard) && !this.#isCutOpen) return;
    await this.#flush(Math.max(floorMs, head.floorMs(this.shard)));
    if (floorMs <= head.floorMs(this.shard)) return;
    // There was nothing to flush.
    this.#isCutOpen = true;
    head.cut(this.shard, floorMs);
    await this.#truncate(log.lastSequence, floorMs);
    this.#isCutOpen = false;
  }

  hasBlock(head: Uint8Array): Promise<boolean> {
    return this.#deps.blocks.copies.has(head);
  }

  async *snapshot(path: string): AsyncIterable<Entry> {
    if (this.#isEraseDue) await this.#erase();
    await this.#deps.log.lineage?.copied();
    await this.#deps.log.settled();
    yield* this.#deps.blocks.storage.snapshot(path);
  }

  async deleteAll(): Promise<void> {
    const { commit, log, blocks } = this.#deps;
    commit.assertReady();
    if (this.isRetired) throw splitError();
    this.incarnation++;
    blocks.copies.lastDeletion = 0;
    this.#deps.pastChanges.note(0, this.#deps.clock.nowMs());
    this.#forgetMemory();
    this.#gone = [];
    this.#isCutOpen = false;
    this.#deps.snapshotter.forget();
    log.beginDeleteAll();
    this.#isEraseDue = true;
    await this.#erase();
    await blocks.settle();
  }

  /**
   * Deletes the shard on disk in one write, so that a crash leaves all or nothing. Appends wait for it, also after a
   * failure, since they could lose to samples that come back.
   */
  #erase(): Promise<void> {
    this.#erasing ??= this.#eraseOnce().finally(() => {
      this.#erasing = undefined;
    });
    return this.#erasing;
  }

  async #eraseOnce(): Promise<void> {
    const { log, blocks } = this.#deps;
    await blocks.dropAll((removals) => log.writeDeleted(removals));
    await log.lineage?.copied();
    try {
      await log.sweep();
    } finally {
      // At worst it is delayed: the group commit writes it before anything new.
      this.#isEraseDue = false;
    }
  }

  maintain(nowMs: number, appliesAllDeletions = false): Promise<void> {
    const { commit, blocks, head } = this.#deps;
    blocks.compactor.appliesAllDeletions ||= appliesAllDeletions;
    return this.#changes.make(async () => {
      this.isCompactionDue = false;
      if (this.#isEraseDue) await this.#erase();
      await this.flushIfDue(nowMs);
      // No compaction while the disk fails: it could persist part of a deletion that is not durable yet.
      // A day is not over while a lagging sender still fills it.
      const presentMs = Math.min(nowMs, this.#time.horizonMs, head.minTimeMs(this.shard) + blockRangeMs);
      let rounds = 0;
      while (!this.isCompactionDue && !commit.isInTrouble && (await blocks.compact(presentMs)))
        this.isCompactionDue = ++rounds >= compactionsMax;
      await this.#headChanges.make(async () => {
        await this.#dropBefore(this.#time.expiryMs(nowMs));
        if (this.#isSnapshotDue() && !this.#isCutOpen && !commit.isInTrouble) await this.#makeSnapshot();
      });
    });
  }

  flushIfDue(nowMs: number): Promise<void> {
    return this.#headChanges.make(async () => {
      if (this.#isFlushDue(nowMs)) await this.#flush(this.#time.dueMs(nowMs));
      const earlyMs = this.#time.earlyFloorMs(nowMs);
      if (earlyMs !== undefined) await this.#flush(earlyMs);
    });
  }

  #changeHead(change: () => Promise<void>): Promise<void> {
    return this.#changes.make(() => this.#headChanges.make(change));
  }

  #isSnapshotDue(): boolean {
    return this.#deps.snapshotter.isDue(this.#deps.head, this.shard);
  }

  async #makeSnapshot(): Promise<void> {
    const { clock, log, metrics } = this.#deps;
    const incarnation = this.incarnation;
    const beganMs = clock.monotonicMs();
    await this.#deps.snapshotter.run({
      format: this.#deps.blocks.format,
      ...this.#deps,
      shard: this.shard,
      pace: this.#pace(),
      isCurrent: () => incarnation === this.incarnation,
      define: () => this.#letGo(log.flushed),
    });
    metrics.snapshotSeconds.observe((clock.monotonicMs() - beganMs) / 1000);
  }

  /** Deletes what is older than the retention time: in memory to the sample, on the disk by whole blocks. */
  enforceRetention(nowMs: number): Promise<void> {
    return this.#changeHead(() => this.#dropBefore(this.#time.expiryMs(nowMs)));
  }

  expireBefore(timeMs: number): Promise<void> {
    this.#deps.time?.noteExpiredEarly(timeMs);
    return this.#changeHead(() => this.#dropBefore(timeMs));
  }

  flushHead(): Promise<void> {
    const newestMs = this.#deps.head.maxTimeMs(this.shard);
    return this.#changeHead(() => this.#flush((Math.floor(newestMs / blockRangeMs) + 1) * blockRangeMs));
  }

  /** Precedes dropping the blocks up to `endMs`, which would expose out-of-order samples that lost a conflict. */
  async flushOutOfOrder(endMs: number): Promise<void> {
    const { head } = this.#deps;
    if (head.timesBelowFloor(this.shard).minTimeMs >= endMs) return;
    await this.#changeHead(() => this.#flush(head.floorMs(this.shard)));
  }

  /** Takes this shard out of memory and of the metrics when its directory closes. Waits for changes that are under way. */
  async close(): Promise<void> {
    await this.#changes.settled();
    await this.#headChanges.settled();
    this.#forgetMemory();
    this.#deps.log.forget();
    this.#deps.blocks.forget();
  }

  #forgetMemory(): void {
    this.#deps.head.dropShard(this.shard);
    this.#deps.exemplars.dropShard(this.shard);
    this.#metadata.clear();
    this.#countSeries();
  }

  /** The batch is already in the head: if it cannot be logged, the store must fail. */
  #write(epoch: number, newestMs: number, encode: () => void, more?: RecordOptions): Promise<void> {
    this.#countSeries();
    try {
      this.#deps.payload.reset();
      encode();
    } catch (cause) {
      throw this.#deps.commit.stop(cause);
    }
    return this.#deps.log.append(epoch, newestMs, this.#deps.payload, {
      ...more,
      lastDeletion: this.lastDeletion,
    });
  }

  /** Flushes what is older than `floorMs`, and what came out of order or was left behind by a round that failed. */
  async #flush(floorMs: number): Promise<void> {
    const { commit, head, log } = this.#deps;
    const isAnythingOld = head.minTimeMs(this.shard) < floorMs || head.outOfOrderCount(this.shard) > 0;
    if (!isAnythingOld && !this.#isCutOpen) return;
    commit.assertReady();
    this.#isFlushing = true;
    this.#isCutOpen = true;
    try {
      const cut = head.cut(this.shard, floorMs);
      const throughSequence = log.lastSequence;
      const incarnation = this.incarnation;
      const isCurrent = (): boolean => incarnation === this.incarnation;
      const parts = { ...this.#deps, shard: this.shard, pace: this.#pace(), isCurrent };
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

  async #truncate(throughSequence: number, floorMs: number): Promise<void> {
    await this.#letGo({ throughSequence, floorMs });
    this.#deps.onTruncated(this.shard);
  }

  async #letGo({ throughSequence, floorMs }: Flushed): Promise<void> {
    const { head, log } = this.#deps;
    const gone = this.#gone;
    const live = head.liveSince(this.shard, log.checkpointId);
    await log.truncate(throughSequence, floorMs, live, gone, this.#metadata);
    this.#gone = [];
  }

  /** In memory first, so that expired samples are hidden even if the disk refuses deletions. */
  async #dropBefore(floorMs: number): Promise<void> {
    if (floorMs === Number.NEGATIVE_INFINITY) return;
    const { head, log, blocks } = this.#deps;
    const isAnythingOld = head.minTimeMs(this.shard) < floorMs || head.outOfOrderCount(this.shard) > 0;
    const hasOldHead =
      isAnythingOld &&
      Math.min(head.minTimeMs(this.shard), head.timesBelowFloor(this.shard).minTimeMs) < floorMs;
    if (hasOldHead || blocks.oldestEndMs <= floorMs) this.#deps.time?.noteExpired(floorMs);
    const incarnation = this.incarnation;
    if (isAnythingOld) {
      const steps = head.dropBefore(this.shard, floorMs);
      for (const id of await dropped(steps, this.#pace())) this.#gone.push(id);
      this.#countSeries();
    }
    if (hasOldHead) this.#deps.windows.versions.noteChange(-Infinity, this.#deps.clock.nowMs());
    await blocks.dropBefore(floorMs);
    if (isAnythingOld && incarnation === this.incarnation) await this.#truncate(log.lastSequence, floorMs);
  }

  #isFlushDue(nowMs: number): boolean {
    // While a round is under way there is nothing to decide, and finding the oldest sample takes long.
    return !this.#isFlushing && (this.#isCutOpen || this.#time.isFlushDue(nowMs));
  }

  #pace(): Pace {
    return storagePace(this.#deps.clock, this.#deps.breathe);
  }

  #countSeries(): void {
    this.#counts.series(this.#deps.head.stats(this.shard).series);
  }
}
