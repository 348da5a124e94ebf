/** What workers ask each other on a line (src/rpc/streams), as bytes. */
import { ByteFormatError, ByteReader, ByteWriter, CodedError } from '../base/index.ts';
import { type AppendOutcome, emptyOutcome } from '../tsdb/index.ts';

/**
 * `append`: a batch to the owner of its shard. `copies`: what replication/frames.ts encodes, to who has copies. `execute`: a part of a
 * small query, as src/query encodes it.
 */
export const streamKinds = { append: 0, copies: 1, execute: 2 } as const;

/**
 * A line knows neither signs of life nor cancellation: after so long both ends give up a part of a query, which then goes by way of the
 * control threads.
 */
export const streamQueryMs = 250;

/** A batch for one shard from another thread or node. */
export interface ShardBatch {
  readonly shard: number;
  /** See ShardWrite. */
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly batch: Uint8Array;
  /** See ShardWrite. */
  readonly placedSince: number;
  /** Somebody will be told that the samples are safe. */
  readonly isPromised: boolean;
}

const bypassFlag = 1;
const promiseFlag = 2;

/** Where messages are put together, one after the other: new memory would cost more than what is written to it. */
const shared = new ByteWriter(1 << 14);

/** Holds until the next message is encoded. */
export function encodeShardBatch(one: ShardBatch): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  writer.u8((one.bypassOutOfOrder ? bypassFlag : 0) | (one.isPromised ? promiseFlag : 0));
  writer.varint(one.shard);
  writer.varint(one.epoch);
  writer.varint(one.placedSince);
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
      batch: reader.raw(reader.remaining),
    };
  });
}

/** What some shards are asked. */
export interface ShardsRequest {
  readonly shards: readonly number[];
  readonly payload: Uint8Array;
}

/** Holds until the next message is encoded. */
export function encodeShardsRequest({ shards, payload }: ShardsRequest): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  writer.varint(shards.length);
  for (const shard of shards) writer.varint(shard);
  writer.raw(payload);
  return writer.bytes.subarray(0, writer.length);
}

/** The payload shares the message's memory. Throws CodedError for what encodeShardsRequest did not write. */
export function decodeShardsRequest(message: Uint8Array): ShardsRequest {
  return decoded(message, (reader) => {
    const shards: number[] = [];
    for (let left = reader.varint(); left > 0; left--) shards.push(reader.varint());
    return { shards, payload: reader.raw(reader.remaining) };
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
] as const satisfies readonly (keyof AppendOutcome)[];

/** Without the verdicts of single samples. */
export function encodeOutcome(outcome: AppendOutcome): Uint8Array<ArrayBuffer> {
  const writer = shared;
  writer.reset();
  for (const count of counts) writer.varint(outcome[count]);
  writer.text(outcome.firstError ?? '');
  return writer.finish();
}

/** Throws CodedError for what encodeOutcome did not write. */
export function decodeOutcome(payload: Uint8Array): AppendOutcome {
  return decoded(payload, (reader) => {
    const outcome = emptyOutcome();
    for (const count of counts) outcome[count] = reader.varint();
    const firstError = reader.text();
    if (firstError !== '') outcome.firstError = firstError;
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
