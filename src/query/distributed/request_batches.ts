/**
 * Several Execute payloads for the same shards as one request, and their answers as one answer. Both are the byte 0, which
 * begins no protobuf message, a version, and then blocks.
 */
import { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import type { ShardsAt } from '../../lib/model/index.ts';
import { ExecuteKind } from './payload.ts';
import type { Replicas } from './replicas.ts';
import { openResponse } from './response.ts';

const batchByte = 0;
const version = 1;

export const isBatch = (payload: Uint8Array): boolean => payload[0] === batchByte;

export function encodeBatch(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(parts.reduce((sum, { length }) => sum + length + 5, 2));
  writer.u8(batchByte);
  writer.u8(version);
  for (const part of parts) writer.block(part);
  return writer.finish();
}

/** The parts share the memory of `bytes`. Throws on what `encodeBatch` did not write. */
export function decodeBatch(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== batchByte || reader.u8() !== version) throw new RangeError('unknown batch format');
  const parts: Uint8Array[] = [];
  while (reader.remaining > 0) parts.push(reader.block());
  return parts;
}

type Execute = Replicas['execute'];

interface Batch {
  readonly payloads: Uint8Array[];
  /** By worker, then by payload. */
  readonly answers: Promise<Uint8Array[][]>;
}

/**
 * An `execute` that collects the calls for the same shards until a turn passes without a new one, and sends them as one.
 * That request ends with `signal`, not with the signal of a single call.
 */
export function batching(execute: Execute, nextTurn: () => Promise<void>, signal: AbortSignal): Execute {
  const open = new Map<string, Batch>();
  const send = async (
    key: string,
    at: ShardsAt,
    payloads: readonly Uint8Array[],
  ): Promise<Uint8Array[][]> => {
    try {
      for (let seen = -1; seen < payloads.length; await nextTurn()) seen = payloads.length;
    } finally {
      open.delete(key);
    }
    const answers = await execute(at, ExecuteKind.Batch, encodeBatch(payloads), signal);
    return answers.map((response) => {
      const parts = decodeBatch(openResponse(response).payload);
      if (parts.length !== payloads.length) throw new RangeError('a batch was answered in part');
      return parts;
    });
  };
  return async (at, _kind, payload) => {
    const key = `${at.nodeId} ${at.shards}`;
    let batch = open.get(key);
    if (batch === undefined) {
      const payloads: Uint8Array[] = [];
      batch = { payloads, answers: send(key, at, payloads) };
      open.set(key, batch);
    }
    const index = batch.payloads.push(payload) - 1;
    return (await batch.answers).map((parts) => parts[index] as Uint8Array);
  };
}
