/** Block files in memory, with what real disks do to them: torn writes, lost renames and removals, and no space. */

import { randomUUID } from 'node:crypto';
import { glob, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FileTree } from '../../../lib/disk/index.ts';
import { blocksPath } from '../engine.ts';

interface File {
  bytes: Uint8Array;
}

/** One atomic change of a folder: names with their new files. */
type NameChange = readonly (readonly [name: string, file: File | undefined])[];

const systemError = (code: string, text: string): Error =>
  Object.assign(new Error(`${code}: ${text}`), { code });
const folderOf = (name: string): string => name.slice(0, name.indexOf('/'));

function apply(files: Map<string, File>, change: NameChange): void {
  for (const [name, file] of change) {
    if (file === undefined) files.delete(name);
    else files.set(name, file);
  }
}

/** What `linkInto` has made, by its path. */
const linked = new Map<string, Map<string, Uint8Array>>();

export const snapshotPath = (): string => join(tmpdir(), `torchring-snapshot-${randomUUID()}`);

export class MemoryFileTree implements FileTree {
  /** A write then stores half of its bytes, and fails. */
  isFull = false;
  #current = new Map<string, File>();
  readonly #synced = new Map<string, File>();
  /** By folder. */
  readonly #unsynced = new Map<string, NameChange[]>();

  get names(): string[] {
    return [...this.#current.keys()].sort();
  }

  /** Finished or not. */
  get blockNames(): string[] {
    return this.names.filter((name) => /\.(block|tmp)$/.test(name));
  }

  /** The stored bytes themselves, so that a test can damage them. */
  contents(name: string): Uint8Array {
    return this.#file(name).bytes;
  }

  /** Doing it again restores the file. */
  flipBit(name: string, offset: number): void {
    const bytes = this.contents(name);
    bytes[offset] = (bytes[offset] ?? 0) ^ 1;
  }

  /** Durably replaces or removes a file. */
  set(name: string, bytes: Uint8Array | undefined): void {
    this.#change(name, [[name, bytes && { bytes }]]);
    void this.sync(folderOf(name));
  }

  /** Each creation, rename and removal since its folder's last sync is lost, unless `survives` says otherwise. */
  cutPower(survives: () => boolean = () => false): void {
    for (const change of [...this.#unsynced.values()].flat()) if (survives()) apply(this.#synced, change);
    this.#unsynced.clear();
    this.#current = new Map(this.#synced);
  }

  async list(folder: string): Promise<string[]> {
    if (folder === '') return [...new Set(this.names.map(folderOf))];
    return this.names
      .filter((name) => folderOf(name) === folder)
      .map((name) => name.slice(folder.length + 1));
  }

  async size(name: string): Promise<number | undefined> {
    return this.#current.get(name)?.bytes.length;
  }

  async read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return this.contents(name).slice(offset, offset + length);
  }

  async write(name: string, offset: number, parts: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(parts);
    if (offset === 0 && !this.#current.has(name)) this.#change(name, [[name, { bytes: new Uint8Array() }]]);
    const file = this.#file(name);
    const landed = this.isFull ? bytes.subarray(0, bytes.length >> 1) : bytes;
    const grown = new Uint8Array(Math.max(file.bytes.length, offset + landed.length));
    grown.set(file.bytes);
    grown.set(landed, offset);
    file.bytes = grown;
    if (this.isFull) throw systemError('ENOSPC', 'No space left on device');
  }

  async rename(from: string, to: string): Promise<void> {
    this.#change(from, [
      [to, this.#file(from)],
      [from, undefined],
    ]);
  }

  async link(from: string, to: string): Promise<void> {
    this.#change(to, [[to, this.#file(from)]]);
  }

  async remove(name: string): Promise<void> {
    this.#change(name, [[name, undefined]]);
  }

  async sync(folder: string): Promise<void> {
    for (const change of this.#unsynced.get(folder) ?? []) apply(this.#synced, change);
    this.#unsynced.delete(folder);
  }

  async linkInto(path: string, names: readonly string[]): Promise<void> {
    const target = linked.get(path) ?? new Map<string, Uint8Array>();
    for (const name of names) target.set(name, this.contents(name));
    linked.set(path, target);
  }

  /** Moves here the files that a store in memory or on the disk has linked into the snapshot at `path`. */
  async takeSnapshot(path: string): Promise<void> {
    const root = blocksPath(path);
    for (const [name, bytes] of linked.get(root) ?? []) this.set(name, bytes);
    if (linked.delete(root)) return;
    for await (const name of glob('*/*', { cwd: root }))
      this.set(name, new Uint8Array(await readFile(join(root, name))));
    await rm(path, { recursive: true, force: true });
  }

  release(): void {}

  #file(name: string): File {
    const file = this.#current.get(name);
    if (file === undefined) throw systemError('ENOENT', `no such file: ${name}`);
    return file;
  }

  #change(name: string, change: NameChange): void {
    apply(this.#current, change);
    this.#unsynced.set(folderOf(name), [...(this.#unsynced.get(folderOf(name)) ?? []), change]);
  }
}

/** Awaits `beforeChange` ahead of each change, and between the halves of a write, so that a fault can tear it. */
export function interceptedFiles(
  files: FileTree,
  beforeChange: () => void | Promise<void>,
  afterRead: (bytes: Uint8Array, name: string) => Uint8Array = (bytes) => bytes,
): FileTree {
  const change = async (run: () => Promise<void>): Promise<void> => {
    await beforeChange();
    await run();
  };
  return {
    list: (folder) => files.list(folder),
    size: (name) => files.size(name),
    read: async (name, offset, length) => afterRead(await files.read(name, offset, length), name),
    write: async (name, offset, parts) => {
      const bytes = Buffer.concat(parts);
      const half = bytes.length >> 1;
      await change(() => files.write(name, offset, [bytes.subarray(0, half)]));
      await change(() => files.write(name, offset + half, [bytes.subarray(half)]));
    },
    rename: (from, to) => change(() => files.rename(from, to)),
    link: (from, to) => change(() => files.link(from, to)),
    remove: (name) => change(() => files.remove(name)),
    sync: (folder) => change(() => files.sync(folder)),
    linkInto: (path, names) => files.linkInto(path, names),
    release: () => files.release(),
  };
}
