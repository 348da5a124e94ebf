/** Reads the big-endian integers and Go varints of Prometheus' files. */
import { decodeBytes } from '../../lib/model/index.ts';
import { DamageError } from './errors.ts';

export class Cursor {
  readonly bytes: Buffer;
  readonly #view: DataView;
  at: number;
  end: number;

  constructor(bytes: Uint8Array, at = 0, end: number = bytes.length) {
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.at = at;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  /** Skips `count` bytes and returns the offset of the first. */
  take(count: number): number {
    const at = this.at;
    if (at + count > this.end) throw new DamageError('unexpected end of data');
    this.at = at + count;
    return at;
  }

  byte(): number {
    return this.bytes[this.take(1)] as number;
  }

  uint32(): number {
    return this.#view.getUint32(this.take(4));
  }

  /** Rounded beyond 2^53, like all 64-bit integers here: only open ends of time ranges are that large. */
  int64(): number {
    const at = this.take(8);
    return this.#view.getInt32(at) * 2 ** 32 + this.#view.getUint32(at + 4);
  }

  float64(): number {
    return this.#view.getFloat64(this.take(8));
  }

  /** Half of a float, for values whose NaN payload must survive. */
  word(): number {
    return this.#view.getInt32(this.take(4));
  }

  uvarint(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 63; scale *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new DamageError('varint is longer than 10 bytes');
  }

  varint(): number {
    // The sign is the lowest bit, which rounding would lose.
    const isNegative = ((this.bytes[this.at] as number) & 1) === 1;
    const coded = this.uvarint();
    return isNegative ? -(coded + 1) / 2 : coded / 2;
  }

  /** The length of a list whose elements take at least one byte each. */
  count(): number {
    const count = this.uvarint();
    if (count > this.remaining) throw new DamageError('a list is longer than the data that holds it');
    return count;
  }

  /** A view of the next `count` bytes. */
  raw(count: number): Buffer {
    return this.bytes.subarray(this.take(count), this.at);
  }

  /** Not well-formed if the bytes are not UTF-8. */
  text(): string {
    const start = this.take(this.uvarint());
    const text = this.bytes.toString('utf8', start, this.at);
    return text.includes('\ufffd') ? decodeBytes(this.bytes.subarray(start, this.at)) : text;
  }
}
