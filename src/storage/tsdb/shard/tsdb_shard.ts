/**
 * One shard replica: recent samples in the store's shared head, older ones in blocks, and a WAL of what is not
 * flushed. An append is validated and applied to the head at once, and acknowledged when its record is in the WAL. A
 * batch of duplicates waits for pending WAL writes too, since the samples that it repeats may not be durable yet.
 * Reads take the head and the list of blocks in one synchronous step.
 */

import { assert, delay, inSlices, type Pace, pooledCopy } from '../../../lib/base/index.ts';
import type { BatchMetadata, Labels, Matcher, SeriesColumns, WriteBatch } from '../../../lib/model/index.ts';
import { type BlockTotal, blockTotalsOf } from '../block/block_totals.ts';
import type { BlockCopy } from '../block/copy/block_copy.ts';
import type { BlockIntake } from '../block/copy/block_intake.ts';
import { blockRangeMs, importedEpoch, isLong } from '../block/limits.ts';
import { storagePace } from '../block/pace.ts';
import type { Cardinality } from '../cardinality.ts';
import type { Entry } from '../engine.ts';
import { splitError } from '../errors.ts';
import { type EncodedColumns, encodeSamples, type SampleParts } from '../wal/record.ts';
import type { ShardWal } from '../wal/shard_wal.ts';
import type { RecordOrigin } from '../wal/stamp_log.ts';
import { Changes } from './changes.ts';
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
import { receiveBlock } from './replica/received_blocks.ts';
import type { Replicate } from './replica/replicate.ts';
import { ShardScan } from './replica/shard_scan.ts';
import { SyncSource } from './replica/sync_source.ts';
import { SyncTarget } from './replica/sync_target.ts';
import type { ReplayLot } from './restart/replay_lot.ts';
import { ShardCounts } from './shard_counts.ts';
import type { ShardDeps } from './shard_deps.ts';
import { ShardHead } from './shard_head.ts';
import type { AppendOptions, BlockOptions, ExemplarSeries, ShardStats, ShardStore } from './shard_store.ts';
import { ShardTime } from './shard_time.ts';
import { assertEpoch } from './write/batch_checks.ts';
import { hasDeltas, withTotals } from './write/delta_totals.ts';
import { acceptFlushedRetry } from './write/flushed_retries.ts';
import { type AdmitPlace, oldestOf } from './write/head_appender.ts';
import { type ShardObserver, withNotes } from './write/observer.ts';
import { ShardWriter } from './write/shard_writer.ts';
import type { AppendOutcome } from './write/verdicts.ts';

/** Compactions of one shard in one round of maintenance. */
const compactionsMax = 4;

export class TsdbShard implements ShardStore {
  readonly shard: number;
  readonly splits: number;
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
  readonly #head: ShardHead;
  readonly #writer: ShardWriter;
  readonly #counts: ShardCounts;
  readonly #time: ShardTime;
  #flushed: Promise<void> | undefined;
  readonly #changes = new Changes();
  /** The steps of those changes that read or shrink the head. A deletion waits for these, but not for a compaction. */
  readonly #headChanges = new Changes();

  constructor(shard: number, deps: ShardDeps<TsdbShard>) {
    this.shard = shard;
    this.#deps = deps;
    this.splits = deps.splits;
    const { head, blocks, rules, log, commit, engine, payload, pastChanges, time, clock } = deps;
    const counts = new ShardCounts(deps.metrics);
    const shardTime = new ShardTime(shard, deps, clock.nowMs());
    const writer = new ShardWriter(shard, { head, log, blocks, commit, payload, counts });
    this.#counts = counts;
    this.#time = shardTime;
    this.#writer = writer;
    this.#head = new ShardHead(shard, {
      head,
      exemplars: deps.exemplars,
      log,
      blocks,
      commit,
      snapshotter: deps.snapshotter,
      shardTime,
      counts,
      pace: () => this.#pace(),
      onTruncated: deps.onTruncated,
      onExpired: () => deps.windows.versions.noteChange(-Infinity, clock.nowMs()),
    });
    this.scan = new ShardScan(shard, { head, blocks, rules });
    this.slicer = new ShardSlicer(shard, { head, blocks });
    this.bySeries = new SeriesReads(shard, { head, blocks, rules });
    this.bucket = new ShardBucket({ blocks, rules, time, pastChanges, clock });
    this.syncSource = new SyncSource(shard, { head, log, blocks, engine, payload });
    this.syncTarget = new SyncTarget(shard, {
      head,
      log,
      commit,
      payload,
      pastChanges,
      writer,
      shardTime,
      requestMaintenance: () => deps.requestMaintenance(this),
    });
  }

  get isRetired(): boolean {
    return this.#writer.isRetired;
  }

  get incarnation(): number {
    return this.#head.incarnation;
  }

  /** To be called once, before anything else. Rejects with what the engine throws. */
  async replay(lot: ReplayLot): Promise<void> {
    await this.#head.replay(this.#deps.engine, lot);
    this.syncTarget.accountForBlocks(this.#deps.blocks.blocks().length > 0);
  }

  /** Ends all changes, for a split. Resolves with the WAL once it has everything. May be called again after a rejection. */
  async retire(): Promise<ShardWal> {
    this.#writer.isRetired = true;
    await Promise.all([this.#changes, this.#headChanges].map((changes) => changes.refuse(splitError())));
    if (this.#writer.isEraseDue) await this.#writer.erase();
    await this.#deps.log.endForSplit();
    return this.#deps.log;
  }

  /** In place of `replay`, for a half of the retired `parent`, once the head is divided. */
  continueFrom(parent: TsdbShard): void {
    const { log, blocks } = this.#deps;
    log.continueFrom(parent.#deps.log);
    blocks.copies.lastDeletion = parent.lastDeletion;
    this.#head.continueFrom(parent.#head);
    this.#time.deltasAtMs = parent.#time.deltasAtMs;
  }

  get #place(): AdmitPlace {
    return { shard: this.shard, nextId: () => this.#deps.log.nextId(), metadata: this.#head.metadata };
  }

  async append(batch: WriteBatch, options: AppendOptions): Promise<AppendOutcome> {
    const [outcome] = await this.appendAll([batch], options);
    return outcome as AppendOutcome;
  }

  async appendAll(given: readonly WriteBatch[], options: AppendOptions): Promise<AppendOutcome[]> {
    const { appender, commit, head, log } = this.#deps;
    assertEpoch(options.epoch);
    commit.assertHasRoom();
    commit.assertReady();
    if (this.#writer.isEraseDue) {
      await this.#writer.erase();
      commit.assertReady();
    }
    if (this.#time.isOverfull()) {
      await this.#deps.requestMaintenance(this);
      commit.assertReady();
    }
    if (this.isRetired) throw splitError();
    options.precondition?.();
    const missed = options.missedDeletions?.();
    const kept = missed?.length ? given.map((batch) => withoutRanges(batch, missed)) : undefined;
    let batches = kept?.map(({ batch }) => batch) ?? given;
    const hasTotals = batches.some(hasDeltas);
    if (hasTotals) {
      assert(batches.length === 1, 'a batch of deltas is appended alone');
      batches = batches.map((batch) => withTotals(batch, head, this.shard, options));
      this.#time.deltasAtMs = options.nowMs;
    }
    const rules = this.#time.admitRules(hasTotals ? { ...options, isRepeated: true } : options);
    const place = this.#place;
    const { outcomes, parts: admitted, newestMs } = appender.admit(place, batches, rules);
    const parts =
      this.observer === undefined
        ? admitted
        : withNotes(this.observer, { ...place, head, batches, parts: admitted });
    const mayBeFlushed = ({ tooOld }: AppendOutcome): boolean => tooOld > 0 && rules.isRepeated && !hasTotals;
    let appended = 0;
    let oldestMs = Number.POSITIVE_INFINITY;
    outcomes.forEach((outcome, at) => {
      const batch = batches[at] as WriteBatch;
      if (!mayBeFlushed(outcome)) this.#counts.appended(outcome, batch);
      appended += outcome.appended;
      oldestMs = Math.min(oldestMs, oldestOf(batch.timestamps));
    });
    // A duplicate that raises a sample's epoch is logged too, and may now win over a block's value.
    if (admitted !== undefined) this.#noteAdmitted(appended, oldestMs, options.nowMs);
    const first = outcomes[0] as AppendOutcome;
    const logged = this.syncTarget.toLog(parts, options.origin, first);
    options.onAdmitted?.(first);
    const isAsGiven = batches[0] === given[0] && logged?.parts.count === given[0]?.refs.length;
    const stored = logged && this.#log(logged, newestMs, options, isAsGiven ? options.encoded : undefined);
    const throttled = logged && this.#maintainIfDue(options.nowMs);
    const isBulk = options.bypassOutOfOrder === true;
    const isEmptyReplica = logged === undefined && options.isReplica === true;
    if (isEmptyReplica || outcomes.some(({ duplicates }) => duplicates > 0)) {
      const repeated = outcomes.map((outcome, at) =>
        isEmptyReplica || outcome.duplicates > 0
          ? this.#writer.repeat(batches[at] as WriteBatch, outcome, isBulk)
          : undefined,
      );
      await Promise.all([stored ?? log.settled(), ...repeated]);
    } else await (stored ?? this.#writer.confirmRefusals(outcomes));
    if (throttled !== undefined) await throttled;
    const final = !outcomes.some(mayBeFlushed)
      ? outcomes
      : await Promise.all(
          outcomes.map((outcome, at) =>
            mayBeFlushed(outcome) ? this.#retryFlushed(batches[at] as WriteBatch, outcome, isBulk) : outcome,
          ),
        );
    kept?.forEach(({ inPlaces }, at) => {
      const outcome = final[at] as AppendOutcome;
      if (outcome.verdicts !== undefined) outcome.verdicts = inPlaces(outcome.verdicts);
    });
    return final;
  }

  #noteAdmitted(appended: number, oldestMs: number, nowMs: number): void {
    this.#deps.snapshotter.note(appended);
    if (appended > 0) this.#time.noteAppend(nowMs);
    this.#deps.pastChanges.note(oldestMs, nowMs);
  }

  /** Resolves when the record is in the WAL, and on the followers that writes wait for. */
  #log(
    { parts, origin }: { readonly parts: SampleParts; readonly origin: RecordOrigin },
    newestMs: number,
    { epoch, mayWait = false, bypassOutOfOrder = false }: AppendOptions,
    encoded: EncodedColumns | undefined,
  ): Promise<unknown> {
    const { commit, log, payload } = this.#deps;
    const { replicate } = this.#writer;
    // While the followers store the record, it can share the commit of records from other owners.
    const isDeferred = !mayWait && replicate !== undefined && !commit.syncsEveryWrite;
    const encode = (): void => encodeSamples(payload, parts, encoded);
    const written = this.#writer.write(epoch, newestMs, encode, { mayWait: mayWait || isDeferred, origin });
    if (replicate === undefined) return written;
    const stamp = log.stamps.lastOwn;
    const replicated = replicate(pooledCopy(payload), {
      mayWait,
      isBulk: bypassOutOfOrder,
      isLogged: true,
      stamp,
    });
    if (isDeferred) commit.hurryAfter(replicated);
    return Promise.all([written, replicated]);
  }

  async #retryFlushed(batch: WriteBatch, outcome: AppendOutcome, isBulk: boolean): Promise<AppendOutcome> {
    const retried = await acceptFlushedRetry(this.bySeries, batch, outcome);
    this.#counts.appended(retried, batch);
    if (retried !== outcome) await this.#writer.repeat(batch, retried, isBulk);
    return retried;
  }

  /** While flushing is behind, returns a delay for the acknowledgement. Delaying the append itself would reorder samples. */
  #maintainIfDue(nowMs: number): Promise<void> | undefined {
    if (
      !this.#head.isCutOpen &&
      (this.#head.isSnapshotDue() ||
        this.#head.isFlushDue(nowMs) ||
        (this.#time.isCrowded() && this.#time.earlyFloorMs(nowMs) !== undefined))
    )
      this.#flushed = this.#deps.requestMaintenance(this);
    else if (!this.#head.isFlushing) return undefined;
    const delayMs = this.#time.throttleMs();
    return delayMs > 0 ? Promise.race([this.#flushed, delay(this.#deps.clock, delayMs)]) : undefined;
  }

  setReplicator(replicate: Replicate | undefined): void {
    this.#writer.replicate = replicate;
  }

  barrier(): Promise<void> {
    return this.#writer.barrier();
  }

  get lastSequence(): number {
    return this.#deps.log.lastSequence;
  }

  select(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    options: SelectOptions = {},
  ): SeriesColumns[] | Promise<SeriesColumns[]> {
    return this.#deps.windows.select(this, matchers, fromMs, toMs, options);
  }

  hasSeries(labels: Labels): boolean {
    return this.#deps.head.find(this.shard, labels) >= 0;
  }

  sharedText(text: string): string {
    return this.#deps.head.sharedText(text);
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
    return this.#head.metadata;
  }

  async cardinality(topMax: number): Promise<Cardinality> {
    const steps = this.#deps.head.cardinality([this.shard], topMax);
    return inSlices(steps, this.#pace());
  }

  stats(): ShardStats {
    return statsOfShard(this.shard, this.#deps, this.#deps.log.bytes);
  }

  get retainedWalBytes(): number {
    return this.#deps.log.retainedBytes;
  }

  blockTotals(): BlockTotal[] {
    return blockTotalsOf(this.#deps.blocks);
  }

  eachDiskUse(label: string, take: (bytes: ReadonlyMap<string, number>) => void): Promise<void> {
    return this.#deps.blocks.eachDiskUse(label, take);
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
    const { head, blocks, commit, payload, pastChanges, clock } = this.#deps;
    if (this.isRetired) return Promise.reject(splitError());
    const { shard, bySeries } = this;
    const parts = {
      shard,
      head,
      blocks,
      bySeries,
      commit,
      payload,
      pastChanges,
      clock,
      writer: this.#writer,
    };
    const apply = (): Promise<void> => deleteRanges(parts, ranges, lastDeletion);
    if (!this.#writer.isEraseDue && ranges.every(({ matchers }) => this.matchCount(matchers) === 0))
      return apply();
    // During a flush, the deleted samples might or might not be in the new block.
    return this.#headChanges.make(async () => {
      while (this.#writer.isEraseDue && lastDeletion !== undefined) await this.#writer.erase();
      if (this.lastDeletion < (lastDeletion ?? Infinity)) await apply();
      await this.#head.dropEmpty();
    });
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
    { passOn, takenBy, origin = 'own', isAlwaysLogged }: BlockOptions = {},
  ): Promise<BlockIntake | undefined> {
    if (this.isRetired) return Promise.reject(splitError());
    return receiveBlock(this.#deps, head, passOn, {
      raiseFloor: (floorMs) => this.#changeHead(() => this.#head.raiseFloor(floorMs)),
      requestMaintenance: () => void this.#deps.requestMaintenance(this),
      onArriving: (header) =>
        origin === 'earlier' ? undefined : this.syncTarget.expectBlock(header, origin === 'later'),
      onKnown: (header) =>
        isAlwaysLogged ? this.syncTarget.logBlock(header, 'own', takenBy?.()) : undefined,
      onStored: (header) => {
        if (origin !== 'earlier') this.syncTarget.logBlock(header, origin, takenBy?.());
        if (header.epoch !== importedEpoch && !this.bucket.isRecalled(header))
          this.observer?.blockReceived(header.minTimeMs, header.maxTimeMs);
      },
    });
  }

  hasBlock(head: Uint8Array): Promise<boolean> {
    return this.#deps.blocks.copies.has(head);
  }

  async *snapshot(path: string): AsyncIterable<Entry> {
    if (this.#writer.isEraseDue) await this.#writer.erase();
    await this.#deps.log.lineage?.copied();
    await this.#deps.log.settled();
    yield* this.#deps.blocks.storage.snapshot(path);
  }

  async deleteAll(): Promise<void> {
    const { commit, blocks } = this.#deps;
    commit.assertReady();
    if (this.isRetired) throw splitError();
    blocks.copies.lastDeletion = 0;
    this.#deps.pastChanges.note(0, this.#deps.clock.nowMs());
    const freed = this.#head.deleteAll();
    this.#writer.beginErase();
    await Promise.all([this.#writer.erase(), freed]);
    await blocks.settle();
  }

  maintain(nowMs: number, appliesAllDeletions = false): Promise<void> {
    const { commit, blocks, head } = this.#deps;
    blocks.compactor.appliesAllDeletions ||= appliesAllDeletions;
    return this.#changes.make(async () => {
      this.isCompactionDue = false;
      if (this.#writer.isEraseDue) await this.#writer.erase();
      await this.flushIfDue(nowMs);
      // No compaction while the disk fails: it could persist part of a deletion that is not durable yet.
      // A day is not over while a lagging sender still fills it.
      const presentMs = Math.min(nowMs, this.#time.horizonMs, head.minTimeBoundMs(this.shard) + blockRangeMs);
      let rounds = 0;
      while (!this.isCompactionDue && !commit.isInTrouble && (await blocks.compact(presentMs)))
        this.isCompactionDue = ++rounds >= compactionsMax;
      await this.#headChanges.make(async () => {
        await this.#head.dropBefore(this.#time.expiryMs(nowMs));
        if (this.#head.isSnapshotDue() && !this.#head.isCutOpen && !commit.isInTrouble)
          await this.#makeSnapshot();
      });
    });
  }

  flushIfDue(nowMs: number): Promise<void> {
    return this.#headChanges.make(async () => {
      if (this.#head.isFlushDue(nowMs)) await this.#head.flush(this.#time.dueMs(nowMs));
      const earlyMs = this.#time.earlyFloorMs(nowMs);
      if (earlyMs !== undefined) await this.#head.flush(earlyMs);
    });
  }

  #changeHead(change: () => Promise<void>): Promise<void> {
    return this.#changes.make(() => this.#headChanges.make(change));
  }

  async #makeSnapshot(): Promise<void> {
    const { clock, metrics, payload } = this.#deps;
    const beganMs = clock.monotonicMs();
    await this.#head.makeSnapshot(payload);
    metrics.snapshotSeconds.observe((clock.monotonicMs() - beganMs) / 1000);
  }

  /** Deletes what is older than the retention time: in memory to the sample, on the disk by whole blocks. */
  enforceRetention(nowMs: number): Promise<void> {
    return this.#changeHead(() => this.#head.dropBefore(this.#time.expiryMs(nowMs)));
  }

  expireBefore(timeMs: number, neededFromMs: () => number = () => timeMs): Promise<void> {
    return this.#changeHead(() => {
      const floorMs = Math.min(timeMs, neededFromMs());
      this.#deps.time?.noteExpiredEarly(floorMs);
      return this.#head.dropBefore(floorMs, () => neededFromMs() < floorMs);
    });
  }

  flushHead(): Promise<void> {
    const newestMs = this.#deps.head.maxTimeMs(this.shard);
    return this.#changeHead(() => this.#head.flush((Math.floor(newestMs / blockRangeMs) + 1) * blockRangeMs));
  }

  /** Empties the head, but leaves the rest of the block's range open to new samples. */
  async flushEarly(nowMs: number): Promise<void> {
    const floorMs = Math.floor(Math.min(nowMs, this.#deps.head.maxTimeMs(this.shard))) + 1;
    if (Number.isFinite(floorMs))
      await this.#changeHead(() => this.#head.flush(floorMs % blockRangeMs === 0 ? floorMs + 1 : floorMs));
  }

  /** Precedes dropping the blocks up to `endMs`, which would expose out-of-order samples that lost a conflict. */
  async flushOutOfOrder(endMs: number): Promise<void> {
    const { head } = this.#deps;
    if (head.timesBelowFloor(this.shard).minTimeMs >= endMs) return;
    await this.#changeHead(() => this.#head.flush(head.floorMs(this.shard)));
  }

  /** Takes this shard out of memory and of the metrics when its directory closes. Waits for changes that are under way. */
  async close(): Promise<void> {
    await this.#changes.settled();
    await this.#headChanges.settled();
    this.#head.forget();
    this.#deps.log.forget();
    this.#deps.blocks.forget();
  }

  #pace(): Pace {
    return storagePace(this.#deps.clock, this.#deps.breathe);
  }
}
