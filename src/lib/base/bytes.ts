/**
 * Little-endian binary writing and reading over caller-visible buffers, used by WAL frames, wire payloads and pages.
 * Varints are LEB128 as in Protocol Buffers ("Encoding", base 128 varints). 64-bit floats move as bits.
 */
import { AssertionError, assert } from './assert.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Up to this length, a loop is faster than the encoder, which allocates a buffer. */
const shortTextMax = 512;
/** V8 keeps a longer text that was put together as a tree of its parts. */
const joinedTextMax = 12;

/** Faster than TextDecoder for short strings such as label names. Undefined if the bytes are not ASCII. */
function asciiAt(bytes: Uint8Array, at: number, length: number): string | undefined {
  let text = '';
  for (let i = at; i < at + length; i++) {
    const code = bytes[i] as number;
    if (code >= 0x80) return undefined;
    text += String.fromCharCode(code);
  }
  return text;
}

/** Little-endian. Creating a DataView costs more than a few dozen of these. */
export const u32At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)) >>>
  0;

/** The growable buffer that encoders append to. It lends its bytes out, so columns are written in place. */
export class ByteWriter {
  #bytes: Uint8Array<ArrayBuffer>;
  #view: DataView;
  #length = 0;

  constructor(initialBytes = 256) {
    this.#bytes = new Uint8Array(initialBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get length(): number {
    return this.#length;
  }

  /** The buffer behind; only its first `length` bytes mean something, and only until the next write. */
  get bytes(): Uint8Array<ArrayBuffer> {
    return this.#bytes;
  }

  /** A view of `bytes`. It too is valid only until the next write. */
  get view(): DataView {
    return this.#view;
  }

  /** Forgets what was written and keeps the memory. */
  reset(): void {
    this.#length = 0;
  }

  /** Takes back what was written behind the first `length` bytes. */
  truncate(length: number): void {
    assert(length >= 0 && length <= this.#length, 'only written bytes are taken back');
    this.#length = length;
  }

  /** Makes room for `count` more bytes and returns where they begin; the caller fills them all. */
  reserve(count: number): number {
    const at = this.#length;
    const needed = at + count;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    this.#length = needed;
    return at;
  }

  u8(value: number): void {
    const at = this.reserve(1);
    this.#bytes[at] = value;
  }

  u32(value: number): void {
    const at = this.reserve(4);
    this.#view.setUint32(at, value, true);
  }

  u64(value: bigint): void {
    const at = this.reserve(8);
    this.#view.setBigUint64(at, value, true);
  }

  f64(value: number): void {
    const at = this.reserve(8);
    this.#view.setFloat64(at, value, true);
  }

  /** An unsigned integer up to 2^53 - 1. */
  varint(value: number): void {
    if ((value & 0x7f) === value && this.#length < this.#bytes.length) this.#bytes[this.#length++] = value;
    else this.#longVarint(value);
  }

  #longVarint(value: number): void {
    // Anything else would be read back as another number, and Infinity written for ever.
    if (!Number.isSafeInteger(value) || value < 0) throw new AssertionError(`${value} has no varint`);
    let rest = value;
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) this.u8((rest & 0x7f) | 0x80);
    for (rest |= 0; rest >= 0x80; rest >>>= 7) this.u8((rest & 0x7f) | 0x80);
    this.u8(rest);
  }

  /** A signed integer in ±(2^52 - 1), zigzag-coded. */
  varsint(value: number): void {
    this.varint(value < 0 ? -value * 2 - 1 : value * 2);
  }

  raw(bytes: Uint8Array): void {
    // Reserve first, because that may replace the buffer.
    const at = this.reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Length-prefixed bytes. */
  block(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /** Length-prefixed UTF-8. */
  text(value: string): void {
    if (value.length > shortTextMax || !this.#shortText(value)) this.block(encoder.encode(value));
  }

  /**
   * Fast path for short ASCII strings, which avoids calling the encoder. Writes nothing and returns false for others.
   */
  #shortText(value: string): boolean {
    const { length } = value;
    const start = this.#length;
    this.varint(length);
    const at = this.reserve(length);
    const bytes = this.#bytes;
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80) {
        this.#length = start;
        return false;
      }
      bytes[at + i] = code;
    }
    return true;
  }

  /** The bits of a typed array's elements, without length; the platform's order is little-endian. */
  column(values: Float64Array | Uint32Array): void {
    this.raw(new Uint8Array(values.buffer, values.byteOffset, values.byteLength));
  }

  /** A copy that owns its buffer, ready to be transferred. */
  finish(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(0, this.#length);
  }
}

/**
 * Copies what was written into Node's buffer pool, which is much cheaper than `finish`. The copy keeps a part of the pool
 * alive, so it must be short-lived, and it cannot be transferred.
 */
export function pooledCopy({ bytes, length }: ByteWriter): Uint8Array<ArrayBuffer> {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  const copy = new Uint8Array(buffer, byteOffset, length);
  copy.set(bytes.subarray(0, length));
  return copy;
}

/** Thrown by ByteReader when the bytes end early or hold an impossible value. */
export class ByteFormatError extends Error {
  override readonly name = 'ByteFormatError';
}

export class ByteReader {
  #bytes: Uint8Array;
  /** Most readers never need one. */
  #view: DataView | undefined;
  #at = 0;

  constructor(bytes: ArrayBufferView) {
    // A plain Uint8Array even for a Buffer, whose `slice` shares memory where that of a Uint8Array copies.
    this.#bytes =
      bytes.constructor === Uint8Array
        ? (bytes as Uint8Array)
        : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** A view of `bytes`, created on first use. */
  get view(): DataView {
    this.#view ??= new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length);
    return this.#view;
  }

  get offset(): number {
    return this.#at;
  }

  /** Goes to an offset within the input. */
  seek(offset: number): void {
    this.#at = offset;
  }

  /** Reuses the reader, where one for each column would create as much garbage as the data read. */
  moveTo(bytes: Uint8Array, offset: number): this {
    this.#bytes = bytes;
    this.#view = undefined;
    this.#at = offset;
    return this;
  }

  /** All of the input, for reading in place what `skip` has passed. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Returns the offset of the first of the bytes. */
  skip(count: number): number {
    const at = this.#at;
    if (!(count >= 0 && at >= 0 && at + count <= this.#bytes.length)) {
      throw new ByteFormatError(`needed ${count} bytes at offset ${at} of ${this.#bytes.length}`);
    }
    this.#at = at + count;
    return at;
  }

  u8(): number {
    return this.#bytes[this.skip(1)] as number;
  }

  u32(): number {
    return u32At(this.#bytes, this.skip(4));
  }

  u64(): bigint {
    return this.view.getBigUint64(this.skip(8), true);
  }

  f64(): number {
    return this.view.getFloat64(this.skip(8), true);
  }

  varint(): number {
    const first = this.#bytes[this.#at];
    if (first === undefined || first >= 0x80) return this.#longVarint();
    this.#at++;
    return first;
  }

  /** Nearly all have up to three bytes, which are put together as small integers. */
  #longVarint(): number {
    const bytes = this.#bytes;
    const at = this.#at;
    if (at + 3 > bytes.length) return this.#anyVarint();
    const second = bytes[at + 1] as number;
    const low = ((bytes[at] as number) & 0x7f) | ((second & 0x7f) << 7);
    if (second < 0x80) {
      this.#at = at + 2;
      return low;
    }
    const third = bytes[at + 2] as number;
    if (third >= 0x80) return this.#anyVarint();
    this.#at = at + 3;
    return low | (third << 14);
  }

  #anyVarint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      scale *= 0x80;
    }
    throw new ByteFormatError(`varint before offset ${this.#at} exceeds 2^53 - 1`);
  }

  varsint(): number {
    const coded = this.varint();
    if (coded < 2 ** 30) return (coded >> 1) ^ -(coded & 1);
    return coded % 2 === 1 ? -(coded + 1) / 2 : coded / 2;
  }

  /** Does not validate them. */
  skipVarints(count: number): void {
    const bytes = this.#bytes;
    let at = this.#at;
    for (let left = count; left > 0; at++) {
      if (at >= bytes.length) throw new ByteFormatError(`needed ${left} more varints at offset ${at}`);
      if ((bytes[at] as number) < 0x80) left--;
    }
    this.#at = at;
  }

  /** A view of the next `count` bytes, not a copy. */
  raw(count: number): Uint8Array {
    const at = this.skip(count);
    return this.#bytes.subarray(at, at + count);
  }

  block(): Uint8Array {
    return this.raw(this.varint());
  }

  text(): string {
    const length = this.varint();
    const at = this.skip(length);
    const short = length <= joinedTextMax ? asciiAt(this.#bytes, at, length) : undefined;
    try {
      return short ?? decoder.decode(this.#bytes.subarray(at, at + length));
    } catch (cause) {
      throw new ByteFormatError(`text before offset ${this.#at} is not UTF-8`, { cause });
    }
  }

  /** `count` 64-bit floats, copied bit for bit into an aligned array. */
  floats(count: number): Float64Array<ArrayBuffer> {
    return new Float64Array(this.raw(count * 8).slice().buffer);
  }

  /** `count` unsigned 32-bit integers, copied into an aligned array. */
  uints(count: number): Uint32Array<ArrayBuffer> {
    return new Uint32Array(this.raw(count * 4).slice().buffer);
  }
}

/** Unlike that of `Buffer.concat`, the result has a buffer of its own, so it can be transferred to another thread. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** For short ranges, where a `subarray` of each would cost more than the comparison. Both must be within their views. */
export function sameBytes(a: DataView, aAt: number, b: DataView, bAt: number, length: number): boolean {
  let i = 0;
  for (; i + 4 <= length; i += 4) if (a.getInt32(aAt + i, true) !== b.getInt32(bAt + i, true)) return false;
  for (; i < length; i++) if (a.getInt8(aAt + i) !== b.getInt8(bAt + i)) return false;
  return true;
}

/** For short ranges, where the `subarray` for `set` would cost more than the copy. */
export function copyBytes(from: DataView, fromAt: number, to: DataView, toAt: number, length: number): void {
  let i = 0;
  for (; i + 4 <= length; i += 4) to.setInt32(toAt + i, from.getInt32(fromAt + i, true), true);
  for (; i < length; i++) to.setInt8(toAt + i, from.getInt8(fromAt + i));
}
