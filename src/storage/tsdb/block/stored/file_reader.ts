/** Reads a block file by byte ranges. Its offset table is loaded on demand and lives in the block cache. */
import { ByteFormatError, errorText } from '../../../../lib/base/index.ts';
import { type FileTree, hasCode } from '../../../../lib/disk/index.ts';
import { BlockError, damaged, unreadable } from '../errors.ts';
import { type BlockHeader, storedBytes } from '../format/block_header.ts';
import { type BlockKind, KeyKind } from '../format/keys.ts';
import { smallIndexBytesMax } from '../limits.ts';
import type { ByteCache, Sized } from '../read/byte_cache.ts';
import { type BlockContents, portableChunkKey } from './contents.ts';
import {
  decodeTrailer,
  type FileId,
  footerBytes,
  type OffsetTable,
  placeOf,
  trailerLength,
} from './file_format.ts';

type RangeSource = Pick<FileTree, 'read'>;

interface Span {
  readonly offset: number;
  end: number;
}

/** Items with at most this many bytes between them are fetched in one read. */
const gapBytesMax = 4096;
/** What an empty table takes in the cache. */
const tableBytes = 400;

let filesOpened = 0;

export class FileContents implements BlockContents {
  readonly chunkKey: BlockContents['chunkKey'] = portableChunkKey;
  readonly #source: RangeSource;
  readonly #name: string;
  readonly #header: BlockHeader;
  readonly #cache: ByteCache;
  readonly #cacheKey = `f${filesOpened++}`;

  constructor(source: RangeSource, name: string, header: BlockHeader, cache: ByteCache) {
    this.#source = source;
    this.#name = name;
    this.#header = header;
    this.#cache = cache;
  }

  async read(kind: BlockKind, numbers: readonly number[]): Promise<(Uint8Array | undefined)[]> {
    const { pageBytes, indexBytes } = this.#header;
    // The index lies just before the trailer, so one read fetches both.
    const leadBytes = kind === KeyKind.Index && indexBytes <= smallIndexBytesMax ? indexBytes : 0;
    const offset = pageBytes + indexBytes - leadBytes;
    let tail: Uint8Array | undefined;
    try {
      const table = await this.#cache.get(this.#cacheKey, async () => {
        tail = await this.#source.read(this.#name, offset, storedBytes(this.#header) - offset);
        return this.#tableOf(tail.subarray(leadBytes));
      });
      const spans = numbers.map((number) => spanOf(table, kind, number));
      if (tail === undefined || spans.some((span) => span !== undefined && span.offset < offset))
        return await this.#readSpans(spans);
      return spans.map((span) => span && tail?.subarray(span.offset - offset, span.end - offset));
    } catch (error) {
      throw asDamage(this.#name, error);
    }
  }

  /** The caller owns the result. Throws BlockError (`window_damaged`, `window_unreadable`). */
  async readRange(offset: number, length: number): Promise<Uint8Array> {
    try {
      const bytes = await this.#source.read(this.#name, offset, length);
      if (bytes.length < length) throw new ByteFormatError('it is truncated');
      return bytes;
    } catch (cause) {
      const error = asDamage(this.#name, cause);
      throw error instanceof BlockError ? error : unreadable(`block file ${this.#name}`, cause);
    }
  }

  evict(): void {
    this.#cache.delete(this.#cacheKey);
  }

  async #readSpans(spans: readonly (Span | undefined)[]): Promise<(Uint8Array | undefined)[]> {
    const reads: Span[] = [];
    const places = spans.map((span) => {
      if (span === undefined) return undefined;
      let read = reads.at(-1);
      if (read === undefined || span.offset < read.end || span.offset > read.end + gapBytesMax) {
        read = { ...span };
        reads.push(read);
      }
      read.end = span.end;
      return { read: reads.length - 1, from: span.offset - read.offset, to: span.end - read.offset };
    });
    const values = await Promise.all(
      reads.map(({ offset, end }) => this.#source.read(this.#name, offset, end - offset)),
    );
    return places.map((place) => place && values[place.read]?.subarray(place.from, place.to));
  }

  #tableOf(trailer: Uint8Array): Sized<OffsetTable> {
    const { header, offsets } = decodeTrailer(trailer);
    if (header.startMs !== this.#header.startMs || header.checksum !== this.#header.checksum)
      throw new ByteFormatError('it holds another block');
    return { value: offsets, bytes: offsets.reduce((sum, list) => sum + list.length * 8, tableBytes) };
  }
}

function spanOf(table: OffsetTable, kind: BlockKind, number: number): Span | undefined {
  const [list, position] = placeOf(kind, number);
  const [offset, end] = [table[list][position * 2], table[list][position * 2 + 1]];
  return offset === undefined || end === undefined ? undefined : { offset, end };
}

/** The header of a file that the catalog does not know. Throws BlockError (`window_damaged`). */
export async function readFileHeader(files: FileTree, name: string, id: FileId): Promise<BlockHeader> {
  try {
    const size = (await files.size(name)) ?? 0;
    const trailerBytes = trailerLength(await files.read(name, Math.max(0, size - footerBytes), footerBytes));
    if (trailerBytes > size) throw new ByteFormatError('it is shorter than its trailer');
    const { header, labelFilter } = decodeTrailer(await files.read(name, size - trailerBytes, trailerBytes));
    if (header.startMs !== id.startMs) throw new ByteFormatError('it holds another block');
    return { ...header, ...id, file: { trailerBytes, labelFilter } };
  } catch (error) {
    throw asDamage(name, error);
  }
}

/** A missing file and a bad sector are damage. Other failures, such as too many open files, say nothing about the file. */
function asDamage(name: string, error: unknown): unknown {
  const isDamage = error instanceof ByteFormatError || hasCode(error, 'ENOENT') || hasCode(error, 'EIO');
  return isDamage ? damaged(`block file ${name}`, errorText(error), error) : error;
}
