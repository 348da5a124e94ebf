/**
 * One shard's WAL, with one record per accepted batch, ordered by sequence. Replay truncates it at the first
 * damaged record, so that data after a hole is never taken as complete; earlier records and later deletions
 * are kept. A record is deleted once all its samples are flushed, after the definitions of its series have
 * been stored separately. All writes go through the store's group commit, so they reach the disk in call
 * order.
 */
import { randomInt } from 'node:crypto';
import type { ByteWriter, Logger } from '../../../lib/base/index.ts';
import type { BatchMetadata, Labels } from '../../../lib/model/index.ts';
import type { Entry, KeyOperation, KeyRange, StoreEngine } from '../engine.ts';
import { isDiskTrouble } from '../errors.ts';
import type { GroupCommit, WriteOptions } from '../group_commit.ts';
import type { NewSeries } from './definitions.ts';
import { encodeFrame } from './frame.ts';
import { DamagedSnapshotError, HeadSnapshotStore, type SnapshotStart } from './head_snapshot_store.ts';
import {
  definitionsKey,
  idMax,
  kindRange,
  metadataKey,
  recordKey,
  recordKeyBytes,
  splitSequencesKey,
  stampsKey,
  WalKeyKind,
} from './keys.ts';
import type { WalMetrics } from './metrics.ts';
import type { RecordSink } from './record.ts';
import { type RecordGroup, RecordGroups, rangesOf } from './record_groups.ts';
import { type RecordPage, readRecordPage } from './record_pages.ts';
import { type Cut, WalReplay } from './replay.ts';
import { type RecordOrigin, StampLog } from './stamp_log.ts';
import {
  definitionsOperation,
  type Flushed,
  initialState,
  knownGapsOperation,
  metadataOperation,
  readSplitSequences,
  splitSequencesOperation,
  stampsOperation,
  stateOperation,
  type WalState,
} from './state.ts';

/** Operations are handed over in batches of this many, so that none holds the thread for long. */
const operationsMax = 1024;
/** The maximum number of series per entry of definitions, and of such entries per write. */
const groupSeriesMax = 128;
const batchGroupsMax = 16;
/** Definitions are rewritten once this many, and at least half of all, belong to removed series. */
const deadDefinitionsMin = 4096;

export interface RecordOptions extends WriteOptions {
  /** Default `empty`. */
  readonly origin?: RecordOrigin;
  /** The shard's last deletion. Default 0. */
  readonly lastDeletion?: number;
  /** Other operations to include in the same write. */
  readonly alongside?: readonly KeyOperation[];
  /** For a deletion: receives a copy of the record, which is stored in the same database as the deletion's number. */
  readonly onDeletion?: (record: Entry) => void;
}

/** What a WAL has to know of the splits that its shard has been through. */
export interface WalLineage {
  /** Series with a lower ID were defined before the last split. */
  readonly firstId: number;
  /** Whether a series has gone to another shard. */
  isForeign(id: number, labels: Labels): boolean;
  /** Defined while the other half is being copied from this WAL, or this WAL from it. Rejects if the disk refuses. */
  copied(): Promise<void> | undefined;
}

export interface ShardWalDeps {
  readonly lineage?: WalLineage | undefined;
  readonly commit: GroupCommit;
  readonly metrics: WalMetrics;
  readonly log: Logger;
  /** Awaited when replay finds damage, before the keys in `removed` are deleted. */
  readonly onDamage?: ((cause: string, removed: readonly KeyRange[]) => Promise<void>) | undefined;
}

export class ShardWal {
  readonly #shard: number;
  readonly #commit: GroupCommit;
  readonly #metrics: WalMetrics;
  readonly #log: Logger;
  readonly #onDamage: ShardWalDeps['onDamage'];
  readonly #blocks = new RecordGroups();
  readonly snapshot: HeadSnapshotStore;
  readonly stamps: StampLog;
  readonly lineage: WalLineage | undefined;
  /** Obsolete records that may still be on disk. The next truncation deletes them. */
  #leftBehind: readonly RecordGroup[] = [];
  #state: WalState = initialState;
  /** The number of the shard's last deletion, as the replay found it. */
  replayedDeletion = 0;
  #lastSequence = 0;
  /** The highest epoch so far. Keys use it, so that they sort by sequence even for handed-off data. */
  #keyEpoch = 0;
  /** The entries of definitions on disk are numbered from `#firstGroup` to just below `#nextGroup`. */
  #firstGroup = 0;
  #nextGroup = 0;
  #definitionCount = 0;
  /** The number of stored definitions whose series no longer exists. */
  #deadDefinitions = 0;
  /** Series whose definitions have to go along with the next write. */
  #undefinedOnDisk: readonly NewSeries[] = [];
  /** The metadata that is stored under its own keys, outside of records. */
  #metadata = new Map<string, BatchMetadata>();
  /** Counts the times that everything was deleted. */
  #incarnation = 0;
  #bytesCounted = 0;
  #isSnapshotDamaged = false;
  /** The last sequence before each split, newest first. */
  #splitSequences: readonly number[] = [];
  readonly #takeFrame: (bytes: number) => Uint8Array<ArrayBuffer>;

  constructor(shard: number, deps: ShardWalDeps) {
    this.#shard = shard;
    this.#commit = deps.commit;
    this.#metrics = deps.metrics;
    this.#log = deps.log;
    this.#onDamage = deps.onDamage;
    this.lineage = deps.lineage;
    this.#takeFrame = (bytes) => deps.commit.frames.take(bytes);
    this.snapshot = new HeadSnapshotStore(shard, deps.commit);
    this.stamps = new StampLog({
      newWriter: () => randomInt(1, 2 ** 48),
      fail: (violation) => deps.commit.stop(violation),
      // A failure is reported by the writes that follow.
      save: (state) =>
        void deps.commit
          .write([stampsOperation(shard, state)], {
            mayWait: true,
            isKept: true,
          })
          .catch(() => undefined),
    });
  }

  /** Total of all records' keys and values. */
  get bytes(): number {
    return this.#blocks.bytes;
  }

  /**
   * The bytes that count towards the retention size. A record that a split has copied counts half in each
   * shard, or a split would push out old blocks.
   */
  get retainedBytes(): number {
    return Math.ceil(
      this.#splitSequences.reduce(
        (bytes, sequence, i) => bytes - this.#blocks.bytesThrough(sequence) / 2 ** (i + 1),
        this.bytes,
      ),
    );
  }

  get records(): number {
    return this.#blocks.records;
  }

  /** The sequence of the last appended record; 0 if there is none. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** The sequence number of the oldest record; Infinity if there is none. */
  get firstSequence(): number {
    return this.#blocks.firstFrom(0)?.sequence ?? Number.POSITIVE_INFINITY;
  }

  bytesSince(sequence: number): number {
    return this.bytes - this.#blocks.bytesThrough(sequence - 1);
  }

  get flushed(): Flushed {
    return this.#state;
  }

  /**
   * `truncate` must be given the live series with IDs above this. 0 when all definitions are due to be
   * rewritten.
   */
  get checkpointId(): number {
    return this.#isRewriteDue ? 0 : this.#state.checkpointId;
  }

  /** An id for a new series, to be defined in the next record. Ids ascend and are never given twice. */
  nextId(): number {
    const id = this.#state.nextId;
    // A larger ID cannot be encoded, and a retry cannot help, so stop the store.
    if (id > idMax) throw this.#commit.stop(new Error(`shard ${this.#shard} has no series ids left`));
    this.#state = { ...this.#state, nextId: id + 1 };
    return id;
  }

  /** The id that was given last. */
  get lastId(): number {
    return this.#state.nextId - 1;
  }

  /** Where the WAL is now, for a head snapshot that is begun. */
  snapshotStart(): SnapshotStart {
    const position = { epoch: this.#keyEpoch, sequence: this.#lastSequence };
    return { position, blocks: this.#blocks.closed() };
  }

  /**
   * Passes all unflushed data to `sink`, after calling `begin` with the flush state. Call it before any other
   * method. Rejects with any error of the engine or the sink. After a DamagedSnapshotError, call it again
   * with an empty sink: it then ignores the snapshot and replays the records.
   */
  async replay(engine: StoreEngine, sink: RecordSink, begin?: (flushed: Flushed) => void): Promise<void> {
    const usesSnapshot = !this.#isSnapshotDamaged;
    const deps = { shard: this.#shard, engine, sink, metrics: this.#metrics, log: this.#log, usesSnapshot };
    const firstId = this.lineage?.firstId ?? 0;
    const replay = new WalReplay({ ...deps, firstId }, this.#blocks);
    await this.lineage?.copied();
    try {
      await replay.run(begin);
    } catch (error) {
      if (error instanceof DamagedSnapshotError) this.#noteDamagedSnapshot(error);
      throw error;
    }
    if (this.lineage !== undefined)
      this.#splitSequences = readSplitSequences(
        this.#shard,
        await engine.get(splitSequencesKey(this.#shard)),
      );
    this.snapshot.found(replay.snapshot);
    this.#leftBehind = replay.leftBehind;
    // A deleted shard must not reuse low IDs, which would be mistaken for those from before the split.
    this.#state = { ...replay.state, nextId: Math.max(replay.state.nextId, firstId) };
    this.replayedDeletion = replay.lastDeletion;
    this.#lastSequence = replay.lastSequence;
    this.#keyEpoch = replay.keyEpoch;
    this.#firstGroup = replay.firstGroup;
    this.#nextGroup = replay.nextGroup;
    this.#definitionCount = replay.definitionCount;
    this.#undefinedOnDisk = replay.undefinedOnDisk;
    this.#metadata = replay.metadata;
    this.#countBytes();
    const { stamps, state, lastSequence } = replay;
    if (stamps === undefined) this.stamps.forget(lastSequence, lastSequence > state.deletedThrough);
    else this.stamps.load(stamps, lastSequence);
    if (replay.cut !== undefined || replay.gap !== undefined || replay.damagedKeys.length > 0)
      this.forgetStamps();
    // Remove it before any append, or it could later appear to cover records that it does not contain.
    if (this.#isSnapshotDamaged) await unlessInTrouble(this.snapshot.clear());
    if (replay.cut !== undefined) await this.#cut(replay.cut);
    await this.#reportDamage(replay);
  }

  /** The shard has data that no stamp stands for, and may lack some that its stamps stood for. */
  forgetStamps(): void {
    this.stamps.forget(this.#lastSequence, true);
    this.stamps.save();
  }

  /** In place of `replay`, for a half of a split shard: continues the parent's WAL, without its head snapshot. */
  continueFrom(parent: ShardWal): void {
    this.#blocks.restore(parent.#blocks.closed());
    this.#leftBehind = parent.#leftBehind;
    this.#state = parent.#state;
    this.#splitSequences = [parent.#lastSequence, ...parent.#splitSequences];
    this.#lastSequence = parent.#lastSequence;
    this.#keyEpoch = parent.#keyEpoch;
    this.#firstGroup = parent.#firstGroup;
    this.#nextGroup = parent.#nextGroup;
    this.#definitionCount = parent.#definitionCount;
    this.#deadDefinitions = (parent.#deadDefinitions + parent.#definitionCount) >>> 1;
    this.#metadata = new Map(parent.#metadata);
    this.stamps.continueFrom(parent.stamps);
    this.#countBytes();
  }

  /** Resolves when the disk has everything that the halves of a split need. */
  endForSplit(): Promise<void> {
    // The mark is also the key by which a start finds a half whose records are not copied yet.
    const mark = splitSequencesOperation(this.#shard, [this.#lastSequence, ...this.#splitSequences]);
    return this.#writeDefining(this.records > 0 ? [mark] : []);
  }

  /** What has been reported is removed or marked, so that the next start does not report it again. */
  async #reportDamage({ gap, damagedKeys }: WalReplay): Promise<void> {
    if (gap !== undefined) this.#metrics.logCorruptions.inc();
    if (this.#onDamage === undefined || (gap === undefined && damagedKeys.length === 0)) return;
    const removed = damagedKeys.map((key) => ({ from: key, to: Uint8Array.of(...key, 0) }));
    await this.#onDamage(gap ?? 'series definitions or state are damaged', removed);
    const removals = damagedKeys.map((key): KeyOperation => ({ type: 'del', key }));
    await unlessInTrouble(
      this.#commit.write([...removals, knownGapsOperation(this.#shard, this.#lastSequence)]),
    );
  }

  #noteDamagedSnapshot({ message }: DamagedSnapshotError): void {
    this.#isSnapshotDamaged = true;
    this.#blocks.clear();
    this.#metrics.damagedEntries.inc();
    this.#log.warn(
      { shard: this.#shard, reason: message },
      'A head snapshot is damaged; replaying the WAL instead',
    );
  }

  /**
   * Resolves when the record is logged as the fsync policy demands. `newestMs` is the time of its newest sample or, for a
   * deletion, of the newest that it may have deleted. `alongside` goes in the same write.
   */
  async append(
    epoch: number,
    newestMs: number,
    payload: ByteWriter,
    options: RecordOptions = {},
  ): Promise<void> {
    const sequence = this.#lastSequence + 1;
    const position = { epoch: Math.max(this.#keyEpoch, epoch), sequence };
    const { key, value } = this.#encode(position, payload);
    this.#lastSequence = sequence;
    this.#keyEpoch = position.epoch;
    this.#blocks.add(position, newestMs, key.length + value.length);
    this.#countBytes();
    this.#metrics.walRecords.inc();
    const { alongside = [], onDeletion, origin = 'empty', lastDeletion = 0 } = options;
    this.stamps.note(sequence, origin, lastDeletion);
    onDeletion?.([key.slice(), value.slice()]);
    const put = { type: 'put', key, value } as const;
    await this.#writeDefining([onDeletion ? { ...put, isForMain: true } : put, ...alongside], options);
  }

  /** Resolves when everything that was appended before is logged. */
  settled(): Promise<void> {
    return this.#commit.write([]);
  }

  /** See `readRecordPage`. Waits for what is being logged, or copied after a split. */
  async readRecords(
    engine: StoreEngine,
    range: { readonly from: number; readonly through: number },
    bytesMax: number,
  ): Promise<RecordPage | undefined> {
    await Promise.all([this.settled(), this.lineage?.copied()]);
    return readRecordPage({ engine, shard: this.#shard, groups: this.#blocks }, range, bytesMax);
  }

  /** To be written in the same batch as the last block of a flush. Call `truncate` afterwards. */
  flushedOperation(floorMs: number, throughSequence: number): KeyOperation {
    return stateOperation(this.#shard, raised(this.#state, { floorMs, throughSequence }));
  }

  /**
   * Deletes the records up to `throughSequence` whose samples are all older than `floorMs`, once those are
   * flushed or expired. `live` has the series with an ID above `checkpointId`, and is iterated between
   * writes. `gone` has the IDs of removed series. `metadata` is all of the shard's metadata, which is stored
   * first because the deleted records may have the only copy. Rejects if the disk refuses; the call can then
   * be repeated.
   */
  async truncate(
    throughSequence: number,
    floorMs: number,
    live: Iterable<NewSeries>,
    gone: readonly number[],
    metadata?: ReadonlyMap<string, BatchMetadata>,
  ): Promise<void> {
    this.#commit.assertReady();
    const incarnation = this.#incarnation;
    const copied = this.lineage?.copied();
    // Returns false, and writes no more, if the shard was deleted meanwhile.
    const write = async (operations: readonly KeyOperation[]): Promise<boolean> => {
      if (copied !== undefined) await copied;
      if (incarnation !== this.#incarnation) return false;
      await this.#writeDefining(operations);
      return incarnation === this.#incarnation;
    };
    // Copied, so that metadata which arrives meanwhile is left for the next truncation.
    const described = metadata === undefined ? undefined : new Map(metadata);
    this.#state = raised(this.#state, { floorMs, throughSequence });
    // Before anything is awaited: all series up to here are in `live`, or gone.
    const aboveId = this.checkpointId;
    const checkpointId = this.#state.nextId - 1;
    for (const id of gone) if (id <= this.#state.checkpointId) this.#deadDefinitions++;
    const deadGroups = aboveId === 0 ? ([this.#firstGroup, this.#nextGroup] as const) : undefined;
    const wanted = (function* (): Generator<NewSeries> {
      for (const series of live) if (series.id > aboveId) yield series;
    })();
    const dead = { definitions: this.#definitionCount, series: this.#deadDefinitions };
    for (const batch of grouped(this.#defining(wanted), batchGroupsMax)) if (!(await write(batch))) return;
    if (described !== undefined) {
      for (const batch of grouped(this.#describing(described), operationsMax))
        if (!(await write(batch))) return;
      this.#metadata = described;
    }
    this.#state = { ...this.#state, checkpointId };
    if (!(await write([stateOperation(this.#shard, this.#state)]))) return;
    if (deadGroups !== undefined) {
      const operations = this.#deletedGroups(...deadGroups);
      for (const batch of grouped(operations, operationsMax)) if (!(await write(batch))) return;
      this.#firstGroup = deadGroups[1];
      this.#definitionCount -= dead.definitions;
      this.#deadDefinitions -= dead.series;
    }
    await this.#deleteExpired({ throughSequence, floorMs }, write);
    for (const range of rangesOf(this.#shard, this.#leftBehind)) await this.#commit.clear(range);
    this.#leftBehind = [];
  }

  /**
   * Starts deleting the whole WAL by resetting the state in memory. The deletion is durable once
   * `writeDeleted` resolves. Call `sweep` after that, and append nothing until then.
   */
  beginDeleteAll(): void {
    this.forget();
    this.#incarnation++;
    this.stamps.forget(this.#lastSequence, false);
    this.#undefinedOnDisk = [];
    this.#metadata = new Map();
    this.#leftBehind = [];
    this.#firstGroup = this.#nextGroup;
    this.#definitionCount = 0;
    this.#deadDefinitions = 0;
    this.#state = { ...initialState, nextId: this.#state.nextId, deletedThrough: this.#lastSequence };
  }

  /** Marks the WAL as deleted on disk, in one synced write with `alongside`. */
  writeDeleted(alongside: readonly KeyOperation[]): Promise<void> {
    const state = [
      { type: 'del', key: stampsKey(this.#shard) } as const,
      stateOperation(this.#shard, this.#state),
    ];
    return this.#commit.write([...alongside, ...state], { sync: true });
  }

  /** Removes the keys of a WAL that is marked as deleted. */
  async sweep(): Promise<void> {
    const incarnation = this.#incarnation;
    const ranges = [WalKeyKind.Record, WalKeyKind.Definition].map((kind) => kindRange(this.#shard, kind));
    // The state goes last, because it marks any remaining records and snapshot as deleted.
    ranges.push(kindRange(this.#shard, WalKeyKind.State));
    await Promise.all([this.snapshot.clear(), ...ranges.map((range) => this.#commit.clear(range))]);
    if (incarnation === this.#incarnation) this.#state = { ...this.#state, deletedThrough: 0 };
  }

  /** Takes this WAL out of the metrics. */
  forget(): void {
    this.#blocks.clear();
    this.#countBytes();
  }

  /** The batch is already in the head, so a failure to encode its record must stop the store. */
  #encode(
    position: { epoch: number; sequence: number },
    payload: ByteWriter,
  ): { key: Uint8Array; value: Uint8Array } {
    try {
      // A small standalone array is on V8's heap, and passing it to native code would cost an allocation.
      const key = recordKey(this.#shard, position, this.#takeFrame(recordKeyBytes));
      return { key, value: encodeFrame(key, payload.bytes, payload.length, this.#takeFrame) };
    } catch (cause) {
      throw this.#commit.stop(cause);
    }
  }

  /** Writes the operations in one batch with any series definitions that are not on disk yet. */
  #writeDefining(operations: readonly KeyOperation[], options?: WriteOptions): Promise<void> {
    if (this.#undefinedOnDisk.length === 0) return this.#commit.write(operations, options);
    return this.#writeWithDefinitions(operations, options);
  }

  async #writeWithDefinitions(operations: readonly KeyOperation[], options?: WriteOptions): Promise<void> {
    const series = this.#undefinedOnDisk;
    const incarnation = this.#incarnation;
    this.#undefinedOnDisk = [];
    try {
      const definitions = [...this.#defining(series)];
      await this.#commit.write([...definitions, ...operations], options);
    } catch (error) {
      // The failed write may still take effect, but writing the definitions twice is harmless.
      if (incarnation === this.#incarnation) this.#undefinedOnDisk = series;
      throw error;
    }
  }

  get #isRewriteDue(): boolean {
    const dead = this.#deadDefinitions;
    return dead >= deadDefinitionsMin && dead * 2 >= this.#definitionCount;
  }

  *#defining(all: Iterable<NewSeries>): Generator<KeyOperation> {
    for (const series of grouped(all, groupSeriesMax)) {
      this.#definitionCount += series.length;
      yield definitionsOperation(this.#shard, this.#nextGroup++, series);
    }
  }

  *#deletedGroups(first: number, end: number): Generator<KeyOperation> {
    for (let number = first; number < end; number++)
      yield { type: 'del', key: definitionsKey(this.#shard, number) };
  }

  /** The metadata that differs from what is on disk. */
  *#describing(metadata: ReadonlyMap<string, BatchMetadata>): Generator<KeyOperation> {
    const written = this.#metadata;
    for (const one of metadata.values()) {
      if (!isSame(written.get(one.metric), one)) yield metadataOperation(this.#shard, one);
    }
    for (const metric of written.keys()) {
      if (!metadata.has(metric)) yield { type: 'del', key: metadataKey(this.#shard, metric) };
    }
  }

  /**
   * A group leaves the index only after its records are deleted, so that the next truncation retries a
   * failure.
   */
  async #deleteExpired(
    { throughSequence, floorMs }: Flushed,
    write: (operations: readonly KeyOperation[]) => Promise<boolean>,
  ): Promise<void> {
    const blocks = this.#blocks.expired(throughSequence, floorMs);
    // Retention may delete records that the stored state does not cover; replay must not take that for damage.
    const leavesGaps = blocks.length > 0 && throughSequence > this.#state.throughSequence;
    if (leavesGaps && !(await write([knownGapsOperation(this.#shard, throughSequence)]))) return;
    const incarnation = this.#incarnation;
    for (const range of rangesOf(this.#shard, blocks)) {
      await this.#commit.clear(range);
      if (incarnation !== this.#incarnation) return;
    }
    this.#blocks.remove(blocks);
    this.#countBytes();
  }

  async #cut({ key, position, reason, deletionKeys }: Cut): Promise<void> {
    this.#metrics.logCorruptions.inc();
    this.#log.warn(
      { shard: this.#shard, ...position, records: this.records, reason },
      'Truncating the WAL at a damaged record; earlier records are kept',
    );
    const rest = { from: key, to: kindRange(this.#shard, WalKeyKind.Record).to };
    await this.#onDamage?.(`a record is damaged (${reason})`, [rest]);
    if (deletionKeys.length > 0)
      await unlessInTrouble(this.#commit.write([knownGapsOperation(this.#shard, this.#lastSequence)]));
    const starts = [key, ...deletionKeys.map((kept) => Uint8Array.of(...kept, 0))];
    const ranges = starts.map((from, at) => ({ from, to: deletionKeys[at] ?? rest.to }));
    // The range with the damaged record goes last, so that a replay after a crash finds the same cut.
    for (const range of ranges.reverse()) await unlessInTrouble(this.#commit.clear(range));
  }

  #countBytes(): void {
    this.#metrics.walBytes.inc(this.#blocks.bytes - this.#bytesCounted);
    this.#bytesCounted = this.#blocks.bytes;
  }
}

/**
 * A write that the disk refuses is retried before the shard accepts anything else. The replayed data is valid
 * meanwhile.
 */
async function unlessInTrouble(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    if (!isDiskTrouble(error)) throw error;
  }
}

/**
 * Advances the flush state, unless its floor or its sequence would go back. Retention may truncate with a
 * later sequence but an older floor. That is not a flush: out-of-order samples between the two floors are in
 * no block yet.
 */
function raised(state: WalState, { floorMs, throughSequence }: Flushed): WalState {
  const isLater = floorMs >= state.floorMs && throughSequence >= state.throughSequence;
  return isLater ? { ...state, floorMs, throughSequence } : state;
}

function* grouped<T>(all: Iterable<T>, max: number): Generator<readonly T[]> {
  let group: T[] = [];
  for (const one of all) {
    group.push(one);
    if (group.length < max) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}

function isSame(a: BatchMetadata | undefined, b: BatchMetadata): boolean {
  return a === b || (a?.type === b.type && a.unit === b.unit && a.help === b.help);
}
