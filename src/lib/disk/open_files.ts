/** Reads byte ranges of any number of files through a bounded number of descriptors. */
import { close, open, read } from 'node:fs';
import { promisify } from 'node:util';
import { inReadSlot } from './read_slots.ts';

export const openFilesMax = 128;

const [openFile, readFile, closeFile] = [promisify(open), promisify(read), promisify(close)];

interface OpenFile {
  readonly descriptor: Promise<number>;
  /** Reads in progress, plus one while the file is listed. */
  users: number;
}

export class OpenFiles {
  /** The least recently read comes first. */
  readonly #files = new Map<string, OpenFile>();

  /** Shorter than `length` where the file ends. */
  read(path: string, offset: number, length: number): Promise<Uint8Array> {
    return inReadSlot(() => this.#read(path, offset, length));
  }

  async #read(path: string, offset: number, length: number): Promise<Uint8Array> {
    const file = this.#use(path);
    try {
      return await readRange(await file.descriptor, offset, length);
    } catch (error) {
      this.close(path);
      throw error;
    } finally {
      leave(file);
    }
  }

  /** Reads in progress finish first. */
  close(path: string): void {
    const file = this.#files.get(path);
    this.#files.delete(path);
    if (file !== undefined) leave(file);
  }

  closeAll(): void {
    for (const path of this.#files.keys()) this.close(path);
  }

  #use(path: string): OpenFile {
    const file = this.#files.get(path) ?? { descriptor: openFile(path, 'r'), users: 1 };
    file.users++;
    this.#files.delete(path);
    this.#files.set(path, file);
    if (this.#files.size > openFilesMax) this.close(this.#files.keys().next().value as string);
    return file;
  }
}

function leave(file: OpenFile): void {
  // A failure to open was reported to the readers, and closing a file that was only read loses nothing.
  if (--file.users === 0) file.descriptor.then(closeFile).catch(() => undefined);
}

export async function readRange(descriptor: number, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const { bytesRead } = await readFile(descriptor, bytes, at, length - at, offset + at);
    if (bytesRead === 0) return bytes.subarray(0, at);
    at += bytesRead;
  }
  return bytes;
}
