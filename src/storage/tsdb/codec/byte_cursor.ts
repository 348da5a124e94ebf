/** A place in bytes that may be damaged: every read is checked, and says PageFormatError where the bytes end. */
import { PageFormatError } from './page_format_error.ts';

/** Varints above 2^53 - 1 have no number. */
const varintBytesMax = 8;
/** Signed numbers below are taken apart as small integers. */
const smallCoded: number = 2 ** 30;

export class ByteCursor {
  bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  /** Reused across columns: a cursor for each would create as much garbage as the data read. */
  moveTo(bytes: Uint8Array, at: number): this {
    this.bytes = bytes;
    this.at = at;
    return this;
  }

  /** Passes `count` bytes and returns where they begin. */
  take(count: number): number {
    const at = this.at;
    const end = at + count;
    if (!(at >= 0 && end <= this.bytes.length))
      throw new PageFormatError(`needed ${count} bytes at ${at} of ${this.bytes.length}`);
    this.at = end;
    return at;
  }

  u8(): number {
    return this.bytes[this.take(1)] ?? 0;
  }

  /** As a signed word. */
  word(): number {
    const at = this.take(4);
    const { bytes } = this;
    return (
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)
    );
  }

  varint(): number {
    const { bytes, at } = this;
    // Nearly all have up to three bytes: put together as small integers, and where the bytes go on nothing need be checked.
    if (at + 3 <= bytes.length) {
      const first = bytes[at] as number;
      if (first < 0x80) {
        this.at = at + 1;
        return first;
      }
      const second = bytes[at + 1] as number;
      if (second < 0x80) {
        this.at = at + 2;
        return (first & 0x7f) | (second << 7);
      }
      const third = bytes[at + 2] as number;
      if (third < 0x80) {
        this.at = at + 3;
        return (first & 0x7f) | ((second & 0x7f) << 7) | (third << 14);
      }
    }
    return this.#anyVarint();
  }

  #anyVarint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < varintBytesMax; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      scale *= 0x80;
    }
    throw new PageFormatError(`varint before ${this.at} exceeds 2^53 - 1`);
  }

  varsint(): number {
    const coded = this.varint();
    if (coded < smallCoded) return (coded & 1) === 1 ? -(coded >> 1) - 1 : coded >> 1;
    return coded % 2 === 1 ? -(coded + 1) / 2 : coded / 2;
  }

  /** Skips this many varints without validating them; they are validated when read. */
  skipVarints(count: number): void {
    const { bytes } = this;
    let { at } = this;
    for (let left = count; left > 0; at++) {
      if (at >= bytes.length) throw new PageFormatError(`needed ${left} more varints at ${at}`);
      if ((bytes[at] as number) < 0x80) left--;
    }
    this.at = at;
  }
}
