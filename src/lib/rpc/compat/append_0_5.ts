/** The `append` request of release 0.5.0, which has one shard's batch. */
import { ByteWriter } from '../../base/index.ts';
import {
  type AppendOutcome,
  decoded,
  readOutcome,
  readShardBatch,
  type ShardBatch,
  writeBatchHeader,
  writeOutcome,
} from '../channel/write_codec.ts';

export function encodeShardBatch(one: ShardBatch): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(one.batch.length + 64);
  writeBatchHeader(writer, one);
  writer.raw(one.batch);
  return writer.bytes.subarray(0, writer.length);
}

/** The batch shares the payload's memory. Throws CodedError. */
export const decodeShardBatch = (payload: Uint8Array): ShardBatch =>
  decoded(payload, (reader) => readShardBatch(reader, () => reader.raw(reader.remaining)));

export function encodeOutcome(outcome: AppendOutcome): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writeOutcome(writer, outcome);
  if (outcome.verdicts !== undefined) writer.raw(outcome.verdicts);
  return writer.finish();
}

/** Throws CodedError. */
export const decodeOutcome = (payload: Uint8Array): AppendOutcome =>
  decoded(payload, (reader) => readOutcome(reader, () => reader.remaining));
