/**
 * Reads LevelDB's log format (doc/log_format.md in its sources), which its WAL and its manifest use. LevelDB skips a
 * damaged block of its WAL without reporting it and then deletes the file, so the file is checked before it is opened.
 */
import { maskedCrc32c } from './crc32c.ts';

const blockBytes = 32_768;
const headerBytes = 7;
const Fragment = { Full: 1, First: 2, Middle: 3, Last: 4 } as const;

export interface LogFault {
  readonly offset: number;
  /**
   * `hole`: intact records follow the damage. `tail`: a checksum mismatch in the last records. `torn`: the file ends inside
   * a record, as it may after a crash.
   */
  readonly kind: 'hole' | 'tail' | 'torn';
}

/** Returns the first fault. `onRecord` receives every record before it. */
export function readLogFile(file: Buffer, onRecord?: (record: Buffer) => void): LogFault | undefined {
  let fault: LogFault | undefined;
  let fragments: Buffer[] = [];
  for (const fragment of fragmentsOf(file)) {
    if ('kind' in fragment) {
      fault ??= fragment;
      continue;
    }
    const { type, bytes } = fragment;
    const isFirst = type === Fragment.Full || type === Fragment.First;
    if (fault !== undefined && isFirst) return { ...fault, kind: 'hole' };
    if (fault !== undefined || onRecord === undefined) continue;
    fragments = isFirst ? [bytes] : [...fragments, bytes];
    if (type === Fragment.Full || type === Fragment.Last) onRecord(Buffer.concat(fragments));
  }
  return fault;
}

/** After a fault, reading resumes at the next block. */
function* fragmentsOf(file: Buffer): Generator<{ type: number; bytes: Buffer } | LogFault> {
  for (let block = 0; block < file.length; block += blockBytes) {
    const blockEnd = Math.min(block + blockBytes, file.length);
    for (let offset = block; offset + headerBytes <= blockEnd;) {
      const end = offset + headerBytes + file.readUInt16LE(offset + 4);
      const type = file.readUInt8(offset + 6);
      const isTorn = end > blockEnd || (type === 0 && end === offset + headerBytes);
      if (isTorn || file.readUInt32LE(offset) !== maskedCrc32c(file.subarray(offset + 6, end))) {
        yield { offset, kind: isTorn ? 'torn' : 'tail' };
        break;
      }
      yield { type, bytes: file.subarray(offset + headerBytes, end) };
      offset = end;
    }
  }
}
