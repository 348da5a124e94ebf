/** Takes in what a sync brings besides records and blocks, and keeps the shard's stamps. */
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { PastChanges } from '../../../../lib/model/index.ts';
import type { BlockHeader } from '../../block/format/block_header.ts';
import { StoreError } from '../../errors.ts';
import type { GroupCommit } from '../../group_commit.ts';
import type { TimeRange } from '../../integrity/incident.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { decodeHeadPart } from '../../wal/head_part.ts';
import { encodeHeadPartRecord, encodeSamples, noSamples, type SampleParts } from '../../wal/record.ts';
import type { ShardWal } from '../../wal/shard_wal.ts';
import type { ForeignOrigin, RecordOrigin } from '../../wal/stamp_log.ts';
import { hasStamp, type Stamp, type StampVector } from '../../wal/stamps.ts';
import type { ShardWriter } from '../write/shard_writer.ts';
import type { AppendOutcome } from '../write/verdicts.ts';
import type { ExportedBatch } from './export.ts';
import { batchesOfPart, takeChunks } from './head_parts.ts';
import { copyOf } from './replica_records.ts';

interface Deps {
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly commit: GroupCommit;
  readonly payload: ByteWriter;
  readonly pastChanges: Pick<PastChanges, 'note'>;
  readonly writer: ShardWriter;
  readonly shardTime: { noteAppend(nowMs: number): void };
}

export class SyncTarget {
  readonly #shard: number;
  readonly #deps: Deps;

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  /** From now on the store is one that release 0.4.0 cannot open. */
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
    const { arriving } = log.stamps;
    if (arriving !== undefined) this.#mark(arriving, {}).catch(() => undefined);
  }

  /** An owner passes a block on before it stores it. If its record never follows, only this replica may have the block. */
  stopExpectingRecord(): void {
    const { arriving } = this.#deps.log.stamps;
    if (arriving === undefined) return;
    try {
      this.markBlocks(arriving, {}).catch(() => undefined);
    } catch (error) {
      // The range stays noted, for the next call or the next start.
      if (!(error instanceof StoreError)) throw error;
    }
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
  logBlock(header: BlockHeader, origin: RecordOrigin | 'later'): void {
    const { log, payload } = this.#deps;
    if (origin === 'later' && log.stamps.arriving !== undefined) return;
    const blockRange = rangeOf(header);
    this.#mark(blockRange, origin === 'later' ? {} : origin).catch(() => undefined);
    this.#deps.writer
      .replicate?.(copyOf(payload), { isLogged: true, stamp: log.stamps.lastOwn, blockRange })
      ?.catch(() => undefined);
  }

  /** Logs a record that stands for the blocks received in that range. */
  markBlocks(range: TimeRange, origin: ForeignOrigin): Promise<void> {
    this.#deps.writer.assertWritable();
    return this.#mark(range, origin);
  }

  #mark(range: TimeRange, origin: RecordOrigin): Promise<void> {
    const { log, payload } = this.#deps;
    log.stamps.markBlocks(range, true);
    const encode = (): void => encodeSamples(payload, noSamples);
    return this.#deps.writer.write(0, Number.NEGATIVE_INFINITY, encode, { origin, isKept: true });
  }

  /**
   * Stores and logs a part of another replica's head as it is. Undefined if any of its series is here already, or it begins
   * below the floor: its `batchesOf` have to be appended then. Throws StoreError and ByteFormatError.
   */
  appendHeadPart(bytes: Uint8Array, origin: ForeignOrigin, nowMs: number): Promise<void> | undefined {
    const { head, log, commit, payload, pastChanges } = this.#deps;
    const shard = this.#shard;
    this.#deps.writer.assertWritable();
    commit.assertHasRoom();
    const part = decodeHeadPart(bytes);
    if (part.oldestMs < head.floorMs(shard)) return undefined;
    const refs = part.series.map((labels) => head.ref(shard, labels));
    // A series gets its ID with its first sample.
    if (refs.some((ref) => ref < 0 || head.idOf(ref) !== 0)) return undefined;
    const firstId = log.lastId + 1;
    for (const ref of refs) head.setId(ref, log.nextId());
    pastChanges.note(part.oldestMs, nowMs);
    const encode = (): void => {
      takeChunks(head, part, { shard, fromMs: Number.NEGATIVE_INFINITY, refs });
      encodeHeadPartRecord(payload, firstId, bytes);
    };
    const written = this.#deps.writer.write(0, part.newestMs, encode, { origin });
    this.#deps.shardTime.noteAppend(nowMs);
    return written;
  }

  /** Throws ByteFormatError. */
  batchesOf(headPart: Uint8Array): Iterable<ExportedBatch> {
    return batchesOfPart(decodeHeadPart(headPart));
  }
}

const rangeOf = ({ minTimeMs, maxTimeMs }: BlockHeader): TimeRange => ({
  fromMs: minTimeMs,
  toMs: maxTimeMs,
});
