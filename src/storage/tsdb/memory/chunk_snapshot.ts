/**
 * Runs and tails of series as bytes, written and taken back as they are held: nothing is decoded, so that a series of hundreds
 * of samples costs no more than one of a few. Series that share times have them once in a part.
 *
 * ```
 * part    columns of times (varint), each: first time (f64) · samples (varint) · length (varint) · bytes; then the series
 * series  runs (varint) · full ones of them (varint) · tails in the others (u8)
 *         each run: number of its times (varint) · length (varint) · values
 *         samples in the tail (u8) · its first time (f64) · milliseconds since then (u32 each) · values (f64 each)
 * ```
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import { chunkHeaderBytes } from './chunk_reader.ts';
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import { SampleColumn } from './sample_column.ts';
import { type SeriesPage, tailSamples } from './series_page.ts';
import type { Tails } from './tails.ts';
import type { EncodedTimes, TimeColumns } from './time_columns.ts';

/** A tail on its way to or from bytes. */
const tail = new SampleColumn();

/** Writes one part after another. Between `begin` and `finish` no sample may come or go. */
export class ChunkSnapshotWriter {
  readonly #slab: ChunkSlab;
  readonly #times: TimeColumns;
  readonly #tails: Tails;
  /** Addresses of the part's columns of times, with their numbers. */
  readonly #numbers = new Map<number, number>();

  constructor(slab: ChunkSlab, times: TimeColumns, tails: Tails) {
    this.#slab = slab;
    this.#times = times;
    this.#tails = tails;
  }

  begin(): void {
    this.#numbers.clear();
  }

  /** Writes the columns of times that the series since `begin` have. */
  finish(into: ByteWriter): void {
    into.varint(this.#numbers.size);
    for (const address of this.#numbers.keys()) {
      const { firstMs, count, bytes } = this.#times.encoded(address);
      into.f64(firstMs);
      into.varint(count);
      into.block(bytes);
    }
  }

  write(page: SeriesPage, i: number, into: ByteWriter): void {
    const chunks: number[] = [];
    let full = 0;
    for (let chunk = page.firstChunk[i] as number; chunk !== 0;) {
      chunks.push(chunk);
      if (chunk === page.lastFullChunk[i]) full = chunks.length;
      chunk = this.#slab.slabOf(chunk).words[unitOf(chunk) * 2] as number;
    }
    into.varint(chunks.length);
    into.varint(full);
    into.u8(page.shortTails[i] as number);
    for (const chunk of chunks) this.#writeChunk(chunk, into);
    tail.clear();
    this.#tails.read(page, i, tail);
    writeTail(into);
  }

  #writeChunk(chunk: number, into: ByteWriter): void {
    const slab = this.#slab.slabOf(chunk);
    const unit = unitOf(chunk);
    const times = slab.words[unit * 2 + 1] as number;
    const length = slab.halves[unit * 4 + 4] as number;
    into.varint(this.#numberOf(times));
    into.varint(length);
    copyBytes(slab.bytes, unit * 8 + chunkHeaderBytes, length, into);
  }

  #numberOf(address: number): number {
    const known = this.#numbers.get(address);
    if (known !== undefined) return known;
    const number = this.#numbers.size;
    this.#numbers.set(address, number);
    return number;
  }
}

/** Takes back what was written, part by part. Everything throws ByteFormatError for bytes that can't be a snapshot. */
export class ChunkSnapshotReader {
  readonly #slab: ChunkSlab;
  readonly #times: TimeColumns;
  readonly #tails: Tails;
  readonly #columns: EncodedTimes[] = [];
  /** Addresses of those columns that a series had, each with a use of its own until the part ends. */
  #addresses: number[] = [];

  constructor(slab: ChunkSlab, times: TimeColumns, tails: Tails) {
    this.#slab = slab;
    this.#times = times;
    this.#tails = tails;
  }

  begin(reader: ByteReader): void {
    this.#columns.length = 0;
    for (let left = reader.varint(); left > 0; left--) {
      const firstMs = reader.f64();
      const count = reader.varint();
      this.#columns.push({ firstMs, count, bytes: reader.block() });
    }
    this.#addresses = new Array<number>(this.#columns.length).fill(0);
  }

  /** To be called when all series of the part are read, or one could not be. */
  end(): void {
    for (const address of this.#addresses) if (address !== 0) this.#times.release(address);
    this.#addresses = [];
  }

  /** Gives series `i`, which has no samples, those that are next; returns how many. */
  read(page: SeriesPage, i: number, reader: ByteReader): number {
    const chunks = reader.varint();
    const full = reader.varint();
    if (full > chunks) throw new ByteFormatError(`${full} full runs of ${chunks}`);
    page.shortTails[i] = reader.u8();
    let samples = 0;
    let previous = 0;
    for (let k = 1; k <= chunks; k++) {
      const number = reader.varint();
      const chunk = this.#readChunk(number, reader.block());
      samples += (this.#columns[number] as EncodedTimes).count;
      if (previous === 0) page.firstChunk[i] = chunk;
      else this.#slab.slabOf(previous).words[unitOf(previous) * 2] = chunk;
      page.lastChunk[i] = chunk;
      if (k === full) page.lastFullChunk[i] = chunk;
      previous = chunk;
    }
    readTail(reader);
    this.#tails.fill(page, i, tail, 0);
    return samples + tail.count;
  }

  #readChunk(number: number, values: Uint8Array): number {
    const times = this.#times.use(this.#addressOf(number));
    const chunk = this.#slab.allocate(chunkHeaderBytes + values.length);
    const slab = this.#slab.slabOf(chunk);
    const unit = unitOf(chunk);
    slab.words[unit * 2] = 0;
    slab.words[unit * 2 + 1] = times;
    slab.halves[unit * 4 + 4] = values.length;
    slab.bytes.set(values, unit * 8 + chunkHeaderBytes);
    return chunk;
  }

  #addressOf(number: number): number {
    const known = this.#addresses[number];
    if (known === undefined)
      throw new ByteFormatError(`a run has times ${number} of ${this.#columns.length}`);
    if (known !== 0) return known;
    const address = this.#times.take(this.#columns[number] as EncodedTimes);
    this.#addresses[number] = address;
    return address;
  }
}

function copyBytes(from: Uint8Array, at: number, length: number, into: ByteWriter): void {
  // Most chunks are shorter than what a view costs.
  if (length > 128) {
    into.raw(from.subarray(at, at + length));
    return;
  }
  const start = into.reserve(length);
  const { bytes } = into;
  for (let k = 0; k < length; k++) bytes[start + k] = from[at + k] as number;
}

function writeTail(into: ByteWriter): void {
  const { times, words, count } = tail;
  const firstMs = times[0] as number;
  into.u8(count);
  into.f64(firstMs);
  for (let k = 0; k < count; k++) into.u32((times[k] as number) - firstMs);
  for (let k = 0; k < count * 2; k++) into.u32(words[k] as number);
}

function readTail(reader: ByteReader): void {
  const { times, words } = tail;
  const count = reader.u8();
  if (count === 0 || count > tailSamples) throw new ByteFormatError(`a tail of ${count} samples`);
  const firstMs = reader.f64();
  for (let k = 0; k < count; k++) times[k] = firstMs + reader.u32();
  for (let k = 0; k < count * 2; k++) words[k] = reader.u32();
  tail.count = count;
}
