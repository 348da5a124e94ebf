/**
 * Columns of timestamps: integers (codec/integers.ts), where a constant interval is a line and costs a header only, or
 * as they are where they are no integers. docs/formats/page.md draws both.
 */
import { ByteFormatError, ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import { decodeIntegers, encodeIntegers, encodeShortCounter, integerMax, planIntegers } from './integers.ts';
import { decodeRaw, encodeRaw } from './raw_column.ts';

const kindRaw = 0;
const kindIntegers = 1;

const reused = new ByteReader(new Uint8Array(0));

/** Appends `times[from, to)` (integers, ms, ascending) to `out`. The number of elements is not written. */
export function encodeTimestamps(times: Float64Array, from: number, to: number, out: ByteWriter): void {
  if (from === to) return;
  for (let i = from; i < to; i++) {
    const time = times[i] as number;
    // NaN, fractions and -0 would come back as others.
    if (Number.isInteger(time) && Math.abs(time) <= integerMax && !Object.is(time, -0)) continue;
    out.u8(kindRaw);
    encodeRaw(times, from, to, out);
    return;
  }
  out.u8(kindIntegers);
  const column = from === 0 ? times : times.subarray(from, to);
  encodeIntegers(column, planIntegers(column, to - from), out);
}

/** As `encodeTimestamps` of the first `count`, for the head, whose times count from 0. A few are written without a plan. */
export function encodeRelativeTimes(times: Float64Array, count: number, out: ByteWriter): void {
  const start = out.length;
  out.u8(kindIntegers);
  if (encodeShortCounter(times, 0, count, out)) return;
  out.truncate(start);
  encodeTimestamps(times, 0, count, out);
}

/**
 * Decodes `count` timestamps at `bytes[at]` into `out[outAt, outAt + count)` and returns the offset after them.
 * Throws ByteFormatError for bytes that can't be a column; what is in `out` is then undefined.
 */
export function decodeTimestamps(
  bytes: Uint8Array,
  at: number,
  count: number,
  out: Float64Array,
  outAt: number,
): number {
  if (count === 0) return at;
  const cursor = reused.moveTo(bytes, at);
  const kind = cursor.u8();
  if (kind === kindIntegers) decodeIntegers(cursor, count, out, outAt);
  else if (kind === kindRaw) decodeRaw(cursor, count, out, outAt);
  else throw new ByteFormatError(`kind ${kind} of timestamps is not known`);
  return cursor.offset;
}
