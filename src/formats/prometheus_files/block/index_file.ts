/** The series of a block's index (tsdb/docs/format/index.md). Postings are not used: every reader wants all series. */
import { Labels } from '../../../lib/model/index.ts';
import { checked } from '../checksum.ts';
import { DamageError, damageText } from '../errors.ts';
import type { TimeRange } from '../samples.ts';
import { FileWindow, type SourceFile } from '../source_file.ts';
import { Symbols } from './symbols.ts';

const magic = 0xbaaad700;
const sections = 6;
const tocBytes = sections * 8 + 4;
const varintBytesMax = 10;
const scanBytes = 256 * 1024;

const window = new FileWindow(scanBytes);

export interface ChunkMeta extends TimeRange {
  /** The number of its file times 2^32, plus its offset. */
  readonly ref: number;
}

export interface SeriesEntry {
  /** As tombstones name it. */
  readonly id: number;
  /** Where the entry is in the index: enough to read it again. */
  readonly offset: number;
  readonly length: number;
  readonly labels: Labels;
  /** Those that overlap the requested time range. */
  readonly chunks: readonly ChunkMeta[];
}

export class IndexFile {
  readonly symbols: Symbols;
  readonly #file: SourceFile;
  readonly #alignment: number;
  readonly #seriesStart: number;
  readonly #seriesEnd: number;

  constructor(file: SourceFile) {
    this.#file = file;
    const header = window.at(file, 0, 5, 0);
    if (header.uint32() !== magic) throw new DamageError('invalid magic number');
    const version = header.byte();
    if (version < 1 || version > 3) throw new DamageError(`unsupported version ${version}`);
    this.#alignment = version === 1 ? 1 : 16;
    const toc = checked(window.at(file, file.size - tocBytes, tocBytes));
    const [symbols = 0, series = 0, ...later] = Array.from({ length: sections }, () => toc.int64());
    this.#seriesStart = series;
    this.#seriesEnd = Math.min(file.size - tocBytes, ...later.filter((offset) => offset >= series));
    this.symbols = new Symbols(file, symbols, version);
  }

  /** How far a scan is at this entry, from 0 to 1. */
  fractionAt({ offset }: SeriesEntry): number {
    return (offset - this.#seriesStart) / (this.#seriesEnd - this.#seriesStart);
  }

  /** All series, ordered by labels. After a damaged entry, continues at the next one with a valid checksum. */
  *scan(range: TimeRange, onDamage: (reason: string) => void): Generator<SeriesEntry> {
    const alignment = this.#alignment;
    let isSearching = false;
    for (let next = this.#seriesStart; ;) {
      const offset = Math.ceil(next / alignment) * alignment;
      if (offset >= this.#seriesEnd) return;
      next = offset + 1;
      try {
        const size = window.upTo(this.#file, offset, varintBytesMax).uvarint();
        // Version 1 may have padding before the next section. Elsewhere, zeros have replaced an entry.
        if (size === 0 && alignment === 1) continue;
        const end = window.position + size + 4;
        if (size === 0 || end > this.#seriesEnd || (isSearching && size > scanBytes))
          throw new DamageError('invalid length');
        yield this.entry(offset, end - offset, range, scanBytes);
        next = end;
        isSearching = false;
      } catch (error) {
        const reason = damageText(error);
        if (!isSearching) onDamage(`series at offset ${offset}: ${reason}`);
        isSearching = true;
      }
    }
  }

  entry(offset: number, length: number, range: TimeRange, aheadBytes = 0): SeriesEntry {
    const cursor = window.at(this.#file, offset, length, aheadBytes);
    cursor.uvarint();
    checked(cursor);
    const flat: string[] = [];
    for (let left = cursor.count(); left > 0; left--) {
      const name = this.symbols.get(cursor.uvarint());
      const value = this.symbols.get(cursor.uvarint());
      if (value !== '') flat.push(name, value);
    }
    const chunks: ChunkMeta[] = [];
    let maxMs = 0;
    let ref = 0;
    for (let i = 0, count = cursor.count(); i < count; i++) {
      const minMs: number = i === 0 ? cursor.varint() : maxMs + cursor.uvarint();
      if (minMs > range.maxMs) break;
      maxMs = minMs + cursor.uvarint();
      ref += i === 0 ? cursor.uvarint() : cursor.varint();
      if (maxMs >= range.minMs) chunks.push({ minMs, maxMs, ref });
    }
    return { id: offset / this.#alignment, offset, length, labels: Labels.fromSortedFlat(flat), chunks };
  }
}
