/**
 * A chunk of a block that Thanos has downsampled. It holds five ordinary chunks with one sample for each window: the count, sum,
 * minimum and maximum of the raw samples, and their counter total. Each has its length, which is 0 if it is absent, and its encoding.
 */
import { type FloatHistogram, isStaleNaN } from '../../../lib/model/index.ts';
import { Cursor } from '../cursor.ts';
import { DamageError } from '../errors.ts';
import { Samples } from '../samples.ts';
import { readChunk } from './chunk.ts';

const aggregateEncoding = 0xff;

/** The raw samples in `[n * resolution, (n + 1) * resolution)`, without NaNs and staleness markers. */
export interface AggregateWindow {
  /** Its last millisecond, except that a chunk's last window ends at its last sample. */
  readonly timeMs: number;
  readonly count: number;
  readonly sum: number;
  readonly min: number;
  readonly max: number;
  /** The chunk's first raw value plus the increase since, where every fall counts as a counter reset. */
  readonly total: number;
  /** For native histograms, instead of the four numbers above. */
  readonly histograms?: { readonly sum: FloatHistogram; readonly total: FloatHistogram };
}

export interface AggregateChunk {
  readonly windows: readonly AggregateWindow[];
  /** The first raw sample. Absent for histograms, and before Thanos 0.9. */
  readonly first?: { readonly timeMs: number; readonly value: number };
  /** The last raw value. Absent for histograms. */
  readonly last?: number;
}

const buffers = Array.from({ length: 5 }, () => new Samples());

/** A raw chunk, which Thanos sometimes leaves in such a block, has a window for each sample. Throws DamageError. */
export function readAggregateChunk(
  encoding: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): AggregateChunk {
  for (const buffer of buffers) buffer.truncate(0);
  const [counts, sums, mins, maxes, totals] = buffers as [Samples, Samples, Samples, Samples, Samples];
  if (encoding !== aggregateEncoding) {
    readChunk(encoding, bytes, start, end, totals);
    return { windows: rawWindows(totals) };
  }
  const cursor = new Cursor(bytes, start, end);
  for (const buffer of buffers) {
    const length = cursor.uvarint();
    if (length > 0) readChunk(cursor.byte(), bytes, cursor.take(length), cursor.at, buffer);
  }
  const { length } = counts;
  const hasHistograms = totals.histograms.length > 0;
  // The totals of floats are framed by the first and the last raw value.
  const frame = totals.length - length;
  const isWhole = hasHistograms
    ? frame === 0
    : (frame === 1 || frame === 2) && mins.length === length && maxes.length === length;
  if (length === 0) return { windows: [] };
  if (!isWhole || sums.length !== length)
    throw new DamageError('the aggregates differ in their number of samples');
  const [count, sum, min, max, total] = buffers.map(valuesOf) as Columns;
  const skipped = frame === 2 ? 1 : 0;
  const windows = Array.from({ length }, (_, at): AggregateWindow => {
    const [ofSum, ofTotal] = [sums.histograms[at], totals.histograms[at]];
    const [timeMs, samples] = [counts.timestamps[at] as number, count[at] as number];
    if (!Number.isSafeInteger(samples) || samples < 1 || hasHistograms !== Boolean(ofSum && ofTotal))
      throw new DamageError(`the aggregates at ${timeMs} ms are invalid`);
    return {
      timeMs,
      count: samples,
      sum: sum[at] as number,
      min: min[at] ?? 0,
      max: max[at] ?? 0,
      total: total[at + skipped] as number,
      ...(ofSum && ofTotal && { histograms: { sum: ofSum, total: ofTotal } }),
    };
  });
  return {
    windows,
    ...(frame === 2 && { first: { timeMs: totals.timestamps[0] as number, value: total[0] as number } }),
    ...(frame > 0 && { last: total.at(-1) as number }),
  };
}

type Columns = [Float64Array, Float64Array, Float64Array, Float64Array, Float64Array];

function valuesOf({ words, length }: Samples): Float64Array {
  return new Float64Array(words.buffer, 0, length);
}

function rawWindows(samples: Samples): AggregateWindow[] {
  const values = valuesOf(samples);
  return Array.from(values).flatMap((value, at) => {
    const [timeMs, histogram] = [samples.timestamps[at] as number, samples.histograms[at]];
    if (histogram?.isStale ?? isStaleNaN(values, at)) return [];
    const histograms = histogram && { histograms: { sum: histogram, total: histogram } };
    return { timeMs, count: 1, sum: value, min: value, max: value, total: value, ...histograms };
  });
}
