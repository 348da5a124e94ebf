/** Reads and writes block files, manifests and the claim. No byte is used or relied on before it has been verified. */

import { crc32 } from 'node:zlib';
import type { BucketClaim } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, type Problem } from '../../lib/base/index.ts';
import { BlockError, blockErrorCodes } from '../tsdb/index.ts';
import { type BucketClient, bucketError } from './client.ts';
import { Leftovers } from './leftovers.ts';
import {
  claimKey,
  decodeRecord,
  encodeRecord,
  type Manifest,
  manifestKeys,
  type ParsedName,
  parseName,
  partBytes,
  partKey,
  rangeBytes,
  type StoredFile,
} from './manifest.ts';
import type { RangeCache } from './range_cache.ts';

/** The contents of `cluster.json`. */
interface StoredClaim extends Pick<BucketClaim, 'number' | 'generation' | 'hasConflict'> {
  readonly clusterId: string;
}

interface Deps {
  readonly clock: Clock;
  readonly view: { readonly clusterId: string };
}

const blockedMs = 300_000;

export const refusal = (why: string): CodedError => new CodedError('bucket_refused', why);

export const conflictText = (location: string): string =>
  `${location} was also used by a copy of this cluster, or by this cluster before it was restored from snapshots; uploads and deletions have stopped`;

export class DamagedObjectError extends BlockError {
  readonly fault: string;

  constructor(fault: string) {
    super(blockErrorCodes.bucket, bucketError(fault).message);
    this.fault = fault;
  }
}

export class BucketObjects {
  readonly client: BucketClient;
  /** What is wrong with a block or manifest, by its name. */
  readonly damaged: Map<string, string> = new Map();
  /** Objects that could not be read although the bucket responds, by name. That is no damage. */
  readonly failing: Map<string, { readonly problem: Problem; readonly atMs: number }> = new Map();
  readonly leftovers: Leftovers;
  readonly #deps: Deps;
  readonly #cache: RangeCache;

  constructor(client: BucketClient, cache: RangeCache, deps: Deps) {
    this.#deps = deps;
    this.client = client;
    this.#cache = cache;
    this.leftovers = new Leftovers(client);
  }

  /** Through the cache. All methods throw BlockError (`bucket_unreadable`). */
  async read(file: StoredFile, offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    const copy = async (start: number): Promise<void> => {
      const number = start / rangeBytes;
      const name = `${file.id}.${number}.${Math.min(rangeBytes, file.bytes - start)}`;
      const range = await this.#cache.get(name, file.checksums[number] as number, () =>
        this.fetchRange(file, number),
      );
      bytes.set(
        range.subarray(Math.max(0, offset - start), offset + length - start),
        Math.max(0, start - offset),
      );
    };
    const copies: Promise<void>[] = [];
    for (let start = offset - (offset % rangeBytes); start < offset + length; start += rangeBytes)
      copies.push(copy(start));
    await Promise.all(copies);
    return bytes;
  }

  fetchRange(file: StoredFile, number: number): Promise<Uint8Array> {
    const start = number * rangeBytes;
    const [key, length] = [partKey(file.id, start), Math.min(rangeBytes, file.bytes - start)];
    return this.#verified(
      file.id,
      key,
      () => this.client.getRange(key, start % partBytes, length),
      (bytes) => (crc32(bytes) === file.checksums[number] ? bytes : undefined),
    );
  }

  /** Reads all of a block file, or both copies of the manifest of that name, and resolves with what is wrong with it. */
  async faultOf(object: StoredFile | string): Promise<string | undefined> {
    try {
      if (typeof object !== 'string') await this.#verify(object);
      else for (const key of manifestKeys(object)) await this.readRecord(key, object);
      return undefined;
    } catch (error) {
      if (error instanceof DamagedObjectError) return error.fault;
      throw error;
    }
  }

  async #verify(file: StoredFile): Promise<void> {
    for (let start = 0; start < file.bytes; start += partBytes) {
      const key = partKey(file.id, start);
      const expected = file.checksums.slice(start / rangeBytes, (start + partBytes) / rangeBytes).join();
      await this.#verified(
        file.id,
        key,
        () => this.client.get(key, 'bulk'),
        (bytes) => checksumsOf(bytes).join() === expected || undefined,
      );
    }
    this.damaged.delete(file.id);
  }

  /** Stores the bytes that `fill` appends. After a failure it tries to delete them. */
  async upload<T>(
    id: string,
    fill: (append: (pieces: readonly Uint8Array[]) => Promise<void>) => Promise<T>,
  ): Promise<readonly [StoredFile, T]> {
    const file = { id, bytes: 0, checksums: [] as number[] };
    let pending: Uint8Array = new Uint8Array();
    const putPart = async (): Promise<void> => {
      const [key, part] = [partKey(id, file.bytes), pending.subarray(0, partBytes)];
      pending = pending.subarray(part.length);
      file.bytes += part.length;
      file.checksums.push(...checksumsOf(part));
      await this.#put(key, part);
    };
    try {
      const result = await fill(async (pieces) => {
        pending = Buffer.concat([pending, ...pieces]);
        while (pending.length >= partBytes) await putPart();
      });
      if (pending.length > 0) await putPart();
      return [file, result];
    } catch (error) {
      // The sweep spares these until the shard commits, so an upload that keeps failing would fill the bucket.
      for (let start = 0; start < file.bytes; start += partBytes)
        await this.leftovers.delete(partKey(id, start));
      throw error;
    }
  }

  /** Whether background work should leave the block alone for now. */
  isBlocked(id: string): boolean {
    return (
      this.damaged.has(id) ||
      this.#deps.clock.monotonicMs() < (this.failing.get(id)?.atMs ?? -Infinity) + blockedMs
    );
  }

  /** Without the temporary files of a shared directory. */
  async listManifests(shard?: number): Promise<ParsedName[]> {
    const found = new Map<string, ParsedName>();
    for (const key of await this.client.list(shard === undefined ? 'manifests' : `manifests/${shard}`)) {
      const parsed = parseName(key);
      if (parsed !== undefined && manifestKeys(parsed.name).includes(key)) found.set(parsed.name, parsed);
    }
    return [...found.values()];
  }

  readManifest(name: string): Promise<Manifest> {
    const [key, copy] = manifestKeys(name);
    // Try the copy after any error: damage under another cluster's claim is not a DamagedObjectError.
    return this.readRecord<Manifest>(key, name).catch((error: unknown) =>
      this.readRecord<Manifest>(copy, name).catch(() => Promise.reject(error)),
    );
  }

  async writeManifest(manifest: Manifest): Promise<void> {
    await Promise.all(manifestKeys(manifest.name).map((key) => this.writeRecord(key, manifest)));
    this.damaged.delete(manifest.name);
  }

  /** A manifest must have that `name`. */
  async readRecord<T>(key: string, name?: string): Promise<T> {
    const record = await this.#verified(
      name ?? key,
      key,
      () => this.client.get(key),
      (bytes) => {
        const decoded = decodeRecord<T & { readonly name?: string }>(bytes);
        return decoded?.name === name ? decoded : undefined;
      },
    );
    this.damaged.delete(name ?? key);
    return record;
  }

  writeRecord(key: string, record: object): Promise<void> {
    return this.#put(key, encodeRecord(record));
  }

  /** Undefined if there is none. One that cannot be parsed belongs to no cluster. */
  async readClaim(): Promise<StoredClaim | undefined> {
    const bytes = await this.client.get(claimKey);
    const unknown = { clusterId: 'unknown', generation: 0, number: 0 };
    try {
      return bytes && { ...unknown, ...JSON.parse(new TextDecoder().decode(bytes)) };
    } catch {
      return unknown;
    }
  }

  writeClaim({ clusterId, generation, number, hasConflict }: StoredClaim): Promise<void> {
    return this.#put(
      claimKey,
      new TextEncoder().encode(`${JSON.stringify({ clusterId, generation, number, hasConflict })}\n`),
    );
  }

  /** Throws CodedError `bucket_refused` if the bucket has another claim, or a conflict. */
  async assertClaim(own: StoredClaim): Promise<void> {
    const stored = await this.requireClaim();
    this.assertSameClaim(stored, own);
    if (stored.hasConflict) throw refusal(conflictText(this.client.location));
  }

  assertSameClaim(stored: StoredClaim, own: StoredClaim): void {
    const { location } = this.client;
    if (stored.clusterId !== own.clusterId)
      throw refusal(`${location} belongs to the cluster with ID ${stored.clusterId}`);
    if (stored.generation !== own.generation || stored.number !== own.number)
      throw refusal(`${location} is not the bucket that this cluster claimed last`);
  }

  async requireClaim(): Promise<StoredClaim> {
    const stored = await this.readClaim();
    if (stored !== undefined) return stored;
    const reason = `${this.client.location} has no ${claimKey}; check that it is mounted and the same on all nodes`;
    this.client.beginOutage(reason);
    throw bucketError(reason);
  }

  async #put(key: string, bytes: Uint8Array): Promise<void> {
    await this.client.put(key, bytes);
    const stored = await this.client.get(key, 'bulk');
    if (stored === undefined || Buffer.compare(stored, bytes) !== 0)
      throw bucketError(`${key} differs from what was uploaded`);
  }

  /** An object counts as damaged only if two reads say so, in a bucket that has this cluster's claim. */
  async #verified<T>(
    name: string,
    key: string,
    read: () => Promise<Uint8Array | undefined>,
    parse: (bytes: Uint8Array) => T | undefined,
  ): Promise<T> {
    for (let isLast = false; ; isLast = true) {
      const bytes = await read().catch((error: unknown) => {
        if (this.client.outage === undefined)
          this.#noteFailure(name, 'bucket_unavailable', `Failed to read ${key}: ${errorText(error)}`);
        throw error;
      });
      this.failing.delete(name);
      const parsed = bytes && parse(bytes);
      if (parsed !== undefined) return parsed;
      if (isLast) {
        const fault = `${key} is ${bytes === undefined ? 'missing' : 'damaged'}`;
        this.damaged.set(name, fault);
        throw new DamagedObjectError(fault);
      }
      const { clusterId } = await this.requireClaim();
      if (clusterId === this.#deps.view.clusterId) continue;
      const reason = `${this.client.location} belongs to the cluster with ID ${clusterId}`;
      this.#noteFailure(name, 'bucket_refused', reason);
      throw bucketError(`${key} is missing or damaged, and ${reason}`);
    }
  }

  #noteFailure(name: string, code: Problem['code'], message: string): void {
    this.failing.set(name, {
      problem: { code, severity: code === 'bucket_refused' ? 'error' : 'warning', message },
      atMs: this.#deps.clock.monotonicMs(),
    });
  }
}

const checksumsOf = (bytes: Uint8Array): number[] =>
  Array.from({ length: Math.ceil(bytes.length / rangeBytes) }, (_, i) =>
    crc32(bytes.subarray(i * rangeBytes, (i + 1) * rangeBytes)),
  );
