/** The payload and the response of an `append` request. */
import { ByteFormatError, ByteReader, ByteWriter, CodedError } from '../../base/index.ts';

/** A batch for one shard from another thread or node. */
export interface ShardBatch {
  readonly shard: number;
  /** The epoch under which handed-off data was stored; 0 for other writes. */
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly batch: Uint8Array;
  /** The table version that introduced the placement rules used to choose the shard; 0 if there are none. */
  readonly placedSince: number;
  /** The write will be acknowledged to a client as durable. */
  readonly isPromised: boolean;
  /** Of handed-off data: the number of the last deletion that was applied to it. Default 0. */
  readonly lastDeletion?: number | undefined;
}

const bypassFlag = 1;
const promiseFlag = 2;
const deletionFlag = 4;

/** Reused, because allocating costs more than encoding. */
const shared = new ByteWriter(1 << 14);

/** Valid until the next message is encoded. */
export function encodeShardBatch(one: ShardBatch): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  writer.u8(
    (one.bypassOutOfOrder ? bypassFlag : 0) |
      (one.isPromised ? promiseFlag : 0) |
      (one.lastDeletion ? deletionFlag : 0),
  );
  writer.varint(one.shard);
  writer.varint(one.epoch);
  writer.varint(one.placedSince);
  if (one.lastDeletion) writer.varint(one.lastDeletion);
  writer.raw(one.batch);
  return writer.bytes.subarray(0, writer.length);
}

/** The batch shares the payload's memory. Throws CodedError for what encodeShardBatch did not write. */
export function decodeShardBatch(payload: Uint8Array): ShardBatch {
  return decoded(payload, (reader) => {
    const flags = reader.u8();
    const [shard, epoch, placedSince] = [reader.varint(), reader.varint(), reader.varint()];
    return {
      shard,
      epoch,
      placedSince,
      bypassOutOfOrder: (flags & bypassFlag) !== 0,
      isPromised: (flags & promiseFlag) !== 0,
      ...((flags & deletionFlag) !== 0 && { lastDeletion: reader.varint() }),
      batch: reader.raw(reader.remaining),
    };
  });
}

const counts = [
  'appended',
  'duplicates',
  'outOfOrder',
  'tooOld',
  'tooFarInFuture',
  'conflicts',
  'limited',
  'exemplarsRefused',
  'exemplarsOutOfOrder',
] as const;

/** The store's `AppendOutcome`. */
type AppendOutcome = Record<(typeof counts)[number], number> & { firstError?: string; verdicts?: Uint8Array };

export function encodeOutcome(outcome: AppendOutcome): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  for (const count of counts) writer.varint(outcome[count]);
  writer.text(outcome.firstError ?? '');
  // The node that responds to a client needs them to tell which samples were refused.
  if (outcome.verdicts !== undefined) writer.raw(outcome.verdicts);
  return writer.finish();
}

/** Throws CodedError for what encodeOutcome did not write. */
export function decodeOutcome(payload: Uint8Array): AppendOutcome {
  return decoded(payload, (reader) => {
    const outcome = {} as AppendOutcome;
    for (const count of counts) outcome[count] = reader.varint();
    const firstError = reader.text();
    if (firstError !== '') outcome.firstError = firstError;
    if (reader.remaining > 0) outcome.verdicts = Uint8Array.from(reader.raw(reader.remaining));
    return outcome;
  });
}

function decoded<T>(payload: Uint8Array, read: (reader: ByteReader) => T): T {
  try {
    return read(new ByteReader(payload));
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw new CodedError('bad_batch', 'invalid message from another worker', { cause });
  }
}
