/** Reads what another replica of the shard lacks: WAL records while they are there, and otherwise blocks and the head. */
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { BatchMetadata } from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import type { BlockCopy } from '../../block/copy/block_copy.ts';
import type { BlockHeader } from '../../block/format/block_header.ts';
import type { StoreEngine } from '../../engine.ts';
import type { TimeRange } from '../../integrity/incident.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { noSamples, RecordKind } from '../../wal/record.ts';
import { readHeadPartRecord } from '../../wal/record_reader.ts';
import type { ShardWal } from '../../wal/shard_wal.ts';
import type { Missing } from '../../wal/stamp_log.ts';
import { stampAt } from '../../wal/stamp_state.ts';
import type { Stamp, StampVector } from '../../wal/stamps.ts';
import { samplesOfPart, sendHead, sentBytesPerSeries } from './head_parts.ts';
import { looseRecord, recordOf } from './replica_records.ts';
import { StreamRecords } from './stream_records.ts';

interface Deps {
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly blocks: BlockSet;
  readonly engine: StoreEngine;
  readonly payload: ByteWriter;
}

export interface MissingRecords {
  /** `stamp` is the record's own, if it has one. The records of one part of a head share a `sequence`. */
  readonly records: readonly {
    readonly bytes: Uint8Array;
    readonly sequence: number;
    readonly stamp: Stamp | undefined;
  }[];
  readonly throughSequence: number;
  /** Some records have left the WAL, so the blocks that were flushed since have to be sent first. */
  readonly hasGaps: boolean;
}

/** So many samples take under a megabyte, and estimating a head anew costs as much as storing several thousand. */
const unnoticedSamplesMax = 100_000;

export class SyncSource {
  readonly #shard: number;
  readonly #deps: Deps;
  #sampled = { series: 0, samples: 0, bytesPerSeries: 0 };

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  /** The stamps that this replica has. */
  get stamps(): StampVector {
    return this.#deps.log.stamps.have;
  }

  /** The first records after that sequence that a replica with these stamps may lack. */
  missing(stamps: StampVector, after?: number): Missing | undefined {
    return this.#deps.log.stamps.missing(stamps, after);
  }

  /** Whether the WAL has no record before this one. */
  isOldest(sequence: number): boolean {
    return sequence <= this.#deps.log.firstSequence;
  }

  /** About how much the WAL has from that record on. */
  walBytesSince(sequence: number): number {
    return this.#deps.log.bytesSince(sequence);
  }

  /** Undefined if the WAL cannot give these records. Rejects with StoreError. */
  async records({ span, ...range }: Missing, bytesMax: number): Promise<MissingRecords | undefined> {
    const { log, engine, payload } = this.#deps;
    const page = span.sequence === 0 ? undefined : await log.readRecords(engine, range, bytesMax);
    if (page === undefined) return undefined;
    const records = page.records.flatMap(({ sequence, payload: bytes }) => {
      if (bytes[0] === RecordKind.Samples)
        return { bytes, sequence, stamp: span.kind === 'stamped' ? stampAt(span, sequence) : undefined };
      const { part, ids } = readHeadPartRecord(bytes);
      return Array.from(samplesOfPart(part, ids), (samples) => ({
        bytes: recordOf(payload, looseRecord(samples)),
        sequence,
        stamp: undefined,
      }));
    });
    return { ...page, records };
  }

  /** The ranges in which blocks were received, or with `orFlushed` written at all, at that record or later. */
  blockRangesSince(sequence: number, orFlushed: boolean): TimeRange[] {
    return this.#deps.log.stamps.marksSince(sequence).filter(({ isReceived }) => isReceived || orFlushed);
  }

  /** The local blocks that overlap any of the ranges. */
  blockHeaders(ranges: readonly TimeRange[]): BlockHeader[] {
    return this.#deps.blocks.blocks().filter((header) => overlaps(header, ranges));
  }

  /**
   * Copies of those blocks, except the ones in `copied`, which it updates. Read each copy before requesting
   * the next.
   */
  blocks(ranges: readonly TimeRange[], copied: Set<BlockHeader>): AsyncIterable<BlockCopy> {
    return this.#deps.blocks.copies.except(copied, (header) => overlaps(header, ranges));
  }

  /** Encoded parts for `appendHeadPart`. Samples that are flushed meanwhile may be left out. */
  head(): Iterable<Uint8Array> {
    return sendHead(this.#shard, this.#deps.head);
  }

  /** About how much `head` yields. */
  headBytes(): number {
    const { head } = this.#deps;
    const { series, samples } = head.stats(this.#shard);
    const sampled = this.#sampled;
    const isOutdated =
      Math.abs(series - sampled.series) > series / 8 ||
      Math.abs(samples - sampled.samples) > Math.max(samples / 8, unnoticedSamplesMax);
    if (isOutdated)
      this.#sampled = { series, samples, bytesPerSeries: sentBytesPerSeries(this.#shard, head) };
    return series * this.#sampled.bytesPerSeries;
  }

  stream(keepsNotes: boolean): StreamRecords {
    return new StreamRecords(this.#shard, this.#deps, keepsNotes);
  }

  metadataRecord(metadata: Iterable<BatchMetadata>): Uint8Array {
    return recordOf(this.#deps.payload, { ...noSamples, metadata: [...metadata] });
  }
}

const overlaps = ({ startMs, lengthMs }: BlockHeader, ranges: readonly TimeRange[]): boolean =>
  ranges.some(({ fromMs, toMs }) => startMs <= toMs && startMs + lengthMs > fromMs);
