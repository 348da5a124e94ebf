/** A model's histogram as `prometheus.Histogram`, which remote write 2.0 has alike. Counts that are integers stay integers. */
import {
  CounterResetHint,
  type FloatHistogram,
  HistogramCell,
  HistogramFlag,
  type HistogramRow,
  RowBuilder,
  staleNaNWords,
} from '../../lib/model/index.ts';
import { histogramTags, writeSpans } from './histogram_fields.ts';
import type { ProtoWriter } from './proto_writer.ts';

const { Sum, Buckets } = HistogramCell;
const builder = new RowBuilder();

/** Whether all counts fit the integer fields of the message. A staleness marker has such fields. */
export function hasIntegerCounts({ flags, cells, offset, layout }: HistogramRow): boolean {
  if (flags & HistogramFlag.Stale) return true;
  if (!(flags & HistogramFlag.Integer)) return false;
  for (let i = 0, { width } = layout; i < width; i++) {
    const count = cells[offset + i] as number;
    if (i !== Sum && !(count >= 0 && Number.isSafeInteger(count))) return false;
  }
  return true;
}

export function writeHistogram(writer: ProtoWriter, timestampMs: number, histogram: FloatHistogram): void {
  writeHistogramRow(writer, timestampMs, builder.load(histogram));
}

/** Writes the fields of the message; the caller has opened it. */
export function writeHistogramRow(writer: ProtoWriter, timestampMs: number, row: HistogramRow): void {
  const { layout, cells } = row;
  const isStale = (row.flags & HistogramFlag.Stale) !== 0;
  const isInteger = hasIntegerCounts(row);
  writer.varint(isInteger ? histogramTags.countInt : histogramTags.countFloat);
  writeCount(writer, isStale ? 0 : row.count, isInteger);
  writer.varint(histogramTags.sum);
  if (isStale) writer.words(...staleNaNWords);
  else writer.double(row.sum);
  writer.varint(histogramTags.schema);
  writer.sint64(layout.schema);
  writer.varint(histogramTags.zeroThreshold);
  writer.double(layout.zeroThreshold);
  writer.varint(isInteger ? histogramTags.zeroCountInt : histogramTags.zeroCountFloat);
  writeCount(writer, row.zeroCount, isInteger);
  // The tags of deltas and of counts follow that of the spans.
  const writeCounts = isInteger ? writeDeltas : writeDoubles;
  const afterSpans = isInteger ? 8 : 16;
  const positiveAt = row.offset + Buckets;
  const negativeAt = positiveAt + layout.positiveCount;
  writeSpans(writer, histogramTags.negativeSpans, layout.negativeSpans);
  writeCounts(writer, histogramTags.negativeSpans + afterSpans, cells, negativeAt, row.offset + layout.width);
  writeSpans(writer, histogramTags.positiveSpans, layout.positiveSpans);
  writeCounts(writer, histogramTags.positiveSpans + afterSpans, cells, positiveAt, negativeAt);
  writer.varint(histogramTags.resetHint);
  // A remote read client would trust "no reset", which is only what a sender claimed.
  writer.varint(row.hint === CounterResetHint.NotReset ? CounterResetHint.Unknown : row.hint);
  writer.varint(histogramTags.timestamp);
  writer.int64(timestampMs);
  writeDoubles(writer, histogramTags.customValues, layout.customValues, 0, layout.customValues.length);
}

function writeCount(writer: ProtoWriter, count: number, isInteger: boolean): void {
  if (isInteger) writer.varint(count);
  else writer.double(count);
}

function writeDeltas(writer: ProtoWriter, tag: number, counts: Float64Array, from: number, to: number): void {
  if (from === to) return;
  const start = writer.open(tag);
  for (let i = from, previous = 0; i < to; previous = counts[i++] as number)
    writer.sint64((counts[i] as number) - previous);
  writer.close(start);
}

function writeDoubles(
  writer: ProtoWriter,
  tag: number,
  values: Float64Array,
  from: number,
  to: number,
): void {
  if (from === to) return;
  const start = writer.open(tag);
  for (let i = from; i < to; i++) writer.double(values[i] as number);
  writer.close(start);
}
