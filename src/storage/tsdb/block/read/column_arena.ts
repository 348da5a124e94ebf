/**
 * Allocates columns as views of larger buffers. Allocating and collecting a short typed array costs more than
 * filling it, and the columns of one result have the same lifetime.
 */
import { nextBlockLength, type PartColumn, type PartMemory } from '../../../../lib/model/index.ts';

/** Up to this many elements, copying in a loop is faster than creating a view for `set`. */
const loopedMax = 48;
/** The size of the first slab: a result of a few samples must not cost 64 KiB in each shard. */
const blockLengthMin = 256;
/** For a shorter column, copying is faster than finding out whether it is constant. A single value needs no such check. */
const constantLengthMin = 8;
/** Log2 of the number of constant columns that an arena caches. */
const constantBits = 4;
/** The cache of joined columns is cleared when it exceeds this size. */
const joinedBytesMax: number = 16 * 2 ** 20;

interface Joined {
  readonly parts: readonly Float64Array[];
  readonly whole: Float64Array;
}

const noBlock = new Float64Array(0);
const noWords = new Uint32Array(0);
const one = new Float64Array(1);
const oneWords = new Uint32Array(one.buffer);

/** Allocates its buffers and maps lazily, because even a small query creates an arena for each shard. */
export class ColumnArena {
  readonly #memory: PartMemory | undefined;
  #block = noBlock;
  #words = noWords;
  #used = 0;
  #taken = 0;
  #grows = true;
  #joined: Map<Float64Array, Joined> | undefined;
  #joinedBytes = 0;
  /** The last result of `shared`, and its earlier results by `keyOf`. */
  #lastTimes: Float64Array | undefined;
  #earlierTimes: Map<number, Float64Array> | undefined;
  /** Results of `constant`, by a hash of their value. */
  #constants: (Float64Array | undefined)[] | undefined;

  /** If `memory` is given, columns are allocated from it, and are valid until it is reused. */
  constructor(memory?: PartMemory) {
    this.#memory = memory;
  }

  /**
   * An arena whose buffers stay small. A stream releases its columns one by one, and a cache would retain the
   * unused part of a large buffer.
   */
  static ofSmallBuffers(): ColumnArena {
    const arena = new ColumnArena();
    arena.#grows = false;
    return arena;
  }

  /** Returns a column with unspecified contents, which the caller must fill. */
  take(count: number): Float64Array<ArrayBuffer> {
    if (this.#memory !== undefined) return this.#memory.column(count).values;
    this.#taken += count;
    if (this.#used + count > this.#block.length) {
      const before = this.#taken - count;
      const lengthMax = nextBlockLength(this.#grows ? before : 0);
      if (count * 4 > lengthMax) return new Float64Array(count);
      this.#block = new Float64Array(Math.max(count, blockLengthMin, Math.min(lengthMax, before * 4)));
      this.#words = new Uint32Array(this.#block.buffer);
      this.#used = 0;
    }
    const column = this.#block.subarray(this.#used, this.#used + count);
    this.#used += count;
    return column;
  }

  /** Copies elements `[from, to)` bit for bit. `words` is the source column, viewed as 32-bit words. */
  copied(words: Uint32Array, from: number, to: number): Float64Array<ArrayBuffer> {
    const { values, words: target, at } = this.#takeWords(to - from);
    if (to - from > loopedMax) target.set(words.subarray(from * 2, to * 2), at);
    else for (let k = from * 2, into = at; k < to * 2; k++) target[into++] = words[k] as number;
    return values;
  }

  /** Like `copied`, for the elements at the indexes `places`. */
  picked(words: Uint32Array, places: Uint32Array): Float64Array<ArrayBuffer> {
    const { values, words: target, at: begin } = this.#takeWords(places.length);
    let at = begin;
    for (let k = 0; k < places.length; k++) {
      const from = (places[k] as number) * 2;
      target[at++] = words[from] as number;
      target[at++] = words[from + 1] as number;
    }
    return values;
  }

  /**
   * If the elements `[from, to)` are one number, returns a read-only column with `count` of it, which other series share.
   * Many series of a large target are constant, and fresh memory for them would cause most of a dashboard's full collections.
   */
  constant(words: Uint32Array, from: number, to: number, count: number): Float64Array | undefined {
    if (count < constantLengthMin && count !== 1) return undefined;
    const low = words[from * 2] as number;
    const high = words[from * 2 + 1] as number;
    for (let k = to * 2 - 2; k > from * 2; k -= 2)
      if (words[k] !== low || words[k + 1] !== high) return undefined;
    oneWords[0] = low;
    oneWords[1] = high;
    const value = one[0] as number;
    // A staleness marker would lose its bits.
    if (Number.isNaN(value)) return undefined;
    this.#constants ??= new Array(1 << constantBits);
    const at = Math.imul(low ^ high, 0x9e3779b1) >>> (32 - constantBits);
    const known = this.#constants[at];
    if (known?.length === count && Object.is(known[0], value)) return known;
    const column = this.take(count);
    if (count === 1) column[0] = value;
    else column.fill(value);
    this.#constants[at] = column;
    return column;
  }

  /** Allocates a column, and returns it with a 32-bit view of its buffer and its offset in that view. */
  #takeWords(count: number): PartColumn {
    if (this.#memory !== undefined) return this.#memory.column(count);
    const values = this.take(count);
    if (values.buffer !== this.#block.buffer) return { values, words: new Uint32Array(values.buffer), at: 0 };
    return { values, words: this.#words, at: (this.#used - count) * 2 };
  }

  /** Returns a read-only copy of `times[from, to)`, reusing an equal earlier copy if possible. */
  shared(times: Float64Array, from: number, to: number): Float64Array {
    const last = this.#lastTimes;
    if (last !== undefined && isPart(last, times, from, to)) return last;
    const known = this.#earlierTimes?.get(keyOf(times, from, to));
    if (known !== undefined && isPart(known, times, from, to)) {
      this.#lastTimes = known;
      return known;
    }
    const column = this.take(to - from);
    for (let k = from; k < to; k++) column[k - from] = times[k] as number;
    if (last !== undefined) {
      this.#earlierTimes ??= new Map([[keyOf(last, 0, last.length), last]]);
      this.#earlierTimes.set(keyOf(times, from, to), column);
    }
    this.#lastTimes = column;
    return column;
  }

  /**
   * Concatenates timestamp columns. The result is read-only and cached, because the series of one target have
   * equal timestamps.
   */
  joined(columns: readonly { readonly times: Float64Array }[]): Float64Array {
    const first = columns[0]?.times;
    if (first === undefined) return this.take(0);
    this.#joined ??= new Map();
    const known = this.#joined.get(first);
    if (known !== undefined && areEqual(known.parts, columns)) return known.whole;
    const parts = columns.map(({ times }) => times);
    const whole = this.take(parts.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const part of parts) {
      whole.set(part, at);
      at += part.length;
    }
    this.#joinedBytes += whole.byteLength;
    if (this.#joinedBytes > joinedBytesMax) {
      this.#joined.clear();
      this.#joinedBytes = whole.byteLength;
    }
    this.#joined.set(first, { parts, whole });
    return whole;
  }
}

/** The series of one target that end at different times all have the same first time, so the length counts too. */
function keyOf(times: Float64Array, from: number, to: number): number {
  return (times[from] as number) ^ Math.imul(to - from, 0x9e37_79b1);
}

function areEqual(a: readonly Float64Array[], b: readonly { readonly times: Float64Array }[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    if (!isEqual(a[i] as Float64Array, (b[i] as { readonly times: Float64Array }).times)) return false;
  }
  return true;
}

function isEqual(a: Float64Array, b: Float64Array): boolean {
  return a === b || isPart(a, b, 0, b.length);
}

/** Whether `column` equals `of[from, to)`. */
function isPart(column: Float64Array, of: Float64Array, from: number, to: number): boolean {
  if (column.length !== to - from) return false;
  for (let k = 0; k < column.length; k++) if (column[k] !== of[from + k]) return false;
  return true;
}
