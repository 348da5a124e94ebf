/**
 * A stamp names a WAL record on every replica: its writer, and that writer's count of records. It stands for everything that
 * the writer's replica had at that moment.
 */
import type { ByteReader, ByteWriter } from '../../../lib/base/index.ts';

export interface Stamp {
  /** Random, and new whenever a replica starts to accept writes. */
  readonly writer: number;
  /** From 1. */
  readonly number: number;
}

/** By writer, the highest stamp that a replica has. */
export type StampVector = ReadonlyMap<number, number>;

export const noStamps: StampVector = new Map();

export const hasStamp = (vector: StampVector, { writer, number }: Stamp): boolean =>
  (vector.get(writer) ?? 0) >= number;

export function writeStamp(into: ByteWriter, { writer, number }: Stamp): void {
  into.f64(writer);
  into.varint(number);
}

export const readStamp = (reader: ByteReader): Stamp => ({ writer: reader.f64(), number: reader.varint() });

export function writeStampVector(into: ByteWriter, vector: StampVector): void {
  into.varint(vector.size);
  for (const [writer, number] of vector) writeStamp(into, { writer, number });
}

export function readStampVector(reader: ByteReader): Map<number, number> {
  const vector = new Map<number, number>();
  for (let left = reader.varint(); left > 0; left--) vector.set(reader.f64(), reader.varint());
  return vector;
}
