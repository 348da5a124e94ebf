/** A float that a chunk stores as the XOR with its predecessor, held as two 32-bit halves. */
import { staleNaNWords } from '../../../lib/model/index.ts';
import { DamageError } from '../errors.ts';
import type { BitReader } from './bit_reader.ts';

const cell = new DataView(new ArrayBuffer(8));
const [staleLow, staleHigh] = staleNaNWords;

export function floatOf(high: number, low: number): number {
  cell.setInt32(0, high);
  cell.setInt32(4, low);
  return cell.getFloat64(0);
}

export function isStaleMarker(high: number, low: number): boolean {
  return high === staleHigh && low === staleLow;
}

export class XorFloat {
  high = 0;
  low = 0;
  #width = 64;
  #trailing = 0;

  get value(): number {
    return floatOf(this.high, this.low);
  }

  get isStale(): boolean {
    return isStaleMarker(this.high, this.low);
  }

  readWhole(reader: BitReader): void {
    this.high = reader.bits(32);
    this.low = reader.bits(32);
  }

  readNext(reader: BitReader): void {
    if (reader.bit() === 1) this.readChange(reader, reader.bit() === 1);
  }

  /** Reads the bits that differ, preceded by their position and width if `hasBlock`. */
  readChange(reader: BitReader, hasBlock: boolean): void {
    if (hasBlock) {
      const window = reader.bits(11);
      this.#width = window & 63 || 64;
      this.#trailing = 64 - (window >>> 6) - this.#width;
      if (this.#trailing < 0) throw new DamageError('a value in the chunk has more than 64 bits');
    }
    const width = this.#width;
    const trailing = this.#trailing;
    if (trailing >= 32) this.high ^= reader.bits(width) << (trailing - 32);
    else if (width + trailing <= 32) this.low ^= reader.bits(width) << trailing;
    else {
      this.high ^= reader.bits(width + trailing - 32);
      this.low ^= reader.bits(32 - trailing) << trailing;
    }
  }
}
