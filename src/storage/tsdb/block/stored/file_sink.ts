/** Writes a block file under its temporary name. It keeps no file open between writes. */
import type { FileTree } from '../../../../lib/disk/index.ts';
import { damaged } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { KeyKind } from '../format/keys.ts';
import { LabelFilterBuilder } from '../index/label_filter.ts';
import type { ByteCache } from '../read/byte_cache.ts';
import {
  type BlockItem,
  type BlockSink,
  portableChunkKey,
  storedValue,
  type WrittenBlock,
} from './contents.ts';
import { encodeTrailer, type FileId, type OffsetTable, placeOf, temporaryFileName } from './file_format.ts';
import { FileContents } from './file_reader.ts';

/** Written and synced at a time, so that a sync of the WAL never waits for a whole block to reach the disk. */
export const syncBytes: number = 4 << 20;

type SinkFiles = Pick<FileTree, 'write' | 'sync' | 'read' | 'remove'>;

export class FileSink implements BlockSink {
  readonly #shard: number;
  readonly #name: string;
  readonly #files: SinkFiles;
  readonly #cache: ByteCache;
  readonly #offsets: OffsetTable = [[], [], []];
  readonly #filter = new LabelFilterBuilder();
  #pending: Uint8Array[] = [];
  #addedBytes = 0;
  #writtenBytes = 0;
  #finished: BlockHeader | undefined;

  constructor(shard: number, id: FileId, files: SinkFiles, cache: ByteCache) {
    this.#shard = shard;
    this.#name = temporaryFileName(shard, id);
    this.#files = files;
    this.#cache = cache;
  }

  add(item: BlockItem): void {
    const [list, position] = placeOf(item.kind, item.number);
    if (position * 2 !== this.#offsets[list].length)
      throw damaged(`block file ${this.#name}`, `item ${item.number} is out of order`);
    if (item.kind === KeyKind.Index) this.#filter.addChunk(item.section, item.bytes);
    const value = storedValue(item, portableChunkKey);
    this.#offsets[list].push(this.#addedBytes, this.#addedBytes + value.length);
    this.#append(value);
  }

  #append(bytes: Uint8Array): void {
    this.#pending.push(bytes);
    this.#addedBytes += bytes.length;
  }

  async drain(): Promise<void> {
    if (this.#addedBytes - this.#writtenBytes >= syncBytes) await this.#write();
  }

  async finish(header: BlockHeader): Promise<WrittenBlock> {
    this.#finished ??= this.#addTrailer(header);
    await this.#write();
    await this.#files.sync(`${this.#shard}`);
    const contents = new FileContents(this.#files, this.#name, this.#finished, this.#cache);
    return { header: this.#finished, contents };
  }

  abandon(): Promise<void> {
    return this.#files.remove(this.#name);
  }

  #addTrailer(header: BlockHeader): BlockHeader {
    const labelFilter = this.#filter.finish();
    const trailer = encodeTrailer({ header, labelFilter, offsets: this.#offsets });
    this.#append(trailer);
    return { ...header, file: { trailerBytes: trailer.length, labelFilter } };
  }

  async #write(): Promise<void> {
    await this.#files.write(this.#name, this.#writtenBytes, this.#pending);
    this.#writtenBytes = this.#addedBytes;
    this.#pending = [];
  }
}
