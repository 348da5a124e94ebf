/** A block directory: meta.json, index, chunks and tombstones. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type Labels, LabelsBuilder } from '../../model/index.ts';
import { checked } from '../checksum.ts';
import { readChunk } from '../chunks/chunk.ts';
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

export class Block {
  /** How messages name it. */
  readonly name: string;
  readonly meta: BlockMeta;
  readonly index: IndexFile;
  /** Changes when the samples do, which happens only through a deletion. */
  readonly version: string;
  /** Total of the index and the chunks. */
  readonly bytes: number;
  readonly #files: SourceFile[] = [];
  readonly #chunkFiles = new Map<number, SourceFile>();
  readonly #deleted: ReadonlyMap<number, readonly TimeRange[]>;

  /** Opens all files. Throws DamageError if the block cannot be read, or if its deletions are unknown. */
  constructor(directory: string, meta: BlockMeta) {
    this.name = Block.nameOf(directory);
    this.meta = meta;
    try {
      const path = join(directory, 'tombstones');
      const tombstones = inFile('tombstones', () => (existsSync(path) ? readFileSync(path) : undefined));
      this.#deleted =
        tombstones === undefined ? new Map() : inFile('tombstones', () => parseTombstones(tombstones));
      this.version = `${meta.ulid}/${tombstones?.subarray(-4).toString('hex') ?? ''}`;
      this.index = inFile('index', () => new IndexFile(this.#open(join(directory, 'index'))));
      inFile('chunks', () => {
        for (const name of readdirSync(join(directory, 'chunks'))) {
          if (/^\d+$/.test(name))
            this.#chunkFiles.set(Number(name) - 1, this.#open(join(directory, 'chunks', name)));
        }
      });
      this.bytes = this.#files.reduce((sum, file) => sum + file.size, 0);
    } catch (error) {
      this.close();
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
  read({ id, chunks, labels }: SeriesEntry, range: TimeRange, into: Samples, onDamage: OnDamage): void {
    const first = into.length;
    const lastRef = chunks.at(-1)?.ref ?? 0;
    for (const { ref } of chunks) {
      const number = Math.floor(ref / 2 ** 32);
      const offset = ref - number * 2 ** 32;
      try {
        const file = this.#chunkFiles.get(number);
        if (file === undefined) throw new DamageError('the file is missing');
        const aheadBytes = Math.max(0, lastRef - ref) + lastChunkBytes;
        const length = window.upTo(file, offset, lengthBytesMax, aheadBytes).uvarint();
        const cursor = checked(window.at(file, window.position, 1 + length + 4, aheadBytes));
        readChunk(cursor.byte(), cursor.bytes, cursor.at, cursor.end, into);
      } catch (error) {
        const file = `chunks/${String(number + 1).padStart(6, '0')}`;
        onDamage(this.name, `${file} at offset ${offset}, series ${labels}: ${damageText(error)}`);
      }
    }
    into.restrict(first, range, this.#deleted.get(id) ?? nothingDeleted);
  }

  close(): void {
    for (const file of this.#files.splice(0)) file.close();
  }

  #open(path: string): SourceFile {
    const file = new SourceFile(path);
    this.#files.push(file);
    return file;
  }
}

function inFile<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new DamageError(`${name}: ${damageText(error)}`, { cause: error });
  }
}
