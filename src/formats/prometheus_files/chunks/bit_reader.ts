/** The bit stream of a chunk, most significant bit first, with the variable-width integers of tsdb/docs/format/chunks.md. */
import { DamageError } from '../errors.ts';

/** By the number of leading one bits. */
const varbitWidths = [0, 3, 6, 9, 12, 18, 25, 56, 64];

export class BitReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #at: number;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.#at = 8 * start;
    this.#end = 8 * end;
  }

  get remainingBits(): number {
    return this.#end - this.#at;
  }

  /** Reads are not checked one by one: past the end they return garbage, which this call rejects. */
  checkEnd(): void {
    if (this.#at > this.#end) throw new DamageError('the chunk ends before its last sample');
  }

  bit(): number {
    const at = this.#at++;
    return ((this.#bytes[at >>> 3] as number) >>> (~at & 7)) & 1;
  }

  /** 1 to 32 bits. With 32, the result is signed. */
  bits(count: number): number {
    const bytes = this.#bytes;
    const index = this.#at >>> 3;
    const shift = this.#at & 7;
    this.#at += count;
    const word =
      ((bytes[index] as number) << 24) |
      ((bytes[index + 1] as number) << 16) |
      ((bytes[index + 2] as number) << 8) |
      (bytes[index + 3] as number);
    return (((word << shift) | ((bytes[index + 4] as number) >>> (8 - shift))) >>> (32 - count)) | 0;
  }

  /** The number of one bits before the next zero bit, which is consumed unless `max` is reached first. */
  ones(max: number): number {
    let count = 0;
    while (count < max && this.bit() === 1) count++;
    return count;
  }

  /** Two's complement, 1 to 64 bits. */
  signed(count: number): number {
    if (count <= 32) return (this.bits(count) << (32 - count)) >> (32 - count);
    return this.signed(count - 32) * 2 ** 32 + (this.bits(32) >>> 0);
  }

  /** Like `signed`, but with 2^(count-1) in place of its negative. In wide fields that value is beyond 2^53 and ignored. */
  skewed(count: number): number {
    if (count > 25) return this.signed(count);
    const value = this.bits(count);
    return value > 1 << (count - 1) ? value - (1 << count) : value;
  }

  varbitInt(): number {
    const width = varbitWidths[this.ones(8)] as number;
    return width === 0 ? 0 : this.skewed(width);
  }

  varbitUint(): number {
    const width = varbitWidths[this.ones(8)] as number;
    if (width <= 32) return width === 0 ? 0 : this.bits(width);
    return (this.bits(width - 32) >>> 0) * 2 ** 32 + (this.bits(32) >>> 0);
  }

  uvarint(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 63; scale *= 0x80) {
      const byte = this.bits(8);
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new DamageError('varint is longer than 10 bytes');
  }

  varint(): number {
    const coded = this.uvarint();
    return coded % 2 === 1 ? -(coded + 1) / 2 : coded / 2;
  }
}
