/** Variable-width integers of histogram chunks (Prometheus' tsdb/chunkenc). */
import type { BitWriter } from './bit_writer.ts';

/** Bits of the number by the number of ones before it; after eight ones come all 64. */
const sizes = [0, 3, 6, 9, 12, 18, 25, 56] as const;
const halves = sizes.map((size) => 2 ** (size - 1));

/** The numbers within this distance from 0 are looked up, because branches on their size are mostly mispredicted. */
const tabledMax = 256;
/** The bits of each, times 32, plus their count. */
const codes = Int32Array.from({ length: 2 * tabledMax }, (_, i) => {
  const value = i + 1 - tabledMax;
  const at = value === 0 ? 0 : signedSizeAt(value);
  const size = sizes[at] as number;
  return (((((2 << at) - 2) << size) | (value & ((1 << size) - 1))) << 5) | (at + 1 + size);
});

function signedSizeAt(value: number): number {
  const magnitude = value > 0 ? value - 1 : -value;
  let at = 1;
  while (at < sizes.length && magnitude >= (halves[at] as number)) at++;
  return at;
}

export function putVarbitInt(writer: BitWriter, value: number): void {
  if (value > -tabledMax && value <= tabledMax) {
    const code = codes[(value | 0) + tabledMax - 1] as number;
    writer.bits(code >> 5, code & 31);
  } else put(writer, value, signedSizeAt(value));
}

/** Not negative. */
export function putVarbitUint(writer: BitWriter, value: number): void {
  if (value === 0) {
    writer.bits(0, 1);
    return;
  }
  put(
    writer,
    value,
    sizes.findIndex((size) => value < 2 ** size),
  );
}

function put(writer: BitWriter, value: number, at: number): void {
  const size = sizes[at];
  if (size === undefined) {
    writer.bits(0xff, 8);
    writer.integer(value, 64);
    return;
  }
  // So many ones and a zero.
  writer.bits((2 << at) - 2, at + 1);
  if (size <= 32) writer.bits(value, size);
  else writer.integer(value, size);
}
