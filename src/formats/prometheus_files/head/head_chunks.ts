/** The full chunks that Prometheus moves from memory to chunks_head (tsdb/docs/format/head_chunks.md). */
import { checked } from '../checksum.ts';
import { damageText } from '../errors.ts';
import type { TimeRange } from '../samples.ts';
import { FileWindow, type SourceFile } from '../source_file.ts';

const fileHeaderBytes = 8;
const chunkHeaderBytesMax = 30;
const outOfOrderFlag = 0x80;

export interface HeadChunk extends TimeRange {
  readonly ref: number;
  readonly encoding: number;
  /** Valid until the next chunk is read. */
  readonly bytes: Uint8Array;
}

const window = new FileWindow(256 * 1024);

/**
 * The in-order chunks up to the first that is incomplete or damaged. That is no loss, since the WAL has the same samples.
 * Out-of-order chunks are skipped: they stay in these files after a block has replaced them.
 */
export function* headChunks(file: SourceFile): Generator<HeadChunk> {
  try {
    for (let offset = fileHeaderBytes; offset < file.size;) {
      const header = window.upTo(file, offset, chunkHeaderBytesMax);
      const [ref, minMs, maxMs] = [header.int64(), header.int64(), header.int64()];
      const encoding = header.byte();
      const length = header.uvarint();
      const headerBytes = window.position - offset;
      const cursor = checked(window.at(file, offset, headerBytes + length + 4));
      cursor.take(headerBytes);
      if (encoding < outOfOrderFlag) yield { ref, minMs, maxMs, encoding, bytes: cursor.raw(length) };
      offset += headerBytes + length + 4;
    }
  } catch (error) {
    damageText(error);
  }
}
