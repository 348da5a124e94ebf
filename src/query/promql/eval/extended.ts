/**
 * `anchored` and `smoothed` selectors: windows that also see samples outside of their range. An anchored window
 * starts with the last sample at or before its start; a smoothed one has its values at both edges interpolated
 * between the samples on either side. A counter that started anew near an edge has a zero at its start time.
 */
import { startsAfter, startsAnew } from '../functions/start_times.ts';
import type { Extension, Window } from './windows.ts';

/** Where the value at one edge of a window comes from. */
export interface Edge {
  readonly atMs: number;
  /** The index of the sample whose value it is, or with which the interpolation begins. */
  readonly before: number;
  /** The index of the sample with which the interpolation ends. */
  readonly after: number;
  readonly isInterpolated: boolean;
  /** Which of the two is replaced by a zero at the start time of `after`. */
  readonly zero: 'before' | 'after' | undefined;
  /** The start time that the edge has as a sample; 0 if unknown. */
  readonly startTimeMs: number;
}

export interface Edges {
  /** The indexes of the first and the last sample that count. */
  readonly first: number;
  readonly last: number;
  /** The samples strictly between the edges are `insideFrom <= i < insideTo`. */
  readonly insideFrom: number;
  readonly insideTo: number;
  readonly left: Edge;
  readonly right: Edge;
}

/** The position of the newest sample that is not after the window's start; the first where all are. */
function firstEdge({ timestamps, from, to, startMs }: Window): number {
  let first = from;
  while (first < to - 1 && (timestamps[first] as number) <= startMs) first++;
  return Math.max(from, first - 1);
}

/** The position of the last sample; of a smoothed window that of the first one not before its end. */
function lastEdge({ timestamps, from, to, endMs }: Window, smoothed: boolean): number {
  if (!smoothed) return to - 1;
  let last = from;
  while (last < to - 1 && (timestamps[last] as number) < endMs) last++;
  return last;
}

/** Whether the sample has a valid start time after `timeMs`. */
function startedSince(
  { timestamps }: Window,
  starts: Float64Array | undefined,
  index: number,
  timeMs: number,
): boolean {
  const start = starts?.[index] ?? 0;
  return start !== 0 && start > timeMs && start < (timestamps[index] as number);
}

/**
 * Undefined when no sample is after the window's start. The window must not be empty. `starts` are the start times of
 * a counter.
 */
export function edgesOf(window: Window, extension: Extension, starts?: Float64Array): Edges | undefined {
  const { timestamps, from, startMs, endMs } = window;
  const smoothed = extension === 'smoothed';
  const first = firstEdge(window);
  const last = lastEdge(window, smoothed);
  const firstMs = timestamps[first] as number;
  const lastMs = timestamps[last] as number;
  if (lastMs <= startMs) return undefined;
  return {
    first,
    last,
    insideFrom: firstMs <= startMs ? first + 1 : first,
    insideTo: lastMs >= endMs ? last : last + 1,
    left:
      firstMs < startMs
        ? edgeBetween(window, starts, first, startMs, smoothed, first)
        : edgeBeside(window, starts, first, startMs, smoothed),
    right:
      lastMs > endMs && last > from
        ? edgeBetween(window, starts, last - 1, endMs, smoothed, last)
        : edgeBeside(window, starts, last, endMs, smoothed),
  };
}

/** An edge at a sample, or with samples on one side only. */
function edgeBeside(
  window: Window,
  starts: Float64Array | undefined,
  index: number,
  atMs: number,
  smoothed: boolean,
): Edge {
  const start = starts?.[index] ?? 0;
  const beginsAtZero =
    (window.timestamps[index] as number) > atMs && startedSince(window, starts, index, window.reachMs);
  return {
    atMs,
    before: index,
    after: index,
    isInterpolated: beginsAtZero && smoothed && start <= atMs,
    zero: beginsAtZero ? 'before' : undefined,
    startTimeMs: start > atMs ? 0 : start,
  };
}

/** An edge between the sample `before` and the next. Without a restart, it has the start time of the sample `own`. */
function edgeBetween(
  window: Window,
  starts: Float64Array | undefined,
  before: number,
  atMs: number,
  smoothed: boolean,
  own: number,
): Edge {
  const after = before + 1;
  let zero: Edge['zero'];
  if (startedSince(window, starts, after, atMs)) zero = 'after';
  else if (startsAnew(starts, window.timestamps, after)) zero = 'before';
  const start = starts?.[zero === undefined ? own : zero === 'after' ? before : after] ?? 0;
  return { atMs, before, after, isInterpolated: smoothed, zero, startTimeMs: start > atMs ? 0 : start };
}

/** The time of one of the two points between which an edge is interpolated. */
export function timeOf(
  edge: Edge,
  side: 'before' | 'after',
  { timestamps }: Window,
  starts: Float64Array | undefined,
): number {
  return (edge.zero === side ? starts?.[edge.after] : timestamps[edge[side]]) as number;
}

/** Whether all samples are after the window, and no start time says that the counter was already counting in it. */
export function isBeforeSeries(window: Window, { first, right }: Edges): boolean {
  return (
    (window.timestamps[first] as number) > window.endMs && !(right.zero === 'before' && right.isInterpolated)
  );
}

/** Whether the start times show a reset before the sample at `index`; before the right edge if that is `insideTo`. */
export function restartsAt(
  index: number,
  edges: Edges,
  { timestamps }: Window,
  starts: Float64Array | undefined,
): boolean {
  if (starts === undefined) return false;
  const { left, right } = edges;
  const isFirst = index <= edges.insideFrom;
  const isLast = index >= edges.insideTo;
  return startsAfter(
    isFirst ? left.startTimeMs : (starts[index - 1] as number),
    isFirst ? left.atMs : (timestamps[index - 1] as number),
    isLast ? right.startTimeMs : (starts[index] as number),
    isLast ? right.atMs : (timestamps[index] as number),
  );
}

function valueAt(edge: Edge, window: Window, starts: Float64Array | undefined, isCounter: boolean): number {
  const before = edge.zero === 'before' ? 0 : (window.values[edge.before] as number);
  if (!edge.isInterpolated) return before;
  const after = edge.zero === 'after' ? 0 : (window.values[edge.after] as number);
  const beforeMs = timeOf(edge, 'before', window, starts);
  return onLine(
    before,
    after,
    edge.atMs - beforeMs,
    timeOf(edge, 'after', window, starts) - beforeMs,
    isCounter,
  );
}

/** A counter that was reset in between starts at zero. */
function onLine(
  before: number,
  after: number,
  passedMs: number,
  lengthMs: number,
  isCounter: boolean,
): number {
  const start = isCounter && after < before ? 0 : before;
  return start + ((after - start) * passedMs) / lengthMs;
}

/** The value between two neighbouring samples. */
export function interpolate(
  { timestamps, values }: Pick<Window, 'timestamps' | 'values'>,
  index: number,
  atMs: number,
  isCounter: boolean,
): number {
  const beforeMs = timestamps[index] as number;
  const lengthMs = (timestamps[index + 1] as number) - beforeMs;
  return onLine(values[index] as number, values[index + 1] as number, atMs - beforeMs, lengthMs, isCounter);
}

/** The difference of the edges' values, counter resets strictly inside added back. */
export function edgeDifference(
  window: Window,
  extension: Extension,
  isCounter: boolean,
  starts: Float64Array | undefined,
): number | undefined {
  const edges = edgesOf(window, extension, starts);
  if (edges === undefined || isBeforeSeries(window, edges)) return undefined;
  const right = valueAt(edges.right, window, starts, isCounter);
  let previous = valueAt(edges.left, window, starts, isCounter);
  let result = right - previous;
  if (!isCounter) return result;
  for (let i = edges.insideFrom; i <= edges.insideTo; i++) {
    const value = i < edges.insideTo ? (window.values[i] as number) : right;
    if (value < previous || restartsAt(i, edges, window, starts)) result += previous;
    previous = value;
  }
  return result;
}

/** The samples of an extended range vector that is itself the result: its edges, and what is strictly inside. */
export function extendedSamples(
  window: Window,
  extension: Extension,
): { timestamps: Float64Array; values: Float64Array } | undefined {
  const edges = edgesOf(window, extension);
  if (edges === undefined) return undefined;
  const { timestamps, values, startMs, endMs } = window;
  const { insideFrom, insideTo } = edges;
  const [left = 0, right = 0] = [edges.left, edges.right].map((edge) =>
    valueAt(edge, window, undefined, false),
  );
  return {
    timestamps: Float64Array.from([startMs, ...timestamps.subarray(insideFrom, insideTo), endMs]),
    values: Float64Array.from([left, ...values.subarray(insideFrom, insideTo), right]),
  };
}
