/**
 * Reads a block's index chunks and pages through the cache, and counts its readers: a block
 * that was replaced or has expired is deleted from the disk when its last reader has left.
 */
import { crc32 } from 'node:zlib';
import { assert, ByteFormatError, errorText } from '../../../../lib/base/index.ts';
import type { Share } from '../../../../lib/model/index.ts';
import { BlockError, damaged, unreadable } from '../errors.ts';
import { type BlockHeader, type ChunkSection, sectionsOfChunks } from '../format/block_header.ts';
import { type BlockKind, KeyKind, timesPagesFrom } from '../format/keys.ts';
import { openChunk } from '../index/chunk_frame.ts';
import { smallIndexBytesMax } from '../limits.ts';
import type { BlockContents } from '../stored/contents.ts';
import type { ByteCache, Sized } from './byte_cache.ts';

export interface BlockDeps {
  /** Set if the block was written before a split. */
  readonly share?: Share | undefined;
  readonly contents: BlockContents;
  readonly cache: ByteCache;
}

/** A page and the checksum of its bytes. */
export interface PageKey {
  readonly number: number;
  readonly crc: number;
}

interface Item {
  readonly number: number;
  readonly name: string;
  readonly crc?: number;
}

/** All chunks of an index, from number 1 on; each is parsed when it is first needed. */
interface SmallIndex {
  readonly payloads: readonly Uint8Array[];
  readonly parsed: unknown[];
}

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

  get contents(): BlockContents {
    return this.#deps.contents;
  }

  /** To be paired with `leave`. */
  enter(): void {
    assert(!this.#retired || this.#readers > 0, 'a retired block has no new readers');
    this.#readers++;
  }

  leave(): void {
    this.#readers--;
    assert(this.#readers >= 0, 'as many readers leave as came');
    if (this.#retired && this.#readers === 0) this.#cleared?.();
  }

  /** Resolves when the last reader has left. */
  async retire(): Promise<void> {
    this.#retired = true;
    if (this.#readers > 0) {
      await new Promise<void>((resolve) => {
        this.#cleared = resolve;
      });
    }
    this.#evict();
  }

  /** Compaction reads the index of every block that it replaces, so the cache would fill up even without queries. */
  #evict(): void {
    const { cache, contents } = this.#deps;
    cache.delete(this.#smallIndexKey);
    for (const i of sectionsOfChunks(this.header).keys()) cache.delete(`${this.#cachePrefix}i${i + 1}`);
    for (let page = 0; page < this.header.pages; page++) cache.delete(`${this.#cachePrefix}p${page}`);
    contents.evict?.();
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
    const sections = sectionsOfChunks(this.header);
    const values = await this.contents.read(
      KeyKind.Index,
      sections.map((_, i) => i + 1),
    );
    // What is kept must not hold the whole buffer of the read.
    const payloads = sections.map((section, i) =>
      openChunk(this.contents.chunkKey(i + 1), section, values[i]).slice(),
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
        return { number, name: `index chunk ${number}` };
      });
      return this.#read(KeyKind.Index, items, (bytes, { number }) => {
        const key = this.contents.chunkKey(number);
        // What is kept must not hold the whole buffer of the read.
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
      this.#read(KeyKind.Page, items, (bytes, { number, crc }) => {
        if (crc32(bytes) !== crc) throw new ByteFormatError('it is not the one that was written');
        // An uncompressed page is a view of its bytes, which would keep its neighbours in memory.
        return parse(isKept && bytes.length < bytes.buffer.byteLength ? bytes.slice() : bytes, number);
      });
    const items = wanted.map((page): Item => {
      return { name: pageName(page.number), ...page };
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
    let isOwn = false;
    const found = this.#deps.cache.get(`${this.#cachePrefix}d${name}`, async () => {
      isOwn = true;
      const { value, bytes } = await find();
      return { value, bytes: bytes + name.length * 2 + entryBytes };
    });
    // Concurrent reads share one search, which fails if the read that began it is cancelled or exceeds its budget.
    return isOwn ? found : found.catch(() => this.derived(name, find));
  }

  /** What `derived` has in the cache under that name. */
  known<T>(name: string): T | undefined {
    return this.#deps.cache.find<T>(`${this.#cachePrefix}d${name}`);
  }

  /** Errors are about single items. */
  async #read<T>(
    kind: BlockKind,
    items: readonly Item[],
    parse: (bytes: Uint8Array, item: Item) => Sized<T>,
  ): Promise<(Sized<T> | Error)[]> {
    let values: readonly (Uint8Array | undefined)[];
    try {
      values = await this.contents.read(
        kind,
        items.map(({ number }) => number),
      );
    } catch (cause) {
      const names = items.map(({ name }) => name).join(', ');
      return items.map(() => (cause instanceof BlockError ? cause : unreadable(this.name(names), cause)));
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
    if (cause instanceof ByteFormatError) throw damaged(what, 'it contradicts itself', cause);
    throw cause;
  }
}
