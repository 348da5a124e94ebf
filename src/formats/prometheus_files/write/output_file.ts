/** A new file of a block, written front to back through a buffer. */
import { closeSync, fsyncSync, openSync, writeFileSync } from 'node:fs';
import { ByteWriter } from '../../../lib/base/index.ts';
import { crc32c } from '../../../lib/disk/index.ts';

const bufferBytes = 1024 * 1024;

export function writeUint32(writer: ByteWriter, value: number): void {
  for (let shift = 24; shift >= 0; shift -= 8) writer.u8(value >>> shift);
}

/** Appends the checksum of everything from `start` on. */
export function writeChecksum(writer: ByteWriter, start: number): void {
  writeUint32(writer, crc32c(writer.bytes.subarray(start, writer.length)));
}

export function written(writer: ByteWriter): Uint8Array {
  return writer.bytes.subarray(0, writer.length);
}

export class OutputFile {
  readonly #descriptor: number;
  readonly #buffer = new ByteWriter();
  #flushedBytes = 0;

  constructor(path: string) {
    this.#descriptor = openSync(path, 'wx');
  }

  get position(): number {
    return this.#flushedBytes + this.#buffer.length;
  }

  /** Where to append. The previous result must not be used any more. */
  writer(): ByteWriter {
    if (this.#buffer.length >= bufferBytes) this.#flush();
    return this.#buffer;
  }

  align(bytes: number): void {
    while (this.position % bytes !== 0) this.#buffer.u8(0);
  }

  close(): void {
    this.#flush();
    fsyncSync(this.#descriptor);
    closeSync(this.#descriptor);
  }

  #flush(): void {
    writeFileSync(this.#descriptor, written(this.#buffer));
    this.#flushedBytes += this.#buffer.length;
    this.#buffer.reset();
  }
}
