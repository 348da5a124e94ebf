/** File operations that repairs rely on. */
import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, openSync } from 'node:fs';
import { chmod, copyFile, link, mkdir, open, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

export const hasCode = (error: unknown, code: string): boolean =>
  (error as NodeJS.ErrnoException | undefined)?.code === code;

export async function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Creates the missing directories of a path, and syncs their names. */
export async function createDirectory(path: string): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true });
  for (let made = resolve(path); first !== undefined && made.length >= first.length; made = dirname(made))
    await syncDirectory(dirname(made));
}

/** Durable when it resolves; a crash leaves the old contents or the new. Creates the directory. */
export async function replaceFile(
  path: string,
  contents: string | Uint8Array | AsyncIterable<string>,
  mode?: number,
): Promise<void> {
  await createDirectory(dirname(path));
  await writeFile(`${path}.new`, contents, { flush: true, mode });
  await rename(`${path}.new`, path);
  await syncDirectory(dirname(path));
}

/**
 * Creates a directory for secrets, or closes an existing one to other users. A group that may write keeps its rights,
 * because that is how a Kubernetes volume with `fsGroup` is shared between user IDs.
 */
export async function privateDirectory(path: string): Promise<void> {
  await createDirectory(path);
  const { mode } = await stat(path);
  const closed = mode & 0o020 ? 0o007 : 0o077;
  if (mode & closed) await chmod(path, mode & 0o7777 & ~closed);
}

export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const directory = await open(path);
  await directory.sync().finally(() => directory.close());
}

export function syncDirectorySync(path: string): void {
  // Windows cannot open directories, and syncs a file's name with the file.
  if (process.platform === 'win32') return;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** Copies a file that is never changed in place: as a hard link, which takes no space, where the file system has them. */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return;
    await copyFile(from, to);
    const copy = await open(to, 'r+');
    await copy.sync().finally(() => copy.close());
  }
}

/** Copies a closed database. */
export async function cloneDatabase(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const copy = /\.(ldb|sst)$/.test(entry.name) ? linkOrCopy : copyFile;
    if (entry.isFile()) await copy(join(from, entry.name), join(to, entry.name));
  }
}

const probePieceBytes = 1 << 20;

/** Rejects unless the directory takes a file of this size. Free space says nothing of quotas, limits or read-only mounts. */
export async function probeWrite(directory: string, bytes: number): Promise<void> {
  const path = join(directory, 'write-probe');
  // Random, because the file system may compress or deduplicate.
  function* pieces(): Generator<Uint8Array> {
    for (let left = bytes; left > 0; left -= probePieceBytes)
      yield randomBytes(Math.min(left, probePieceBytes));
  }
  try {
    await writeFile(path, pieces(), { flush: true });
  } finally {
    await rm(path, { force: true });
  }
}

/** The directory that holds the quarantined data of all databases beside this one. */
export const quarantineRoot = (databasePath: string): string => join(dirname(databasePath), 'quarantine');

/** A time as it appears in the name of a quarantine directory. */
export const compactTime = (timeMs: number): string => new Date(timeMs).toISOString().replace(/[-:.]/g, '');
