/**
 * The frames that a shard's owner sends to its replicas, and their responses. Many shards share a message, so a busy
 * node makes one call for a hundred records.
 */
import { ByteReader, ByteWriter, CodedError } from '../../lib/base/index.ts';
import { type ForeignOrigin, readStamp, writeStamp } from '../tsdb/index.ts';

/** The index is the wire value. */
const frameKinds = [
  'begin',
  'definitions',
  'record',
  'batch',
  'block',
  'piece',
  'blockEnd',
  'handOver',
  'headPart',
  'blockMark',
  'merge',
  'adopt',
] as const;

export type FrameKind = (typeof frameKinds)[number];

/** The frame kinds that carry a block. */
export const blockKinds: ReadonlySet<FrameKind> = new Set(['block', 'piece', 'blockEnd']);

export interface ReplicaFrame {
  readonly shard: number;
  /** The ownership epoch in the sender's table. */
  readonly epoch: number;
  /** The owner picks a new one whenever the receiver has to forget its series IDs. */
  readonly stream: number;
  /**
   * `begin`: starts a stream, with the stamps that the receiver has reported. `definitions`: the labels of series IDs. `record`: a record of the owner's
   * WAL. `batch`: no longer sent. `block`: the header of a
   * block that follows in pieces; the end frame repeats it. All frames of a block share a stream that no other block
   * uses. `handOver`: the following frames are a handoff to the shard's owner, from a node that has known the series
   * placement since table version `dataEpoch`. `headPart`: series with their chunks. `blockMark`: the time range of
   * blocks that are sent beside the stream, then the block's checksum if it is the record of one block.
   * `merge`: the sender's stamps, all of which the receiver now has. `adopt`:
   * the same, and they stand for the receiver's data from before the upgrade too.
   */
  readonly kind: FrameKind;
  readonly dataEpoch: number;
  /**
   * For a record or block: the number of the last deletion that was applied to its samples. Default 0.
   */
  readonly lastDeletion?: number;
  /** The frame's place in its stream, from 0, and the stamp that stands for its samples. */
  readonly place?: ({ readonly index: number } & ForeignOrigin) | undefined;
  readonly bytes: Uint8Array;
}

/** The index is the wire value. */
const frameStatuses = ['ok', 'unknownStream', 'stale', 'failed', 'hasBlock', 'noBlock'] as const;

/**
 * `ok`: all frames of the shard are stored. `unknownStream`: restart the stream; stored data stays. `stale`: the
 * sender no longer owns the shard, or the receiver is not a replica. `failed`: retry later. `hasBlock`: all is
 * stored, and the block was already there. `noBlock`: all else is stored; the block has to be sent from the start.
 */
export type FrameStatus = (typeof frameStatuses)[number];

const formatVersion = 1;
/** In a frame's kind: `lastDeletion` follows. */
const deletionFlag = 0x80;
/** In a frame's kind: `place` follows. */
const placeFlag = 0x40;

/** Reused for most messages, including the pieces of blocks; larger ones get a buffer of their own. */
const shared = new ByteWriter(1 << 14);
const sharedBytesMax = 1 << 19;

const noBytes = new Uint8Array();

export type FrameTarget = Pick<ReplicaFrame, 'shard' | 'epoch' | 'stream'>;

export function frameOf(
  target: FrameTarget,
  kind: FrameKind,
  bytes: Uint8Array = noBytes,
  lastDeletion = 0,
): ReplicaFrame {
  return {
    shard: target.shard,
    epoch: target.epoch,
    stream: target.stream,
    kind,
    dataEpoch: 0,
    lastDeletion,
    bytes,
  };
}

/** The result is valid until the next call. */
export function encodeFrames(frames: readonly ReplicaFrame[]): Uint8Array<ArrayBuffer> {
  const size = frames.reduce((sum, { bytes }) => sum + bytes.length + 64, 8);
  const writer = size > sharedBytesMax ? new ByteWriter(size) : shared;
  writer.reset();
  writer.u8(formatVersion);
  writer.varint(frames.length);
  for (const { shard, epoch, stream, kind, dataEpoch, lastDeletion, place, bytes } of frames) {
    writer.varint(shard);
    writer.varint(epoch);
    writer.varint(stream);
    writer.u8(frameKinds.indexOf(kind) | (lastDeletion ? deletionFlag : 0) | (place ? placeFlag : 0));
    if (lastDeletion) writer.varint(lastDeletion);
    if (place) writePlace(writer, place);
    writer.varint(dataEpoch);
    writer.block(bytes);
  }
  return writer.bytes.subarray(0, writer.length);
}

/** The frames' bytes share the message's memory. Throws CodedError on malformed input. */
export function decodeFrames(bytes: Uint8Array): ReplicaFrame[] {
  return decoded(bytes, (reader) => {
    const frames: ReplicaFrame[] = [];
    for (let left = reader.varint(); left > 0; left--) {
      const [shard, epoch, stream] = [reader.varint(), reader.varint(), reader.varint()];
      const bits = reader.u8();
      const kind = named(frameKinds, bits & ~(deletionFlag | placeFlag));
      const lastDeletion = (bits & deletionFlag) === 0 ? 0 : reader.varint();
      frames.push({
        shard,
        epoch,
        stream,
        kind,
        place: (bits & placeFlag) === 0 ? undefined : readPlace(reader),
        dataEpoch: reader.varint(),
        lastDeletion,
        bytes: reader.block(),
      });
    }
    return frames;
  });
}

type Place = NonNullable<ReplicaFrame['place']>;

function writePlace(into: ByteWriter, { index, stamp, isStamped }: Place): void {
  into.varint(index);
  into.u8(stamp === undefined ? 0 : isStamped === true ? 2 : 1);
  if (stamp !== undefined) writeStamp(into, stamp);
}

function readPlace(reader: ByteReader): Place {
  const [index, kind] = [reader.varint(), reader.u8()];
  return { index, stamp: kind === 0 ? undefined : readStamp(reader), isStamped: kind === 2 };
}

export function encodeStatuses(statuses: ReadonlyMap<number, FrameStatus>): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  writer.u8(formatVersion);
  writer.varint(statuses.size);
  for (const [shard, status] of statuses) {
    writer.varint(shard);
    writer.u8(frameStatuses.indexOf(status));
  }
  return writer.finish();
}

/** Returns the statuses by shard. Throws CodedError on malformed input. */
export function decodeStatuses(bytes: Uint8Array): Map<number, FrameStatus> {
  return decoded(bytes, (reader) => {
    const statuses = new Map<number, FrameStatus>();
    for (let left = reader.varint(); left > 0; left--) {
      statuses.set(reader.varint(), named(frameStatuses, reader.u8()));
    }
    return statuses;
  });
}

/** Whether a response from encodeStatuses reports stored data for any shard. */
export function hasStored(statuses: Uint8Array): boolean {
  const stored: readonly FrameStatus[] = ['ok', 'hasBlock', 'noBlock'];
  return [...decodeStatuses(statuses).values()].some((status) => stored.includes(status));
}

function named<T>(names: readonly T[], number: number): T {
  const name = names[number];
  if (name === undefined) throw new Error(`${number} is not known`);
  return name;
}

function decoded<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T {
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== formatVersion) throw new Error(`version ${version} is not known`);
    return read(reader);
  } catch (cause) {
    throw new CodedError('bad_batch', 'a message between replicas can not be read', { cause });
  }
}
