/**
 * Downsampled series. Each point is the last real sample of its interval, with a summary of all samples since the
 * previous point. A point without a summary is a plain sample. docs/design/storage.md has the rules.
 */
import { HistogramColumn } from '../histogram/column.ts';
import { hashHistogram } from '../histogram/hash.ts';

/** The fields of one point in a column of summaries. All are 0 in a point without a summary. */
export const Summary = {
  /** The summarized samples, including the point itself: at least 2. */
  Count: 0,
  /** The distance to the previous sample that is not summarized here, which is the previous point. */
  SpanMs: 1,
  /** The samples lie in one interval `(end - resolution, end]`, where `end` is a multiple of the resolution. */
  ResolutionMs: 2,
  /** These four are 0 for native histograms. */
  Sum: 3,
  Min: 4,
  Max: 5,
  /** The sum of the values that a counter had before each of its resets since the previous point. */
  Resets: 6,
} as const;
export type Summary = (typeof Summary)[keyof typeof Summary];

/** The number of elements per point in a summaries column. */
export const summaryFields = 7;

/** Samples further apart are never summarized together, so that a series stays absent in a gap. */
export const summarizedGapMsMax: number = 10 * 60_000;

export function summaryAt(summaries: Float64Array | undefined, point: number, field: Summary): number {
  return summaries?.[point * summaryFields + field] ?? 0;
}

/** A view of the summaries of the points `[from, to)`. Undefined if none of them has a summary. */
export function sliceSummaries(
  summaries: Float64Array | undefined,
  from: number,
  to: number,
): Float64Array | undefined {
  if (summaries === undefined) return undefined;
  for (let point = from; point < to; point++)
    if (summaryAt(summaries, point, Summary.Count) > 0)
      return summaries.subarray(from * summaryFields, to * summaryFields);
  return undefined;
}

/** The samples that a point summarizes are newer than this. For a point without a summary, its own time. */
export function summarizedAfterMs(times: Float64Array, summaries: Float64Array, point: number): number {
  const timeMs = times[point] as number;
  const resolutionMs = summaryAt(summaries, point, Summary.ResolutionMs);
  if (resolutionMs === 0) return timeMs;
  const intervalMs = (Math.ceil(timeMs / resolutionMs) - 1) * resolutionMs;
  return Math.max(intervalMs, timeMs - summaryAt(summaries, point, Summary.SpanMs));
}

/** Whether the point summarizes everything since the point before it in these columns. */
export function followsPrevious(times: Float64Array, summaries: Float64Array, point: number): boolean {
  const spanMs = summaryAt(summaries, point, Summary.SpanMs);
  return spanMs > 0 && point > 0 && (times[point] as number) - spanMs === times[point - 1];
}

/** Samples of one series. */
export interface Points {
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms?: HistogramColumn | undefined;
  /** In ms, 0 where unknown. */
  readonly startTimes?: Float64Array | undefined;
  /** Absent where all samples have the epoch of the block. */
  readonly epochs?: Float64Array | undefined;
  readonly summaries?: Float64Array | undefined;
}

/**
 * The union of two versions of a series. A summary replaces the other side's points within its span, which it has
 * counted already. For one timestamp the larger summary wins, then the higher epoch, then `a`.
 */
export function unitePoints(a: Points, b: Points): Points {
  const picks: number[] = [];
  let coveredAfterMs = Number.POSITIVE_INFINITY;
  for (let i = a.times.length - 1, j = b.times.length - 1; i >= 0 || j >= 0;) {
    const aMs = a.times[i] ?? Number.NEGATIVE_INFINITY;
    const bMs = b.times[j] ?? Number.NEGATIVE_INFINITY;
    const timeMs = Math.max(aMs, bMs);
    const takesA = aMs === bMs ? compareRank(a, i, b, j) >= 0 : aMs > bMs;
    if (timeMs <= coveredAfterMs) {
      picks.push(takesA ? i : ~j);
      coveredAfterMs = timeMs - summaryAt((takesA ? a : b).summaries, takesA ? i : j, Summary.SpanMs);
    }
    if (aMs === timeMs) i--;
    if (bMs === timeMs) j--;
  }
  return pickPoints(a, picks.reverse(), b);
}

/** Summaries are ranked by their contents alone, so that every replica keeps the same one. */
function compareRank(a: Points, i: number, b: Points, j: number): number {
  const difference = (field: Summary): number =>
    summaryAt(a.summaries, i, field) - summaryAt(b.summaries, j, field);
  const byCount = difference(Summary.Count);
  if (byCount !== 0) return byCount;
  if (summaryAt(a.summaries, i, Summary.Count) === 0) return (a.epochs?.[i] ?? 0) - (b.epochs?.[j] ?? 0);
  const byValue = (a.values[i] as number) - (b.values[j] as number);
  return -difference(Summary.SpanMs) || byValue || difference(Summary.Sum) || hashAt(a, i) - hashAt(b, j);
}

function hashAt({ histograms }: Points, i: number): number {
  const histogram = histograms?.at(i);
  return histogram ? hashHistogram(histogram) : 0;
}

const wordsOf = ({ buffer, byteOffset, length }: Float64Array): Int32Array =>
  new Int32Array(buffer, byteOffset, length * 2);

/** Copies points into new columns: a pick `i >= 0` selects `a[i]`, and a negative pick selects `b[~i]`. */
export function pickPoints(a: Points, picks: readonly number[], b: Points = a): Points {
  const has = (name: keyof Points): boolean => a[name] !== undefined || b[name] !== undefined;
  const gather = (name: 'times' | 'startTimes' | 'epochs'): Float64Array => {
    const [ofA, ofB, column] = [a[name], b[name], new Float64Array(picks.length)];
    for (let k = 0; k < picks.length; k++) {
      const pick = picks[k] as number;
      column[k] = (pick < 0 ? ofB?.[~pick] : ofA?.[pick]) ?? 0;
    }
    return column;
  };
  const values = new Float64Array(picks.length);
  const summaries = has('summaries') ? new Float64Array(picks.length * summaryFields) : undefined;
  // Copy as 32-bit words to preserve the NaN bits of staleness markers.
  const [words, aWords, bWords] = [wordsOf(values), wordsOf(a.values), wordsOf(b.values)];
  for (let k = 0; k < picks.length; k++) {
    const pick = picks[k] as number;
    const at = pick < 0 ? ~pick : pick;
    const from = pick < 0 ? bWords : aWords;
    words[2 * k] = from[2 * at] as number;
    words[2 * k + 1] = from[2 * at + 1] as number;
    const source = pick < 0 ? b.summaries : a.summaries;
    for (let field = 0; summaries !== undefined && source !== undefined && field < summaryFields; field++)
      summaries[k * summaryFields + field] = source[at * summaryFields + field] as number;
  }
  return {
    times: gather('times'),
    values,
    histograms: has('histograms') ? HistogramColumn.pick(a.histograms, picks, b.histograms) : undefined,
    startTimes: has('startTimes') ? gather('startTimes') : undefined,
    epochs: has('epochs') ? gather('epochs') : undefined,
    summaries: sliceSummaries(summaries, 0, picks.length),
  };
}
