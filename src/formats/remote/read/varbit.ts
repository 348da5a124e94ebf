/** Variable-width integers of histogram chunks (Prometheus' tsdb/chunkenc). */
import type { BitWriter } from './bit_writer.ts';

/** Bits of the number by the number of ones before it; after eight ones come all 64. */
const sizes = [0, 3, 6, 9, 12, 18, 25, 56] as const;
const halves = sizes.map((size) => 2 ** (size - 1));

/** The numbers within this distance from 0 are looked up, because branches on their size are mostly mispredicted. */
const tabledMax = 256;
/** As `BitWriter.codes` takes them. */
const codes = Int32Array.from({ length: 2 * tabledMax }, (_, i) => {
  const value = i + 1 - tabledMax;
  const at = value === 0 ? 0 : signedSizeAt(value);
  const size = sizes[at] as number;
  const count = at + 1 + size;
  return (((((2 << at) - 2) << size) | (value & ((1 << size) - 1))) << (32 - count)) | count;
});

function signedSizeAt(value: number): number {
  const magnitude = value > 0 ? value - 1 : -value;
  let at = 1;
  while (at < sizes.length && magnitude >= (halves[at] as number)) at++;
  return at;
}

/** The number for `BitWriter.codes`, or 0 if it is too large. */
export function varbitCode(value: number): number {
  return value > -tabledMax && value <= tabledMax ? (codes[(value | 0) + tabledMax - 1] as number) : 0;
}

export function putVarbitInt(writer: BitWriter, value: number): void {
  const code = varbitCode(value);
  if (code === 0) put(writer, value, signedSizeAt(value));
  else writer.bits(code >>> (32 - (code & 0xff)), code & 0xff);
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
