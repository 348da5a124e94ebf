/** The flags, sum and counts of one histogram as bytes, without its layout. docs/formats/histograms.md draws them. */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import { HistogramCell } from './layout.ts';
import { HistogramFlag } from './row.ts';

/** The flags that belong to the sample itself. Stored data has these bits. */
export const sampleFlags: number = HistogramFlag.Hint | HistogramFlag.Integer | HistogramFlag.Stale;
/** The upper half of the first byte is the size of a bucket's count: 1 to 4 bytes of an integer, or those of a float. */
const sizeShift = 4;
const floatSize = 8;
const sumAt = 1;
const countAt = 9;

/** All buckets have one size, because the branches of varints take longer than everything else in a row. */
function rowBytes(size: number, width: number): number {
  return countAt + Math.max(size, 4) + (width - HistogramCell.Zero) * size;
}

/** Appends the row after its length. */
export function writeRow(
  out: ByteWriter,
  flags: number,
  cells: Float64Array,
  offset: number,
  width: number,
): void {
  const count = cells[offset + HistogramCell.Count] as number;
  const from = offset + HistogramCell.Zero;
  const to = offset + width;
  let bits = 0;
  for (let i = from; i < to; i++) bits |= bitsOf(cells[i] as number);
  const size = (bits | bitsOf(count)) < 0 ? floatSize : 4 - (Math.clz32(bits | 1) >> 3);
  const length = rowBytes(size, width);
  out.varint(length);
  out.u8((flags & sampleFlags) | (size << sizeShift));
  out.f64(cells[offset + HistogramCell.Sum] as number);
  if (size === floatSize) {
    out.f64(count);
    out.column(cells.subarray(from, to));
    return;
  }
  // Each count is written as four bytes, of which the next one overwrites the excess.
  let at = out.reserve(length - countAt + 3);
  const { view } = out;
  view.setInt32(at, count, true);
  at += 4;
  for (let i = from; i < to; i++, at += size) view.setInt32(at, cells[i] as number, true);
  out.truncate(at);
}

/** Negative unless the count is an integer from 0 to 2^31 - 1. */
function bitsOf(count: number): number {
  const whole = count | 0;
  return whole === count && !Object.is(count, -0) ? whole : -1;
}

/** Passes a row with its length, and returns where the row begins. Throws ByteFormatError unless it has `width` cells. */
export function skipRow(reader: ByteReader, width: number): number {
  const length = reader.varint();
  const at = reader.skip(length);
  const size = (reader.bytes[at] as number) >> sizeShift;
  if (size === 0 || (size > 4 && size !== floatSize) || length !== rowBytes(size, width))
    throw new ByteFormatError(`a histogram of ${width} cells has ${length} bytes, and counts of ${size}`);
  return at;
}

/** Decodes a row that `skipRow` accepts into `cells` from `offset` on, and returns its flags. */
export function readRow(
  view: DataView,
  start: number,
  width: number,
  cells: Float64Array,
  offset: number,
): number {
  const head = view.getUint8(start);
  const size = head >> sizeShift;
  const end = offset + width;
  let at = start + countAt;
  cells[offset + HistogramCell.Sum] = view.getFloat64(start + sumAt, true);
  cells[offset + HistogramCell.Count] =
    size === floatSize ? view.getFloat64(at, true) : view.getInt32(at, true);
  at += size;
  if (size === floatSize) {
    for (let i = offset + HistogramCell.Zero; i < end; i++, at += size) cells[i] = view.getFloat64(at, true);
  } else {
    // Reads the four bytes that end with each count.
    const excess = 32 - 8 * size;
    for (let i = offset + HistogramCell.Zero; i < end; i++, at += size)
      cells[i] = view.getInt32(at, true) >>> excess;
  }
  return head & sampleFlags;
}
