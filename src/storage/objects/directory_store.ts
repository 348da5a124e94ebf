/** Objects as files below a directory, which is created with the first one. */
import { randomUUID } from 'node:crypto';
import { open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  createDirectory,
  privateDirectory,
  readRange,
  syncDirectory,
  unlessMissing,
} from '../../lib/disk/index.ts';
import type { Bucket, StoredObject } from './object_store.ts';

export class DirectoryStore implements Bucket {
  readonly location: string;

  constructor(location: string) {
    this.location = location;
  }

  /** Rejects if the directory is missing, as on a volume that is not mounted. */
  static async existing(location: string): Promise<DirectoryStore> {
    if ((await unlessMissing(stat(location))) === undefined)
      throw new Error(`the directory ${location} does not exist; mount or create it`);
    return new DirectoryStore(location);
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const path = resolve(this.location, key);
    await createDirectory(dirname(path));
    // Two backups may write the same block at once.
    const temporary = `${path}.${randomUUID()}.tmp`;
    try {
      await writeFile(temporary, bytes, { flush: true });
      await rename(temporary, path);
    } catch (cause) {
      await rm(temporary, { force: true });
      throw new Error(`cannot write ${path}: ${(cause as Error).message}`, { cause });
    }
    await syncDirectory(dirname(path));
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return unlessMissing(readFile(join(this.location, key)));
  }

  async getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const file = await unlessMissing(open(join(this.location, key)));
    return file && readRange(file.fd, offset, length).finally(() => file.close());
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    for (const name of (await unlessMissing(readdir(join(this.location, folder)))) ?? []) {
      const key = `${folder}/${name}`;
      const found = await unlessMissing(stat(join(this.location, key)));
      if (found?.isDirectory()) yield* this.list(key);
      else if (found !== undefined) yield { key, bytes: found.size, modifiedMs: found.mtimeMs };
    }
  }

  delete(key: string): Promise<void> {
    return rm(join(this.location, key), { force: true });
  }

  async protect(folder: string): Promise<void> {
    await privateDirectory(join(this.location, folder));
  }

  async close(): Promise<void> {}
}
