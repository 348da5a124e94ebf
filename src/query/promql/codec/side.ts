/**
 * The broadcast side of a join, in runs of equal values: info metrics, the usual side, take a few bytes per series at any
 * number of steps.
 *
 *     version, varint steps, label table, then per series: varint runs, then per run:
 *     varint steps without a value before it, varint length, the value as a 64-bit float
 *
 * A side with native histograms has version 2. Each series then ends with the steps that have histograms, and these.
 */

import {
  boundedCount,
  checkVersion,
  readLabelTable,
  writeLabelTable,
} from '../../../formats/series/index.ts';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { HistogramColumn, PartMemory } from '../../../lib/model/index.ts';
import { readStepHistograms, writeStepHistograms } from '../eval/aggregate/members.ts';
import { gridOf } from '../eval/grid.ts';
import type { MatrixSeries, QueryRange, QueryValue, StepMatrix } from '../types.ts';

const versions = { floats: 1, histograms: 2 } as const;
/** Every worker that holds data decodes the side, without a pause. */
const seriesMax = 50_000;
/** A step takes one byte for each series, and eight for each column of values. */
const decodedBytesMax = 18_000_000;
/** Histograms take longer to decode, and are sent at their full size. */
const histogramBytesMax = 2_000_000;

function seriesOf(value: QueryValue): readonly MatrixSeries[] | undefined {
  if (value.type === 'matrix') return value.series;
  if (value.type !== 'vector') return undefined;
  const timestamps = Float64Array.of(value.timestampMs);
  return value.labels.map((labels, i) => {
    const series = { labels, timestamps, values: value.values.subarray(i, i + 1) };
    const histogram = value.histograms?.[i];
    return histogram ? { ...series, histograms: HistogramColumn.of([histogram]) } : series;
  });
}

/** `value` is a result over `range`. Undefined if it is too large to broadcast, or has histograms and may not. */
export function encodeSide(
  value: QueryValue,
  range: QueryRange,
  takesHistograms = false,
): Uint8Array<ArrayBuffer> | undefined {
  const { startMs, stepMs, steps } = gridOf(range.startMs, range.endMs, range.stepMs);
  const series = seriesOf(value);
  if (series === undefined || series.length > seriesMax) return undefined;
  const hasHistograms = series.some(({ histograms }) => histograms?.isEmpty === false);
  if (hasHistograms && !takesHistograms) return undefined;
  const writer = new ByteWriter(64 + series.length * 64);
  writer.u8(hasHistograms ? versions.histograms : versions.floats);
  writer.varint(steps);
  writeLabelTable(
    writer,
    series.map(({ labels }) => labels),
  );
  let valueColumns = 0;
  let constant: number | undefined;
  let histogramBytes = 0;
  for (const { timestamps, values, histograms } of series) {
    const stepOf = (i: number): number => (steps === 1 ? 0 : ((timestamps[i] as number) - startMs) / stepMs);
    const starts = runStarts(timestamps, values, stepMs);
    if (starts.length !== 1 || !Object.is(values[0], constant)) valueColumns++;
    if (starts.length === 1) constant = values[0];
    if (isTooLarge(series.length, valueColumns, steps)) return undefined;
    writer.varint(starts.length);
    for (const [run, i] of starts.entries()) {
      writer.varint(i === 0 ? stepOf(i) : stepOf(i) - stepOf(i - 1) - 1);
      writer.varint((starts[run + 1] ?? values.length) - i);
      writer.f64(values[i] as number);
    }
    if (!hasHistograms) continue;
    const bySteps = new HistogramColumn(steps);
    for (let i = 0; i < values.length; i++) bySteps.copy(stepOf(i), histograms, i);
    histogramBytes += bySteps.bytes;
    if (histogramBytes > histogramBytesMax) return undefined;
    writeStepHistograms(writer, bySteps);
  }
  return writer.finish();
}

function isTooLarge(series: number, valueColumns: number, steps: number): boolean {
  return (series + 8 * valueColumns) * steps > decodedBytesMax;
}

function runStarts(timestamps: Float64Array, values: Float64Array, stepMs: number): number[] {
  const starts = values.length === 0 ? [] : [0];
  for (let i = 1, { length } = values; i < length; i++) {
    const isNext = timestamps[i] === (timestamps[i - 1] as number) + stepMs;
    if (!isNext || !Object.is(values[i], values[i - 1])) starts.push(i);
  }
  return starts;
}

/** The columns are read-only. Throws ByteFormatError on bytes that are no side for `range`. */
export function decodeSide(bytes: Uint8Array, range: QueryRange): StepMatrix {
  const { startMs, stepMs, steps } = gridOf(range.startMs, range.endMs, range.stepMs);
  const reader = new ByteReader(bytes);
  const hasHistograms = bytes[0] === versions.histograms;
  checkVersion(reader, hasHistograms ? versions.histograms : versions.floats, 'the side of a join');
  if (reader.varint() !== steps)
    throw new ByteFormatError('the side of a join has other steps than its fragment');
  const sets = readLabelTable(reader);
  let valueColumns = 0;
  const checkSize = (): void => {
    if (isTooLarge(sets.length, valueColumns, steps))
      throw new ByteFormatError('the side of a join is too large');
  };
  checkSize();
  const presence = new Uint8Array(sets.length * steps);
  const memory = new PartMemory();
  const valueColumn = (): Float64Array => {
    valueColumns++;
    checkSize();
    return memory.column(steps).values;
  };
  // The series of an info metric all have the same value, and share one column of it.
  let constant: Float64Array | undefined;
  const series = sets.map((labels, i) => {
    const runs = boundedCount(reader);
    const present = presence.subarray(i * steps, (i + 1) * steps);
    const own = runs === 1 ? undefined : valueColumn();
    for (let run = 0, to = 0; run < runs; run++) {
      const from = to + reader.varint();
      to = from + reader.varint();
      if (to > steps) throw new ByteFormatError('a run ends after the last step');
      present.fill(1, from, to);
      const value = reader.f64();
      if (own !== undefined) own.fill(value, from, to);
      else if (!Object.is(constant?.[0], value)) constant = valueColumn().fill(value);
    }
    const floats = { labels, values: own ?? (constant as Float64Array), present };
    const histograms = hasHistograms ? readStepHistograms(reader, present) : undefined;
    return histograms?.isEmpty === false ? { ...floats, histograms } : floats;
  });
  return { startMs, stepMs, steps, series };
}
