/**
 * A store directory: one engine database, open in exactly one worker, that holds the shards assigned to it. They share a
 * head, a group commit and a cache; a shard is a number in memory and a key prefix on the disk, so an empty one
 * costs nothing and dropping one is deleting a key range.
 */

import {
  assert,
  ByteWriter,
  type Clock,
  errorText,
  inSlices,
  nextTurn,
  systemClock,
  systemRandom,
  type TimedWrites,
  unlimitedMemory,
} from '../../../../lib/base/index.ts';
import { formatDuration, PastChanges, SymbolTable } from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import type { BlockSetDeps } from '../../block/block_set_deps.ts';
import { enforceSize } from '../../block/compaction/size_retention.ts';
import { blockMetrics } from '../../block/metrics.ts';
import { storagePace } from '../../block/pace.ts';
import { ByteCache } from '../../block/read/byte_cache.ts';
import type { Cardinality } from '../../cardinality.ts';
import { FreedSpace } from '../../compat/freed_space.ts';
import { isDiskTrouble, isSplitError, StoreError, splitError, storeErrorCodes } from '../../errors.ts';
import { GroupCommit } from '../../group_commit.ts';
import { openBlocks } from '../../integrity/block_repair.ts';
import type { RepairRequest } from '../../integrity/incident.ts';
import { type CheckScope, checkStore } from '../../integrity/store_check.ts';
import { openLevelEngine } from '../../level_engine.ts';
import { exemplarMetrics } from '../../memory/exemplar_metrics.ts';
import { ExemplarRing } from '../../memory/exemplar_ring.ts';
import { HeadStore } from '../../memory/head_store.ts';
import { type TsdbMetrics, tsdbMetrics } from '../../metrics.ts';
import { ReopenableEngine } from '../../reopenable_engine.ts';
import { type ClusterHistory, History } from '../../retention/history.ts';
import type { Stage } from '../../retention/stage.ts';
import { StoreTime } from '../../retention/store_time.ts';
import { SegmentedEngine } from '../../segments/segmented_engine.ts';
import type { SplitRecord } from '../../split/split_record.ts';
import { recoverSplitRecord } from '../../split/store_lineage.ts';
import { StoreSplitter } from '../../split/store_splitter.ts';
import { type WalMetrics, walMetrics } from '../../wal/metrics.ts';
import { ShardWal } from '../../wal/shard_wal.ts';
import { ShardWindows } from '../../window/shard_windows.ts';
import { BlockMigration } from '../maintenance/block_migration.ts';
import { Maintenance } from '../maintenance/maintenance.ts';
import { type ActiveSeriesRequest, visitActiveSeries } from '../read/active_series.ts';
import { Replays } from '../restart/replays.ts';
import { HeadSnapshotter, SnapshotPace } from '../restart/snapshotter.ts';
import type { ShardStore } from '../shard_store.ts';
import { TsdbShard } from '../tsdb_shard.ts';
import { HeadAppender } from '../write/head_appender.ts';
import { claimFormat, listShards } from './store_format.ts';
import type { StoreOptions, StoreSettings } from './store_options.ts';

export type { StoreOptions, StoreSettings };

const exemplarsMaxDefault = 100_000;
const cacheBytesDefault: number = 64 << 20;
/** Samples of all shards that wait in memory because they came out of order. */
const outOfOrderSamplesMax = 4_000_000;
const symbolLimits = { symbolsMax: 2 ** 26, bytesMax: 2 ** 31 } as const;

/** A store works this long on a backlog of compactions, before the other stores of its worker get their turn. */
const backlogMs = 20_000;
/** Retention that trims the head does so every minute. */
const expiryWalStepMs = 3_600_000;

export interface RetentionStatus {
  /** Blocks and WAL. */
  readonly bytes: number;
  readonly confirmedMs: number;
  /** Retention has deleted no sample at or after this time. */
  readonly expiredBeforeMs: number;
  /** The present limits keep no older sample. */
  readonly retainedFromMs: number;
  /** The retention time and size, as a text that changes with them. */
  readonly limits: string;
  /** See `History.hiddenAgeMs`. */
  readonly hiddenAgeMs: number | undefined;
  /** The oldest timestamp of each open shard; Infinity for an empty one. */
  readonly oldestMs: ReadonlyMap<number, number>;
}

export interface StoreDirectory {
  /** Starts the confirmed time and applies the retention time. To be called once the existing shards are open. */
  confirmTime(): Promise<void>;
  retentionStatus(): Promise<RetentionStatus>;
  /** Scales this store's size limit, so that stores of unequal size can share the node's limit. Initially 1. */
  sizeWeight: number;
  /** Replays the shard's WAL; the same store every time until it is closed. */
  openShard(shard: number): Promise<ShardStore>;
  /** Shards that have something on disk, ascending. */
  listShards(): Promise<number[]>;
  configure(settings: StoreSettings): void;
  follow(cluster: ClusterHistory): void;
  readonly migration: Pick<BlockMigration, 'progress'>;
  readonly splitter: Pick<StoreSplitter, 'record' | 'split' | 'copyWals' | 'sharedBytes'>;
  readonly stage: Pick<Stage, 'id' | 'beforeMs'>;
  readonly history: Pick<
    History,
    | 'retentionMs'
    | 'bucketRetentionMs'
    | 'configuredMs'
    | 'noteShortDisk'
    | 'nodeRetentionMs'
    | 'hasSizeLimit'
    | 'droppedForSizeMs'
    | 'isOverSize'
    | 'spareDiskBytes'
  >;
  /** Flushes, compacts and deletes what is due in all open shards, one after another. See `ShardStore.maintain`. */
  maintain(appliesAllDeletions?: boolean): Promise<void>;
  /** Oldest and newest of the samples in memory; Infinity and -Infinity when there are none. */
  headTimes(): { readonly minMs: number; readonly maxMs: number };
  /** Memory that stays resident after shards were deleted, and that new series use first. */
  readonly vacatedBytes: number;
  readonly blockCache: Pick<ByteCache, 'clear'>;
  /** Returns the cardinality statistics of these shards' heads. Undefined selects all shards, which is cheaper. */
  cardinality(shards: readonly number[] | undefined, topMax: number): Promise<Cardinality>;
  eachActiveSeries(request: ActiveSeriesRequest): Promise<void>;
  /** Reads the store from the disk and resolves with the damage, if there is any. Requires `integrity`. */
  check(scope: CheckScope): Promise<RepairRequest | undefined>;
  /** Refuses new samples for this reason; undefined accepts them again. */
  setLowSpace(reason: string | undefined): void;
  readonly writes: TimedWrites & Pick<GroupCommit, 'syncFromNowOn'>;
  /** Why the store does not accept samples, if it does not. */
  readonly refusal: string | undefined;
  /** Writes what is pending and lets go of the folder. */
  close(): Promise<void>;
}

/** Opens or creates the folder. Throws StoreError (`store_open`) when it is in use or of an unknown version. */
export async function openStoreDirectory(path: string, options: StoreOptions): Promise<StoreDirectory> {
  const { openEngine = openLevelEngine, integrity, clock = systemClock, log } = options;
  const engine = await ReopenableEngine.open(path, () =>
    SegmentedEngine.open(path, {
      clock,
      log,
      openEngine: integrity?.guard(openEngine) ?? openEngine,
      freeBytes: integrity && (async () => (await integrity.files.space()).freeBytes),
      writesSegments: () => options.engineLayout?.isOn !== true,
      onMissing: async (number) => integrity?.record(`WAL segment ${number} is missing`, [{ kind: 'tail' }]),
    }),
  );
  try {
    await claimFormat(engine, path);
    return new EngineStoreDirectory(path, engine, await recoverSplitRecord(engine), options);
  } catch (error) {
    await engine.close();
    throw error;
  }
}

class EngineStoreDirectory implements StoreDirectory {
  readonly migration: BlockMigration;
  readonly splitter: StoreSplitter;
  readonly #engine: ReopenableEngine;
  readonly #options: StoreOptions;
  readonly #clock: Clock;
  readonly #metrics: TsdbMetrics;
  readonly #pastChanges: PastChanges;
  readonly #walMetrics: WalMetrics;
  readonly #commit: GroupCommit;
  readonly #head: HeadStore;
  readonly #exemplars: ExemplarRing;
  readonly #appender: HeadAppender;
  readonly #payload = new ByteWriter(16 * 1024);
  readonly #blockDeps: BlockSetDeps;
  readonly #rules: History;
  readonly #time: StoreTime | undefined;
  #retentionBytes: number;
  /** The cutoff of the last deletion that was logged, or found at the start. */
  #loggedExpiryMs = Number.NEGATIVE_INFINITY;
  sizeWeight = 1;
  readonly #maintenance: Maintenance<TsdbShard>;
  /** Flushes run separately from other maintenance, in which a compaction may take minutes. */
  readonly #flushes: Maintenance<TsdbShard>;
  readonly #snapshotPace: SnapshotPace;
  readonly #shards = new Map<number, Promise<TsdbShard>>();
  readonly #blocks = new Map<number, BlockSet>();
  readonly #freed = new FreedSpace();
  readonly #closing = new AbortController();
  readonly #replays: Replays;
  #closed: Promise<void> | undefined;

  constructor(path: string, engine: ReopenableEngine, splits: SplitRecord, options: StoreOptions) {
    const { fsync, log, registry } = options;
    this.#engine = engine;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#metrics = tsdbMetrics(registry);
    this.#pastChanges = options.pastChanges ?? new PastChanges();
    this.#walMetrics = walMetrics(registry, this.#metrics);
    const clock = this.#clock;
    this.#replays = new Replays({ clock, log, memory: options.reserve?.memory ?? unlimitedMemory });
    this.#commit = new GroupCommit({
      engine,
      path,
      fsync,
      clock,
      log,
      metrics: this.#metrics,
      probeWrite: () => options.integrity?.files.probeWrite(),
    });
    this.#head = new HeadStore({
      symbols: new SymbolTable(symbolLimits),
      hashSeed: systemRandom().below(2 ** 32),
      outOfOrderSamplesMax,
    });
    this.#exemplars = new ExemplarRing(
      options.exemplarsMax ?? exemplarsMaxDefault,
      exemplarMetrics(registry),
    );
    this.#exemplars.outOfOrderWindowMs = options.outOfOrderWindowMs ?? 0;
    this.#appender = new HeadAppender(this.#head, this.#exemplars, options.reserve, options.quotas);
    const node = { retentionBytes: 0, outOfOrderWindowMs: 0, ...options };
    this.#rules = new History(node, { clock, pastChanges: this.#pastChanges });
    this.#time = options.distrustsClock === true ? new StoreTime(clock, this.#rules) : undefined;
    this.#retentionBytes = options.retentionBytes ?? 0;
    this.#blockDeps = {
      engine,
      engineLayout: options.engineLayout,
      cache: new ByteCache(options.cacheBytes ?? cacheBytesDefault),
      clock,
      log,
      breathe: () => nextTurn(systemClock),
      metrics: blockMetrics(registry),
      history: this.#rules,
      closing: this.#closing.signal,
      onRetired: (shard, header) => this.#freed.noteBlock(shard, header),
      onDamage: (shard) => options.integrity?.suspects.add(shard),
    };
    this.migration = new BlockMigration({
      clock,
      log,
      sets: this.#blocks,
      commit: this.#commit,
      closing: this.#closing.signal,
      reclaimSpace: () => this.#reclaimSpace(),
    });
    this.splitter = this.#createSplitter(splits);
    this.#snapshotPace = new SnapshotPace(
      clock,
      options.snapshotSamplesMin === undefined ? () => this.#headSamples() : undefined,
    );
    this.#maintenance = new Maintenance((shard) => shard.maintain(clock.nowMs()), log);
    this.#flushes = new Maintenance((shard) => shard.flushIfDue(clock.nowMs()), log);
  }

  #createSplitter(record: SplitRecord): StoreSplitter {
    return new StoreSplitter(record, {
      blockDeps: this.#blockDeps,
      closing: this.#closing.signal,
      commit: this.#commit,
      head: this.#head,
      exemplars: this.#exemplars,
      shards: this.#shards,
      blocks: this.#blocks,
      openAll: async () => Promise.all((await this.listShards()).map((shard) => this.openShard(shard))),
      createShard: (blocks) => this.#createShard(blocks),
    });
  }

  openShard(shard: number): Promise<ShardStore> {
    if (this.splitter.isDividing) return Promise.reject(splitError());
    if (this.#closed !== undefined) {
      return Promise.reject(new StoreError(storeErrorCodes.closed, 'the store is closed'));
    }
    const known = this.#shards.get(shard);
    if (known !== undefined) return known;
    const opening = this.#openShard(shard);
    this.#shards.set(shard, opening);
    // A shard that could not be read may be tried again.
    opening.catch(() => this.#shards.delete(shard));
    return opening;
  }

  async listShards(): Promise<number[]> {
    return (await listShards(this.#engine)).filter((shard) => !this.#options.isLeftover?.(shard));
  }

  configure(settings: StoreSettings): void {
    this.#rules.configure(settings);
    this.#retentionBytes = settings.retentionBytes;
    this.#exemplars.outOfOrderWindowMs = settings.outOfOrderWindowMs;
    this.#exemplars.resize(settings.exemplarsMax);
  }

  follow(cluster: ClusterHistory): void {
    this.#rules.follow(cluster);
  }

  get history(): History {
    return this.#rules;
  }

  get stage(): Stage {
    this.#advanceHistory();
    return this.#rules.stage;
  }

  async confirmTime(): Promise<void> {
    const shards = await this.#openShards();
    this.#replays.started();
    await this.#time?.load(this.#engine);
    if (this.#time !== undefined) this.#rules.rememberOwn();
    this.#loggedExpiryMs = this.#time?.expiredBeforeMs ?? Number.NEGATIVE_INFINITY;
    this.#time?.start(Math.max(...shards.map((shard) => shard.stats().maxTimeMs)));
    this.#advanceHistory();
    for (const shard of shards) await this.#enforceRetention(shard);
    this.#logExpiry();
    await this.#saveTime();
  }

  #advanceHistory(): void {
    const former = this.#rules.stage;
    this.#rules.advance(this.#time?.confirmedMs ?? this.#clock.nowMs());
    const { stage } = this.#rules;
    if (stage === former || stage.beforeMs === 0) return;
    const before = new Date(stage.beforeMs).toISOString();
    this.#options.log.info({ before }, 'Compaction applies the policy to old samples');
  }

  #logExpiry(): void {
    const beforeMs = this.#time?.expiredBeforeMs ?? Number.NEGATIVE_INFINITY;
    if (beforeMs <= this.#loggedExpiryMs + expiryWalStepMs) return;
    this.#loggedExpiryMs = beforeMs;
    const { retentionMs } = this.#rules;
    const limits = {
      ...(retentionMs > 0 && { retentionTime: formatDuration(retentionMs) }),
      ...(this.#retentionBytes > 0 && { storeBytesMax: this.#retentionBytes }),
    };
    this.#options.log.info(
      { before: new Date(beforeMs).toISOString(), ...limits },
      'Retention deleted old samples',
    );
  }

  /** A record that is lost only delays deletions. */
  async #saveTime(): Promise<void> {
    if (this.#time === undefined || this.#commit.isInTrouble) return;
    try {
      await this.#commit.write(this.#time.record());
    } catch (error) {
      this.#options.log.debug({ err: errorText(error) }, 'Failed to store the confirmed time');
    }
  }

  async #openShards(): Promise<TsdbShard[]> {
    const opened = await Promise.allSettled(this.#shards.values());
    return opened.flatMap((shard) => (shard.status === 'fulfilled' ? [shard.value] : []));
  }

  async retentionStatus(): Promise<RetentionStatus> {
    const stats = (await this.#openShards()).map((store) => ({
      shard: store.shard,
      ...store.stats(),
      walBytes: store.retainedWalBytes,
    }));
    return {
      bytes: stats.reduce((sum, { walBytes, blocksBytes }) => sum + walBytes + blocksBytes, 0),
      confirmedMs: this.#time?.confirmedMs ?? this.#clock.nowMs(),
      expiredBeforeMs: this.#time?.expiredBeforeMs ?? Number.NEGATIVE_INFINITY,
      retainedFromMs: this.#time?.retainedFromMs(this.#retentionBytes) ?? Number.NEGATIVE_INFINITY,
      limits: `${this.#rules.retentionMs}/${this.#retentionBytes}`,
      hiddenAgeMs: this.#rules.hiddenAgeMs,
      oldestMs: new Map(stats.map(({ shard, minTimeMs }) => [shard, minTimeMs])),
    };
  }

  async maintain(appliesAllDeletions = false): Promise<void> {
    void this.splitter.copyWals();
    this.#advanceHistory();
    for (const { compactor } of this.#blocks.values()) compactor.appliesAllDeletions ||= appliesAllDeletions;
    const untilMs = this.#clock.monotonicMs() + backlogMs;
    let due = this.splitter.inFamilies(await this.#openShards());
    do {
      for (const shard of due) await this.#maintenance.request(shard);
      due =
        this.#closed === undefined ? due.filter((shard) => shard.isCompactionDue && !shard.isRetired) : [];
    } while (due.length > 0 && (appliesAllDeletions || this.#clock.monotonicMs() < untilMs));
    if (this.#retentionBytes > 0 && this.#blocks.size > 0)
      await this.#enforceSize(this.#retentionBytes * this.sizeWeight);
    this.#logExpiry();
    await this.#saveTime();
    if (this.#blockDeps.engineLayout?.isOn !== true) await this.migration.runRound();
    await this.#reclaimSpace();
  }

  async #reclaimSpace(): Promise<void> {
    try {
      await this.#freed.reclaim(this.#engine, this.#closing.signal);
    } catch (error) {
      if (!isDiskTrouble(error) && this.#closed === undefined)
        this.#options.log.error({ err: errorText(error) }, 'Failed to reclaim the space of deleted data');
    }
  }

  async #enforceSize(limitBytes: number): Promise<void> {
    try {
      const { bytes } = await this.retentionStatus();
      this.#rules.isOverSize = bytes > limitBytes;
      const bytesMax = Math.max(limitBytes, bytes + ((await this.#rules.spareDiskBytes()) ?? -Infinity));
      const shards = await this.#openShards();
      const walBytes = shards.reduce((sum, shard) => sum + shard.retainedWalBytes, 0);
      await enforceSize([...this.#blocks.values()], Math.max(0, bytesMax - walBytes), async (set, endMs) => {
        try {
          await shards.find(({ shard }) => shard === set.shard)?.flushOutOfOrder(endMs);
        } catch (error) {
          // On a full disk, dropping blocks is what makes room.
          const fields = { shard: set.shard, err: errorText(error) };
          this.#options.log.warn(fields, 'Failed to flush out-of-order samples before deleting blocks');
        }
        const freed = await set.dropOldest(endMs);
        if (freed === 0) return 0;
        this.#time?.noteExpiredEarly(endMs, this.#retentionBytes);
        this.#rules.droppedForSizeMs = endMs;
        this.#pastChanges.note(0, this.#clock.nowMs());
        return freed;
      });
    } catch (error) {
      if (!isSplitError(error))
        this.#options.log.error({ err: errorText(error) }, 'Enforcing the retention size failed');
    }
  }

  #headSamples(): number {
    // A byte of compressed histograms takes about as long to replay as a float.
    let samples = this.#head.histogramBytes;
    for (const shard of this.#shards.keys()) samples += this.#head.stats(shard).samples;
    return samples;
  }

  get blockCache(): ByteCache {
    return this.#blockDeps.cache;
  }

  get vacatedBytes(): number {
    return this.#head.vacatedBytes;
  }

  headTimes(): { readonly minMs: number; readonly maxMs: number } {
    let [minMs, maxMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
    for (const shard of this.#shards.keys()) {
      minMs = Math.min(minMs, this.#head.minTimeBoundMs(shard));
      maxMs = Math.max(maxMs, this.#head.maxTimeMs(shard));
    }
    return { minMs, maxMs };
  }

  async cardinality(shards: readonly number[] | undefined, topMax: number): Promise<Cardinality> {
    const steps = this.#head.cardinality(shards, topMax);
    return inSlices(steps, storagePace(this.#clock, this.#blockDeps.breathe));
  }

  eachActiveSeries(request: ActiveSeriesRequest): Promise<void> {
    return visitActiveSeries(this.#head, request, storagePace(this.#clock, this.#blockDeps.breathe));
  }

  check(scope: CheckScope): Promise<RepairRequest | undefined> {
    const { integrity } = this.#options;
    assert(integrity !== undefined, 'a store that is checked has access to its files');
    return checkStore(integrity, this.#blocks, this.#blockDeps, scope);
  }

  get writes(): TimedWrites & Pick<GroupCommit, 'syncFromNowOn'> {
    return this.#commit;
  }

  setLowSpace(reason: string | undefined): void {
    this.#commit.lowSpaceReason = reason;
  }

  get refusal(): string | undefined {
    return this.#commit.failure ?? this.#commit.lowSpaceReason;
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const stopped = Promise.all([this.#maintenance.stop(), this.#flushes.stop()]);
    this.#closing.abort(new StoreError(storeErrorCodes.closed, 'the store is closing'));
    await this.splitter.settled();
    const shards = await this.#openShards();
    await stopped;
    await this.#saveTime();
    try {
      await this.#commit.close();
    } finally {
      await this.splitter.lineage.settled();
      for (const shard of shards) await shard.close();
      for (const blocks of this.#blocks.values()) await blocks.settle();
      await this.#engine.close();
    }
  }

  #createShard(blocks: BlockSet): TsdbShard {
    const [{ shard }, { integrity }] = [blocks, this.#options];
    const windows = new ShardWindows(shard, {
      ...this.#blockDeps,
      head: this.#head,
      blocks,
      rules: this.#rules,
    });
    const note = (oldestMs: number, nowMs: number): void => {
      this.#pastChanges.note(oldestMs, nowMs);
      windows.versions.noteChange(oldestMs, nowMs);
    };
    return new TsdbShard(shard, {
      splits: this.splitter.record.splits.length,
      engine: this.#engine,
      commit: this.#commit,
      head: this.#head,
      exemplars: this.#exemplars,
      appender: this.#appender,
      log: new ShardWal(shard, {
        commit: this.#commit,
        metrics: this.#walMetrics,
        lineage: this.splitter.lineage.ofShard(shard),
        log: this.#options.log,
        onDamage:
          integrity && ((cause, removed) => integrity.recordWalDamage(shard, cause, this.#engine, removed)),
      }),
      payload: this.#payload,
      blocks,
      metrics: this.#metrics,
      pastChanges: { note },
      windows,
      rules: this.#rules,
      time: this.#time,
      reserve: this.#options.reserve,
      quotas: this.#options.quotas,
      clock: this.#clock,
      breathe: this.#blockDeps.breathe,
      snapshotter: new HeadSnapshotter(this.#snapshotPace, this.#options.snapshotSamplesMin),
      requestMaintenance: (due) => {
        void this.#maintenance.request(due);
        return this.#flushes.request(due);
      },
      onTruncated: (one) => this.#freed.noteWal(one),
    });
  }

  async #openShard(shard: number): Promise<TsdbShard> {
    const startedMs = this.#clock.monotonicMs();
    const blocks = await openBlocks(shard, this.splitter.blockDeps, this.#options.integrity);
    const store = this.#createShard(blocks);
    try {
      await this.#replays.replay(store);
      await this.#enforceRetention(store);
    } catch (error) {
      await store.close();
      throw error;
    }
    this.#blocks.set(shard, blocks);
    this.#metrics.replaySeconds.inc((this.#clock.monotonicMs() - startedMs) / 1000);
    return store;
  }

  /** A disk that refuses deletions must not keep the shard from opening; retention runs again later. */
  async #enforceRetention(store: TsdbShard): Promise<void> {
    try {
      await store.enforceRetention(this.#clock.nowMs());
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
    }
  }
}
