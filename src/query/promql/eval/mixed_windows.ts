/**
 * Windows over series that have native histograms, or whose start times matter: floats and histograms are told apart
 * once per series, and a kernel sees the window of either. Series of plain floats never come here (see windows.ts).
 */

import { floatColumn } from '../../../formats/series/index.ts';
import type { Steps } from '../../../lib/base/index.ts';
import { type FoldedHistograms, HistogramColumn, HistogramRow } from '../../../lib/model/index.ts';
import { startsAnew } from '../functions/start_times.ts';
import type { Grid } from './grid.ts';
import type { SeriesNotes } from './notes.ts';
import type { SampleCounts } from './sample_counts.ts';
import type { ColumnSource } from './step_columns.ts';
import { moveWindow, type RangeSeries, type RangeShape, samplesBetweenPauses, Window } from './windows.ts';

const noSamples = new Float64Array(0);

/** The histograms of a window; `values` of the base are not used. */
export class HistogramWindow extends Window {
  /** Has no floats. */
  readonly column: HistogramColumn;
  /** Set if the column has only those samples of the window that the function needs. */
  readonly folded: FoldedHistograms | undefined;
  /** The last sample up to which `nextBreak` has looked, and the breaks that it found. */
  #scanned = 0;
  readonly #breaks: number[] = [];
  #lastFound = 0;

  constructor(column: HistogramColumn, folded: FoldedHistograms | undefined) {
    super();
    this.column = column;
    this.folded = folded;
  }

  /** Includes the samples that a fold has left out. */
  get sampleCount(): number {
    return this.folded?.count ?? this.count;
  }

  /** A new row that shares the column's cells. */
  at(index: number): HistogramRow {
    return this.column.row(index, new HistogramRow());
  }

  /** The first sample after `index` that is a `HistogramColumn.isBreak` or starts anew; `to` if the window has none. */
  nextBreak(index: number, starts: Float64Array | undefined): number {
    const breaks = this.#breaks;
    const { from, to } = this;
    for (let i = Math.max(this.#scanned, from) + 1; i < to; i++)
      if (this.column.isBreak(i) || startsAnew(starts, this.timestamps, i)) breaks.push(i);
    this.#scanned = to - 1;
    let at = this.#lastFound;
    while (at > 0 && (breaks[at - 1] as number) > index) at--;
    while (at < breaks.length && (breaks[at] as number) <= index) at++;
    this.#lastFound = at;
    return at < breaks.length ? (breaks[at] as number) : to;
  }
}

/** A kernel's view of a series at one step; reused between steps. At least one of the two windows has samples. */
export interface MixedWindow {
  readonly floats: Window;
  readonly histograms: HistogramWindow;
  /** Start times in milliseconds of all floats and all histograms, 0 where unknown; absent where they don't matter. */
  readonly floatStarts: Float64Array | undefined;
  readonly histogramStarts: Float64Array | undefined;
}

/** Undefined when there is no result. `args` are the other arguments at this step. A row is valid until the next call. */
export type MixedKernel = (
  window: MixedWindow,
  args: Float64Array,
  notes: SeriesNotes,
) => number | HistogramRow | undefined;

export interface MixedColumns {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  readonly histograms?: HistogramColumn;
  readonly windowMax: number;
  /** The samples of the last window. */
  readonly lastCount: number;
}

/** As runWindows. */
export function* runMixedWindows(
  columns: RangeSeries,
  range: RangeShape,
  grid: Grid,
  kernel: MixedKernel,
  args: readonly Float64Array[],
  {
    notes,
    counts,
    cells,
  }: { readonly notes: SeriesNotes; readonly counts: SampleCounts; readonly cells: ColumnSource },
): Steps<MixedColumns> {
  const { values, present } = cells.nextMixed();
  let results: HistogramColumn | undefined;
  const window = split(columns);
  const { floats, histograms } = window;
  const sizes = cumulativeSizes(histograms);
  const stepArgs = new Float64Array(args.length);
  let windowMax = 0;
  let size = 0;
  let read = 0;
  let countedTo = 0;
  for (let step = 0; step < grid.steps; step++) {
    if (read >= samplesBetweenPauses) {
      read = 0;
      yield;
    }
    moveWindow(floats, range, grid, step);
    moveWindow(histograms, range, grid, step);
    size = floats.count + (sizes[histograms.to] as number) - (sizes[histograms.from] as number);
    read += size;
    if (size > windowMax) windowMax = size;
    if (size === 0) continue;
    // The size of all samples up to the window's end.
    const end = floats.to + (sizes[histograms.to] as number);
    if (range.isSubquery !== true) {
      counts.queried.addAt(step, size);
      counts.read.addAt(step, Math.min(size, end - countedTo));
    }
    countedTo = end;
    for (let i = 0; i < args.length; i++) stepArgs[i] = args[i]?.[step] as number;
    const result = kernel(window, stepArgs, notes);
    if (result === undefined) continue;
    present[step] = 1;
    if (typeof result === 'number') values[step] = result;
    else {
      values[step] = 0;
      results ??= cells.nextHistograms();
      results.set(step, result);
    }
  }
  return {
    values,
    present,
    ...(results === undefined ? {} : { histograms: results }),
    windowMax,
    lastCount: size,
  };
}

/** All samples of the series as one window with the given times. */
export function wholeWindow(series: RangeSeries, { startMs, endMs, stepMs }: Window): MixedWindow {
  const window = split(series);
  for (const one of [window.floats, window.histograms])
    Object.assign(one, { to: one.timestamps.length, startMs, endMs, stepMs });
  return window;
}

function split({ timestamps, values, histograms, startTimes, foldedHistograms }: RangeSeries): MixedWindow {
  const floats = new Window();
  if (histograms !== undefined && !histograms.matrices.includes(null)) {
    const all = new HistogramWindow(histograms, foldedHistograms);
    all.timestamps = timestamps;
    return { floats, histograms: all, floatStarts: startTimes && noSamples, histogramStarts: startTimes };
  }
  const floatIndexes: number[] = [];
  const histogramIndexes: number[] = [];
  for (let i = 0; i < timestamps.length; i++) (histograms?.has(i) ? histogramIndexes : floatIndexes).push(i);
  floats.timestamps = pick(timestamps, floatIndexes);
  floats.values = pick(values, floatIndexes);
  const picked = new HistogramWindow(HistogramColumn.pick(histograms, histogramIndexes), undefined);
  picked.timestamps = pick(timestamps, histogramIndexes);
  return {
    floats,
    histograms: picked,
    floatStarts: startTimes && pick(startTimes, floatIndexes),
    histogramStarts: startTimes && pick(startTimes, histogramIndexes),
  };
}

function pick(column: Float64Array, indexes: readonly number[]): Float64Array {
  const picked = floatColumn(indexes.length);
  for (let i = 0; i < indexes.length; i++) picked[i] = column[indexes[i] as number] as number;
  return picked;
}

/** Element i is how many samples the first i histograms count as. */
function cumulativeSizes({ column, folded }: HistogramWindow): number[] {
  const sums = new Array<number>(column.length + 1);
  sums[0] = 0;
  for (let i = 0; i < column.length; i++) sums[i + 1] = (sums[i] as number) + column.sizeAt(i);
  if (folded !== undefined) sums[column.length] = folded.size;
  return sums;
}
