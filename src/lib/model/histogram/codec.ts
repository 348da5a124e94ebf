/**
 * A histogram as bytes, for WAL records and responses between nodes; the enclosing format carries the version. In
 * order: flags, schema, count, sum; for exponential ones zero threshold and zero count, for custom buckets the zero
 * count if it is not 0, as after a division by 0; the positive side; the negative side or the custom bounds. A side
 * is its spans, then its counts as 64-bit floats. Flags: bit 0 integer · bit 1 stale · bits 2-3 counter reset hint ·
 * bit 4 custom buckets with a zero count
 */

import { ByteFormatError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import { isCustomSchema } from './bounds.ts';
import type { HistogramFields, Span } from './fields.ts';
import type { FloatHistogram } from './float_histogram.ts';
import { BucketLayout, HistogramCell, negativeKey } from './layout.ts';
import { copyCells, HistogramFlag, type HistogramRow, RowBuilder } from './row.ts';
import { spansOf } from './spans.ts';

const { Count, Sum, Zero, Buckets } = HistogramCell;
const integerFlag = 1;
const staleFlag = 2;
const hintShift = 2;
const customZeroFlag = 16;
const flagsMax = 0b11111;

const noSpans: readonly Span[] = [];
const noBounds = new Float64Array(0);
const builder = new RowBuilder();
/** The counts that were read before their layout was complete. */
let counts = new Float64Array(64);

export function writeHistogram(writer: ByteWriter, histogram: HistogramFields): void {
  writeHistogramRow(writer, builder.load(histogram));
}

/** Not validated beyond its form. Throws ByteFormatError. */
export function readHistogram(reader: ByteReader): FloatHistogram {
  return readHistogramRow(reader).toHistogram();
}

export function writeHistogramRow(writer: ByteWriter, row: HistogramRow): void {
  const { layout, flags, zeroCount } = row;
  const isCustom = layout.usesCustomBuckets;
  const kind =
    (flags & HistogramFlag.Integer ? integerFlag : 0) | (flags & HistogramFlag.Stale ? staleFlag : 0);
  const hasCustomZero = isCustom && !Object.is(zeroCount, 0);
  writer.u8(kind | (row.hint << hintShift) | (hasCustomZero ? customZeroFlag : 0));
  writer.varsint(layout.schema);
  writer.f64(row.count);
  writer.f64(row.sum);
  if (!isCustom) writer.f64(layout.zeroThreshold);
  if (!isCustom || hasCustomZero) writer.f64(zeroCount);
  writeSide(writer, row, false);
  if (isCustom) {
    writer.varint(layout.customValues.length);
    for (const bound of layout.customValues) writer.f64(bound);
  } else writeSide(writer, row, true);
}

/** As readHistogram. The row is valid until the next call of this file's functions. */
export function readHistogramRow(reader: ByteReader): HistogramRow {
  const flags = reader.u8();
  if (flags > flagsMax) throw new ByteFormatError(`histogram flags ${flags} exceed ${flagsMax}`);
  const schema = reader.varsint();
  const count = reader.f64();
  const sum = reader.f64();
  const isCustom = isCustomSchema(schema);
  const hasCustomZero = (flags & customZeroFlag) !== 0;
  if (hasCustomZero && !isCustom)
    throw new ByteFormatError('a histogram without custom buckets has their zero count');
  const zeroThreshold = isCustom ? 0 : reader.f64();
  const zeroCount = !isCustom || hasCustomZero ? reader.f64() : 0;
  const positiveSpans = readSpans(reader);
  const positives = readCounts(reader, 0);
  const negativeSpans = isCustom ? noSpans : readSpans(reader);
  const negatives = isCustom ? 0 : readCounts(reader, positives);
  const previous = builder.row.layout;
  const customValues = isCustom ? readBounds(reader, positives, previous.customValues) : noBounds;
  const fields = { schema, zeroThreshold, customValues, positiveSpans, negativeSpans };
  const isSame =
    previous.positiveCount === positives && previous.negativeCount === negatives && previous.fits(fields);
  const { cells } = builder.begin(
    isSame ? previous : new BucketLayout(fields, positives, negatives),
    ((flags >> hintShift) & HistogramFlag.Hint) |
      (flags & integerFlag ? HistogramFlag.Integer : 0) |
      (flags & staleFlag ? HistogramFlag.Stale : 0),
  );
  cells[Count] = count;
  cells[Sum] = sum;
  cells[Zero] = zeroCount;
  copyCells(counts, 0, cells, Buckets, positives + negatives);
  return builder.row;
}

function writeSide(writer: ByteWriter, row: HistogramRow, isNegative: boolean): void {
  const { layout, cells, isCompact } = row;
  const from = isNegative ? layout.positiveCount : 0;
  const to = isNegative ? from + layout.negativeCount : layout.positiveCount;
  const at = row.offset + Buckets;
  let spans = isNegative ? layout.negativeSpans : layout.positiveSpans;
  let count = to - from;
  if (isCompact && count > 0) {
    const indices: number[] = [];
    for (let i = from, { keys } = layout; i < to; i++)
      if (cells[at + i] !== 0) indices.push((keys[i] as number) - (isNegative ? negativeKey : 0));
    spans = spansOf(indices);
    count = indices.length;
  }
  writer.varint(spans.length);
  for (const { offset, length } of spans) {
    writer.varsint(offset);
    writer.varint(length);
  }
  writer.varint(count);
  for (let i = at + from; i < at + to; i++) if (!isCompact || cells[i] !== 0) writer.f64(cells[i] as number);
}

function readSpans(reader: ByteReader): readonly Span[] {
  let left = reader.varint();
  if (left === 0) return noSpans;
  const spans: Span[] = [];
  // Ends with the bytes, however many spans are claimed: each takes two at least.
  for (; left > 0; left--) spans.push({ offset: reader.varsint(), length: reader.varint() });
  return spans;
}

/** Reads a list of floats into `counts` from `at` on, and returns its length. */
function readCounts(reader: ByteReader, at: number): number {
  const length = reader.varint();
  if (length * 8 > reader.remaining)
    throw new ByteFormatError(`${length} buckets in ${reader.remaining} bytes`);
  if (at + length > counts.length) {
    const grown = new Float64Array(at + length);
    grown.set(counts);
    counts = grown;
  }
  for (let i = 0, into = counts; i < length; i++) into[at + i] = reader.f64();
  return length;
}

/** Returns `likely` if it has the same bounds. */
function readBounds(reader: ByteReader, at: number, likely: Float64Array): Float64Array {
  const length = readCounts(reader, at);
  let isSame = length === likely.length;
  for (let i = 0; isSame && i < length; i++) isSame = Object.is(likely[i], counts[at + i]);
  return isSame ? likely : counts.slice(at, at + length);
}
