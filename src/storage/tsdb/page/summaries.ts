/**
 * The summaries of one series in a page, docs/formats/page.md. Each field is a column of values. Where a series has few
 * decimals, its sums and extremes are stored as integer differences from what its points predict, which for a counter is little.
 */
import { ByteFormatError, type ByteWriter } from '../../../lib/base/index.ts';
import { Summary, summaryFields } from '../../../lib/model/index.ts';
import { decodeValues, encodeValues } from '../codec/values.ts';

const decimalsMax = 12;
const zeroBitsMax = 30;
const scaledFields = [Summary.Sum, Summary.Min, Summary.Max, Summary.Resets] as const;

/** The points of one chunk. */
interface Chunk {
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly summaries: Float64Array;
}

export function encodeSummaries(chunk: Chunk, out: ByteWriter): void {
  const count = chunk.times.length;
  let scale = scaleOf(chunk);
  let columns = residuals(chunk, scale);
  if (scale !== 0 && !isSame(restored(chunk.times, chunk.values, columns, scale), chunk.summaries)) {
    scale = 0;
    columns = residuals(chunk, scale);
  }
  encodeValues(Float64Array.of(scale), 0, 1, out);
  for (let field = 0; field < summaryFields; field++)
    encodeValues(columns, field * count, (field + 1) * count, out);
}

/** Throws ByteFormatError. */
export function decodeSummaries(
  bytes: Uint8Array,
  offset: number,
  times: Float64Array,
  values: Float64Array,
): Float64Array {
  const count = times.length;
  const scale = new Float64Array(1);
  const columns = new Float64Array(count * summaryFields);
  let at = decodeValues(bytes, offset, 1, scale, 0);
  for (let field = 0; field < summaryFields; field++)
    at = decodeValues(bytes, at, count, columns, field * count);
  const summaries = restored(times, values, columns, scale[0] as number);
  for (let row = 0; row < summaries.length; row += summaryFields) {
    const samples = summaries[row + Summary.Count] as number;
    const isValid =
      samples >= 2 &&
      (summaries[row + Summary.SpanMs] as number) > 0 &&
      (summaries[row + Summary.ResolutionMs] as number) > 0;
    if (samples !== 0 && !isValid) throw new ByteFormatError(`a summary of ${samples} samples is invalid`);
  }
  return summaries;
}

/** What makes all sums and extremes integers without common zero bits; 0 if nothing does. */
function scaleOf({ summaries }: Chunk): number {
  let decimals = 0;
  let power = 1;
  for (let row = 0; row < summaries.length; row += summaryFields) {
    for (const field of scaledFields) {
      const value = summaries[row + field] as number;
      while (Math.round(value * power) / power !== value) {
        if (++decimals > decimalsMax) return 0;
        power *= 10;
      }
    }
  }
  if (decimals > 0) return power;
  let bits = 1 << zeroBitsMax;
  for (let row = 0; row < summaries.length; row += summaryFields)
    for (const field of scaledFields) bits |= summaries[row + field] as number;
  return 1 / (bits & -bits);
}

/** Staleness markers and other values without a size predict nothing. */
function scaledValue(value: number | undefined, scale: number): number {
  return value !== undefined && Number.isFinite(value) ? Math.round(value * scale) : 0;
}

/** Where the first sample of a steadily rising series would be. */
const predictedMin = (previous: number, last: number, samples: number): number =>
  previous + Math.round((last - previous) / samples);

const predictedSum = (min: number, max: number, samples: number): number =>
  Math.round((samples * (min + max)) / 2);

/** Field by field. A point without a summary repeats the count and resolution before it, and is marked by a span of -1. */
function residuals({ times, values, summaries }: Chunk, scale: number): Float64Array {
  const count = times.length;
  const columns = new Float64Array(count * summaryFields);
  let usual = Math.max(
    0,
    summaries.findIndex((value) => value !== 0),
  );
  for (let i = 0; i < count; i++) {
    const row = i * summaryFields;
    const samples = summaries[row + Summary.Count] as number;
    if (samples > 0) usual = row;
    columns[Summary.Count * count + i] = summaries[usual + Summary.Count] as number;
    columns[Summary.ResolutionMs * count + i] = summaries[usual + Summary.ResolutionMs] as number;
    const spanMs = summaries[row + Summary.SpanMs] as number;
    const isUsualSpan = i > 0 && spanMs === (times[i] as number) - (times[i - 1] as number);
    columns[Summary.SpanMs * count + i] = samples === 0 ? -1 : isUsualSpan ? 0 : spanMs;
    if (samples === 0) continue;
    for (const field of scaledFields) {
      const value = summaries[row + field] as number;
      columns[field * count + i] = scale === 0 ? value : Math.round(value * scale);
    }
    if (scale === 0) continue;
    const last = scaledValue(values[i], scale);
    const min = columns[Summary.Min * count + i] as number;
    const max = columns[Summary.Max * count + i] as number;
    const sum = columns[Summary.Sum * count + i] as number;
    const previous = i === 0 ? last : scaledValue(values[i - 1], scale);
    columns[Summary.Min * count + i] = min - predictedMin(previous, last, samples);
    columns[Summary.Max * count + i] = max - last;
    columns[Summary.Sum * count + i] = sum - predictedSum(min, max, samples);
  }
  return columns;
}

function restored(
  times: Float64Array,
  values: Float64Array,
  columns: Float64Array,
  scale: number,
): Float64Array {
  const count = times.length;
  const summaries = new Float64Array(count * summaryFields);
  for (let i = 0; i < count; i++) {
    const spanMs = columns[Summary.SpanMs * count + i] as number;
    if (spanMs === -1) continue;
    const row = i * summaryFields;
    const samples = columns[Summary.Count * count + i] as number;
    summaries[row + Summary.Count] = samples;
    summaries[row + Summary.ResolutionMs] = columns[Summary.ResolutionMs * count + i] as number;
    summaries[row + Summary.SpanMs] = spanMs || (times[i] as number) - (times[i - 1] as number);
    let min = columns[Summary.Min * count + i] as number;
    let max = columns[Summary.Max * count + i] as number;
    let sum = columns[Summary.Sum * count + i] as number;
    if (scale !== 0) {
      const last = scaledValue(values[i], scale);
      min += predictedMin(i === 0 ? last : scaledValue(values[i - 1], scale), last, samples);
      max += last;
      sum += predictedSum(min, max, samples);
    }
    const divisor = scale || 1;
    summaries[row + Summary.Min] = min / divisor;
    summaries[row + Summary.Max] = max / divisor;
    summaries[row + Summary.Sum] = sum / divisor;
    summaries[row + Summary.Resets] = (columns[Summary.Resets * count + i] as number) / divisor;
  }
  return summaries;
}

function isSame(a: Float64Array, b: Float64Array): boolean {
  for (let i = 0; i < a.length; i++) if (!Object.is(a[i], b[i])) return false;
  return true;
}
