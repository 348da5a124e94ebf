/** Lists in the Raft log and its snapshots. */
import type { ByteReader, ByteWriter } from '../../lib/base/index.ts';

const listMax = 10_000;

/** The number of items as a varint, then each. */
export function writeList<T>(
  writer: ByteWriter,
  list: readonly T[],
  write: (writer: ByteWriter, item: T) => void,
): void {
  writer.varint(list.length);
  for (const item of list) write(writer, item);
}

/** Throws for more than `max` items, and as `read` does. */
export function readList<T>(reader: ByteReader, read: (reader: ByteReader) => T, max: number = listMax): T[] {
  const length = reader.varint();
  if (length > max) throw new Error(`a list of ${length}`);
  return Array.from({ length }, () => read(reader));
}

export const writeText = (writer: ByteWriter, text: string): void => writer.text(text);

export const readText = (reader: ByteReader): string => reader.text();
