/**
 * A series' samples from one block, and how those of several are merged. In a conflict the higher epoch wins, and
 * within one epoch the older block.
 */
import { assert } from '../../../../lib/base/index.ts';
import {
  HistogramColumn,
  type Labels,
  lowerBound,
  Summary,
  sliceSummaries,
  summaryAt,
  summaryFields,
  unitePoints,
} from '../../../../lib/model/index.ts';
import type { ColumnArena } from './column_arena.ts';

/** Columns of equal length, ascending in time; moved by whole ranges or by bits, never through arithmetic. */
export interface SeriesPart {
  readonly labels: Labels;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms?: HistogramColumn | undefined;
  /** In ms, 0 where unknown; absent where none is known. */
  readonly startTimes?: Float64Array | undefined;
  /** Absent where no point is downsampled. */
  readonly summaries?: Float64Array | undefined;
  /** The precedence of the block that the samples come from, or of the source that stands in for a block. */
  readonly from: Precedence;
  /** The epoch of each sample; absent where it is that of the block. */
  readonly epochs?: Float64Array | undefined;
}

/** A part with floats alone, as nearly all are: all parts have one shape, whatever they have. */
export function plainPart(
  labels: Labels,
  times: Float64Array,
  values: Float64Array,
  from: Precedence,
): SeriesPart {
  return {
    labels,
    times,
    values,
    from,
    epochs: undefined,
    histograms: undefined,
    startTimes: undefined,
    summaries: undefined,
  };
}

/** What decides between two samples for one instant. */
export interface Precedence {
  readonly epoch: number;
  readonly sequence: number;
}

/** Negative when `a` wins over `b`. */
export function comparePrecedence(a: Precedence, b: Precedence): number {
  return b.epoch - a.epoch || a.sequence - b.sequence;
}

/** Merges parts of one series; in a conflict the first part wins. */
export function mergeParts(parts: readonly SeriesPart[], arena: ColumnArena): SeriesPart {
  const [first] = parts;
  assert(first !== undefined, 'there is something to merge');
  if (parts.length === 1) return first;
  const [, second] = parts;
  if (parts.length === 2 && second !== undefined) {
    if (endOf(first) < startOf(second)) return concatParts(parts, arena);
    if (endOf(second) < startOf(first)) return concatParts([second, first], arena);
    return mergeInOrder([first, second], arena);
  }
  const byTime = [...parts.entries()].sort(([, a], [, b]) => startOf(a) - startOf(b));
  const clusters: SeriesPart[] = [];
  let cluster: (readonly [rank: number, part: SeriesPart])[] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  // Only what overlaps is merged sample by sample, so that an out-of-order value costs no more than its block.
  for (const entry of byTime) {
    const [, part] = entry;
    if (cluster.length > 0 && endMs < startOf(part)) {
      clusters.push(mergeOverlapping(cluster, arena));
      cluster = [];
    }
    cluster.push(entry);
    endMs = Math.max(endMs, endOf(part));
  }
  clusters.push(mergeOverlapping(cluster, arena));
  return concatParts(clusters, arena);
}

function startOf({ times, summaries }: SeriesPart): number {
  return (times[0] as number) - Math.max(0, summaryAt(summaries, 0, Summary.SpanMs) - 1);
}

function endOf({ times }: SeriesPart): number {
  return times[times.length - 1] as number;
}

function mergeOverlapping(
  cluster: (readonly [rank: number, part: SeriesPart])[],
  arena: ColumnArena,
): SeriesPart {
  const parts = cluster.sort(([a], [b]) => a - b).map(([, part]) => part);
  return mergeInOrder(parts, arena);
}

/** With per-sample epochs the block's epoch is irrelevant: among equal epochs the first write wins. */
function mergeInOrder(parts: readonly SeriesPart[], arena: ColumnArena): SeriesPart {
  const areMixed = parts.some(({ epochs }) => epochs !== undefined);
  const comparable = areMixed
    ? parts.map((part) => withEpochs(part, arena)).sort((a, b) => a.from.sequence - b.from.sequence)
    : parts;
  return comparable.reduce((a, b) => mergeTwo(a, b, arena));
}

/** The part with the epoch of each sample. */
export function withEpochs(part: SeriesPart, arena: ColumnArena): SeriesPart {
  if (part.epochs !== undefined) return part;
  return { ...part, epochs: arena.take(part.times.length).fill(part.from.epoch) };
}

/** Joins parts that follow each other in time. The epochs of single samples stay where all parts have them. */
export function concatParts(parts: readonly SeriesPart[], arena: ColumnArena): SeriesPart {
  const first = parts[0] as SeriesPart;
  if (parts.length === 1) return first;
  let count = 0;
  let isPlain = true;
  for (const { times, histograms, startTimes, epochs, summaries } of parts) {
    count += times.length;
    if ((histograms ?? startTimes ?? epochs ?? summaries) !== undefined) isPlain = false;
  }
  const values = arena.take(count);
  let at = 0;
  for (const part of parts) {
    values.set(part.values, at);
    at += part.times.length;
  }
  // The last part may be the head's, whose labels are interned.
  const joined = plainPart((parts.at(-1) ?? first).labels, arena.joined(parts), values, first.from);
  return isPlain ? joined : { ...joined, ...joinedExtras(parts, count) };
}

/** What only few series have. */
function joinedExtras(parts: readonly SeriesPart[], count: number): Partial<SeriesPart> {
  const hasStarts = parts.some((part) => part.startTimes !== undefined);
  const startTimes = hasStarts ? new Float64Array(count) : undefined;
  const epochs = parts.every((part) => part.epochs !== undefined) ? new Float64Array(count) : undefined;
  const hasSummaries = parts.some((part) => part.summaries !== undefined);
  const summaries = hasSummaries ? new Float64Array(count * summaryFields) : undefined;
  const hasHistograms = parts.some((part) => part.histograms !== undefined);
  const histograms = hasHistograms ? new HistogramColumn(count) : undefined;
  let at = 0;
  for (const part of parts) {
    histograms?.copy(at, part.histograms, 0, part.times.length);
    if (part.summaries !== undefined) summaries?.set(part.summaries, at * summaryFields);
    if (part.epochs !== undefined) epochs?.set(part.epochs, at);
    if (part.startTimes !== undefined) startTimes?.set(part.startTimes, at);
    at += part.times.length;
  }
  return { startTimes, epochs, summaries, histograms };
}

/** The part without the samples between the two times, both included; undefined when none is left. */
export function cutOut(
  part: SeriesPart,
  fromMs: number,
  toMs: number,
  arena: ColumnArena,
): SeriesPart | undefined {
  const from = lowerBound(part.times, 0, part.times.length, fromMs);
  const to = lowerBound(part.times, from, part.times.length, toMs + 1);
  if (from === to) return part;
  const kept = [slicePart(part, 0, from), slicePart(part, to, part.times.length)].filter(
    ({ times }) => times.length > 0,
  );
  return kept.length === 0 ? undefined : concatParts(kept, arena);
}

/** With columns that say something; others are left out. */
function withOptional(
  part: SeriesPart,
  histograms: HistogramColumn | undefined,
  startTimes: Float64Array | undefined,
): SeriesPart {
  const { labels, times, values, from, epochs, summaries } = part;
  return {
    labels,
    times,
    values,
    from,
    epochs,
    summaries,
    histograms: histograms?.isEmpty === false ? histograms : undefined,
    startTimes: startTimes?.some((time) => time !== 0) === true ? startTimes : undefined,
  };
}

/** The samples `[from, to)`, as views. */
export function slicePart(part: SeriesPart, from: number, to: number): SeriesPart {
  const { times, values, histograms, startTimes } = part;
  const columns = {
    ...part,
    times: times.subarray(from, to),
    values: values.subarray(from, to),
    epochs: part.epochs?.subarray(from, to),
    summaries: sliceSummaries(part.summaries, from, to),
  };
  return withOptional(columns, histograms?.slice(from, to), startTimes?.subarray(from, to));
}

/** Either both have per-sample epochs, which decide conflicts, or neither has, and `a` wins. */
function mergeTwo(a: SeriesPart, b: SeriesPart, arena: ColumnArena): SeriesPart {
  if ((a.summaries ?? b.summaries) !== undefined) return { ...a, ...unitePoints(a, b) };
  const times = arena.take(a.times.length + b.times.length);
  const values = arena.take(times.length);
  const out = words(values);
  const aWords = words(a.values);
  const bWords = words(b.values);
  const hasHistograms = a.histograms !== undefined || b.histograms !== undefined;
  const picks: number[] = [];
  const hasStarts = a.startTimes !== undefined || b.startTimes !== undefined;
  const startTimes = new Float64Array(hasStarts ? times.length : 0);
  const hasEpochs = a.epochs !== undefined && b.epochs !== undefined;
  const epochs = hasEpochs ? arena.take(times.length) : undefined;
  let count = 0;
  let i = 0;
  let j = 0;
  while (i < a.times.length || j < b.times.length) {
    const x = i < a.times.length ? (a.times[i] as number) : Number.POSITIVE_INFINITY;
    const y = j < b.times.length ? (b.times[j] as number) : Number.POSITIVE_INFINITY;
    const takesA = x < y || (x === y && !(hasEpochs && (b.epochs[j] as number) > (a.epochs[i] as number)));
    const from = takesA ? aWords : bWords;
    const at = takesA ? i : j;
    times[count] = takesA ? x : y;
    out[count * 2] = from[at * 2] as number;
    out[count * 2 + 1] = from[at * 2 + 1] as number;
    if (hasHistograms) picks.push(takesA ? i : ~j);
    if (hasStarts) startTimes[count] = (takesA ? a : b).startTimes?.[at] ?? 0;
    if (epochs !== undefined) epochs[count] = (takesA ? a : b).epochs?.[at] ?? 0;
    if (x <= y) i++;
    if (y <= x) j++;
    count++;
  }
  const columns = {
    labels: a.labels,
    times: times.subarray(0, count),
    values: values.subarray(0, count),
    from: a.from,
    epochs: epochs?.subarray(0, count),
  };
  return withOptional(
    columns,
    hasHistograms ? HistogramColumn.pick(a.histograms, picks, b.histograms) : undefined,
    hasStarts ? startTimes.subarray(0, count) : undefined,
  );
}

/** Values as pairs of words, so that a NaN's bits are never touched. */
function words(values: Float64Array): Uint32Array {
  return new Uint32Array(values.buffer, values.byteOffset, values.length * 2);
}
