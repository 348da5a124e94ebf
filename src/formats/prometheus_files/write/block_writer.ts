/** Writes a Prometheus block from series in any order. Labels wait in memory, and chunks in a file, until they are sorted. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ByteWriter } from '../../../lib/base/index.ts';
import { syncDirectorySync } from '../../../lib/disk/index.ts';
import { Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { chunkAt } from '../../remote/index.ts';
import { chunkFileName } from '../block/block.ts';
import { SourceFile } from '../source_file.ts';
import { ulidOf } from '../ulid.ts';
import { IndexWriter } from './index_writer.ts';
import { OutputFile, writeChecksum, writeUint32, written } from './output_file.ts';

const chunkFileMagic = 0x85bd40dd;
const chunkFileBytesMax = 512 * 1024 * 1024;

/** In the file are its chunks, then its chunk list as in the index, without the first chunk's reference. */
interface WaitingSeries {
  readonly labels: Labels;
  readonly offset: number;
  readonly chunkBytes: number;
  readonly listBytes: number;
  /** Where in the list that reference belongs. */
  readonly refAt: number;
}

export class BlockWriter {
  readonly #ulid: string;
  readonly #destination: string;
  /** Prometheus ignores a directory with this suffix, and deletes it at its next start. */
  readonly #temporary: string;
  readonly #waiting: OutputFile;
  readonly #series: WaitingSeries[] = [];
  readonly #hashes = new Set<bigint>();
  readonly #symbols = new Map<string, string>();
  readonly #list = new ByteWriter();
  #samples = 0;
  #chunks = 0;
  #minMs = Infinity;
  #maxMs = -Infinity;

  constructor(directory: string, nowMs: number) {
    this.#ulid = ulidOf(nowMs, randomBytes(10));
    this.#destination = join(directory, this.#ulid);
    this.#temporary = `${this.#destination}.tmp-for-creation`;
    mkdirSync(join(this.#temporary, 'chunks'), { recursive: true });
    this.#waiting = new OutputFile(join(this.#temporary, 'unsorted'));
  }

  get seriesCount(): number {
    return this.#series.length;
  }

  /** A block can hold a series only once. */
  mayHold(labels: Labels): boolean {
    return this.#hashes.has(labels.hash());
  }

  /** The series must have a sample. */
  add(series: SeriesColumns): void {
    const { timestamps, values } = series;
    const words = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
    const chunks = [];
    for (let at = 0; at < timestamps.length; at = chunks.at(-1)?.end ?? Infinity)
      chunks.push(chunkAt(series, words, at));
    const offset = this.#waiting.position;
    const out = this.#waiting.writer();
    const list = this.#list;
    list.reset();
    list.varint(chunks.length);
    let [at, refAt, previousBytes] = [0, 0, 0];
    for (const { type, data, end } of chunks) {
      const minMs = timestamps[at] as number;
      if (at === 0) list.varsint(minMs);
      else list.varint(minMs - (timestamps[at - 1] as number));
      list.varint((timestamps[end - 1] as number) - minMs);
      if (at === 0) refAt = list.length;
      else list.varsint(previousBytes);
      const start = out.length;
      out.varint(data.length);
      out.u8(type);
      out.raw(data);
      writeChecksum(out, out.length - data.length - 1);
      previousBytes = out.length - start;
      at = end;
    }
    const chunkBytes = this.#waiting.position - offset;
    out.raw(written(list));
    this.#series.push({
      labels: this.#interned(series.labels),
      offset,
      chunkBytes,
      listBytes: list.length,
      refAt,
    });
    this.#hashes.add(series.labels.hash());
    this.#samples += timestamps.length;
    this.#chunks += chunks.length;
    this.#minMs = Math.min(this.#minMs, timestamps[0] as number);
    this.#maxMs = Math.max(this.#maxMs, timestamps.at(-1) as number);
  }

  /** Completes the block, which must have a series, and returns its directory. */
  finish(): string {
    this.#waiting.close();
    const waiting = new SourceFile(join(this.#temporary, 'unsorted'));
    this.#writeSorted(waiting);
    waiting.close();
    rmSync(waiting.path);
    const ulid = this.#ulid;
    const stats = { numSamples: this.#samples, numSeries: this.#series.length, numChunks: this.#chunks };
    const meta = {
      ulid,
      minTime: this.#minMs,
      maxTime: this.#maxMs + 1,
      stats,
      compaction: { level: 1, sources: [ulid] },
      version: 1,
    };
    const file = new OutputFile(join(this.#temporary, 'meta.json'));
    file.writer().raw(Buffer.from(JSON.stringify(meta, undefined, '\t')));
    file.close();
    for (const folder of ['chunks', '']) syncDirectorySync(join(this.#temporary, folder));
    renameSync(this.#temporary, this.#destination);
    syncDirectorySync(dirname(this.#destination));
    return this.#destination;
  }

  discard(): void {
    rmSync(this.#temporary, { recursive: true, force: true });
  }

  #writeSorted(waiting: SourceFile): void {
    const index = new IndexWriter(join(this.#temporary, 'index'), this.#symbols.keys());
    let number = 0;
    let chunks = this.#chunkFile(number);
    for (const { labels, offset, chunkBytes, listBytes, refAt } of this.#series.sort((a, b) =>
      a.labels.compare(b.labels),
    )) {
      if (chunks.position + chunkBytes > chunkFileBytesMax) {
        chunks.close();
        chunks = this.#chunkFile(++number);
      }
      const bytes = waiting.read(offset, chunkBytes + listBytes);
      index.add(labels, (list) => {
        list.raw(bytes.subarray(chunkBytes, chunkBytes + refAt));
        list.varint(number * 2 ** 32 + chunks.position);
        list.raw(bytes.subarray(chunkBytes + refAt));
      });
      chunks.writer().raw(bytes.subarray(0, chunkBytes));
    }
    chunks.close();
    index.close();
  }

  #chunkFile(number: number): OutputFile {
    const file = new OutputFile(join(this.#temporary, 'chunks', chunkFileName(number)));
    writeUint32(file.writer(), chunkFileMagic);
    file.writer().raw(Uint8Array.of(1, 0, 0, 0));
    return file;
  }

  #interned({ flat }: Labels): Labels {
    for (const text of flat) if (!this.#symbols.has(text)) this.#symbols.set(text, text);
    return Labels.fromSortedFlat(flat.map((text) => this.#symbols.get(text) as string));
  }
}
