/** Builds the frames of one stream to another replica, numbered so that the receiver notices a gap. */
import { ByteWriter } from '../../../lib/base/index.ts';
import { compressSamples } from '../../shards/index.ts';
import {
  type MarkedRange,
  type PreparedRecord,
  type ShardReader,
  type Stamp,
  type StampVector,
  type StreamRecords,
  writeStampVector,
} from '../../tsdb/index.ts';
import type { FrameKind, FrameTarget, ReplicaFrame } from '../frames.ts';

export interface StreamOptions extends FrameTarget {
  /** The stamps that the receiver has reported. */
  readonly peerStamps: StampVector;
  /** Set on an owner. Returns a stamp that covers all its current data. */
  readonly ownStamp?: () => Stamp | undefined;
}

export interface OutboundRecord {
  readonly stamp?: Stamp | undefined;
  readonly lastDeletion: number;
  readonly isBulk?: boolean | undefined;
  readonly blockRange?: MarkedRange | undefined;
}

export class OutboundStream {
  readonly options: StreamOptions;
  readonly #store: ShardReader;
  readonly #records: StreamRecords;
  #frames: ReplicaFrame[] = [];
  #index = 0;
  /** The size of the frames that have not been taken. */
  bytes = 0;
  /** The number of samples in all records so far. */
  samples = 0;

  constructor(store: ShardReader, options: StreamOptions) {
    this.options = options;
    this.#store = store;
    this.#records = store.syncSource.stream(options.ownStamp !== undefined);
    this.#add('begin', encodeStamps(options.peerStamps));
  }

  /** The frames since the last call. */
  take(): ReplicaFrame[] {
    const frames = this.#frames;
    [this.#frames, this.bytes] = [[], 0];
    return frames;
  }

  /** The results have to be passed to `record`, in their order. */
  prepare(record: Uint8Array): PreparedRecord {
    return this.#records.prepare(record);
  }

  record(
    { definitions, record, samples = 0 }: PreparedRecord,
    { stamp, lastDeletion, isBulk, blockRange }: OutboundRecord,
  ): void {
    this.samples += samples;
    if (definitions !== undefined) for (const part of definitions) this.#add('definitions', part);
    if (blockRange !== undefined) this.blockMark(blockRange, stamp);
    else this.#add('record', isBulk === true ? compressSamples(record) : record, lastDeletion, stamp);
  }

  headPart(bytes: Uint8Array, lastDeletion: number): void {
    this.#add('headPart', bytes, lastDeletion);
  }

  blockMark({ fromMs, toMs, checksum }: MarkedRange, stamp?: Stamp): void {
    const range = new ByteWriter(20);
    range.f64(fromMs);
    range.f64(toMs);
    if (checksum !== undefined) range.u32(checksum);
    this.#add('blockMark', range.finish(), 0, stamp);
  }

  /**
   * Ends a sync: the follower now has all of this replica's data, and live records follow. With `isAdopted`,
   * the follower's unstamped data counts as equal to this replica's.
   */
  finish(isAdopted: boolean): void {
    const { syncSource } = this.#store;
    this.#add('definitions', syncSource.metadataRecord(this.#store.metadata().values()));
    this.#add(isAdopted ? 'adopt' : 'merge', encodeStamps(syncSource.stamps));
    this.#records.follow();
  }

  #add(kind: FrameKind, bytes: Uint8Array, lastDeletion = 0, stamp?: Stamp): void {
    const place = {
      index: this.#index++,
      stamp: stamp ?? this.options.ownStamp?.(),
      isStamped: stamp !== undefined,
    };
    const { shard, epoch, stream } = this.options;
    this.#frames.push({ shard, epoch, stream, kind, dataEpoch: 0, lastDeletion, place, bytes });
    this.bytes += bytes.length;
  }
}

function encodeStamps(stamps: StampVector): Uint8Array {
  const into = new ByteWriter(16 + stamps.size * 12);
  writeStampVector(into, stamps);
  return into.finish();
}
