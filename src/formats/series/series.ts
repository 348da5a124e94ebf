/**
 * Raw series on the wire, bit-exact including staleness markers: for queries that can't be pushed down.
 *
 *     version, label table, then per series:
 *     varint samples, flags, timestamps as zigzag varints of their deltas' deltas, without flag 4 values as 64-bit floats;
 *     with flag 1 histograms: varint how many, then per histogram varint samples skipped since the last one, histogram;
 *     with flag 2 start times: zigzag varints of how far they lie before their sample's time, plus one; 0 for unknown;
 *     with flag 8 the summaries of a downsampled series as 64-bit floats
 */
import {
  atOnce,
  ByteFormatError,
  ByteReader,
  ByteWriter,
  endsStep,
  type Steps,
} from '../../lib/base/index.ts';
import {
  HistogramColumn,
  HistogramRow,
  readHistogramRow,
  type SeriesColumns,
  summaryFields,
  writeHistogramRow,
} from '../../lib/model/index.ts';
import type { Charge } from '../../lib/promql/index.ts';
import { boundedCount, checkVersion, readLabelTableInSteps, writeLabelTableInSteps } from './label_table.ts';
import { Column, withoutBuckets } from './needed_columns.ts';
import { floatColumn, seriesObjectBytes } from './short_columns.ts';

const seriesVersion = 2;
/** The encoder yields before any series with more samples than this. */
const shortSeriesMax = 32;
const flags = { histograms: 1, startTimes: 2, noValues: 4, summaries: 8 } as const;
const flagsMax = flags.histograms | flags.startTimes | flags.noValues | flags.summaries;

/** `unneeded` as in SelectRequest; values that are left out are read as 0. */
export function encodeSeries(series: readonly SeriesColumns[], unneeded = 0): Uint8Array<ArrayBuffer> {
  return atOnce(encodeSeriesInSteps(series, unneeded));
}

/** About how many bytes `encodeSeries` writes. */
export function encodedSeriesBytes(series: readonly SeriesColumns[], unneeded = 0): number {
  const sampleBytes = (unneeded & Column.values) === 0 ? 10 : 2;
  let bytes = 0;
  for (const { timestamps, histograms } of series)
    bytes +=
      64 + timestamps.length * sampleBytes + (unneeded & Column.buckets ? 0 : (histograms?.bytes ?? 0));
  return bytes;
}

export function* encodeSeriesInSteps(
  series: readonly SeriesColumns[],
  unneeded = 0,
): Steps<Uint8Array<ArrayBuffer>> {
  let samples = 0;
  for (const { timestamps } of series) samples += timestamps.length;
  const writer = new ByteWriter(64 + series.length * 64 + samples * 11);
  writer.u8(seriesVersion);
  yield* writeLabelTableInSteps(
    writer,
    series.map(({ labels }) => labels),
  );
  for (const [at, one] of series.entries()) {
    if (endsStep(at) || one.timestamps.length > shortSeriesMax) yield;
    const { timestamps, values, histograms } = unneeded & Column.buckets ? withoutBuckets(one) : one;
    const startTimes = unneeded & Column.startTimes ? undefined : one.startTimes;
    // Any NaN may be a stale marker.
    const hasValues = (unneeded & Column.values) === 0 || values.includes(Number.NaN);
    writer.varint(timestamps.length);
    writer.u8(
      (histograms === undefined ? 0 : flags.histograms) |
        (startTimes === undefined ? 0 : flags.startTimes) |
        (one.summaries === undefined ? 0 : flags.summaries) |
        (hasValues ? 0 : flags.noValues),
    );
    writeTimestamps(writer, timestamps);
    if (hasValues) writeValues(writer, values);
    if (histograms !== undefined) writeHistograms(writer, histograms);
    if (startTimes !== undefined) writeStartTimes(writer, startTimes, timestamps);
    if (one.summaries !== undefined) writer.column(one.summaries);
  }
  return writer.bytes.subarray(0, writer.length);
}

/** Throws ByteFormatError on bytes that are no series of a known version. */
export function decodeSeries(bytes: Uint8Array): SeriesColumns[] {
  return atOnce(decodeSeriesInSteps(bytes));
}

export function* decodeSeriesInSteps(bytes: Uint8Array, charge?: Charge): Steps<SeriesColumns[]> {
  const reader = new ByteReader(bytes);
  checkVersion(reader, seriesVersion, 'series');
  const series: SeriesColumns[] = [];
  for (const labels of yield* readLabelTableInSteps(reader, true, charge)) {
    const count = boundedCount(reader);
    if (endsStep(series.length) || count > shortSeriesMax) yield;
    charge?.(seriesObjectBytes + count * 16);
    const set = reader.u8();
    if (set > flagsMax) throw new ByteFormatError(`series flags ${set} exceed ${flagsMax}`);
    const timestamps = readTimestamps(reader, count, series.at(-1)?.timestamps);
    const values = (set & flags.noValues) === 0 ? readValues(reader, count) : floatColumn(count);
    if ((set & ~flags.noValues) === 0) {
      series.push({ labels, timestamps, values });
      continue;
    }
    const histograms = (set & flags.histograms) === 0 ? undefined : readHistograms(reader, count);
    const startTimes = (set & flags.startTimes) === 0 ? undefined : readStartTimes(reader, timestamps);
    series.push({
      labels,
      timestamps,
      values,
      ...(histograms === undefined ? {} : { histograms }),
      ...(startTimes === undefined ? {} : { startTimes }),
      ...((set & flags.summaries) !== 0 && { summaries: reader.floats(count * summaryFields) }),
    });
  }
  return series;
}

function writeTimestamps(writer: ByteWriter, timestamps: Float64Array): void {
  let previous = 0;
  let previousDelta = 0;
  for (let i = 0; i < timestamps.length; i++) {
    const timestamp = timestamps[i] as number;
    const delta = timestamp - previous;
    writer.varsint(delta - previousDelta);
    previous = timestamp;
    previousDelta = delta;
  }
}

/** Only a NaN can lose bits as a number, and a view of one value's bytes costs more than writing it. */
function writeValues(writer: ByteWriter, values: Float64Array): void {
  if (values.length === 1 && !Number.isNaN(values[0])) writer.f64(values[0] as number);
  else writer.column(values);
}

function readValues(reader: ByteReader, count: number): Float64Array {
  const values = floatColumn(count);
  const from = reader.skip(count === 1 ? 0 : count * 8);
  if (count === 1) values[0] = reader.f64();
  if (count !== 1 || Number.isNaN(values[0]))
    new Uint8Array(values.buffer, values.byteOffset).set(reader.bytes.subarray(from, from + count * 8));
  return values;
}

/** Returns `before` if it has the same times, as for the series of one target. The engine then computes their windows once. */
function readTimestamps(reader: ByteReader, count: number, before: Float64Array | undefined): Float64Array {
  let timestamps = before?.length === count ? before : floatColumn(count);
  let previous = 0;
  let previousDelta = 0;
  for (let i = 0; i < count; i++) {
    previousDelta += reader.varsint();
    previous += previousDelta;
    if (timestamps === before && before[i] !== previous) {
      timestamps = floatColumn(count);
      timestamps.set(before);
    }
    timestamps[i] = previous;
  }
  return timestamps;
}

function writeHistograms(writer: ByteWriter, histograms: HistogramColumn): void {
  let count = 0;
  for (const matrix of histograms.matrices) if (matrix !== null) count++;
  writer.varint(count);
  const row = new HistogramRow();
  let next = 0;
  for (let i = 0; i < histograms.length; i++) {
    if (!histograms.has(i)) continue;
    writer.varint(i - next);
    writeHistogramRow(writer, histograms.row(i, row));
    next = i + 1;
  }
}

function readHistograms(reader: ByteReader, samples: number): HistogramColumn {
  const histograms = new HistogramColumn(samples);
  const count = boundedCount(reader);
  let next = 0;
  for (let i = 0; i < count; i++) {
    const index = next + reader.varint();
    if (index >= samples) throw new ByteFormatError('a histogram is beyond the last sample');
    histograms.set(index, readHistogramRow(reader));
    next = index + 1;
  }
  return histograms;
}

function writeStartTimes(writer: ByteWriter, startTimes: Float64Array, timestamps: Float64Array): void {
  for (let i = 0; i < timestamps.length; i++) {
    const start = startTimes[i] as number;
    const before = (timestamps[i] as number) - start;
    writer.varsint(start === 0 ? 0 : before >= 0 ? before + 1 : before);
  }
}

function readStartTimes(reader: ByteReader, timestamps: Float64Array): Float64Array {
  return timestamps.map((timestamp) => {
    const before = reader.varsint();
    return before === 0 ? 0 : timestamp - (before > 0 ? before - 1 : before);
  });
}
