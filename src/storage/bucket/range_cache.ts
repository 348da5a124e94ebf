/** Ranges of objects on the local disk; the least recently used go first, also when new samples need the space. A failing disk only causes misses. */

import { crc32 } from 'node:zlib';
import type { Clock } from '../../lib/base/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';

/** A query reads a range several times in a row: the trailer, the index, and then pages. */
const recentBytesMax = 16 << 20;
/** Ranges that arrive faster than the disk takes them are not cached. */
const unwrittenBytesMax = 64 << 20;
/** Reads of a range within this time count as one hit or miss. */
const sameUseMs = 1_000;
/** Each file takes several turns of the event loop, which are long while a query runs. */
const filesAtOnce = 32;
const diskBlockBytes = 4096;

/** A file is named `ID.NUMBER.LENGTH`, so that a start need not look at it. */
const lengthOf = (name: string): number => Number(name.split('.')[2]) || 0;
const spaceOf = (name: string): number => Math.ceil(lengthOf(name) / diskBlockBytes) * diskBlockBytes;

export class RangeCache {
  bytes = 0;
  hits = 0;
  misses = 0;
  readonly #files: FileTree;
  readonly #clock: Clock;
  readonly #folder: string;
  readonly #bytesMax: number;
  readonly #spareBytes: () => Promise<number>;
  readonly #stored = new Set<string>();
  readonly #recent = new Map<string, { readonly bytes: Uint8Array; usedMs: number }>();
  readonly #reading = new Map<string, Promise<Uint8Array>>();
  readonly #unwritten = new Map<string, Uint8Array>();
  #recentBytes = 0;
  #unwrittenBytes = 0;
  #changes: Promise<void> = Promise.resolve();

  /** `spareBytes` is the disk space that the cache may take in addition; if it is negative, the space that it must free. */
  constructor(
    files: FileTree,
    folder: string,
    bytesMax: number,
    clock: Clock,
    spareBytes = async (): Promise<number> => Infinity,
  ) {
    this.#spareBytes = spareBytes;
    this.#clock = clock;
    this.#files = files;
    this.#folder = folder;
    this.#bytesMax = bytesMax;
  }

  async open(): Promise<void> {
    for (const name of await this.#files.list(this.#folder).catch(() => [])) this.#list(name);
    this.trim();
  }

  /** Frees the space that the disk no longer has to spare. */
  trim(): void {
    if (this.#stored.size > 0) this.#change(() => this.#makeRoom(0));
  }

  /** `fetch` has to verify the checksum itself. The result must not be changed. */
  async get(name: string, checksum: number, fetch: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const [recent, nowMs] = [this.#recent.get(name), this.#clock.monotonicMs()];
    if (recent !== undefined && nowMs > recent.usedMs + sameUseMs) {
      this.hits++;
      recent.usedMs = nowMs;
    }
    const known = recent?.bytes ?? this.#unwritten.get(name) ?? this.#reading.get(name);
    if (known !== undefined) return known;
    const reading = this.#read(name, checksum, fetch);
    this.#reading.set(name, reading);
    try {
      return this.#remember(name, await reading);
    } finally {
      this.#reading.delete(name);
    }
  }

  /** Removes the ranges of these blocks, which may hold deleted samples. */
  forget(ids: ReadonlySet<string>): void {
    if (ids.size === 0) return;
    this.#change(async () => {
      for (const name of this.#stored)
        if (ids.has(name.slice(0, name.indexOf('.')))) await this.#remove(name);
    });
  }

  /** Resolves when the disk has taken the changes so far. */
  settled(): Promise<void> {
    return this.#changes;
  }

  async #read(name: string, checksum: number, fetch: () => Promise<Uint8Array>): Promise<Uint8Array> {
    if (this.#stored.delete(name)) {
      this.#stored.add(name);
      const bytes = await this.#files
        .read(`${this.#folder}/${name}`, 0, lengthOf(name))
        .catch(() => undefined);
      if (bytes !== undefined && crc32(bytes) === checksum) {
        this.hits++;
        return bytes;
      }
      this.#change(() => this.#remove(name));
    }
    this.misses++;
    const bytes = await fetch();
    this.#store(name, bytes);
    return bytes;
  }

  #remember(name: string, bytes: Uint8Array): Uint8Array {
    this.#recent.set(name, { bytes, usedMs: this.#clock.monotonicMs() });
    this.#recentBytes += bytes.length;
    for (const [oldest, entry] of this.#recent) {
      if (this.#recentBytes <= recentBytesMax) break;
      this.#recent.delete(oldest);
      this.#recentBytes -= entry.bytes.length;
    }
    return bytes;
  }

  #store(name: string, bytes: Uint8Array): void {
    if (spaceOf(name) > this.#bytesMax || this.#unwrittenBytes > unwrittenBytesMax) return;
    this.#unwrittenBytes += bytes.length;
    this.#unwritten.set(name, bytes);
    this.#change(() => this.#writeSome());
  }

  async #writeSome(): Promise<void> {
    if (this.#unwritten.size === 0) return;
    const some = new Map<string, Uint8Array>();
    let space = 0;
    for (const [name, bytes] of this.#unwritten) {
      if (some.size === filesAtOnce || space + spaceOf(name) > this.#bytesMax) break;
      some.set(name, bytes);
      space += spaceOf(name);
    }
    try {
      if (await this.#makeRoom(space))
        await Promise.allSettled(Array.from(some, ([name, bytes]) => this.#write(name, bytes)));
    } finally {
      for (const [name, { length }] of some) {
        this.#unwritten.delete(name);
        this.#unwrittenBytes -= length;
      }
    }
  }

  /** Not synced: a range that a power loss has torn fails its checksum, and is fetched again. */
  async #write(name: string, bytes: Uint8Array): Promise<void> {
    if (this.#stored.has(name)) return;
    await this.#files.write(`${this.#folder}/${name}`, 0, [bytes], false).then(
      () => this.#list(name),
      () => this.#remove(name),
    );
  }

  #list(name: string): void {
    this.#stored.add(name);
    this.bytes += spaceOf(name);
  }

  /** Resolves with whether that many more bytes fit. */
  async #makeRoom(bytes: number): Promise<boolean> {
    const bytesMax = Math.min(this.#bytesMax, this.bytes + (await this.#spareBytes()));
    while (this.bytes + bytes > bytesMax && this.#stored.size > 0) {
      const oldest: string[] = [];
      let excess = this.bytes + bytes - bytesMax;
      for (const name of this.#stored) {
        if (excess <= 0 || oldest.length === filesAtOnce) break;
        oldest.push(name);
        excess -= spaceOf(name);
      }
      await Promise.all(oldest.map((name) => this.#remove(name)));
    }
    return this.bytes + bytes <= bytesMax;
  }

  async #remove(name: string): Promise<void> {
    await this.#files.remove(`${this.#folder}/${name}`);
    if (this.#stored.delete(name)) this.bytes -= spaceOf(name);
  }

  #change(change: () => Promise<unknown>): void {
    this.#changes = this.#changes.then(change).then(
      () => undefined,
      () => undefined,
    );
  }
}
