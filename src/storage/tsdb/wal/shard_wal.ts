/**
 * One shard's WAL: an entry per accepted batch, in the order of their sequences. A WAL is a prefix of what was
 * written: at the first record that can't be trusted, replay cuts it, so that nothing after a hole is taken for
 * complete; earlier records and later deletions stay. Records go when all they hold is flushed; what series their ids stand for
 * is written down before. Everything is written through the store's group commit, so it reaches the disk in the order
 * of the calls.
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
  stampedFormat,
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
/** Series that are defined by one entry, and such entries that are handed over at once. */
const groupSeriesMax = 128;
const batchGroupsMax = 16;
/** Definitions of series that are no more are left until they are so many, and half of all. */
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
  /** Records that may still be on the disk, for the next time that some go. */
  #leftBehind: readonly RecordGroup[] = [];
  #state: WalState = initialState;
  /** The number of the shard's last deletion, as the replay found it. */
  replayedDeletion = 0;
  #lastSequence = 0;
  /** The highest that the shard has seen, so that keys sort by sequence even for handed-over data. */
  #keyEpoch = 0;
  /** Entries with definitions: those from the first on are there, and the next is free. */
  #firstGroup = 0;
  #nextGroup = 0;
  #definitionCount = 0;
  /** IDs of series that no longer exist. */
  #deadDefinitions = 0;
  /** Series whose definitions have to go along with the next write. */
  #undefinedOnDisk: readonly NewSeries[] = [];
  /** As it is on the disk outside of records. */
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
      // A failure shows in the writes behind it.
      save: (state) =>
        void deps.commit
          .write([stampedFormat, stampsOperation(shard, state)], { mayWait: true, isKept: true })
          .catch(() => undefined),
    });
  }

  /** Total of all records' keys and values. */
  get bytes(): number {
    return this.#blocks.bytes;
  }

  /** Counts a record that a split has copied by this shard's share. Otherwise a split would push old blocks out of the retention size. */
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

  /** Of the oldest record; Infinity if there is none. */
  get firstSequence(): number {
    return this.#blocks.firstFrom(0)?.sequence ?? Number.POSITIVE_INFINITY;
  }

  bytesSince(sequence: number): number {
    return this.bytes - this.#blocks.bytesThrough(sequence - 1);
  }

  get flushed(): Flushed {
    return this.#state;
  }

  /** `truncate` needs to be told of live series with higher ids; 0 when it is time to define all of them anew. */
  get checkpointId(): number {
    return this.#isRewriteDue ? 0 : this.#state.checkpointId;
  }

  /** An id for a new series, to be defined in the next record. Ids ascend and are never given twice. */
  nextId(): number {
    const id = this.#state.nextId;
    // Beyond, records could not be written; nothing is mended by going on.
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
   * Tells `sink` of everything that is not flushed; to be called before anything else. `begin` is given the flushed
   * state before. Rejects with what the engine or the sink throws; with DamagedSnapshotError it is to be called again
   * for an empty sink, and then reads the records alone.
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
    // A deleted shard would start its IDs again, and they would pass for those from before the split.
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
    // Before anything is appended: a snapshot must not stand for other records than those that it was made of.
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

  /** To be written in one with the last block of a round of flushing; `truncate` is to follow. */
  flushedOperation(floorMs: number, throughSequence: number): KeyOperation {
    return stateOperation(this.#shard, raised(this.#state, { floorMs, throughSequence }));
  }

  /**
   * Deletes the records up to `throughSequence` all of whose samples are older than `floorMs`, once those are flushed
   * or gone. `live` are the series with an id above `checkpointId`; it is read in slices between writes. `gone` are
   * ids of series that are no more. `metadata` is all that is known of the shard's metrics: what only deleted records
   * say of it is lost otherwise. Rejects when the disk refuses; all of it may be asked for again then.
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
    // Everything may have been deleted meanwhile: nothing more is written then.
    const write = async (operations: readonly KeyOperation[]): Promise<boolean> => {
      if (copied !== undefined) await copied;
      if (incarnation !== this.#incarnation) return false;
      await this.#writeDefining(operations);
      return incarnation === this.#incarnation;
    };
    // What is learned while this is under way is for the next time.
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
   * Forgets everything in memory. On the disk it is so as soon as `writeDeleted` has resolved; `sweep` is to follow, and
   * nothing is to be appended before.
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

  /** Writes that the deletion that has begun is so, in one synced write with `alongside`. */
  writeDeleted(alongside: readonly KeyOperation[]): Promise<void> {
    const state = [
      { type: 'del', key: stampsKey(this.#shard) } as const,
      stateOperation(this.#shard, this.#state),
    ];
    return this.#commit.write([...alongside, ...state], { sync: true });
  }

  /** Deletes all keys of a WAL that counts no more. */
  async sweep(): Promise<void> {
    const incarnation = this.#incarnation;
    const ranges = [WalKeyKind.Record, WalKeyKind.Definition].map((kind) => kindRange(this.#shard, kind));
    // The state goes last: as long as there is a record or a snapshot it must say that it counts no more.
    ranges.push(kindRange(this.#shard, WalKeyKind.State));
    await Promise.all([this.snapshot.clear(), ...ranges.map((range) => this.#commit.clear(range))]);
    if (incarnation === this.#incarnation) this.#state = { ...this.#state, deletedThrough: 0 };
  }

  /** Takes this WAL out of the metrics. */
  forget(): void {
    this.#blocks.clear();
    this.#countBytes();
  }

  /** The batch is in memory already: if it can't be written down, the store must not go on as if it were. */
  #encode(
    position: { epoch: number; sequence: number },
    payload: ByteWriter,
  ): { key: Uint8Array; value: Uint8Array } {
    try {
      // Native code would move a small array of its own out of the heap, at the cost of an allocation.
      const key = recordKey(this.#shard, position, this.#takeFrame(recordKeyBytes));
      return { key, value: encodeFrame(key, payload.bytes, payload.length, this.#takeFrame) };
    } catch (cause) {
      throw this.#commit.stop(cause);
    }
  }

  /** Writes, and in the same write the definitions that records may use and that are not on the disk yet. */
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
      // Whether they are written late or not at all: once more does no harm.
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

  /** A block is taken out of the index only when it is off the disk: otherwise the next round finds it again. */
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
 * The later of two flushed states. Retention may let go of records up to a sequence and an older floor: that flushes
 * nothing, since out-of-order samples between the two are in no block yet.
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
