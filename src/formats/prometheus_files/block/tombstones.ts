/** A block's deletions (tsdb/docs/format/tombstones.md). */
import { checked } from '../checksum.ts';
import { Cursor } from '../cursor.ts';
import { DamageError } from '../errors.ts';
import type { TimeRange } from '../samples.ts';

const magic = 0x0130ba30;

/** The deleted ranges by series ID. */
export function parseTombstones(bytes: Uint8Array): Map<number, TimeRange[]> {
  const cursor = new Cursor(bytes);
  if (cursor.uint32() !== magic) throw new DamageError('invalid magic number');
  const version = cursor.byte();
  if (version !== 1) throw new DamageError(`unsupported version ${version}`);
  checked(cursor);
  const deleted = new Map<number, TimeRange[]>();
  while (cursor.remaining > 0) {
    const id = cursor.uvarint();
    const range = { minMs: cursor.varint(), maxMs: cursor.varint() };
    deleted.set(id, [...(deleted.get(id) ?? []), range]);
  }
  return deleted;
}
