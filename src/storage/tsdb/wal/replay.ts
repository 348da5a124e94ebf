/**
 * Reads a shard's WAL once: the flush state, the series definitions, and then the records in the order of
 * writing. Flushed samples are skipped. Samples whose series ID has no definition are skipped and counted,
 * never assigned to another series. After the first damaged record, only deletions are applied.
 */
import { ByteFormatError, type Logger } from '../../../lib/base/index.ts';
import type { BatchMetadata, Labels } from '../../../lib/model/index.ts';
import { entriesOf, plainBytes, type StoreEngine } from '../engine.ts';
import type { NewSeries } from './definitions.ts';
import { batchFrameVersion, decodeFrame } from './frame.ts';
import { type HeadSnapshot, readSnapshotHeader, readSnapshotParts } from './head_snapshot_store.ts';
import { IdSet } from './id_set.ts';
import {
  flushedKey,
  kindRange,
  knownGapsKey,
  lastDeletionKey,
  metadataRange,
  parseDefinitionsKey,
  parseRecordKey,
  type RecordPosition,
  recordKey,
  stampsKey,
  WalKeyKind,
} from './keys.ts';
import type { WalMetrics } from './metrics.ts';
import { RecordKind, type RecordSink, snapshotKindMin } from './record.ts';
import { isExpired, type RecordGroup, type RecordGroups } from './record_groups.ts';
import { keepSamples, RecordReader, type SamplesRecord, type WalRecord } from './record_reader.ts';
import type { StampState } from './stamp_state.ts';
import {
  type Flushed,
  initialState,
  readDefinitionsValue,
  readMetadataValue,
  readNumber,
  readStampsValue,
  readState,
  type WalState,
} from './state.ts';

export interface ReplayDeps {
  readonly shard: number;
  readonly engine: StoreEngine;
  readonly sink: RecordSink;
  readonly metrics: WalMetrics;
  readonly log: Logger;
  /** Whether a head snapshot may stand for the records before it. */
  readonly usesSnapshot: boolean;
  /** A series with a lower ID may have gone to another shard in a split, with its definition. */
  readonly firstId: number;
}

/** Where the WAL is to be cut, and why. */
export interface Cut {
  readonly key: Uint8Array;
  readonly position: RecordPosition | undefined;
  readonly reason: string;
  /** The keys of the intact deletions after it, in ascending order. These records stay. */
  readonly deletionKeys: Uint8Array[];
}

export class WalReplay {
  readonly #deps: ReplayDeps;
  /** The record index, which the replay fills. */
  readonly #blocks: RecordGroups;
  readonly #reader = new RecordReader();
  readonly #known = new IdSet();
  readonly #lost = new LostSamples();
  #state: WalState = initialState;
  #lastSequence = 0;
  #keyEpoch = 0;
  /** The numbers of the first and the next group of definitions, and the total number of definitions. */
  #firstGroup: number | undefined;
  #nextGroup = 0;
  #definitionCount = 0;
  #newestMs = Number.NEGATIVE_INFINITY;
  /** Series IDs by label set, for version 1 records. Built when the first such record is read. */
  #ids: Map<string, number> | undefined;
  readonly #undefinedOnDisk: NewSeries[] = [];
  readonly #metadata = new Map<string, BatchMetadata>();
  /** The keys of unreadable state, definitions and metadata. */
  readonly damagedKeys: Uint8Array[] = [];
  /** Describes the first unexplained gap in the sequence of records. */
  gap: string | undefined;
  lastDeletion = 0;
  stamps: StampState | undefined;
  #knownGapsThrough = 0;
  #damageText = '';
  #cut: Cut | undefined;
  #snapshot: HeadSnapshot | undefined;
  /** The first record position that the head snapshot does not cover. */
  #from: RecordPosition | undefined;
  #leftBehind: readonly RecordGroup[] = [];

  constructor(deps: ReplayDeps, blocks: RecordGroups) {
    this.#deps = deps;
    this.#blocks = blocks;
  }

  /** Its `nextId` is above every ID that the replay has seen. */
  get state(): WalState {
    return this.#state;
  }

  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** The highest epoch of a key. */
  get keyEpoch(): number {
    return this.#keyEpoch;
  }

  /** This field and the next two describe definitions outside of records. */
  get firstGroup(): number {
    return this.#firstGroup ?? 0;
  }

  get nextGroup(): number {
    return this.#nextGroup;
  }

  get definitionCount(): number {
    return this.#definitionCount;
  }

  /** Series of version 1 records that got their IDs in this replay, and have no definition on disk yet. */
  get undefinedOnDisk(): readonly NewSeries[] {
    return this.#undefinedOnDisk;
  }

  /** Metadata stored outside of records. */
  get metadata(): Map<string, BatchMetadata> {
    return this.#metadata;
  }

  get cut(): Cut | undefined {
    return this.#cut;
  }

  get snapshot(): HeadSnapshot | undefined {
    return this.#snapshot;
  }

  /** Obsolete records from before the snapshot, which may or may not still be on disk. */
  get leftBehind(): readonly RecordGroup[] {
    return this.#leftBehind;
  }

  /**
   * Calls `begin` with the flush state before the first call of the sink. Rejects with any error of the
   * engine or the sink, or with DamagedSnapshotError.
   */
  async run(begin?: (flushed: Flushed) => void): Promise<void> {
    await this.#readState();
    begin?.(this.#state);
    await this.#readMetadata();
    await this.#readDefinitions();
    if (this.#deps.usesSnapshot) await this.#readSnapshot();
    await this.#readRecords();
    this.#report();
  }

  async #readSnapshot(): Promise<void> {
    const { engine, shard } = this.#deps;
    const snapshot = await readSnapshotHeader(engine, shard);
    if (snapshot === undefined) return;
    this.#snapshot = snapshot;
    const { position, blocks } = snapshot;
    // The shard was deleted after this snapshot was written.
    if (position.sequence <= this.#state.deletedThrough) return;
    this.#from = { epoch: position.epoch, sequence: position.sequence + 1 };
    this.#lastSequence = Math.max(this.#lastSequence, position.sequence);
    this.#keyEpoch = position.epoch;
    this.#leftBehind = blocks.filter((block) => isExpired(block, this.#state));
    this.#blocks.restore(blocks.filter((block) => !isExpired(block, this.#state)));
    for (const { newestMs } of blocks) this.#newestMs = Math.max(this.#newestMs, newestMs);
    await readSnapshotParts(engine, shard, snapshot, (payload) => this.#takePart(payload, position.sequence));
  }

  #takePart(payload: Uint8Array, sequence: number): void {
    if ((payload[0] ?? 0) >= snapshotKindMin)
      this.#deps.sink.snapshot(payload, this.#flushedBeforeMs(sequence));
    else this.#deliver(this.#reader.read(payload), sequence);
    // Fall back to replaying the records, which may still have the missing definitions.
    if (this.#lost.count > 0) throw new ByteFormatError('it has samples of unknown series');
  }

  async #readState(): Promise<void> {
    const { engine, shard } = this.#deps;
    const [key, gapsKey, deletionKey] = [flushedKey(shard), knownGapsKey(shard), lastDeletionKey(shard)];
    const [value, gaps, deletion, stamps] = await engine.getMany([
      key,
      gapsKey,
      deletionKey,
      stampsKey(shard),
    ]);
    if (stamps !== undefined)
      this.stamps = this.#undamaged(stampsKey(shard), () => readStampsValue(stampsKey(shard), stamps));
    if (deletion !== undefined)
      this.lastDeletion = this.#undamaged(deletionKey, () => readNumber(deletionKey, deletion)) ?? 0;
    if (gaps !== undefined)
      this.#knownGapsThrough = this.#undamaged(gapsKey, () => readNumber(gapsKey, gaps)) ?? 0;
    if (value === undefined) return;
    this.#undamaged(key, () => {
      this.#state = readState(key, value);
      this.#lastSequence = Math.max(this.#state.throughSequence, this.#state.deletedThrough);
    });
  }

  async #readMetadata(): Promise<void> {
    const { engine, shard, sink } = this.#deps;
    for await (const [key, value] of entriesOf(engine, metadataRange(shard))) {
      const metadata = this.#undamaged(key, () => readMetadataValue(key, value));
      if (metadata === undefined) continue;
      this.#metadata.set(metadata.metric, metadata);
      sink.metadata(metadata);
    }
  }

  async #readDefinitions(): Promise<void> {
    for await (const [key, value] of this.#definitions()) {
      const series = this.#undamaged(key, () => {
        const number = parseDefinitionsKey(key);
        if (number === undefined) throw new ByteFormatError('its key is not one of definitions');
        this.#firstGroup ??= number;
        this.#nextGroup = Math.max(this.#nextGroup, number + 1);
        return readDefinitionsValue(key, value);
      });
      for (const { id, labels } of series ?? []) {
        this.#definitionCount++;
        this.#meet(id);
        this.#define(id, labels);
      }
    }
  }

  #definitions(): AsyncIterable<readonly [Uint8Array, Uint8Array]> {
    return entriesOf(this.#deps.engine, kindRange(this.#deps.shard, WalKeyKind.Definition));
  }

  async #readRecords(): Promise<void> {
    const { engine, shard } = this.#deps;
    const { from, to } = kindRange(shard, WalKeyKind.Record);
    const range = { from: this.#from === undefined ? from : recordKey(shard, this.#from), to };
    for await (const block of engine.blocks(range)) {
      for (const [key, value] of block) {
        if (this.#cut !== undefined) {
          this.#keepIfDeletion(this.#cut, key, value);
          continue;
        }
        if (value[0] === batchFrameVersion) this.#ids ??= await this.#idsByLabels();
        this.#readRecord(key, value);
      }
    }
  }

  #readRecord(key: Uint8Array, value: Uint8Array): void {
    const position = parseRecordKey(key);
    const bytes = key.length + value.length;
    if (position !== undefined && position.sequence <= this.#state.deletedThrough) {
      // A leftover of the deleted shard: index it as expired, so that the next truncation removes it.
      this.#keyEpoch = Math.max(this.#keyEpoch, position.epoch);
      this.#blocks.add(position, Number.NEGATIVE_INFINITY, bytes);
      return;
    }
    const result = this.#read(position, decodeFrame(key, value));
    if (typeof result === 'string') {
      this.#cut = { key: plainBytes(key), position, reason: result, deletionKeys: [] };
      return;
    }
    const { record, at } = result;
    this.#note(record, at, bytes);
    this.#deliver(record, at.sequence);
  }

  /** `lastDeletion` still counts a deletion after the cut, so nothing else would apply it to the earlier records. */
  #keepIfDeletion(cut: Cut, key: Uint8Array, value: Uint8Array): void {
    const frame = decodeFrame(key, value);
    if (!frame.ok || frame.version === batchFrameVersion || frame.payload[0] !== RecordKind.Deletion) return;
    const result = this.#read(parseRecordKey(key), frame);
    if (typeof result === 'string' || result.at.sequence <= this.#state.deletedThrough) return;
    const { record, at } = result;
    cut.deletionKeys.push(plainBytes(key));
    this.#knownGapsThrough = Math.max(this.#knownGapsThrough, at.sequence);
    this.#note(record, at, key.length + value.length);
    this.#deliver(record, at.sequence);
  }

  /** The decoded record, or the reason why it is invalid. */
  #read(
    position: RecordPosition | undefined,
    frame: ReturnType<typeof decodeFrame>,
  ): { readonly record: WalRecord; readonly at: RecordPosition } | string {
    if (position === undefined) return 'its key is not one of a log record';
    if (!frame.ok) return frame.reason;
    try {
      const record =
        frame.version === batchFrameVersion
          ? this.#reader.readBatch(frame.payload, position.epoch, (labels) => this.#idOf(labels))
          : this.#reader.read(frame.payload);
      return { record, at: position };
    } catch (error) {
      if (error instanceof ByteFormatError) return error.message;
      throw error;
    }
  }

  #note(record: WalRecord, position: RecordPosition, bytes: number): void {
    const expected = Math.max(this.#lastSequence, this.#knownGapsThrough) + 1;
    // The first record of a shard that was deleted earlier may have any sequence.
    if (expected > 1 && position.sequence > expected)
      this.gap ??= `records ${expected} to ${position.sequence - 1} are missing`;
    this.#lastSequence = Math.max(this.#lastSequence, position.sequence);
    this.#keyEpoch = Math.max(this.#keyEpoch, position.epoch);
    // Keep a deletion as long as an earlier record may have a sample that it deletes.
    const newestMs = record.kind === 'deletion' ? Math.min(record.toMs, this.#newestMs) : record.newestMs;
    this.#newestMs = Math.max(this.#newestMs, newestMs);
    this.#blocks.add(position, newestMs, bytes);
  }

  #deliver(record: WalRecord, sequence: number): void {
    const { sink } = this.#deps;
    if (record.kind === 'deletion') {
      this.#lost.deleted(record.fromMs, record.toMs);
      sink.deletion(record.matchers, record.fromMs, record.toMs);
      return;
    }
    if (record.kind === 'headPart') {
      const { part, ids, highestId } = record;
      this.#meet(highestId);
      for (const [i, labels] of part.series.entries()) this.#define(ids[i] as number, labels);
      sink.headPart(part, ids, this.#flushedBeforeMs(sequence));
      return;
    }
    this.#meet(record.highestId);
    for (const { id, labels } of record.definitions) this.#define(id, labels);
    this.#leaveOut(record, sequence);
    if (record.columns.count > 0) sink.samples(record.epoch, record.columns, sequence);
    for (const { id, labels, value, timestampMs } of record.exemplars) {
      if (this.#known.has(id)) sink.exemplar(id, labels, value, timestampMs);
    }
    for (const metadata of record.metadata) sink.metadata(metadata);
  }

  /** Removes flushed samples, and samples of unknown series. */
  #leaveOut({ columns }: SamplesRecord, sequence: number): void {
    const flushedBeforeMs = this.#flushedBeforeMs(sequence);
    const { times } = columns;
    keepSamples(columns, (id, i) => {
      if ((times[i] as number) < flushedBeforeMs) return false;
      if (this.#known.has(id)) return true;
      if (id >= this.#deps.firstId) this.#lost.add(times[i] as number);
      return false;
    });
  }

  /** The record's samples before this time are already in blocks, or deleted. */
  #flushedBeforeMs(sequence: number): number {
    const { floorMs, throughSequence } = this.#state;
    return sequence <= throughSequence ? floorMs : Number.NEGATIVE_INFINITY;
  }

  /**
   * An ID can be defined both in a record and in a separate entry. The two are equal, so the first is used.
   */
  #define(id: number, labels: Labels): void {
    if (this.#known.add(id)) this.#deps.sink.define(id, labels);
  }

  #meet(id: number): void {
    if (id >= this.#state.nextId) this.#state = { ...this.#state, nextId: id + 1 };
  }

  #idOf(labels: Labels): number {
    const key = labels.key();
    const known = this.#ids?.get(key);
    if (known !== undefined) return known;
    const id = this.#state.nextId;
    this.#meet(id);
    this.#ids?.set(key, id);
    this.#undefinedOnDisk.push({ id, labels });
    this.#define(id, labels);
    return id;
  }

  /**
   * The IDs of already defined series, for version 1 records, which identify series by labels. New IDs must
   * be above all that later records use, so those records are read an extra time. This happens only while the
   * WAL has version 1 records.
   */
  async #idsByLabels(): Promise<Map<string, number>> {
    const ids = new Map<string, number>();
    for await (const [key, value] of this.#definitions()) {
      const series = readable(() => readDefinitionsValue(key, value));
      // If a series has had several IDs, the last one wins, as in the head.
      for (const { id, labels } of series ?? []) ids.set(labels.key(), id);
    }
    const reader = new RecordReader();
    const records = entriesOf(this.#deps.engine, kindRange(this.#deps.shard, WalKeyKind.Record));
    for await (const [key, value] of records) {
      const frame = decodeFrame(key, value);
      if (!frame.ok) break;
      if (frame.version === batchFrameVersion) continue;
      const record = readable(() => reader.read(frame.payload));
      if (record === undefined) break;
      if (record.kind !== 'deletion') this.#meet(record.highestId);
    }
    return ids;
  }

  /** Runs `read`. If the value is damaged, records its key and returns undefined. */
  #undamaged<T>(key: Uint8Array, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof ByteFormatError)) throw error;
      if (this.damagedKeys.push(key) === 1)
        this.#damageText = `${Buffer.from(key).toString('hex')}: ${error.message}`;
      return undefined;
    }
  }

  #report(): void {
    const { shard, metrics, log } = this.#deps;
    if (this.damagedKeys.length > 0) {
      metrics.damagedEntries.inc(this.damagedKeys.length);
      log.error(
        { shard, entries: this.damagedKeys.length, first: this.#damageText },
        'Skipping damaged series definitions or flush state in the WAL',
      );
    }
    if (this.#lost.count > 0) {
      metrics.skippedSamples.inc(this.#lost.count);
      log.error({ shard, samples: this.#lost.count }, 'Skipping WAL samples of unknown series');
    }
  }
}

/**
 * Counts samples whose series has no definition. A deleted series loses its definition while its samples
 * remain in older records. Those are not lost, so a deletion whose range covers all counted samples resets
 * the count.
 */
class LostSamples {
  count = 0;
  #minMs = Number.POSITIVE_INFINITY;
  #maxMs = Number.NEGATIVE_INFINITY;

  add(timeMs: number): void {
    this.count++;
    this.#minMs = Math.min(this.#minMs, timeMs);
    this.#maxMs = Math.max(this.#maxMs, timeMs);
  }

  deleted(fromMs: number, toMs: number): void {
    if (!(fromMs <= this.#minMs && toMs >= this.#maxMs)) return;
    this.count = 0;
    this.#minMs = Number.POSITIVE_INFINITY;
    this.#maxMs = Number.NEGATIVE_INFINITY;
  }
}

function readable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ByteFormatError) return undefined;
    throw error;
  }
}
