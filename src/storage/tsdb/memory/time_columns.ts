/**
 * The times of chunks, each column once: the series of a target are scraped together, so their chunks have the same times,
 * and whatever the interval's jitter costs is shared by hundreds. A column counts the chunks that use it.
 *
 * ```
 * 0      4        6       8         16
 * | uses | length | count | firstMs | times, counted from firstMs |
 *   u32    u16      u16     f64       src/storage/tsdb/codec
 * ```
 *
 * The last columns are remembered as they are, which finds nearly all; for series of several targets that come
 * mixed there is a table by the hash of the encoded bytes, where a newer column takes an older one's place.
 */
import { ByteWriter } from '../../../lib/base/index.ts';
import { decodeTimestamps, encodeRelativeTimes } from '../codec/timestamps.ts';
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import { SampleColumn } from './sample_column.ts';
import { tailSamples } from './series_page.ts';

/** Before a column's times. */
export const blockHeaderBytes = 16;
/** A power of two. */
const knownMax = 1024;

/** A series that comes with all its samples at once has several chunks, and the next series has the same. */
const rememberedMax = 4;

/** A column of times as a column holds it. */
export interface EncodedTimes {
  readonly firstMs: number;
  readonly count: number;
  readonly bytes: Uint8Array;
}

/** A column of times that was interned, as it was given. */
class Remembered {
  times = new Float64Array(tailSamples);
  count = 0;
  address = 0;

  equals(times: Float64Array, count: number): boolean {
    if (this.count !== count) return false;
    const own = this.times;
    for (let k = 0; k < count; k++) if (own[k] !== times[k]) return false;
    return true;
  }

  set(times: Float64Array, count: number, address: number): void {
    if (this.times.length < count) this.times = new Float64Array(count * 2);
    for (let k = 0; k < count; k++) this.times[k] = times[k] as number;
    this.count = count;
    this.address = address;
  }
}

export class TimeColumns {
  readonly #slab: ChunkSlab;
  readonly #sink = new ByteWriter(2048);
  #relative = new Float64Array(256);
  readonly #remembered = Array.from({ length: rememberedMax }, () => new Remembered());
  /** Which of them is forgotten next. */
  #oldest = 0;
  /** Addresses by hash, 0 where there is none. */
  readonly #known = new Uint32Array(knownMax);
  /** The last call of `extend`, which the other series of the target repeat: its times and result, and the column that it extended. */
  readonly #extension = new Remembered();
  #extended = 0;
  readonly #joined = new SampleColumn();

  constructor(slab: ChunkSlab) {
    this.#slab = slab;
  }

  /** The column of `times[0, count)`, with one use more. */
  intern(times: Float64Array, count: number): number {
    return this.use(this.#recall(times, count) ?? this.#remember(times, count));
  }

  /** Exchanges a use of the column for one of a column that continues with the times of `added`. */
  extend(address: number, added: SampleColumn): number {
    const extension = this.#extension;
    if (this.#extended === address && extension.equals(added.times, added.count)) this.use(extension.address);
    else {
      const joined = this.#joined;
      joined.clear();
      joined.reserve(this.count(address));
      this.decode(address, joined);
      joined.count = this.count(address);
      joined.append(added, 0, added.count);
      extension.set(added.times, added.count, this.intern(joined.times, joined.count));
      this.#extended = address;
    }
    this.release(address);
    return extension.address;
  }

  /** As `intern`, for times that `encoded` gave. */
  take(times: EncodedTimes): number {
    return this.use(this.#place(times));
  }

  /** Counts one use more, and returns the address. */
  use(address: number): number {
    const at = unitOf(address) * 2;
    const { words } = this.#slab.slabOf(address);
    words[at] = (words[at] as number) + 1;
    return address;
  }

  /** The times as they are held; the bytes are lent. */
  encoded(address: number): EncodedTimes {
    const slab = this.#slab.slabOf(address);
    const at = unitOf(address) * 8 + blockHeaderBytes;
    const length = slab.halves[unitOf(address) * 4 + 2] as number;
    const bytes = slab.bytes.subarray(at, at + length);
    return { firstMs: this.firstMs(address), count: this.count(address), bytes };
  }

  /** Takes one use away; without any the column is gone. */
  release(address: number): void {
    const slab = this.#slab.slabOf(address);
    const unit = unitOf(address);
    const uses = (slab.words[unit * 2] as number) - 1;
    slab.words[unit * 2] = uses;
    if (uses > 0) return;
    for (const remembered of this.#remembered) if (remembered.address === address) remembered.count = 0;
    if (address === this.#extended || address === this.#extension.address) this.#extended = 0;
    const length = slab.halves[unit * 4 + 2] as number;
    const place = placeOf(slab.bytes, unit * 8 + blockHeaderBytes, length, slab.doubles[unit + 1] as number);
    if (this.#known[place] === address) this.#known[place] = 0;
    this.#slab.free(address, blockHeaderBytes + length);
  }

  firstMs(address: number): number {
    return this.#slab.slabOf(address).doubles[unitOf(address) + 1] as number;
  }

  count(address: number): number {
    return this.#slab.slabOf(address).halves[unitOf(address) * 4 + 3] as number;
  }

  /** Writes the times after the samples of a column, where room must be. */
  decode(address: number, into: SampleColumn): void {
    const slab = this.#slab.slabOf(address);
    const unit = unitOf(address);
    const count = slab.halves[unit * 4 + 3] as number;
    const firstMs = slab.doubles[unit + 1] as number;
    const { times, count: start } = into;
    decodeTimestamps(slab.bytes, unit * 8 + blockHeaderBytes, count, times, start);
    for (let k = start; k < start + count; k++) times[k] = (times[k] as number) + firstMs;
  }

  #recall(times: Float64Array, count: number): number | undefined {
    for (const remembered of this.#remembered) if (remembered.equals(times, count)) return remembered.address;
    return undefined;
  }

  #remember(times: Float64Array, count: number): number {
    const address = this.#find(times, count);
    this.#remembered[this.#oldest]?.set(times, count, address);
    this.#oldest = (this.#oldest + 1) % rememberedMax;
    return address;
  }

  /** A column with those times: one that is known, or a new one without uses. */
  #find(times: Float64Array, count: number): number {
    const firstMs = times[0] as number;
    if (this.#relative.length < count) this.#relative = new Float64Array(count * 2);
    const relative = this.#relative;
    for (let k = 0; k < count; k++) relative[k] = (times[k] as number) - firstMs;
    const sink = this.#sink;
    sink.reset();
    encodeRelativeTimes(relative, count, sink);
    return this.#place({ firstMs, count, bytes: sink.bytes.subarray(0, sink.length) });
  }

  #place({ firstMs, count, bytes }: EncodedTimes): number {
    const { length } = bytes;
    const place = placeOf(bytes, 0, length, firstMs);
    const known = this.#known[place] as number;
    if (known !== 0 && this.#holds(known, firstMs, count, bytes)) return known;
    const address = this.#slab.allocate(blockHeaderBytes + length);
    const slab = this.#slab.slabOf(address);
    const unit = unitOf(address);
    slab.words[unit * 2] = 0;
    slab.halves[unit * 4 + 2] = length;
    slab.halves[unit * 4 + 3] = count;
    slab.doubles[unit + 1] = firstMs;
    const at = unit * 8 + blockHeaderBytes;
    for (let k = 0; k < length; k++) slab.bytes[at + k] = bytes[k] as number;
    this.#known[place] = address;
    return address;
  }

  #holds(address: number, firstMs: number, count: number, bytes: Uint8Array): boolean {
    const slab = this.#slab.slabOf(address);
    const unit = unitOf(address);
    const { length } = bytes;
    if (slab.halves[unit * 4 + 2] !== length || slab.halves[unit * 4 + 3] !== count) return false;
    if (slab.doubles[unit + 1] !== firstMs) return false;
    const at = unit * 8 + blockHeaderBytes;
    for (let k = 0; k < length; k++) if (slab.bytes[at + k] !== bytes[k]) return false;
    return true;
  }
}

/** The place in the table of known blocks (FNV-1a). */
function placeOf(bytes: Uint8Array, at: number, length: number, firstMs: number): number {
  let hash = 0x811c9dc5 ^ (firstMs | 0);
  for (let k = at; k < at + length; k++) hash = Math.imul(hash ^ (bytes[k] as number), 0x01000193);
  return (hash ^ (hash >>> 15)) & (knownMax - 1);
}
