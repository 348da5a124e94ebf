/**
 * The interface that a store directory needs from its ordered key-value engine: keys sort bytewise, batches
 * are atomic, and ranges can be read, sized and deleted. An engine provides an `OpenEngine` function, and
 * declares its limitations in `capabilities`, so that callers need not know which engine they use.
 */
import { join } from 'node:path';
import type { FileTree } from '../../lib/disk/index.ts';

export type KeyOperation =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** Keeps a WAL record out of the segments. */
      readonly isForMain?: true;
    }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** Keys from `from` (inclusive) to `to` (exclusive). */
export interface KeyRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export interface ReadOptions {
  /** At most so many entries. */
  readonly limit?: number;
}

export interface EngineCapabilities {
  /**
   * Whether `approximateSize` only consults an index. If not, it reads the whole range, so call it rarely.
   */
  readonly sizeFromIndex: boolean;
}

/** Key and value. */
export type Entry = readonly [Uint8Array, Uint8Array];

/**
 * The caller owns the keys and values that an engine returns. They are plain `Uint8Array`s, except those from
 * `blocks`.
 */
export interface StoreEngine {
  readonly capabilities: EngineCapabilities;
  /** The block files, which are opened and closed with the database that has their catalog. */
  readonly files: FileTree;
  readonly segments: SegmentFolders;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** In the order of `keys`; undefined where there is no such key. */
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  /**
   * Yields the entries in key order, in batches of bounded size, from a snapshot taken when the first batch
   * is requested. Batching avoids the cost of a promise per entry. Keys and values may be Buffers.
   */
  blocks(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly Entry[]>;
  firstKey(range: KeyRange): Promise<Uint8Array | undefined>;
  /** All or nothing. With `sync` it and everything written before is on the disk when this resolves. */
  write(operations: readonly KeyOperation[], sync: boolean): Promise<void>;
  /** Not synced by itself. */
  clear(range: KeyRange): Promise<void>;
  /** Bytes that the range takes on disk; what was written a moment ago may be missing from it. */
  approximateSize(range: KeyRange): Promise<number>;
  /** Gives the space of what was deleted in the range back. RocksDB does so for all ranges. */
  compact(range: KeyRange): Promise<void>;
  close(): Promise<void>;
}

/** Yields the entries of `engine.blocks` one at a time. */
export async function* entriesOf(
  engine: StoreEngine,
  range: KeyRange,
  options?: ReadOptions,
): AsyncGenerator<Entry> {
  for await (const block of engine.blocks(range, options)) {
    for (const [key, value] of block) yield [plainBytes(key), plainBytes(value)];
  }
}

/** A plain Uint8Array view of the bytes. A Buffer's `slice` shares memory, while a Uint8Array's copies. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The directories of a store's WAL segments, by number. */
export interface SegmentFolders {
  /** Ascending. */
  list(): Promise<number[]>;
  /** Makes new directories durable. */
  sync(): Promise<void>;
  /** Durable. A missing segment is no error. */
  remove(number: number): Promise<void>;
  /** Durably notes beside the segments that they have no live key in the range. */
  noteCleared(numbers: readonly number[], range: KeyRange): Promise<void>;
  cleared(): Promise<(KeyRange & { readonly number: number })[]>;
}

export interface SegmentOptions {
  readonly number: number;
  /** Set if the segment is opened for writing. */
  readonly writeBufferBytes?: number;
  /** The segment was in use a moment ago, so its tables are not verified again. */
  readonly isVerified?: boolean;
}

export const writeBufferBytesDefault: number = 4 << 20;

/** Opens or creates the main database of the store in `path`, or one of its WAL segments. Rejects with StoreError `store_open`. */
export type OpenEngine = (path: string, segment?: SegmentOptions) => Promise<StoreEngine>;

export const walPath = (storePath: string): string => join(storePath, 'wal');

export const segmentPath = (storePath: string, number: number): string =>
  join(walPath(storePath), `${number}`.padStart(8, '0'));

/** The directory of a store's block files. */
export const blocksPath = (storePath: string): string => join(storePath, 'blocks');
