/**
 * Range vectors: for each series and step the samples inside (end - range, end], shown to a kernel as a window
 * over the series' columns, without copying. Staleness markers are taken out once per series.
 */

import { floatColumn } from '../../../formats/series/index.ts';
import type { Steps } from '../../../lib/base/index.ts';
import { HistogramColumn, type SeriesColumns, summaryFields } from '../../../lib/model/index.ts';
import {
  ExecutionError,
  type Expr,
  type MatrixSelector,
  resolveDuration,
  type SubqueryExpr,
  unwrapParens,
} from '../../../lib/promql/index.ts';
import type { StepSeries } from '../types.ts';
import { dueNowAndThen, type Evaluator } from './context.ts';
import { DownsamplingNotes } from './downsampling_notes.ts';
import { type Grid, lookupMs, type Shift, shiftOf, subqueryGrid } from './grid.ts';
import { seriesOf, withoutStale } from './raw.ts';
import { SampleCounts } from './sample_counts.ts';
import type { StepCells } from './step_columns.ts';
import { isWhole, type Taken } from './values.ts';

export type Extension = 'anchored' | 'smoothed';

/** One series' samples without staleness markers. */
export interface RangeSeries extends SeriesColumns {
  /** As in StepSeries; set by subqueries. */
  readonly dropName?: boolean;
}

/** The offset and length of a range vector's windows. */
export interface RangeShape {
  readonly shift: Shift;
  readonly rangeMs: number;
  readonly extension?: Extension;
  /** How far beyond the range an extended window looks. */
  readonly lookbackMs: number;
  /** Its samples are computed, so they are not counted. */
  readonly isSubquery?: boolean;
}

export interface RangeVector extends RangeShape {
  readonly series: readonly RangeSeries[];
}

/** A range vector whose series are streamed. */
export interface RangeSource {
  readonly range: RangeShape;
  /** Series may still have staleness markers. */
  readonly isRaw: boolean;
  /** A series' columns may be overwritten once `take` has finished with it. */
  each(take: (series: RangeSeries) => Taken): Promise<void>;
}

const noSamples = new Float64Array(0);

/** What a kernel sees of a series at one step; reused between steps. */
export class Window {
  timestamps: Float64Array = noSamples;
  values: Float64Array = noSamples;
  /** Samples from <= i < to. */
  from = 0;
  to = 0;
  /** The window's open left and closed right edge. */
  startMs = 0;
  endMs = 0;
  /** If set, `from..to` may include samples outside the window's edges. */
  extension: Extension | undefined;
  /** The time after which samples are seen: `startMs`, or earlier in an extended window. */
  reachMs = 0;
  /** The evaluation time, which offset and `@` do not move. */
  stepMs = 0;
  /** Set by a kernel that returns true. */
  result = 0;

  #resets: number[] | undefined;
  #nextReset = 0;

  get count(): number {
    return this.to - this.from;
  }

  /** Adds to `change` the counter's value before each reset in the window, in time order. */
  withResets(change: number): number {
    this.#resets ??= resetIndexes(this.values);
    const resets = this.#resets;
    // Windows only move forward, and so does the first reset inside.
    while (this.#nextReset < resets.length && (resets[this.#nextReset] as number) <= this.from)
      this.#nextReset++;
    let total = change;
    for (let k = this.#nextReset; k < resets.length; k++) {
      const index = resets[k] as number;
      if (index >= this.to) break;
      total += this.values[index - 1] as number;
    }
    return total;
  }
}

/** The indexes of counter resets: values that are lower than their predecessor. */
function resetIndexes(values: Float64Array): number[] {
  const indexes: number[] = [];
  for (let i = 1; i < values.length; i++) {
    if ((values[i] as number) < (values[i - 1] as number)) indexes.push(i);
  }
  return indexes;
}

/** Computes the window's result. Returns false when there is none. `args` are the other arguments at this step. */
export type WindowKernel = (window: Window, args: Float64Array) => boolean;

/** Evaluates an expression of type range vector. `inner` counts the samples that a subquery reads. */
export async function evaluateRange(
  expr: Expr,
  evaluator: Evaluator,
  inner: SampleCounts = new SampleCounts(),
): Promise<RangeVector> {
  const node = unwrapParens(expr);
  if (node.kind === 'matrix') {
    const series = seriesOf(node.selector, evaluator).map(withoutStale);
    const notes = new DownsamplingNotes(evaluator.context.annotations, node.span);
    for (const one of series) {
      const at = one.summaries?.findIndex((field) => field !== 0) ?? -1;
      if (at >= 0) notes.approximate('a range selector', one, Math.floor(at / summaryFields));
    }
    return { ...selectorShape(node, evaluator), series };
  }
  if (node.kind !== 'subquery') throw noRange(node);
  const { range, grid, times } = subqueryShape(node, evaluator);
  if (grid.steps === 0) return { ...range, series: [] };
  const { series } = await evaluator.on(grid, inner).vector(node.expr);
  return { ...range, series: series.map((one) => withoutResetHints(toColumns(one, times))) };
}

/** Like evaluateRange, but streams the series. */
export function rangeSource(expr: Expr, evaluator: Evaluator): RangeSource {
  const node = unwrapParens(expr);
  if (node.kind === 'matrix') {
    const { context } = evaluator;
    return {
      range: selectorShape(node, evaluator),
      isRaw: true,
      each: async (take) => {
        const isDue = dueNowAndThen(evaluator);
        for (const series of seriesOf(node.selector, evaluator)) {
          const taken = take(series);
          if (taken !== undefined) await taken;
          if (series.values.length < samplesBetweenPauses ? isDue() : context.due) await context.pause();
        }
      },
    };
  }
  if (node.kind !== 'subquery') throw noRange(node);
  const { range, grid, times } = subqueryShape(node, evaluator);
  return {
    range,
    isRaw: false,
    each: async (take) => {
      if (grid.steps === 0) return;
      const { counts, grid: outer } = evaluator;
      const hasGaps = outer.steps > 1 && outer.stepMs > range.rangeMs;
      const inner = new SampleCounts(
        counts.queried.perStep && grid.steps,
        hasGaps || counts.read.perStep ? grid.steps : undefined,
      );
      await evaluator.context.insideSubquery(() =>
        evaluator.on(grid, inner).each(node.expr, (one) => take(withoutResetHints(toColumns(one, times)))),
      );
      const startMs = lookupMs(outer, range.shift, 0);
      const stepMs = lookupMs(outer, range.shift, 1) - startMs;
      counts.addSubquery(inner, grid, { ...outer, startMs, stepMs }, range.rangeMs);
    },
  };
}

function noRange({ kind }: Expr): ExecutionError {
  return new ExecutionError(`a range vector was expected, not ${kind}`);
}

function selectorShape({ selector, range }: MatrixSelector, { context }: Evaluator): RangeShape {
  const { times, options } = context;
  return {
    ...(selector.extension === undefined ? {} : { extension: selector.extension }),
    lookbackMs: options.lookbackMs,
    shift: shiftOf(selector, times),
    rangeMs: resolveDuration(range, times, 'positive'),
  };
}

/** The time, window bounds and working columns that a step of a subquery needs, whatever its series. */
const subqueryStepBytes = 48;

/** Returns a subquery's range, and the grid and timestamps of its inner steps. */
function subqueryShape(
  node: SubqueryExpr,
  evaluator: Evaluator,
): { range: RangeShape; grid: Grid; times: Float64Array } {
  const { times, options } = evaluator.context;
  const grid = subqueryGrid(node, evaluator.grid, times, options.subqueryStepMs);
  evaluator.context.columnMemory.charge(grid.steps * subqueryStepBytes);
  const range = {
    lookbackMs: options.lookbackMs,
    shift: shiftOf(node, times),
    rangeMs: resolveDuration(node.range, times, 'positive'),
    isSubquery: true,
  };
  return { range, grid, times: stepTimes(grid) };
}

/**
 * A counter reset hint refers to the previous stored sample. A subquery's steps can skip or repeat samples,
 * which invalidates the hints.
 */
function withoutResetHints(series: RangeSeries): RangeSeries {
  if (series.histograms === undefined) return series;
  const histograms = series.histograms.slice();
  histograms.forgetResets();
  return { ...series, histograms };
}

/** The times of all steps. */
export function stepTimes(grid: Grid): Float64Array {
  const times = new Float64Array(grid.steps);
  for (let step = 0; step < times.length; step++) times[step] = grid.startMs + step * grid.stepMs;
  return times;
}

/** Converts the present steps to samples. A float series with every step present is not copied. */
export function toColumns(series: StepSeries, times: Float64Array): RangeSeries {
  const { labels, present, values, histograms, dropName } = series;
  if (histograms === undefined && isWhole(present)) {
    return dropName === true
      ? { labels, timestamps: times, values, dropName }
      : { labels, timestamps: times, values };
  }
  let count = 0;
  for (let step = 0; step < present.length; step++) count += present[step] as number;
  const first = Math.max(0, present.indexOf(1));
  const hasGaps = present.includes(1, first + count);
  const keptTimes = hasGaps ? floatColumn(count) : times.subarray(first, first + count);
  const keptValues = floatColumn(count);
  const keptSteps: number[] = [];
  let at = 0;
  for (let step = first; at < count; step++) {
    if (present[step] !== 1) continue;
    if (hasGaps) keptTimes[at] = times[step] as number;
    keptValues[at++] = values[step] as number;
    if (histograms !== undefined) keptSteps.push(step);
  }
  const kept = histograms && HistogramColumn.pick(histograms, keptSteps);
  return {
    labels,
    timestamps: keptTimes,
    values: keptValues,
    ...(kept?.isEmpty === false ? { histograms: kept } : {}),
    ...(dropName === true ? { dropName: true } : {}),
  };
}

/** Windows overlap, so one series can take minutes. A loop over its windows may pause whenever it has read this many samples. */
export const samplesBetweenPauses: number = 1 << 14;

/**
 * Runs a kernel over the non-empty windows of one series. `present` must be all zero at first, and `args` has
 * a column for each other argument. Returns the number of results, and the sample counts of the largest and
 * the last window.
 */
export function* runWindows(
  columns: RangeSeries,
  range: RangeShape,
  grid: Grid,
  kernel: WindowKernel,
  args: readonly Float64Array[],
  { values, present, counts }: StepCells & { readonly counts: SampleCounts },
): Steps<{ count: number; windowMax: number; lastCount: number }> {
  const window = new Window();
  const stepArgs = new Float64Array(args.length);
  window.timestamps = columns.timestamps;
  window.values = columns.values;
  let windowMax = 0;
  let count = 0;
  let read = 0;
  let countedTo = 0;
  for (let step = 0; step < grid.steps; step++) {
    if (read >= samplesBetweenPauses) {
      read = 0;
      yield;
    }
    moveWindow(window, range, grid, step);
    read += window.count;
    if (window.count > windowMax) windowMax = window.count;
    if (window.count === 0) continue;
    if (range.isSubquery !== true) {
      counts.queried.addAt(step, window.count);
      counts.read.addAt(step, window.to - Math.max(window.from, countedTo));
    }
    countedTo = window.to;
    for (let i = 0; i < args.length; i++) stepArgs[i] = args[i]?.[step] as number;
    if (!kernel(window, stepArgs)) continue;
    values[step] = window.result;
    present[step] = 1;
    count++;
  }
  return { count, windowMax, lastCount: window.count };
}

/** Moves to a step's window; both edges only ever move forward. */
export function moveWindow(window: Window, range: RangeShape, grid: Grid, step: number): void {
  const { timestamps } = window;
  window.stepMs = grid.startMs + step * grid.stepMs;
  window.endMs = lookupMs(grid, range.shift, step);
  window.startMs = window.endMs - range.rangeMs;
  const { extension, lookbackMs } = range;
  window.extension = extension;
  const fromMs = extension === undefined ? window.startMs : window.startMs - lookbackMs;
  const toMs = extension === 'smoothed' ? window.endMs + lookbackMs : window.endMs;
  window.reachMs = fromMs;
  while (window.to < timestamps.length && (timestamps[window.to] as number) <= toMs) window.to++;
  while (window.from < window.to && (timestamps[window.from] as number) <= fromMs) window.from++;
}
