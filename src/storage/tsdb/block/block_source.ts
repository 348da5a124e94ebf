/**
 * Reads a block's index chunks and pages through the cache, and keeps its keys alive while somebody reads: a block
 * that was replaced or has expired is deleted from the disk when its last reader has left.
 */
import { crc32 } from 'node:zlib';
import { assert, ByteFormatError, errorText } from '../../../lib/base/index.ts';
import { PageFormatError } from '../codec/page_format_error.ts';
import type { StoreEngine } from '../engine.ts';
import { type BlockHeader, type ChunkSection, chunkSections } from './block_header.ts';
import type { ByteCache, Sized } from './byte_cache.ts';
import { openChunk } from './chunk_frame.ts';
import { BlockError, damaged, unreadable } from './errors.ts';
import { readJointly } from './joint_reads.ts';
import { type BlockKind, blockKey, blockKeyRange, KeyKind, timesPagesFrom } from './keys.ts';

/** What all blocks of a store share. */
export interface BlockDeps {
  readonly engine: StoreEngine;
  readonly cache: ByteCache;
}

/** A page and the checksum of its bytes. */
export interface PageKey {
  readonly number: number;
  readonly crc: number;
}

interface Item {
  readonly kind: BlockKind;
  readonly number: number;
  readonly name: string;
  readonly crc?: number;
}

/** All chunks of an index, from number 1 on; each is parsed when it is first needed. */
interface SmallIndex {
  readonly payloads: readonly Uint8Array[];
  readonly parsed: unknown[];
}

/** An index up to this size, that of a few hundred series, is read whole: one read instead of five in a row. */
const smallIndexBytesMax = 16 * 1024;
/** What a small index takes in memory: so many times its bytes, and its objects. */
const parsedGrowth = 6;
const smallIndexBytes = 1500;
/** What an entry of the cache takes even if it holds an empty list. */
const entryBytes = 200;

/** Makes cache keys of blocks that come and go under the same disk keys differ. */
let blocksOpened = 0;

export class BlockSource {
  readonly shard: number;
  readonly header: BlockHeader;
  readonly #deps: BlockDeps;
  /** Unique among the blocks that this thread has opened. */
  readonly id: number = blocksOpened++;
  readonly #cachePrefix = `${this.id}`;
  readonly #smallIndexKey = `${this.#cachePrefix}i`;
  #readers = 0;
  #retired = false;
  #cleared: (() => void) | undefined;

  constructor(shard: number, header: BlockHeader, deps: BlockDeps) {
    this.shard = shard;
    this.header = header;
    this.#deps = deps;
  }

  /** To be paired with `leave`. */
  enter(): void {
    assert(!this.#retired || this.#readers > 0, 'a window that is gone has no new readers');
    this.#readers++;
  }

  leave(): void {
    this.#readers--;
    assert(this.#readers >= 0, 'as many readers leave as came');
    if (this.#retired && this.#readers === 0) this.#cleared?.();
  }

  /** Deletes the keys once nobody reads; the header must be gone already. Resolves when they are. */
  async retire(): Promise<void> {
    this.#retired = true;
    if (this.#readers > 0) {
      await new Promise<void>((resolve) => {
        this.#cleared = resolve;
      });
    }
    await this.#deps.engine.clear(blockKeyRange(this.shard, KeyKind.Index, this.header));
    await this.#deps.engine.clear(blockKeyRange(this.shard, KeyKind.Page, this.header));
  }

  /** One chunk of a section, parsed; at once if it is in the cache. Throws BlockError (`window_damaged`, `window_unreadable`). */
  chunk<T>(section: ChunkSection, index: number, parse: (payload: Uint8Array) => Sized<T>): T | Promise<T> {
    const number = this.header.sections[section].firstChunk + index;
    if (this.#isIndexSmall) {
      const whole = this.#deps.cache.find<SmallIndex>(this.#smallIndexKey);
      if (whole !== undefined) return this.#parsed(whole, number, parse);
      return this.#deps.cache
        .get(this.#smallIndexKey, () => this.#readSmallIndex())
        .then(
          (read) => this.#parsed(read, number, parse),
          // What is intact must stay readable beside a damaged chunk.
          async () => (await this.#chunksApart(section, [index], parse))[0] as T,
        );
    }
    const found = this.#deps.cache.find<T>(`${this.#cachePrefix}i${number}`);
    return found ?? this.#chunksApart(section, [index], parse).then(([chunk]) => chunk as T);
  }

  /** Chunks of a section, parsed; those that are not in the cache are read at once. Throws as `chunk`. */
  chunks<T>(
    section: ChunkSection,
    indexes: readonly number[],
    parse: (payload: Uint8Array) => Sized<T>,
  ): Promise<T[]> {
    if (!this.#isIndexSmall) return this.#chunksApart(section, indexes, parse);
    return Promise.all(indexes.map(async (index) => this.chunk(section, index, parse)));
  }

  get #isIndexSmall(): boolean {
    return this.header.indexBytes <= smallIndexBytesMax;
  }

  async #readSmallIndex(): Promise<Sized<SmallIndex>> {
    const sections: ChunkSection[] = [];
    for (const section of chunkSections)
      for (const _ of this.header.sections[section].firstItems) sections.push(section);
    const keys = sections.map((_, i) => blockKey(this.shard, KeyKind.Index, this.header, i + 1));
    const values = await readJointly(this.#deps.engine, keys);
    // What is kept must not hold a larger buffer of the engine's.
    const payloads = sections.map((section, i) =>
      openChunk(keys[i] as Uint8Array, section, values[i]).slice(),
    );
    return {
      value: { payloads, parsed: [] },
      bytes: this.header.indexBytes * parsedGrowth + smallIndexBytes,
    };
  }

  #parsed<T>({ payloads, parsed }: SmallIndex, number: number, parse: (payload: Uint8Array) => Sized<T>): T {
    try {
      parsed[number - 1] ??= parse(payloads[number - 1] as Uint8Array).value;
    } catch (cause) {
      if (cause instanceof BlockError) throw cause;
      throw damaged(this.name(`index chunk ${number}`), errorText(cause), cause);
    }
    return parsed[number - 1] as T;
  }

  #chunksApart<T>(
    section: ChunkSection,
    indexes: readonly number[],
    parse: (payload: Uint8Array) => Sized<T>,
  ): Promise<T[]> {
    const { firstChunk } = this.header.sections[section];
    const numbers = indexes.map((index) => firstChunk + index);
    const cacheKeys = numbers.map((number) => `${this.#cachePrefix}i${number}`);
    return this.#deps.cache.getMany(cacheKeys, (missing) => {
      const items = missing.map((at): Item => {
        const number = numbers[at] as number;
        return { kind: KeyKind.Index, number, name: `index chunk ${number}` };
      });
      return this.#read(items, (bytes, { number }) => {
        const key = blockKey(this.shard, KeyKind.Index, this.header, number);
        // What is kept must not hold a larger buffer of the engine's.
        return parse(openChunk(key, section, bytes).slice());
      });
    });
  }

  /**
   * Pages, parsed, if their bytes are those that the index or other pages know; what is missing is read at once, and put into the
   * cache if it is to be kept. Throws BlockError (`window_damaged`, `window_unreadable`).
   */
  async pages<T>(
    wanted: readonly PageKey[],
    parse: (bytes: Uint8Array, number: number) => Sized<T>,
    isKept: boolean,
  ): Promise<T[]> {
    const read = (items: readonly Item[]): Promise<(Sized<T> | Error)[]> =>
      this.#read(items, (bytes, { number, crc }) => {
        if (crc32(bytes) !== crc) throw new PageFormatError('it is not the one that was written');
        return parse(bytes, number);
      });
    const items = wanted.map((page): Item => {
      return { kind: KeyKind.Page, name: pageName(page.number), ...page };
    });
    if (!isKept) return (await read(items)).map(readValue);
    const cacheKeys = wanted.map(({ number }) => `${this.#cachePrefix}p${number}`);
    return this.#deps.cache.getMany(cacheKeys, (missing) => read(missing.map((at) => items[at] as Item)));
  }

  /** A page that `pages` has in the cache. */
  knownPage<T>(number: number): T | undefined {
    return this.#deps.cache.find<T>(`${this.#cachePrefix}p${number}`);
  }

  /** What was found out about the block under a name, kept in the cache beside what it was found in. */
  derived<T>(name: string, find: () => Promise<Sized<T>>): Promise<T> {
    return this.#deps.cache.get(`${this.#cachePrefix}d${name}`, async () => {
      const { value, bytes } = await find();
      return { value, bytes: bytes + name.length * 2 + entryBytes };
    });
  }

  /** What `derived` has in the cache under that name. */
  known<T>(name: string): T | undefined {
    return this.#deps.cache.find<T>(`${this.#cachePrefix}d${name}`);
  }

  /** Errors are about single items. */
  async #read<T>(
    items: readonly Item[],
    parse: (bytes: Uint8Array, item: Item) => Sized<T>,
  ): Promise<(Sized<T> | Error)[]> {
    const keys = items.map(({ kind, number }) => blockKey(this.shard, kind, this.header, number));
    let values: readonly (Uint8Array | undefined)[];
    try {
      values = await readJointly(this.#deps.engine, keys);
    } catch (cause) {
      const names = items.map(({ name }) => name).join(', ');
      return items.map(() => unreadable(this.name(names), cause));
    }
    return items.map((item, i) => {
      const bytes = values[i];
      if (bytes === undefined) return damaged(this.name(item.name), 'it is missing');
      try {
        return parse(bytes, item);
      } catch (cause) {
        if (cause instanceof BlockError) return cause;
        return damaged(this.name(item.name), errorText(cause), cause);
      }
    });
  }

  /** For errors. */
  name(what: string): string {
    return `${what} of shard ${this.shard}'s block at ${this.header.startMs} ms`;
  }
}

/** As errors name it. */
function pageName(number: number): string {
  return number < timesPagesFrom ? `page ${number}` : `page of times ${number - timesPagesFrom}`;
}

function readValue<T>(read: Sized<T> | Error): T {
  if (read instanceof Error) throw read;
  return read.value;
}

/** Runs code over parsed bytes that may turn out to be impossible. */
export function trusting<T>(what: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    if (cause instanceof ByteFormatError || cause instanceof PageFormatError)
      throw damaged(what, 'it contradicts itself', cause);
    throw cause;
  }
}
