/**
 * Native histogram chunks in Prometheus' format (tsdb/docs/format/chunks.md, "Histogram chunk data"). The first
 * histogram defines the buckets, and the others are stored as differences. A counter reset or a change of buckets
 * starts a new chunk.
 */
import {
  type BucketLayout,
  customBucketsSchema,
  HistogramCell,
  type HistogramColumn,
  HistogramRow,
  type Span,
  staleNaNWords,
} from '../../../lib/model/index.ts';
import { hasIntegerCounts } from '../write_histogram.ts';
import { BitWriter } from './bit_writer.ts';
import { putVarbitInt, putVarbitUint, varbitCode } from './varbit.ts';
import { XorWindow } from './xor_value.ts';

/** The header's byte by CounterResetHint. */
const headers = [0b0000_0000, 0b1000_0000, 0b0100_0000, 0b1100_0000] as const;
/** Bounds up to here, in thousandths, are written as whole numbers. */
const boundThousandthsMax = 33_554_430;

const writer = new BitWriter();
const float = new Float64Array(1);
const floatWords = new Uint32Array(float.buffer);

const { Count, Sum, Zero, Buckets } = HistogramCell;
const first = new HistogramRow();
const row = new HistogramRow();

/** Encodes the histogram at `from`, and those before `endMax` that may follow it in a chunk. */
export function encodeHistogramChunk(
  timestamps: Float64Array,
  column: HistogramColumn,
  from: number,
  endMax: number,
): { readonly isInteger: boolean; readonly data: Uint8Array<ArrayBuffer>; readonly end: number } {
  const isInteger = hasIntegerCounts(column.row(from, first));
  let end = from + 1;
  while (end < endMax && continuesChunk(column, end, isInteger)) end++;
  writer.reset();
  writer.bits(end - from, 16);
  writer.bits(headers[first.hint] as number, 8);
  writeLayout(first.layout);
  (isInteger ? writeIntegers : writeFloats)(timestamps, column, from, end);
  return { isInteger, data: writer.finish(), end };
}

function continuesChunk(column: HistogramColumn, at: number, isInteger: boolean): boolean {
  if (!column.has(at) || column.isStale(at) || column.isStale(at - 1)) return false;
  const { layout, isGauge } = column.row(at, row);
  if (isGauge !== first.isGauge || !(layout === first.layout || layout.fits(first.layout))) return false;
  return hasIntegerCounts(row) === isInteger && (isGauge || !column.isReset(at));
}

function writeLayout(layout: BucketLayout): void {
  writeZeroThreshold(layout.zeroThreshold);
  putVarbitInt(writer, layout.schema);
  writeSpans(layout.positiveSpans);
  writeSpans(layout.negativeSpans);
  if (layout.schema !== customBucketsSchema) return;
  putVarbitUint(writer, layout.customValues.length);
  for (const bound of layout.customValues) writeBound(bound);
}

/** One byte for 0 and for powers of two from 2^-243 to 2^10, else a marker and all bits. */
function writeZeroThreshold(threshold: number): void {
  const exponent = Math.log2(threshold);
  if (threshold === 0) writer.bits(0, 8);
  else if (Number.isInteger(exponent) && exponent >= -243 && exponent <= 10 && 2 ** exponent === threshold) {
    writer.bits(exponent + 244, 8);
  } else {
    writer.bits(0xff, 8);
    writeFloat(threshold);
  }
}

function writeSpans(spans: readonly Span[]): void {
  putVarbitUint(writer, spans.length);
  for (const { offset, length } of spans) {
    putVarbitUint(writer, length);
    putVarbitInt(writer, offset);
  }
}

function writeBound(bound: number): void {
  const thousandths = Math.round(bound * 1000);
  if (bound * 1000 < 0 || bound * 1000 > boundThousandthsMax || thousandths / 1000 !== bound) {
    writer.bits(0, 1);
    writeFloat(bound);
  } else putVarbitUint(writer, thousandths + 1);
}

function writeFloat(value: number): void {
  float[0] = value;
  writer.wide(floatWords[0] as number, floatWords[1] as number, 64);
}

/** For each series of whole numbers in a chunk, its last value and its last difference. The time has the place of the sum. */
let slopes = new Float64Array(256);
const Time = Sum;
let bucketCodes = new Int32Array(128);

/** Writes the first value, or the difference of differences. */
function putSloped(cell: number, value: number, isFirst: boolean): void {
  const state = slopes;
  const delta = isFirst ? 0 : value - (state[cell * 2] as number);
  if (isFirst && (cell === Count || cell === Zero)) putVarbitUint(writer, value);
  else putVarbitInt(writer, isFirst ? value : delta - (state[cell * 2 + 1] as number));
  state[cell * 2] = value;
  state[cell * 2 + 1] = delta;
}

function writeIntegers(timestamps: Float64Array, column: HistogramColumn, from: number, to: number): void {
  const { width, positiveCount } = first.layout;
  if (slopes.length < width * 2) slopes = new Float64Array(width * 2);
  if (bucketCodes.length < width) bucketCodes = new Int32Array(width);
  slopes.fill(0, 0, width * 2);
  const sum = new Xored();
  for (let i = from; i < to; i++) {
    column.row(i, row);
    const isFirst = i === from;
    putSloped(Time, timestamps[i] as number, isFirst);
    putSloped(Count, row.count, isFirst);
    putSloped(Zero, row.zeroCount, isFirst);
    // A JavaScript number does not preserve the bits of the staleness marker, which is alone in its chunk.
    if (column.isStale(i)) writer.wide(...staleNaNWords, 64);
    else sum.next(row.sum, isFirst);
    putBuckets(row, Buckets, Buckets + positiveCount, isFirst);
    putBuckets(row, Buckets + positiveCount, width, isFirst);
  }
}

/** As `putSloped`, for the differences between neighbouring buckets. Their slopes must start at 0. */
function putBuckets({ cells, offset }: HistogramRow, from: number, to: number, isFirst: boolean): void {
  const state = slopes;
  const codes = bucketCodes;
  let pending = 0;
  for (let cell = from, previous = 0; cell < to; cell++) {
    const count = cells[offset + cell] as number;
    const delta = count - previous - (state[cell * 2] as number);
    const change = delta - (state[cell * 2 + 1] as number);
    state[cell * 2] = count - previous;
    if (!isFirst) state[cell * 2 + 1] = delta;
    previous = count;
    const code = varbitCode(change);
    if (code !== 0) codes[pending++] = code;
    else {
      writer.codes(codes, pending);
      pending = 0;
      putVarbitInt(writer, change);
    }
  }
  writer.codes(codes, pending);
}

/** Floats whose differences to the ones before are written. */
class Xored {
  readonly #window = new XorWindow();
  #low = 0;
  #high = 0;

  next(value: number, isFirst: boolean): void {
    float[0] = value;
    const low = floatWords[0] as number;
    const high = floatWords[1] as number;
    if (isFirst) writer.wide(low, high, 64);
    else this.#window.write(writer, low ^ this.#low, high ^ this.#high);
    this.#low = low;
    this.#high = high;
  }
}

function writeFloats(timestamps: Float64Array, column: HistogramColumn, from: number, to: number): void {
  const order = [Count, Zero, Sum, ...first.layout.keys.map((_, i) => Buckets + i)];
  const columns = order.map((cell) => ({ cell, values: new Xored() }));
  for (let i = from; i < to; i++) {
    const { cells, offset } = column.row(i, row);
    putSloped(Time, timestamps[i] as number, i === from);
    for (const { cell, values } of columns) values.next(cells[offset + cell] as number, i === from);
  }
}
