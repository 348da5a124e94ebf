/**
 * The state beside a WAL's records: how far the shard is flushed, the definitions of series whose first records are
 * gone, and metadata. docs/formats/wal-frame.md draws the values.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { BatchMetadata } from '../../../lib/model/index.ts';
import type { KeyOperation } from '../engine.ts';
import { type NewSeries, readDefinitions, writeDefinitions } from './definitions.ts';
import { decodeFrame, encodeFrame, payloadOf } from './frame.ts';
import {
  definitionsKey,
  flushedKey,
  knownGapsKey,
  lastDeletionKey,
  metadataKey,
  splitSequencesKey,
  stampsKey,
} from './keys.ts';
import { decodeStampState, encodeStampState, type StampState } from './stamp_state.ts';

/** Samples older than the floor in records up to the sequence are in blocks, or deleted. */
export interface Flushed {
  readonly floorMs: number;
  readonly throughSequence: number;
}

export interface WalState extends Flushed {
  /** The id of the next new series: those before are never given again. */
  readonly nextId: number;
  /** Live series with an id up to this one are defined outside of records. */
  readonly checkpointId: number;
  /** The last sequence at the time the shard was deleted. Replay ignores any remaining records up to it. */
  readonly deletedThrough: number;
}

export const initialState: WalState = {
  floorMs: Number.NEGATIVE_INFINITY,
  throughSequence: 0,
  nextId: 1,
  checkpointId: 0,
  deletedThrough: 0,
};

export function stateOperation(shard: number, state: WalState): KeyOperation {
  const writer = new ByteWriter(32);
  writer.f64(state.floorMs);
  writer.varint(state.throughSequence);
  writer.varint(state.nextId);
  writer.varint(state.checkpointId);
  if (state.deletedThrough > 0) writer.varint(state.deletedThrough);
  return framed(flushedKey(shard), writer);
}

/** Throws ByteFormatError. */
export function readState(key: Uint8Array, value: Uint8Array): WalState {
  return read(key, value, (reader) => {
    const floorMs = reader.f64();
    if (Number.isNaN(floorMs)) throw new ByteFormatError('a floor that is no time');
    return {
      floorMs,
      throughSequence: reader.varint(),
      nextId: Math.max(1, reader.varint()),
      checkpointId: reader.varint(),
      deletedThrough: reader.remaining > 0 ? reader.varint() : 0,
    };
  });
}

export function knownGapsOperation(shard: number, throughSequence: number): KeyOperation {
  const writer = new ByteWriter(8);
  writer.varint(throughSequence);
  return framed(knownGapsKey(shard), writer);
}

export function lastDeletionOperation(shard: number, number: number): KeyOperation {
  const writer = new ByteWriter(8);
  writer.varint(number);
  return framed(lastDeletionKey(shard), writer);
}

/** Throws ByteFormatError. */
export function readNumber(key: Uint8Array, value: Uint8Array): number {
  return read(key, value, (reader) => reader.varint());
}

export function splitSequencesOperation(shard: number, sequences: readonly number[]): KeyOperation {
  const writer = new ByteWriter(32);
  for (const sequence of sequences) writer.varint(sequence);
  return framed(splitSequencesKey(shard), writer);
}

/** Empty for a damaged value, which only makes the retention size count more bytes. */
export function readSplitSequences(shard: number, value: Uint8Array | undefined): number[] {
  const frame = value && decodeFrame(splitSequencesKey(shard), value);
  const sequences: number[] = [];
  if (frame?.ok)
    for (const reader = new ByteReader(frame.payload); reader.remaining > 0;) sequences.push(reader.varint());
  return sequences;
}

export const stampsOperation = (shard: number, state: StampState): KeyOperation =>
  framed(stampsKey(shard), encodeStampState(state));

/** Throws ByteFormatError. */
export const readStampsValue = (key: Uint8Array, value: Uint8Array): StampState =>
  read(key, value, decodeStampState);

export function definitionsOperation(
  shard: number,
  number: number,
  series: readonly NewSeries[],
): KeyOperation {
  const writer = new ByteWriter(64 * series.length);
  writeDefinitions(writer, series);
  return framed(definitionsKey(shard, number), writer);
}

/** Throws ByteFormatError. */
export function readDefinitionsValue(key: Uint8Array, value: Uint8Array): NewSeries[] {
  return read(key, value, readDefinitions);
}

export function metadataOperation(shard: number, metadata: BatchMetadata): KeyOperation {
  const writer = new ByteWriter(128);
  for (const text of [metadata.metric, metadata.type, metadata.unit, metadata.help]) writer.text(text);
  return framed(metadataKey(shard, metadata.metric), writer);
}

/** Throws ByteFormatError. */
export function readMetadataValue(key: Uint8Array, value: Uint8Array): BatchMetadata {
  return read(key, value, (reader) => ({
    metric: reader.text(),
    type: reader.text(),
    unit: reader.text(),
    help: reader.text(),
  }));
}

/** A put of the payload under the key, in a checksummed frame. */
export function framed(key: Uint8Array, payload: ByteWriter): KeyOperation {
  return { type: 'put', key, value: encodeFrame(key, payload.bytes, payload.length) };
}

function read<T>(key: Uint8Array, value: Uint8Array, parse: (reader: ByteReader) => T): T {
  const reader = new ByteReader(payloadOf(key, value));
  const parsed = parse(reader);
  if (reader.remaining > 0) throw new ByteFormatError(`${reader.remaining} bytes too many`);
  return parsed;
}
