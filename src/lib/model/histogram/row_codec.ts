/** The flags, sum and counts of one histogram as bytes, without its layout. docs/formats/histograms.md draws them. */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import type { HistogramFields } from './fields.ts';
import { HistogramCell } from './layout.ts';
import { HistogramFlag } from './row.ts';

/** The flags that belong to the sample itself. Stored data has these bits. */
export const sampleFlags: number = HistogramFlag.Hint | HistogramFlag.Integer | HistogramFlag.Stale;
/** The counts are 64-bit floats instead of varints. */
const floatsFlag = 16;
/** The flags and the sum. */
const headBytes = 9;
const varintBytesMax = 7;
const varintLimit = 2 ** (7 * varintBytesMax);

const totals = new Float64Array(2);

export function writeRow(out: ByteWriter, histogram: HistogramFields): void {
  const { counterResetHint, isInteger, isStale, positiveBuckets, negativeBuckets } = histogram;
  const flags =
    counterResetHint | (isInteger ? HistogramFlag.Integer : 0) | (isStale ? HistogramFlag.Stale : 0);
  const start = out.length;
  out.u8(flags);
  out.f64(histogram.sum);
  totals[0] = histogram.count;
  totals[1] = histogram.zeroCount;
  if (writeVarints(out, totals) && writeVarints(out, positiveBuckets) && writeVarints(out, negativeBuckets))
    return;
  out.truncate(start + headBytes);
  out.bytes[start] = flags | floatsFlag;
  for (const counts of [totals, positiveBuckets, negativeBuckets]) out.column(counts);
}

/** Whether a count is an integer that is not negative and that the codecs for integers can hold. */
export function isWholeCount(count: number): boolean {
  return count > 0 ? count < varintLimit && Math.floor(count) === count : Object.is(count, 0);
}

/** False at the first count that is not whole. */
function writeVarints(out: ByteWriter, counts: Float64Array): boolean {
  let at = out.reserve(counts.length * varintBytesMax);
  const { bytes } = out;
  for (let i = 0; i < counts.length; i++) {
    let count = counts[i] as number;
    if (!isWholeCount(count)) return false;
    for (; count > 0x7fff_ffff; count = Math.floor(count / 0x80)) bytes[at++] = count | 0x80;
    let rest = count | 0;
    for (; rest >= 0x80; rest >>= 7) bytes[at++] = rest | 0x80;
    bytes[at++] = rest;
  }
  out.truncate(at);
  return true;
}

/** Throws ByteFormatError unless `bytes[at, end)` are a row of `width` cells. */
export function checkRow(bytes: Uint8Array, at: number, end: number, width: number): void {
  const flags = bytes[at] as number;
  let counts = (end - at - headBytes) / 8;
  if ((flags & floatsFlag) === 0 && counts > 0) {
    counts = end - at - headBytes;
    for (let i = at + headBytes; i < end; i++) counts -= (bytes[i] as number) >> 7;
  }
  if (flags > (sampleFlags | floatsFlag) || counts !== width - 1)
    throw new ByteFormatError(`a histogram with flags ${flags} has ${counts} of ${width - 1} counts`);
}

/** Decodes the checked row at the reader's offset into `cells` from `offset` on, and returns its flags. */
export function readRow(reader: ByteReader, width: number, cells: Float64Array, offset: number): number {
  const flags = reader.u8();
  const sum = reader.f64();
  const end = offset + width;
  if ((flags & floatsFlag) !== 0) for (let i = offset + 1; i < end; i++) cells[i] = reader.f64();
  else readVarints(reader.bytes, reader.offset, cells, offset + 1, end);
  // The count was read into the cell of the sum, so that all counts are one loop.
  cells[offset + HistogramCell.Count] = cells[offset + HistogramCell.Sum] as number;
  cells[offset + HistogramCell.Sum] = sum;
  return flags & sampleFlags;
}

function readVarints(bytes: Uint8Array, start: number, cells: Float64Array, from: number, to: number): void {
  for (let i = from, at = start; i < to; i++) {
    let byte = bytes[at++] as number;
    let count = byte & 0x7f;
    for (let scale = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = bytes[at++] as number;
      count += (byte & 0x7f) * scale;
    }
    cells[i] = count;
  }
}
