/** Takes in what a sync brings besides records and blocks, and keeps the shard's stamps. */
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { Labels, PastChanges } from '../../../../lib/model/index.ts';
import type { BlockHeader } from '../../block/format/block_header.ts';
import { StoreError } from '../../errors.ts';
import type { GroupCommit } from '../../group_commit.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { decodeHeadPart, type HeadPart } from '../../wal/head_part.ts';
import { encodeHeadPartRecord, encodeSamples, noSamples, type SampleParts } from '../../wal/record.ts';
import type { ShardWal } from '../../wal/shard_wal.ts';
import type { ForeignOrigin, MarkedRange, RecordOrigin } from '../../wal/stamp_log.ts';
import { hasStamp, type Stamp, type StampVector } from '../../wal/stamps.ts';
import type { ShardWriter } from '../write/shard_writer.ts';
import type { AppendOutcome } from '../write/verdicts.ts';
import type { ExportedBatch } from './export.ts';
import { batchesOfPart, mergePart } from './head_parts.ts';
import { copyOf } from './replica_records.ts';

interface Deps {
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly commit: GroupCommit;
  readonly payload: ByteWriter;
  readonly pastChanges: Pick<PastChanges, 'note'>;
  readonly writer: ShardWriter;
  readonly shardTime: {
    noteAppend(nowMs: number): void;
    isOverfull(): boolean;
    admitRules(options: { epoch: number; nowMs: number; bypassOutOfOrder: true }): { floorMs: number };
  };
  readonly requestMaintenance: () => Promise<void>;
}

export class SyncTarget {
  readonly #shard: number;
  readonly #deps: Deps;

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  /** This raises the store to the format that has stamps. */
  startStamping(): void {
    const { stamps } = this.#deps.log;
    if (!stamps.isStarted) stamps.start();
  }

  endWriter(): void {
    this.#deps.log.stamps.endWriter();
  }

  /** A stamp that stands for everything here. Undefined if there is nothing, unless it `isNeeded`. */
  ownStamp(isNeeded = false): Stamp | undefined {
    const { stamps } = this.#deps.log;
    return stamps.isStarted && (isNeeded || !stamps.isEmpty) ? stamps.own() : undefined;
  }

  /** After damage, the replica may lack part of what its stamps stand for. */
  forgetStamps(): void {
    this.#deps.log.forgetStamps();
  }

  /** A replica with the stamp has everything that this one had at the sequence. */
  checkpoint(sequence: number, stamp: Stamp): void {
    this.#deps.log.stamps.checkpoint(sequence, stamp);
    this.#deps.log.stamps.save();
  }

  /** This replica has been sent everything that these stamps stand for. Resolves when all of that is in the WAL. */
  merge(stamps: StampVector): Promise<void> {
    const { log } = this.#deps;
    this.#deps.writer.assertWritable();
    log.stamps.merge(stamps);
    if (stamps.size > 0) log.stamps.save();
    return log.settled();
  }

  /**
   * The record that an append must log, if any. A new stamp needs a record even if all of its samples are
   * duplicates.
   */
  toLog(
    parts: SampleParts | undefined,
    origin: ForeignOrigin | undefined,
    { limited }: AppendOutcome,
  ): { readonly parts: SampleParts; readonly origin: RecordOrigin } | undefined {
    if (origin === undefined) return parts && { parts, origin: 'own' };
    const { stamp } = origin;
    const isStamped = origin.isStamped === true && limited === 0;
    if (isStamped && stamp !== undefined && !hasStamp(this.#deps.log.stamps.have, stamp))
      return { parts: parts ?? noSamples, origin };
    return parts && { parts, origin: { stamp } };
  }

  /** To be called after the replay. */
  accountForBlocks(hasBlocks: boolean): void {
    const { log } = this.#deps;
    if (log.stamps.isEmpty && hasBlocks) log.forgetStamps();
    this.#markArriving();
  }

  /** An owner passes a block on before it stores it. If its record never follows, only this replica may have the block. */
  stopExpectingRecord(): void {
    if (this.#deps.log.stamps.arriving === undefined) return;
    try {
      this.#deps.writer.assertWritable();
      this.#markArriving();
    } catch (error) {
      // The range stays noted, for the next call or the next start.
      if (!(error instanceof StoreError)) throw error;
    }
  }

  /** The record has no stamp, so every other replica counts as lacking these blocks. */
  #markArriving(): void {
    const { stamps } = this.#deps.log;
    const { arriving } = stamps;
    if (arriving === undefined) return;
    stamps.clearArriving();
    this.#mark(arriving, {}).catch(() => undefined);
  }

  /** To be awaited before a block is added that `logBlock` will be called for. */
  expectBlock(header: BlockHeader, isPassedOn: boolean): Promise<void> | undefined {
    const { log } = this.#deps;
    if (!log.stamps.isStarted) return undefined;
    if (isPassedOn) this.stopExpectingRecord();
    log.stamps.noteArriving(rangeOf(header));
    return log.settled();
  }

  /** To be called in the step in which the block is added. Failures show at the next barrier. */
  logBlock(header: BlockHeader, origin: RecordOrigin | 'later', hasBlock?: ReadonlySet<number>): void {
    const { log, payload } = this.#deps;
    const blockRange = rangeOf(header);
    if (origin === 'later' && log.stamps.isArriving(blockRange)) return;
    this.#mark(blockRange, origin === 'later' ? {} : origin).catch(() => undefined);
    this.#deps.writer
      .replicate?.(copyOf(payload), { isLogged: true, stamp: log.stamps.lastOwn, blockRange, hasBlock })
      ?.catch(() => undefined);
  }

  /** Logs a record that stands for the blocks received in that range. */
  markBlocks(range: MarkedRange, origin: ForeignOrigin): Promise<void> {
    this.#deps.writer.assertWritable();
    return this.#mark(range, origin);
  }

  #mark(range: MarkedRange, origin: RecordOrigin): Promise<void> {
    const { log, payload } = this.#deps;
    log.stamps.markBlocks(range, true);
    const encode = (): void => encodeSamples(payload, noSamples);
    return this.#deps.writer.write(0, Number.NEGATIVE_INFINITY, encode, { origin, isKept: true });
  }

  /**
   * Merges a part of another replica's head, and logs it as it is if it has anything new. An owner also sends it to its followers.
   * Undefined if its samples have to be seen one by one: its `batchesOf` are to be appended then. Throws StoreError and
   * ByteFormatError.
   */
  appendHeadPart(
    bytes: Uint8Array,
    origin: ForeignOrigin | 'own',
    nowMs: number,
  ): Promise<unknown> | undefined {
    const { head, log, commit, payload, pastChanges, writer, shardTime } = this.#deps;
    writer.assertWritable();
    commit.assertHasRoom();
    const part = decodeHeadPart(bytes);
    const isBelowFloor = part.oldestMs < head.floorMs(this.#shard);
    const { floorMs: expiryMs } = shardTime.admitRules({ epoch: 0, nowMs, bypassOutOfOrder: true });
    if (head.refusesOutOfOrder || (isBelowFloor && part.oldestMs < expiryMs)) return undefined;
    const refs = part.series.map((labels) => head.ref(this.#shard, labels));
    if (refs.some((ref) => ref < 0)) return undefined;
    // A series gets its ID with its first sample.
    const newRefs = refs.filter((ref) => head.idOf(ref) === 0);
    if (this.#mergePart(part, refs) === 0) return log.settled();
    for (const ref of newRefs) head.setId(ref, log.nextId());
    pastChanges.note(part.oldestMs, nowMs);
    shardTime.noteAppend(nowMs);
    const ids = refs.map((ref) => head.idOf(ref));
    const encode = (): void => encodeHeadPartRecord(payload, ids, bytes);
    return Promise.all([
      writer.write(0, part.newestMs, encode, { origin }),
      origin === 'own' && this.#passOn(bytes, newRefs),
      isBelowFloor && shardTime.isOverfull() && this.#deps.requestMaintenance(),
    ]);
  }

  /** Returns the number of new samples. */
  #mergePart(part: HeadPart, refs: readonly number[]): number {
    const { head, commit } = this.#deps;
    try {
      return mergePart(head, part, { shard: this.#shard, fromMs: Number.NEGATIVE_INFINITY, refs }).samples;
    } catch (cause) {
      // The head may have samples that the WAL will not get.
      throw commit.stop(cause);
    }
  }

  /** A part names its series by their labels. The record after it gives the followers their IDs, and a stamp that covers the part. */
  #passOn(part: Uint8Array, newRefs: readonly number[]): Promise<unknown> {
    const { head, log, payload, writer } = this.#deps;
    const newSeries = newRefs.map((ref) => ({ id: head.idOf(ref), labels: head.labelsOf(ref) as Labels }));
    const encode = (): void => encodeSamples(payload, { ...noSamples, newSeries });
    const sent = writer.replicate?.(new Uint8Array(part), { isLogged: true, isHeadPart: true });
    const written = writer.write(0, Number.NEGATIVE_INFINITY, encode, { origin: 'own' });
    const defined = writer.replicate?.(copyOf(payload), { isLogged: true, stamp: log.stamps.lastOwn });
    return Promise.all([sent, written, defined]);
  }

  /** Leaves out the series whose samples are all here. Throws ByteFormatError. */
  batchesOf(headPart: Uint8Array): Iterable<ExportedBatch> {
    const { head } = this.#deps;
    return batchesOfPart(
      decodeHeadPart(headPart),
      (series) => !head.snapshots.intake.hasAll(head.find(this.#shard, series.labels), series),
    );
  }
}

const rangeOf = ({ minTimeMs, maxTimeMs, checksum }: BlockHeader): MarkedRange => ({
  fromMs: minTimeMs,
  toMs: maxTimeMs,
  checksum,
});
