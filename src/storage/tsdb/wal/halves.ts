/**
 * Sample values whose low halves are mostly zero, as those of whole numbers up to two million and of round larger ones are: a
 * log of scrapes takes a third less without them.
 *
 * ```
 * | which have a low half: a bit each | high halves: u32 each | the low halves that are there: u32 each |
 * ```
 */
import type { ByteWriter } from '../../../lib/base/index.ts';
import type { ColumnReader } from './columns.ts';

/** Fewer values are not worth it. */
const valuesMin = 64;
/** From this share of non-zero low halves on, the halves are not separated. */
const lowShareMax = 0.7;

/** Where both columns are put together, aligned; what it holds means nothing between calls. */
let work = new Uint32Array(2048);
let workBytes = new Uint8Array(work.buffer);

function workOf(length: number): Uint32Array<ArrayBuffer> {
  if (work.length >= length) return work;
  work = new Uint32Array(length * 2);
  workBytes = new Uint8Array(work.buffer);
  return work;
}

const wordsOf = (values: Float64Array, count: number): Uint32Array =>
  new Uint32Array(values.buffer, values.byteOffset, count * 2);

/** Writes the first `count` values, unless that would take hardly less than they are; false then. */
export function writeHalves(into: ByteWriter, values: Float64Array, count: number): boolean {
  if (count < valuesMin) return false;
  const words = wordsOf(values, count);
  let low = 0;
  for (let i = 0; i < count; i++) if (words[i * 2] !== 0) low++;
  if (low > count * lowShareMax) return false;
  const bitBytes = (count + 7) >>> 3;
  const at = into.reserve(bitBytes + (count + low) * 4);
  const { bytes } = into;
  bytes.fill(0, at, at + bitBytes);
  const halves = workOf(count + low);
  let next = count;
  for (let i = 0; i < count; i++) {
    halves[i] = words[i * 2 + 1] as number;
    const half = words[i * 2] as number;
    if (half === 0) continue;
    halves[next++] = half;
    const bit = at + (i >>> 3);
    bytes[bit] = (bytes[bit] as number) | (1 << (i & 7));
  }
  bytes.set(workBytes.subarray(0, next * 4), at + bitBytes);
  return true;
}

/** Reads `count` values as pairs of words. Throws ByteFormatError when the bytes end before. */
export function readHalves(reader: ColumnReader, words: Uint32Array, count: number): void {
  const bitsAt = reader.take((count + 7) >>> 3);
  const highAt = reader.take(count * 4);
  const { bytes } = reader;
  const halves = workOf(count * 2);
  // The number of low halves is known only at the end.
  workBytes.set(bytes.subarray(highAt, highAt + count * 8));
  let next = count;
  for (let i = 0; i < count; i++) {
    const hasLow = ((bytes[bitsAt + (i >>> 3)] as number) >>> (i & 7)) & 1;
    words[i * 2] = (halves[next] as number) & -hasLow;
    words[i * 2 + 1] = halves[i] as number;
    next += hasLow;
  }
  reader.take((next - count) * 4);
}
