/** A block directory: meta.json, index, chunks and tombstones. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type Labels, LabelsBuilder } from '../../../lib/model/index.ts';
import { checked } from '../checksum.ts';
import { type AggregateChunk, readAggregateChunk } from '../chunks/aggregate_chunk.ts';
import { readChunk } from '../chunks/chunk.ts';
import type { Cursor } from '../cursor.ts';
import { DamageError, damageText, type OnDamage } from '../errors.ts';
import type { Samples, TimeRange } from '../samples.ts';
import { FileWindow, SourceFile } from '../source_file.ts';
import { IndexFile, type SeriesEntry } from './index_file.ts';
import { type BlockMeta, parseMeta } from './meta.ts';
import { parseTombstones } from './tombstones.ts';

const lengthBytesMax = 5;
/** A read covers a series' chunks up to the start of its last one, plus this guess at that one's length. */
const lastChunkBytes = 1024;
const nothingDeleted: readonly TimeRange[] = [];

const window = new FileWindow(256 * 1024);

export interface BlockFiles {
  readonly index: SourceFile;
  /** By name in the folder `chunks`. */
  readonly chunks: ReadonlyMap<string, SourceFile>;
  readonly tombstones: Buffer | undefined;
}

export class Block {
  /** How messages name it. */
  readonly name: string;
  readonly meta: BlockMeta;
  readonly index: IndexFile;
  /** Changes when the samples do, which happens only through a deletion. */
  readonly version: string;
  /** Total of the index and the chunks. */
  readonly bytes: number;
  readonly #files: SourceFile[];
  readonly #chunkFiles: ReadonlyMap<number, SourceFile>;
  readonly #deleted: ReadonlyMap<number, readonly TimeRange[]>;

  /** Throws DamageError if the block cannot be read, or if its deletions are unknown. Otherwise it owns the files. */
  constructor(name: string, meta: BlockMeta, { index, chunks, tombstones }: BlockFiles) {
    this.name = name;
    this.meta = meta;
    this.#deleted =
      tombstones === undefined ? new Map() : inFile('tombstones', () => parseTombstones(tombstones));
    this.version = `${meta.ulid}/${tombstones?.subarray(-4).toString('hex') ?? ''}`;
    this.index = inFile('index', () => new IndexFile(index));
    this.#chunkFiles = new Map([...chunks].map(([number, file]) => [Number(number) - 1, file]));
    this.#files = [index, ...chunks.values()];
    this.bytes = this.#files.reduce((sum, file) => sum + file.size, 0);
  }

  /** Opens all files. */
  static open(directory: string, meta: BlockMeta): Block {
    const path = join(directory, 'tombstones');
    const tombstones = inFile('tombstones', () => (existsSync(path) ? readFileSync(path) : undefined));
    const index = inFile('index', () => new SourceFile(join(directory, 'index')));
    const chunks = new Map<string, SourceFile>();
    try {
      inFile('chunks', () => {
        for (const name of readdirSync(join(directory, 'chunks')))
          if (/^\d+$/.test(name)) chunks.set(name, new SourceFile(join(directory, 'chunks', name)));
      });
      return new Block(Block.nameOf(directory), meta, { index, chunks, tombstones });
    } catch (error) {
      for (const file of [index, ...chunks.values()]) file.close();
      throw error;
    }
  }

  static nameOf(directory: string): string {
    return `block ${basename(directory)}`;
  }

  static readMeta(directory: string): BlockMeta {
    return inFile('meta.json', () => parseMeta(readFileSync(join(directory, 'meta.json'), 'utf8')));
  }

  /** As Thanos returns the series: an external label replaces one of the same name. */
  labelsOf({ labels }: SeriesEntry): Labels {
    const { flat } = this.meta.externalLabels;
    if (flat.length === 0) return labels;
    const builder = new LabelsBuilder(labels);
    for (let i = 0; i < flat.length; i += 2) builder.set(flat[i] as string, flat[i + 1] as string);
    return builder.labels();
  }

  /** Appends the series' samples within `range`, without deleted ones. A damaged chunk is reported and skipped. */
  read(entry: SeriesEntry, range: TimeRange, into: Samples, onDamage: OnDamage): void {
    const first = into.length;
    this.#eachChunk(entry, onDamage, (cursor) =>
      readChunk(cursor.byte(), cursor.bytes, cursor.at, cursor.end, into),
    );
    into.restrict(first, range, this.#deleted.get(entry.id) ?? nothingDeleted);
  }

  /** The same for a downsampled block, with whole chunks. Thanos keeps no tombstones. */
  readAggregates(entry: SeriesEntry, onDamage: OnDamage): AggregateChunk[] {
    const found: AggregateChunk[] = [];
    this.#eachChunk(entry, onDamage, (cursor) =>
      found.push(readAggregateChunk(cursor.byte(), cursor.bytes, cursor.at, cursor.end)),
    );
    return found;
  }

  /** `read` gets a chunk's encoding and data. */
  #eachChunk({ chunks, labels }: SeriesEntry, onDamage: OnDamage, read: (cursor: Cursor) => void): void {
    const lastRef = chunks.at(-1)?.ref ?? 0;
    for (const { ref } of chunks) {
      const number = Math.floor(ref / 2 ** 32);
      const offset = ref - number * 2 ** 32;
      try {
        const file = this.#chunkFiles.get(number);
        if (file === undefined) throw new DamageError('the file is missing');
        const aheadBytes = Math.max(0, lastRef - ref) + lastChunkBytes;
        const length = window.upTo(file, offset, lengthBytesMax, aheadBytes).uvarint();
        read(checked(window.at(file, window.position, 1 + length + 4, aheadBytes)));
      } catch (error) {
        onDamage(
          this.name,
          `chunks/${chunkFileName(number)} at offset ${offset}, series ${labels}: ${damageText(error)}`,
        );
      }
    }
  }

  close(): void {
    for (const file of this.#files.splice(0)) file.close();
  }
}

/** `number` is a chunk's reference divided by 2^32. */
export function chunkFileName(number: number): string {
  return String(number + 1).padStart(6, '0');
}

function inFile<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new DamageError(`${name}: ${damageText(error)}`, { cause: error });
  }
}
