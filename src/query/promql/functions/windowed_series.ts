/**
 * Runs a range function over the series one by one, so each is read once while it is in the CPU cache. Streamed
 * results keep no columns.
 */

import { assert, inSlices, type Steps } from '../../../lib/base/index.ts';
import { Fold, type Folds } from '../../../lib/model/index.ts';
import type { Expr, Span } from '../../../lib/promql/index.ts';
import type { Evaluator } from '../eval/context.ts';
import { DownsamplingNotes } from '../eval/downsampling_notes.ts';
import { type MixedKernel, runMixedWindows } from '../eval/mixed_windows.ts';
import { SeriesNotes } from '../eval/notes.ts';
import { withoutStale } from '../eval/raw.ts';
import { type ColumnSource, StepColumns } from '../eval/step_columns.ts';
import { type StepWindows, StepWindowsCache } from '../eval/step_windows.ts';
import { samplesOf, type Taken, type TakeSeries } from '../eval/values.ts';
import {
  moveWindow,
  type RangeSeries,
  type RangeShape,
  type RangeSource,
  rangeSource,
  runWindows,
  Window,
  type WindowKernel,
} from '../eval/windows.ts';
import type { StepSeries } from '../types.ts';
import type { ColumnKernel } from './column_kernels.ts';
import { type FoldKernel, foldKernels } from './fold_kernels.ts';
import { type Results, SummarizedWindows, type SummaryUse } from './summarized_windows.ts';

/** A range function's implementations for the different kinds of series. */
export interface SeriesKernels {
  readonly floats: WindowKernel;
  /** Equivalent to `floats`, for all steps at once. Only for plain floats without a range extension. */
  readonly column?: ColumnKernel | undefined;
  readonly mixed: MixedKernel;
  readonly usesStartTimes: boolean;
  readonly summaries?: SummaryUse | undefined;
}

export interface WindowedRun {
  readonly func: string;
  readonly kernels: SeriesKernels;
  /** The other arguments, a column each. */
  readonly args: readonly Float64Array[];
  /** The position in the query that annotations refer to. */
  readonly span: Span;
  /** Provides the output columns. */
  readonly cells: ColumnSource;
  /** Throws ExecutionError when the function does not take such a range vector. */
  readonly accept: (range: RangeShape) => void;
}

/** Streams the result of each series that has a value at any step. `expr` must be a range vector. */
export async function eachWindowed(
  expr: Expr,
  evaluator: Evaluator,
  run: WindowedRun,
  take: TakeSeries,
): Promise<void> {
  const source = rangeSource(expr, evaluator);
  run.accept(source.range);
  const runner = new SeriesRunner(source, evaluator, run, take);
  await source.each((series) => runner.run(series));
}

/** Like eachWindowed, but returns all results, each with its own columns. */
export async function allWindowed(
  expr: Expr,
  evaluator: Evaluator,
  run: Omit<WindowedRun, 'cells'>,
): Promise<StepSeries[]> {
  const series: StepSeries[] = [];
  const cells = new StepColumns(evaluator);
  await eachWindowed(expr, evaluator, { ...run, cells }, (one) => void series.push(cells.counted(one)));
  return series;
}

class SeriesRunner {
  readonly #range: RangeShape;
  readonly #isRaw: boolean;
  readonly #evaluator: Evaluator;
  readonly #run: WindowedRun;
  readonly #take: TakeSeries;
  readonly #windows: StepWindowsCache;
  readonly #column: ColumnKernel | undefined;
  readonly #usesStartTimes: boolean;
  readonly #foldKernel: FoldKernel | undefined;
  #onlyWindow: Window | undefined;
  #downsampling: DownsamplingNotes | undefined;

  constructor({ range, isRaw }: RangeSource, evaluator: Evaluator, run: WindowedRun, take: TakeSeries) {
    const { grid, context } = evaluator;
    this.#range = range;
    this.#isRaw = isRaw;
    this.#evaluator = evaluator;
    this.#run = run;
    this.#take = take;
    this.#foldKernel = foldKernels.get(run.func);
    this.#windows = new StepWindowsCache(grid, range.shift, range.rangeMs);
    this.#column = range.extension === undefined ? run.kernels.column : undefined;
    this.#usesStartTimes = run.kernels.usesStartTimes && context.options.useStartTimes;
  }

  run(columns: RangeSeries): Taken {
    const isMixed =
      columns.histograms !== undefined || (this.#usesStartTimes && columns.startTimes !== undefined);
    if (columns.folds !== undefined) return this.#folded(columns, columns.folds);
    if (columns.summaries !== undefined) return this.#paced(this.#summarized(this.#clean(columns), isMixed));
    if (isMixed) return this.#paced(this.#mixed(this.#clean(columns)), columns.dropName);
    if (this.#column === undefined) return this.#paced(this.#floats(this.#clean(columns)), columns.dropName);
    return this.#whole(columns, this.#column);
  }

  /** Most series finish without yielding, and then need no promise. */
  #paced(steps: Steps<StepSeries | undefined>, dropName?: boolean): Taken {
    const first = steps.next();
    if (first.done === true) return this.#give(first.value, dropName);
    return inSlices(steps, this.#evaluator.context).then((series) => this.#give(series, dropName));
  }

  #clean(columns: RangeSeries): RangeSeries {
    return this.#isRaw ? withoutStale(columns) : columns;
  }

  #whole(columns: RangeSeries, kernel: ColumnKernel): Taken {
    const { samplesMin, scan, fill } = kernel;
    const { context } = this.#evaluator;
    const scanned = scan?.(columns.values);
    const { labels, values, timestamps, dropName } = scanned === undefined ? this.#clean(columns) : columns;
    const windows = this.#windows.of(timestamps);
    const coverage = windows.withAtLeast(samplesMin);
    context.holdBriefly(windows.windowMax);
    if (this.#isRaw) this.#evaluator.counts.addWindows(windows);
    if (coverage.count === 0) return undefined;
    const cells = this.#run.cells.nextCovering(coverage);
    const stoppedAt = fill(values, windows, cells.values, windows.firstStep, scanned);
    context.hold(coverage.count);
    context.holdBriefly(windows.lastCount);
    const series = { labels, values: cells.values, present: cells.present };
    if (stoppedAt === undefined) return this.#give(series, dropName);
    return this.#paced(fillRest(kernel, values, windows, series, stoppedAt), dropName);
  }

  /** The only window of a series, which the storage has folded. Its samples count as if they had been read. */
  #folded({ labels, foldRow = 0 }: RangeSeries, folds: Folds): Taken {
    const { context, counts, grid } = this.#evaluator;
    const kernel = this.#foldKernel;
    assert(kernel?.kind === folds.kind, 'a function gets the kind of fold that it asked for');
    if (this.#onlyWindow === undefined) {
      this.#onlyWindow = new Window();
      moveWindow(this.#onlyWindow, this.#range, grid, 0);
    }
    const samples = folds.get(foldRow, Fold.Count);
    context.holdBriefly(samples);
    counts.addAt(0, samples);
    if (samples < kernel.samplesMin) return undefined;
    const { values, present } = this.#run.cells.next();
    values[0] = kernel.result(folds, foldRow, this.#onlyWindow);
    present[0] = 1;
    context.hold(1);
    context.holdBriefly(samples);
    return this.#give({ labels, values, present }, undefined);
  }

  *#floats(columns: RangeSeries): Steps<StepSeries | undefined> {
    const { context, grid, counts } = this.#evaluator;
    const { kernels, args, cells } = this.#run;
    const { values, present } = cells.next();
    const steps = runWindows(columns, this.#range, grid, kernels.floats, args, { values, present, counts });
    const { count, windowMax, lastCount } = yield* steps;
    context.holdBriefly(windowMax);
    if (count === 0) return undefined;
    context.hold(count);
    context.holdBriefly(lastCount);
    return { labels: columns.labels, values, present };
  }

  *#mixed(columns: RangeSeries): Steps<StepSeries | undefined> {
    const { context, grid, counts } = this.#evaluator;
    const { kernels, args, span, cells } = this.#run;
    const notes = new SeriesNotes(context.annotations, span, columns.labels.metricName);
    const { windowMax, lastCount, values, present, histograms } = yield* runMixedWindows(
      this.#visible(columns),
      this.#range,
      grid,
      kernels.mixed,
      args,
      { notes, counts, cells },
    );
    context.holdBriefly(windowMax);
    if (!present.includes(1)) return undefined;
    const series = { labels: columns.labels, values, present, ...(histograms && { histograms }) };
    context.hold(samplesOf(series));
    context.holdBriefly(lastCount);
    return series;
  }

  *#summarized(all: RangeSeries, isMixed: boolean): Steps<StepSeries | undefined> {
    const { context, grid, counts } = this.#evaluator;
    const { func, kernels, args, span, cells } = this.#run;
    const columns = this.#visible(all);
    const range = this.#range;
    const notes = new SeriesNotes(context.annotations, span, columns.labels.metricName);
    let results: Results;
    if (isMixed) {
      const steps = runMixedWindows(columns, range, grid, kernels.mixed, args, { notes, counts, cells });
      const { values, present, histograms } = yield* steps;
      results = { values, present, ...(histograms && { histograms }) };
    } else {
      results = cells.next();
      yield* runWindows(columns, range, grid, kernels.floats, args, { ...results, counts });
    }
    this.#downsampling ??= new DownsamplingNotes(context.annotations, span);
    const mixed = isMixed ? { kernel: kernels.mixed, notes } : undefined;
    const run = {
      func,
      use: kernels.summaries,
      floats: kernels.floats,
      mixed,
      args,
      range,
      grid,
      notes: this.#downsampling,
    };
    if (columns.summaries !== undefined)
      yield* new SummarizedWindows(columns, columns.summaries, run).correct(results);
    if (!results.present.includes(1)) return undefined;
    const series = { labels: columns.labels, ...results };
    context.hold(samplesOf(series));
    return series;
  }

  /** Hides start times from the kernel unless both the function and the query use them. */
  #visible(columns: RangeSeries): RangeSeries {
    if (this.#usesStartTimes || columns.startTimes === undefined) return columns;
    const { startTimes: _, ...rest } = columns;
    return rest;
  }

  #give(series: StepSeries | undefined, dropName: boolean | undefined): Taken {
    if (series === undefined) return undefined;
    return this.#take(dropName === true ? { ...series, dropName } : series);
  }
}

/** Continues where the kernel stopped. The scan is not passed on: another query may overwrite it during a pause. */
function* fillRest(
  { fill }: ColumnKernel,
  samples: Float64Array,
  windows: StepWindows,
  series: StepSeries,
  stoppedAt: number,
): Steps<StepSeries> {
  for (let step: number | undefined = stoppedAt; step !== undefined;) {
    yield;
    step = fill(samples, windows, series.values, step);
  }
  return series;
}
