/**
 * A file opened read-only, with the length that it had then. It stays readable when a running Prometheus deletes it, and
 * what Prometheus appends later is not seen.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { Cursor } from './cursor.ts';
import { DamageError } from './errors.ts';

export class SourceFile {
  readonly path: string;
  readonly size: number;
  readonly #descriptor: number;

  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, 'r');
    this.size = fstatSync(this.#descriptor).size;
  }

  read(offset: number, length: number): Buffer {
    this.require(offset, length);
    const bytes = Buffer.allocUnsafe(length);
    this.readInto(bytes, offset, length);
    return bytes;
  }

  readInto(bytes: Uint8Array, offset: number, length: number): void {
    for (let done = 0; done < length;) {
      const count = readSync(this.#descriptor, bytes, done, length - done, offset + done);
      if (count === 0) throw new DamageError(`the file was truncated at offset ${offset + done}`);
      done += count;
    }
  }

  require(offset: number, length: number): void {
    if (offset >= 0 && length >= 0 && offset + length <= this.size) return;
    throw new DamageError(`${length} bytes at offset ${offset} are beyond the end of the file`);
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}

/** A damaged length must not allocate gigabytes. No chunk or index entry comes near this. */
const entryBytesMax = 64 * 1024 * 1024;

/** A buffer that moves over files, for many small reads that mostly go forward. */
export class FileWindow {
  #cursor: Cursor;
  #file: SourceFile | undefined;
  #offset = 0;
  #length = 0;

  constructor(bytes: number) {
    this.#cursor = new Cursor(Buffer.allocUnsafeSlow(bytes));
  }

  /** A cursor over exactly these bytes, valid until the next call. On a miss, reads `aheadBytes` if that is more. */
  at(
    file: SourceFile,
    offset: number,
    length: number,
    aheadBytes: number = this.#cursor.bytes.length,
  ): Cursor {
    if (file !== this.#file || offset < this.#offset || offset + length > this.#offset + this.#length) {
      file.require(offset, length);
      if (length > entryBytesMax) throw new DamageError(`implausible length ${length} at offset ${offset}`);
      if (length > this.#cursor.bytes.length) this.#cursor = new Cursor(Buffer.allocUnsafeSlow(length));
      this.#file = undefined;
      this.#offset = offset;
      this.#length = Math.min(Math.max(length, aheadBytes), this.#cursor.bytes.length, file.size - offset);
      file.readInto(this.#cursor.bytes, offset, this.#length);
      this.#file = file;
    }
    this.#cursor.at = offset - this.#offset;
    this.#cursor.end = this.#cursor.at + length;
    return this.#cursor;
  }

  /** Like `at`, with fewer bytes where the file ends earlier. */
  upTo(file: SourceFile, offset: number, length: number, aheadBytes?: number): Cursor {
    return this.at(file, offset, Math.max(1, Math.min(length, file.size - offset)), aheadBytes);
  }

  /** The offset in the file of the cursor's position. */
  get position(): number {
    return this.#offset + this.#cursor.at;
  }
}
