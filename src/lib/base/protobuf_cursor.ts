/**
 * An allocation-free cursor over protobuf bytes ("Encoding", protobuf.dev). Nested messages are ranges of the same
 * cursor.
 */

/** Wire types. */
export const Wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;
const endGroup = 4;

const fatalUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export abstract class ProtobufCursor {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #buffer: Buffer;
  at = 0;
  /** Low and high 32 bits of the number read last by `varint64` or `fixed64`. */
  low = 0;
  high = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get length(): number {
    return this.bytes.length;
  }

  /** Goes to an offset that is known to be within what is being read. */
  seek(at: number): void {
    this.at = at;
  }

  /** The next field's tag: number * 8 + wire type. `message` names the enclosing message in errors. */
  tag(end: number, message = 'message'): number {
    const first = this.at < end ? (this.bytes[this.at] as number) : 0;
    if (first < 8 || first >= 0x80 || (first & 7) === endGroup) return this.#anyTag(end, message);
    this.at++;
    return first;
  }

  #anyTag(end: number, message: string): number {
    const tag = this.unsigned(end);
    if (tag % 8 === endGroup) throw this.malformed(`proto: ${message}: wiretype end group for non-group`);
    if (tag < 8 || tag > 0x7fff_ffff) {
      throw this.malformed(`proto: ${message}: illegal tag ${Math.floor(tag / 8)} (wire type ${tag})`);
    }
    return tag | 0;
  }

  /** Reads a length and returns where those bytes end. */
  window(end: number): number {
    const first = this.at < end ? (this.bytes[this.at] as number) : 0x80;
    if (first < 0x80 && this.at + first < end) return ++this.at + first;
    // Most series and many labels have a length of two bytes.
    const second = first >= 0x80 && this.at + 1 < end ? (this.bytes[this.at + 1] as number) : 0x80;
    const twoByteEnd = this.at + 2 + (first & 0x7f) + (second << 7);
    if (second < 0x80 && twoByteEnd <= end) {
      this.at += 2;
      return twoByteEnd;
    }
    const length = this.unsigned(end);
    if (this.at + length > end) throw this.malformed('unexpected EOF');
    // A small integer, or V8 would hold every offset as a double.
    return (this.at + length) >>> 0;
  }

  /** Reads up to 64 bits into `low` and `high`. */
  varint64(end: number): void {
    const first = this.at < end ? (this.bytes[this.at] as number) : 0x80;
    if (first < 0x80) {
      this.at++;
      this.low = first;
      this.high = 0;
      return;
    }
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.at >= end) throw this.malformed('unexpected EOF');
      const byte = this.bytes[this.at++] as number;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high |= bits >> 4;
      } else if (shift < 63) high |= bits << (shift - 32);
      // Only one bit of the tenth byte fits into 64 bits.
      else high |= (bits & 1) << 31;
      if (byte < 0x80) {
        this.low = low >>> 0;
        this.high = high | 0;
        return;
      }
    }
    throw this.malformed('proto: integer overflow');
  }

  /** Reads 8 bytes into `low` and `high`. */
  fixed64(end: number): void {
    if (this.at + 8 > end) throw this.malformed('unexpected EOF');
    this.low = this.view.getUint32(this.at, true);
    this.high = this.view.getUint32(this.at + 4, true);
    this.at += 8;
  }

  /** A double; its bits are in `low` and `high` as well. */
  float(end: number): number {
    this.fixed64(end);
    return this.view.getFloat64(this.at - 8, true);
  }

  /** uint32 and uint64; beyond 2^53 it is rounded. */
  unsigned(end: number): number {
    this.varint64(end);
    return this.high === 0 ? this.low : (this.high >>> 0) * 0x1_0000_0000 + this.low;
  }

  /** int64; beyond 2^53 it is rounded. */
  integer(end: number): number {
    this.varint64(end);
    return this.high * 0x1_0000_0000 + this.low;
  }

  /** sint32 and sint64 (zigzag); beyond 2^53 it is rounded. */
  signed(end: number): number {
    const coded = this.unsigned(end);
    return (this.low & 1) === 0 ? coded / 2 : -(coded + 1) / 2;
  }

  /** The bytes up to `end` as text; undefined when they are not UTF-8. */
  text(end: number): string | undefined {
    const start = this.at;
    const text = this.#buffer.toString('utf8', start, end);
    this.at = end;
    // The fast decoder puts U+FFFD for what is invalid; only then is it worth asking the strict one.
    if (!text.includes('\ufffd')) return text;
    try {
      return fatalUtf8.decode(this.bytes.subarray(start, end));
    } catch {
      return undefined;
    }
  }

  /** Skips the value of an unwanted field. */
  skip(tag: number, end: number): void {
    const type = tag & 7;
    if (type === Wire.varint) this.varint64(end);
    else if (type === Wire.bytes) this.at = this.window(end);
    else if (type === Wire.fixed64 || type === Wire.fixed32) {
      const size = type === Wire.fixed64 ? 8 : 4;
      if (this.at + size > end) throw this.malformed('unexpected EOF');
      this.at += size;
    } else throw this.malformed(`proto: illegal wireType ${type}`);
  }

  /** The error for a known field that has another wire type than its own. */
  wrongType(tag: number, field: string): Error {
    return this.malformed(`proto: wrong wireType = ${tag % 8} for field ${field}`);
  }

  /** Makes the caller's kind of error. The reasons are worded as in Prometheus' decoder. */
  protected abstract malformed(reason: string): Error;
}
