/** The records of a WAL, checkpoint or WBL segment (tsdb/docs/format/wal.md). */
import { zstdDecompressSync } from 'node:zlib';
import { errorText, snappyUncompress } from '../../../lib/base/index.ts';
import { crc32c } from '../../../lib/disk/index.ts';
import { DamageError, damageText } from '../errors.ts';
import { FileWindow, type SourceFile } from '../source_file.ts';

const pageBytes = 32 * 1024;
const headerBytes = 7;
/** One record is one scrape or one remote-write request. */
const recordBytesMax = 1024 * 1024 * 1024;
const Fragment = { padding: 0, full: 1, first: 2, middle: 3, last: 4 } as const;
const snappyFlag = 0x08;
const zstdFlag = 0x10;

export interface SegmentRecord {
  /** Valid until the next record is read. */
  readonly bytes: Uint8Array;
  /** The file offset of its end. */
  readonly offset: number;
}

const window = new FileWindow(32 * pageBytes);

/**
 * After damage, continues with the first record that starts in a later page. The newest segment may end within a record
 * because Prometheus is writing it or was killed, which is not damage.
 */
export function* segmentRecords(
  file: SourceFile,
  isNewest: boolean,
  onDamage: (reason: string) => void,
): Generator<SegmentRecord> {
  let pieces: Buffer[] = [];
  let isSearching = false;
  let offset = 0;
  while (offset < file.size) {
    const pageEnd = (Math.floor(offset / pageBytes) + 1) * pageBytes;
    try {
      const page = window.upTo(file, offset, pageEnd - offset);
      const flags = page.byte();
      if (flags === Fragment.padding) {
        if (page.raw(page.remaining).some((byte) => byte !== 0))
          throw new DamageError('data in the padding of a page');
        offset = pageEnd;
        continue;
      }
      const end = page.remaining < 2 ? Infinity : offset + headerBytes + page.byte() * 256 + page.byte();
      if (isNewest && end > file.size && (end <= pageEnd || page.remaining < 2) && file.size < pageEnd)
        return;
      const checksum = page.uint32();
      const data = page.raw(end - offset - headerBytes);
      if (crc32c(data) !== checksum) throw new DamageError('checksum mismatch');
      const type = flags & 7;
      const isStart = type === Fragment.full || type === Fragment.first;
      offset = end;
      if (isSearching && !isStart) continue;
      if (type > Fragment.last || isStart !== (pieces.length === 0))
        throw new DamageError('unexpected record fragment');
      isSearching = false;
      if (type === Fragment.first || type === Fragment.middle) pieces.push(Buffer.from(data));
      else {
        const whole = isStart ? data : Buffer.concat([...pieces, data]);
        pieces = [];
        yield { bytes: decompressed(whole, flags), offset };
      }
    } catch (error) {
      const reason = damageText(error);
      if (!isSearching) onDamage(`offset ${offset}: ${reason}`);
      isSearching = true;
      pieces = [];
      offset = pageEnd;
    }
  }
  if (pieces.length > 0 && !isNewest) onDamage('the segment ends within a record');
}

function decompressed(bytes: Uint8Array, flags: number): Uint8Array {
  try {
    if ((flags & snappyFlag) !== 0) return snappyUncompress(bytes, recordBytesMax);
    return (flags & zstdFlag) === 0 ? bytes : zstdDecompressSync(bytes, { maxOutputLength: recordBytesMax });
  } catch (error) {
    throw new DamageError(`cannot decompress a record: ${errorText(error)}`);
  }
}
