/**
 * A block as ranges of its file. Each piece ends at the end of an item, so pieces can be checked and written in any order.
 * Only the receiver checks them, against the stored checksums, which covers the sender's disk and the network in one pass.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader } from '../../../../lib/base/index.ts';
import type { FileTree } from '../../../../lib/disk/index.ts';
import { openTimesPage } from '../../page/times_columns.ts';
import { damaged } from '../errors.ts';
import {
  type BlockHeader,
  type ChunkSection,
  encodeHeader,
  sectionsOfChunks,
} from '../format/block_header.ts';
import { openChunk, Section } from '../index/chunk_frame.ts';
import { parsePages } from '../index/index_chunks.ts';
import { trusting } from '../read/block_source.ts';
import type { ByteCache } from '../read/byte_cache.ts';
import { portableChunkKey, type WrittenBlock } from '../stored/contents.ts';
import { decodeTrailer, type ItemList, temporaryFileName } from '../stored/file_format.ts';
import { FileContents } from '../stored/file_reader.ts';
import { syncBytes } from '../stored/file_sink.ts';
import { type Assembler, mustBeSentAgain } from './block_intake.ts';

/** A piece ends with the item that reaches this size. */
export const filePieceBytes: number = 512 << 10;
/** Each piece is followed by its offset in the file. */
const offsetBytes = 8;

interface Item {
  readonly list: ItemList;
  readonly position: number;
  readonly end: number;
}

/** The items of one block file, and which of them have been checked. Everything throws BlockError (`window_damaged`). */
export class FileItems {
  /** With the fields of the file. */
  readonly header: BlockHeader;
  readonly trailer: Uint8Array;
  readonly trailerOffset: number;
  readonly #name: string;
  readonly #sections: readonly ChunkSection[];
  readonly #byOffset = new Map<number, Item>();
  readonly #checked = new Set<Item>();
  readonly #pageChecksums: number[] = [];
  /** The pages' checksums as the index has them, by its chunks. */
  readonly #listedChecksums: number[][] = [];

  constructor(header: BlockHeader, trailer: Uint8Array) {
    this.#name = `the file of a copied block at ${header.startMs} ms`;
    const { labelFilter, offsets } = trusting(this.#name, () => {
      const decoded = decodeTrailer(trailer);
      const isSame =
        Buffer.compare(encodeHeader(decoded.header), encodeHeader({ ...header, sequence: 0 })) === 0;
      if (isSame && decoded.header.startMs === header.startMs) return decoded;
      throw new ByteFormatError('the trailer is that of another block');
    });
    this.header = { ...header, file: { trailerBytes: trailer.length, labelFilter } };
    this.trailer = trailer;
    this.trailerOffset = header.pageBytes + header.indexBytes;
    this.#sections = sectionsOfChunks(header);
    for (const list of [0, 1, 2] as const)
      for (let position = 0; position * 2 < offsets[list].length; position++) {
        const end = offsets[list][position * 2 + 1] as number;
        this.#byOffset.set(offsets[list][position * 2] as number, { list, position, end });
      }
  }

  /** The pieces of the file before its trailer, unchecked. */
  async *read(contents: FileContents): AsyncGenerator<Uint8Array> {
    for (let offset = 0, end = 0; offset < this.trailerOffset; offset = end) {
      while (end < Math.min(offset + filePieceBytes, this.trailerOffset)) end = this.#itemAt(end).end;
      // Reading on makes room for the offset without a copy. At least the trailer follows.
      const piece = await contents.readRange(offset, end - offset + offsetBytes);
      new DataView(piece.buffer, piece.byteOffset).setFloat64(end - offset, offset, true);
      yield piece;
    }
  }

  /** Undefined for a piece that was checked before. Pages are compared with the index in `assertIntact`. */
  check(piece: Uint8Array): { readonly offset: number; readonly bytes: Uint8Array } | undefined {
    return trusting(this.#name, () => {
      const bytes = piece.subarray(0, -offsetBytes);
      const offset = new ByteReader(piece.subarray(bytes.length)).f64();
      if (this.#checked.has(this.#itemAt(offset))) return undefined;
      for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
        const start = offset + bytes.length - reader.remaining;
        const item = this.#itemAt(start);
        this.#checkItem(item, reader.raw(item.end - start));
        this.#checked.add(item);
      }
      return { offset, bytes };
    });
  }

  assertIntact(): void {
    if (this.#checked.size < this.#byOffset.size) throw damaged(this.#name, 'some of it is missing');
    const page = this.#listedChecksums.flat().findIndex((crc, i) => crc !== this.#pageChecksums[i]);
    if (page >= 0) throw damaged(this.#name, `checksum mismatch in page ${page}`);
  }

  #itemAt(offset: number): Item {
    const item = this.#byOffset.get(offset);
    if (item === undefined || item.end <= offset)
      throw damaged(this.#name, `no item begins at byte ${offset}`);
    return item;
  }

  #checkItem({ list, position }: Item, bytes: Uint8Array): void {
    if (list === 0) this.#pageChecksums[position] = crc32(bytes);
    else if (list === 1) openTimesPage(bytes);
    else {
      const section = this.#sections[position] as ChunkSection;
      const payload = openChunk(portableChunkKey(position + 1), section, bytes);
      if (section === Section.Pages)
        this.#listedChecksums[position] = parsePages(payload, this.header).value.map(({ crc }) => crc);
    }
  }
}

/** Writes the pieces of a file under its temporary name. After any failure the file is deleted at once, because the disk may be full. */
export class FileAssembler implements Assembler {
  readonly keepsPieces = false;
  readonly #shard: number;
  readonly #items: FileItems;
  readonly #files: FileTree;
  readonly #cache: ByteCache;
  readonly #name: string;
  #state: 'new' | 'writing' | 'finished' | 'abandoned' = 'new';
  #unsyncedBytes = 0;

  constructor(shard: number, items: FileItems, files: FileTree, cache: ByteCache) {
    this.#shard = shard;
    this.#items = items;
    this.#files = files;
    this.#cache = cache;
    this.#name = temporaryFileName(shard, items.header);
  }

  put(piece: Uint8Array): Promise<void> {
    return this.#step(async () => {
      const range = this.#items.check(piece);
      if (range === undefined) return;
      if (this.#state === 'new' && range.offset > 0) await this.#files.write(this.#name, 0, [], false);
      this.#state = 'writing';
      this.#unsyncedBytes += range.bytes.length;
      const isSynced = this.#unsyncedBytes >= syncBytes;
      if (isSynced) this.#unsyncedBytes = 0;
      await this.#files.write(this.#name, range.offset, [range.bytes], isSynced);
    });
  }

  async finish(): Promise<WrittenBlock> {
    const { header, trailer, trailerOffset } = this.#items;
    await this.#step(async () => {
      this.#items.assertIntact();
      await this.#files.write(this.#name, trailerOffset, [trailer]);
      await this.#files.sync(`${this.#shard}`);
      this.#state = 'finished';
    });
    return { header, contents: new FileContents(this.#files, this.#name, header, this.#cache) };
  }

  abandon(): Promise<void> {
    this.#state = 'abandoned';
    return this.#files.remove(this.#name);
  }

  async #step(write: () => Promise<void>): Promise<void> {
    if (this.#state === 'abandoned') throw mustBeSentAgain();
    // The catalog may already name a finished file, so a repeated message must not touch it.
    if (this.#state === 'finished') return;
    try {
      await write();
    } catch (error) {
      // If this fails too, the shard's next block removes the file.
      await this.abandon().catch(() => undefined);
      throw error;
    }
  }
}
