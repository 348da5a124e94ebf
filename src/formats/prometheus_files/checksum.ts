import { crc32c } from '../../lib/disk/index.ts';
import type { Cursor } from './cursor.ts';
import { DamageError } from './errors.ts';

const checksumBytes = 4;

/** Verifies the CRC-32C that ends the cursor's bytes and covers them from its position, and ends the cursor before it. */
export function checked(cursor: Cursor): Cursor {
  const end = cursor.end - checksumBytes;
  if (end < cursor.at) throw new DamageError('unexpected end of data');
  if (crc32c(cursor.bytes.subarray(cursor.at, end)) !== cursor.bytes.readUInt32BE(end)) {
    throw new DamageError('checksum mismatch');
  }
  cursor.end = end;
  return cursor;
}
