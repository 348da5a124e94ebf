/**
 * What the owner of a shard sends to its other replicas, and what they answer: opaque bytes between two workers. Many shards
 * share a message, so that a busy node makes one call where it has a hundred records.
 */
import { ByteReader, ByteWriter, CodedError } from '../base/index.ts';

/** In this order in the bytes. */
const frameKinds = [
  'begin',
  'definitions',
  'record',
  'batch',
  'window',
  'piece',
  'windowEnd',
  'handOver',
] as const;

type FrameKind = (typeof frameKinds)[number];

/** Frames that a sealed window comes in. */
export const windowKinds: ReadonlySet<FrameKind> = new Set(['window', 'piece', 'windowEnd']);

export interface ReplicaFrame {
  readonly shard: number;
  /** Of the ownership that the sender goes by. */
  readonly epoch: number;
  /** Chosen anew by the owner whenever the receiver has to forget what series' numbers meant. */
  readonly stream: number;
  /**
   * `begin`: a stream without bytes. `definitions`: what series' numbers mean. `record`: of the owner's log. `batch`: older data, an encoded write batch under
   * `dataEpoch`, merged at any age. `window`: the head of a sealed window, which comes in pieces; the end has the head again. All have
   * the same stream, and no other window has. `handOver`: these behind it come from a holder, which knows since the table of version `dataEpoch`
   * where series are placed, to the shard's owner.
   */
  readonly kind: FrameKind;
  readonly dataEpoch: number;
  readonly bytes: Uint8Array;
}

/** In this order in the bytes. */
const frameStatuses = ['ok', 'unknownStream', 'stale', 'failed', 'hasWindow', 'noWindow'] as const;

/**
 * `ok`: all frames of the shard are stored. `unknownStream`: begin again, what was stored stays. `stale`: the sender does not own
 * the shard any more, or the receiver is no replica of it. `failed`: not now. `hasWindow`: all is stored, and the window was there
 * before. `noWindow`: all else is stored; the window has to begin anew.
 */
export type FrameStatus = (typeof frameStatuses)[number];

/** They are about windows alone. */
const windowStatuses: ReadonlySet<FrameStatus> = new Set(['hasWindow', 'noWindow']);

const formatVersion = 1;

/** Where most messages are put together, one after the other; longer ones are not worth keeping the memory. */
const shared = new ByteWriter(1 << 14);
const sharedBytesMax = 1 << 18;

/** Holds until the next message is encoded. */
export function encodeFrames(frames: readonly ReplicaFrame[]): Uint8Array<ArrayBuffer> {
  const size = frames.reduce((sum, { bytes }) => sum + bytes.length + 32, 8);
  const writer = size > sharedBytesMax ? new ByteWriter(size) : shared;
  writer.reset();
  writer.u8(formatVersion);
  writer.varint(frames.length);
  for (const { shard, epoch, stream, kind, dataEpoch, bytes } of frames) {
    writer.varint(shard);
    writer.varint(epoch);
    writer.varint(stream);
    writer.u8(frameKinds.indexOf(kind));
    writer.varint(dataEpoch);
    writer.block(bytes);
  }
  return writer.bytes.subarray(0, writer.length);
}

/** The frames' bytes share the message's memory. Throws CodedError for what encodeFrames did not write. */
export function decodeFrames(bytes: Uint8Array): ReplicaFrame[] {
  return decoded(bytes, (reader) => {
    const frames: ReplicaFrame[] = [];
    for (let left = reader.varint(); left > 0; left--) {
      const [shard, epoch, stream] = [reader.varint(), reader.varint(), reader.varint()];
      const kind = named(frameKinds, reader.u8());
      frames.push({ shard, epoch, stream, kind, dataEpoch: reader.varint(), bytes: reader.block() });
    }
    return frames;
  });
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

/** By shard. Throws CodedError for what encodeStatuses did not write. */
export function decodeStatuses(bytes: Uint8Array): Map<number, FrameStatus> {
  return decoded(bytes, (reader) => {
    const statuses = new Map<number, FrameStatus>();
    for (let left = reader.varint(); left > 0; left--) {
      statuses.set(reader.varint(), named(frameStatuses, reader.u8()));
    }
    return statuses;
  });
}

/** Whether an answer that encodeStatuses made says of any shard that something was stored. */
export function hasStored(statuses: Uint8Array): boolean {
  return [...decodeStatuses(statuses).values()].some(
    (status) => status === 'ok' || windowStatuses.has(status),
  );
}

/** What a shard's status says of one of its frames. */
export function statusOf({ kind }: ReplicaFrame, status: FrameStatus): FrameStatus {
  return windowStatuses.has(status) && !windowKinds.has(kind) ? 'ok' : status;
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
