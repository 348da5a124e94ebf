/**
 * A store engine over any database that speaks abstract-level, which is all that LevelDB's and RocksDB's bindings have in
 * common. Entries come in blocks of rows, because one promise per row costs more than the row.
 */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../lib/base/index.ts';
import { DiskFileTree, type FileTree, inReadSlot, logSyncer } from '../../lib/disk/index.ts';
import {
  blocksPath,
  type EngineCapabilities,
  type Entry,
  entriesOf,
  type KeyOperation,
  type KeyRange,
  plainBytes,
  type ReadOptions,
  type SegmentFolders,
  type StoreEngine,
} from './engine.ts';
import { StoreError, storeErrorCodes } from './errors.ts';
import { segmentFolders } from './segments/segment_folders.ts';

/** Rows and bytes that an iterator fetches at once. */
const blockRowsMax = 1000;
const blockBytesMax = 1 << 20;

interface BlockReader<Row> {
  nextv(rows: number): Promise<Row[]>;
  close(): Promise<void>;
}

interface IteratorOptions {
  gte: Uint8Array;
  lt: Uint8Array;
  limit?: number;
  highWaterMarkBytes?: number;
}

/** The part of abstract-level that is used, in the shape that its first and its third version share. */
export interface LevelDatabase {
  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  batch(operations: KeyOperation[], options: { sync: boolean }): Promise<void>;
  iterator(options: IteratorOptions): BlockReader<[Uint8Array, Uint8Array]>;
  keys(options: IteratorOptions): BlockReader<Uint8Array>;
  clear(range: { gte: Uint8Array; lt: Uint8Array }): Promise<void>;
  close(): Promise<void>;
}

/** Optional operations that only some databases support. */
export interface LevelExtras {
  /** Reads a range's size from the engine's index; without it `approximateSize` adds up what it reads. */
  readonly sizeOf?: (range: KeyRange) => Promise<number>;
  /** Rewrites the files of a range without what was deleted. */
  readonly compact?: (range: KeyRange) => Promise<void>;
}

export class AbstractLevelEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities;
  readonly files: FileTree;
  readonly segments: SegmentFolders;
  readonly #syncLogs: () => Promise<void>;
  readonly #database: LevelDatabase;
  readonly #extras: LevelExtras;

  constructor(path: string, database: LevelDatabase, extras: LevelExtras = {}) {
    this.#database = database;
    this.#syncLogs = logSyncer(path);
    this.#extras = extras;
    this.files = new DiskFileTree(blocksPath(path));
    this.segments = segmentFolders(path);
    this.capabilities = { sizeFromIndex: extras.sizeOf !== undefined };
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const values = await inReadSlot(() => this.#database.getMany([...keys]));
    return values.map((value) => (value === undefined ? undefined : plainBytes(value)));
  }

  async *blocks(range: KeyRange, options: ReadOptions = {}): AsyncIterable<readonly Entry[]> {
    const { limit = Number.POSITIVE_INFINITY } = options;
    const bounds = { gte: range.from, lt: range.to, highWaterMarkBytes: blockBytesMax };
    const iterator = this.#database.iterator(Number.isFinite(limit) ? { ...bounds, limit } : bounds);
    const read = (): Promise<readonly Entry[]> => inReadSlot(() => iterator.nextv(blockRowsMax));
    let next = read();
    try {
      for (;;) {
        const block = await next;
        if (block.length === 0) return;
        // Prefetch the next batch while the caller processes this one.
        next = read();
        yield block;
      }
    } finally {
      // Ignore the failure of an abandoned operation.
      next.catch(() => undefined);
      await iterator.close();
    }
  }

  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    const iterator = this.#database.keys({ gte: range.from, lt: range.to, limit: 1 });
    try {
      const [key] = await inReadSlot(() => iterator.nextv(1));
      return key === undefined ? undefined : plainBytes(key);
    } finally {
      await iterator.close();
    }
  }

  async write(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    await this.#database.batch([...operations], { sync });
    if (sync) await this.#syncLogs();
  }

  async clear(range: KeyRange): Promise<void> {
    await this.#database.clear({ gte: range.from, lt: range.to });
  }

  async approximateSize(range: KeyRange): Promise<number> {
    if (this.#extras.sizeOf !== undefined) return this.#extras.sizeOf(range);
    let bytes = 0;
    for await (const [key, value] of entriesOf(this, range)) bytes += key.length + value.length;
    return bytes;
  }

  async compact(range: KeyRange): Promise<void> {
    await this.#extras.compact?.(range);
  }

  close(): Promise<void> {
    this.files.release();
    return this.#database.close();
  }
}

export function openError(path: string, cause: unknown): StoreError {
  const reason =
    cause instanceof Error && cause.cause !== undefined ? errorText(cause.cause) : errorText(cause);
  return new StoreError(storeErrorCodes.open, `cannot open the store in ${path}: ${reason}`, { cause });
}

/**
 * LevelDB and RocksDB treat a directory without the file CURRENT as new and delete its data. Throws if there is data:
 * an operator must restore that file.
 */
export async function assertNotBeheaded(path: string): Promise<void> {
  const names = await readdir(path);
  if (names.includes('CURRENT')) return;
  for (const name of names.filter((one) => /\.(ldb|sst|log)$/.test(one))) {
    if ((await stat(join(path, name))).size === 0) continue;
    throw new Error(`its file CURRENT is missing, and ${name} holds data that opening would delete`);
  }
}
