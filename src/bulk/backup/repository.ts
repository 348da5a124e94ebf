/** The backups in one location. Blocks are named by their checksum, so backups share them and none is ever changed. */
import { hash } from 'node:crypto';
import { errorText } from '../../lib/base/index.ts';
import { ArchivedError, type ObjectStore, type StoredObject } from '../../storage/objects/index.ts';
import { mapAhead } from './concurrency.ts';
import { type BlockEntry, clusterOf, decodeManifest, encodeManifest, type Manifest } from './manifest.ts';

const manifestKey = (name: string): string => `backups/${name}.json.gz`;
const manifestPattern = /^backups\/(\d{8}T\d{9}Z-[0-9a-f]{8})\.json\.gz$/;
/** With what an interrupted write leaves in a directory. */
const blockPattern = /^blocks\/[0-9a-f]{2}\/[0-9a-f]{64}(\.[0-9a-f-]{36}\.tmp)?$/;

export const blockKey = (sha256: string): string => `blocks/${sha256.slice(0, 2)}/${sha256}`;

/** A block of the backup is missing, archived, or not what was written. */
export class DamagedBlockError extends Error {}

export class Repository {
  readonly store: ObjectStore;

  constructor(store: ObjectStore) {
    this.store = store;
  }

  /** The names of the complete backups, oldest first. */
  async names(): Promise<string[]> {
    const names: string[] = [];
    for await (const { key } of this.store.list('backups'))
      names.push(...(manifestPattern.exec(key)?.slice(1) ?? []));
    return names.sort();
  }

  /** Checks a name that the user gave. Without one, chooses the newest backup unless that could be the wrong cluster's. */
  async choose(name: string | undefined): Promise<string> {
    const { location } = this.store;
    const names = await this.names();
    const newest = names.at(-1);
    if (newest === undefined) throw new Error(`there is no backup in ${location}`);
    const hint = `"torchring backup list ${location}" shows the names`;
    if (name !== undefined && !names.includes(name)) throw new Error(`there is no backup ${name}; ${hint}`);
    if (name === undefined && new Set(names.map(clusterOf)).size > 1)
      throw new Error(`${location} has backups of several clusters, so choose one with --backup; ${hint}`);
    return name ?? newest;
  }

  async manifest(name: string): Promise<Manifest> {
    const bytes = await this.store.get(manifestKey(name));
    try {
      if (bytes === undefined) throw new Error('it has been deleted');
      return decodeManifest(bytes);
    } catch (cause) {
      throw new Error(`cannot read the manifest ${manifestKey(name)}: ${errorText(cause)}`, { cause });
    }
  }

  /** Manifests have the secrets of teams' receivers. */
  async protectManifests(): Promise<void> {
    await this.store.protect?.('backups');
  }

  putManifest(manifest: Manifest): Promise<void> {
    return this.store.put(manifestKey(manifest.name), encodeManifest(manifest));
  }

  deleteManifest(name: string): Promise<void> {
    return this.store.delete(manifestKey(name));
  }

  /** The size of each block by its key. Files that are not ours are left out. */
  async blockSizes(): Promise<Map<string, number>> {
    return new Map((await this.#blocks()).map(({ key, bytes }) => [key, bytes]));
  }

  /** Like `blockSizes`, without the archived blocks: a new backup must be restorable at once. */
  async readableBlockSizes(): Promise<Map<string, number>> {
    const sizes = new Map<string, number>();
    const readable = async (block: StoredObject) => ((await block.isArchived?.()) ? undefined : block);
    for await (const block of mapAhead(await this.#blocks(), readable))
      if (block) sizes.set(block.key, block.bytes);
    return sizes;
  }

  async #blocks(): Promise<StoredObject[]> {
    const blocks: StoredObject[] = [];
    for await (const object of this.store.list('blocks'))
      if (blockPattern.test(object.key)) blocks.push(object);
    return blocks;
  }

  /** Rejects with DamagedBlockError, or with the store's error. */
  async block({ sha256 }: BlockEntry): Promise<Uint8Array> {
    const key = blockKey(sha256);
    const bytes = await this.store.get(key).catch((error: unknown) => {
      throw error instanceof ArchivedError ? new DamagedBlockError(error.message) : error;
    });
    if (bytes === undefined) throw new DamagedBlockError(`${key} is missing`);
    if (hash('sha256', bytes) !== sha256) throw new DamagedBlockError(`${key} does not match its checksum`);
    return bytes;
  }
}
