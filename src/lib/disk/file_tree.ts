/** A directory of files that are written once and read by byte ranges. The simulator has an implementation in memory. */
import { constants } from 'node:fs';
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { linkOrCopy, syncDirectory, unlessMissing } from './files.ts';
import { OpenFiles } from './open_files.ts';

/** A file's name is `FOLDER/FILE`. Failures are the system's errors. */
export interface FileTree {
  /** The entries of a folder, or the folders for ''. Empty if it does not exist. */
  list(folder: string): Promise<string[]>;
  /** Undefined for a missing file. */
  size(name: string): Promise<number | undefined>;
  /** Shorter than `length` where the file ends. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Offset 0 creates the file and its folder. The bytes are synced unless `isSynced` is false, but the file's name is not. */
  write(name: string, offset: number, parts: readonly Uint8Array[], isSynced?: boolean): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Gives a file a second name, by a hard link or else a copy. The name is not synced. */
  link(from: string, to: string): Promise<void>;
  /** A missing file is no error. */
  remove(name: string): Promise<void>;
  /** Makes the folder's creations, renames and removals durable. */
  sync(folder: string): Promise<void>;
  /** Durably hard-links files into the directory `path` under the same names, or copies them. */
  linkInto(path: string, names: readonly string[]): Promise<void>;
  /** Closes the files that reads have left open. The tree stays usable. */
  release(): void;
}

export class DiskFileTree implements FileTree {
  readonly #root: string;
  readonly #open = new OpenFiles();
  readonly #syncedFolders = new Set<string>();

  constructor(root: string) {
    this.#root = root;
  }

  async list(folder: string): Promise<string[]> {
    return (await unlessMissing(readdir(this.#path(folder)))) ?? [];
  }

  async size(name: string): Promise<number | undefined> {
    return (await unlessMissing(stat(this.#path(name))))?.size;
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return this.#open.read(this.#path(name), offset, length);
  }

  async write(name: string, offset: number, parts: readonly Uint8Array[], isSynced = true): Promise<void> {
    const path = this.#path(name);
    if (offset === 0) await mkdir(dirname(path), { recursive: true });
    const file = await open(path, constants.O_WRONLY | (offset === 0 ? constants.O_CREAT : 0));
    try {
      const length = parts.reduce((sum, part) => sum + part.length, 0);
      // After a short write, the next one reports the cause.
      for (let at = (await file.writev(parts, offset)).bytesWritten; at < length;)
        at += (await file.write(Buffer.concat(parts), at, length - at, offset + at)).bytesWritten;
      if (isSynced) await file.datasync();
    } finally {
      await file.close();
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await rename(this.#path(from), this.#path(to));
    for (const name of [from, to]) this.#open.close(this.#path(name));
  }

  async link(from: string, to: string): Promise<void> {
    await mkdir(dirname(this.#path(to)), { recursive: true });
    await linkOrCopy(this.#path(from), this.#path(to));
  }

  async remove(name: string): Promise<void> {
    await rm(this.#path(name), { force: true });
    this.#open.close(this.#path(name));
  }

  async sync(folder: string): Promise<void> {
    await unlessMissing(syncDirectory(this.#path(folder)));
    if (this.#syncedFolders.has(folder)) return;
    // The folder and the root may be new themselves.
    for (const path of [this.#root, dirname(this.#root)]) await unlessMissing(syncDirectory(path));
    this.#syncedFolders.add(folder);
  }

  async linkInto(path: string, names: readonly string[]): Promise<void> {
    const target = new DiskFileTree(path);
    for (const [folder, ofFolder] of Map.groupBy(names, (name) => dirname(name))) {
      await mkdir(target.#path(folder), { recursive: true });
      for (const name of ofFolder) await linkOrCopy(this.#path(name), target.#path(name));
      await target.sync(folder);
    }
  }

  release(): void {
    this.#open.closeAll();
  }

  #path(name: string): string {
    return join(this.#root, name);
  }
}
