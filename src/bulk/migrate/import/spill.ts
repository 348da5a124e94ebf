/** Append-only byte partitions of any total size. What exceeds the memory budget is compressed into a temporary file. */
import { closeSync, openSync, readSync, writeFileSync } from 'node:fs';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteWriter } from '../../../lib/base/index.ts';
import { temporaryFileError, withTemporaryPath } from './temporary_file.ts';

export const spillBytesDefault: number = 24 * 1024 * 1024;
const fastest = { params: { [constants.ZSTD_c_compressionLevel]: 1 }, chunkSize: 64 * 1024 };

interface Partition {
  buffer: ByteWriter | undefined;
  /** Offset and length of each piece in the file. */
  readonly extents: number[];
  spilledBytes: number;
}

export class Spill {
  readonly #budgetBytes: number;
  readonly #directory: string | undefined;
  readonly #partitions = new Map<number, Partition>();
  #bufferedBytes = 0;
  #last = new ByteWriter(0);
  #lastLength = 0;
  #descriptor: number | undefined;
  #fileBytes = 0;

  /** `directory` is for the temporary file. Default: `$TMPDIR`. */
  constructor(budgetBytes: number, directory?: string) {
    this.#directory = directory;
    this.#budgetBytes = budgetBytes;
  }

  /** Where to append one record. A record is never split between pieces. */
  writer(id: number): ByteWriter {
    this.#bufferedBytes += this.#last.length - this.#lastLength;
    if (this.#bufferedBytes > this.#budgetBytes) this.#flush();
    let partition = this.#partitions.get(id);
    if (partition === undefined) {
      partition = { buffer: undefined, extents: [], spilledBytes: 0 };
      this.#partitions.set(id, partition);
    }
    partition.buffer ??= new ByteWriter(64);
    this.#last = partition.buffer;
    this.#lastLength = this.#last.length;
    return this.#last;
  }

  bytesOf(id: number): number {
    const partition = this.#partitions.get(id);
    return (partition?.spilledBytes ?? 0) + (partition?.buffer?.length ?? 0);
  }

  /** What was appended to a partition, in order. */
  *pieces(id: number): Generator<Uint8Array> {
    const { buffer, extents = [] } = this.#partitions.get(id) ?? {};
    for (let i = 0; i < extents.length; i += 2) {
      const compressed = Buffer.allocUnsafe(extents[i + 1] as number);
      readSync(this.#descriptor as number, compressed, 0, compressed.length, extents[i] as number);
      yield zstdDecompressSync(compressed, { chunkSize: fastest.chunkSize });
    }
    if (buffer !== undefined) yield buffer.bytes.subarray(0, buffer.length);
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    this.#partitions.clear();
  }

  #flush(): void {
    try {
      this.#descriptor ??= withTemporaryPath((path) => openSync(path, 'w+'), this.#directory);
      for (const partition of this.#partitions.values()) {
        const { buffer } = partition;
        if (buffer === undefined) continue;
        const compressed = zstdCompressSync(buffer.bytes.subarray(0, buffer.length), fastest);
        writeFileSync(this.#descriptor, compressed);
        partition.extents.push(this.#fileBytes, compressed.length);
        partition.spilledBytes += buffer.length;
        partition.buffer = undefined;
        this.#fileBytes += compressed.length;
      }
    } catch (error) {
      throw temporaryFileError(error, this.#directory);
    }
    this.#bufferedBytes = 0;
  }
}
