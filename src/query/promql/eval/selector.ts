import {
  HistogramRow,
  isStaleAt,
  isStaleNaN,
  type Labels,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import type { VectorSelector } from '../../../lib/promql/index.ts';
import type { StepSeries } from '../types.ts';
import { dueNowAndThen, type Evaluator, type QueryContext } from './context.ts';
import { DownsamplingNotes } from './downsampling_notes.ts';
import { interpolate } from './extended.ts';
import { type Grid, lookupMs, type Shift, shiftOf } from './grid.ts';
import { SeriesNotes } from './notes.ts';
import { hasNaN, leastNumber, seriesOf, withoutStale } from './raw.ts';
import { smoothMixed } from './smooth_mixed.ts';
import { type ColumnSource, PassingColumns, type StepCells, StepColumns } from './step_columns.ts';
import { type StepWindows, StepWindowsCache } from './step_windows.ts';
import { samplesOf, type Taken, type TakeSeries, type VectorValue } from './values.ts';

/** What a step of the result holds: the sample's value, or its time or start time in seconds. */
export type SelectorOutput = 'values' | 'timestamps' | 'startTimes';

const row = new HistogramRow();

const isPlain = ({ histograms, summaries }: SeriesColumns): boolean =>
  (histograms ?? summaries) === undefined;

/** Omits series that have no value at any step. `anchored` has no effect on an instant selector. */
export async function evaluateSelector(
  node: VectorSelector,
  evaluator: Evaluator,
  output: SelectorOutput = 'values',
): Promise<VectorValue> {
  const series: StepSeries[] = [];
  const cells = new StepColumns(evaluator);
  // Only plain float series are sure to allocate a column, so only they are checked in advance.
  if (output === 'values' && node.extension !== 'smoothed')
    cells.expect(seriesOf(node, evaluator).reduce((count, one) => count + Number(isPlain(one)), 0));
  await eachSelected(node, evaluator, output, cells, (one) => void series.push(cells.counted(one)));
  return { type: 'vector', series };
}

/** Like evaluateSelector, but streams the series; see Evaluator.each. */
export async function passSelector(
  node: VectorSelector,
  evaluator: Evaluator,
  take: TakeSeries,
): Promise<void> {
  await eachSelected(node, evaluator, 'values', new PassingColumns(evaluator.grid.steps), take);
}

async function eachSelected(
  node: VectorSelector,
  evaluator: Evaluator,
  output: SelectorOutput,
  cells: ColumnSource,
  take: TakeSeries,
): Promise<void> {
  const { context, grid } = evaluator;
  const shift = shiftOf(node, context.times);
  const { lookbackMs } = context.options;
  const windows = new StepWindowsCache(grid, shift, lookbackMs);
  let taken: Taken;
  const takeStepped = (series: StepSeries, count: number): void => {
    if (count === 0) return;
    const { queried, read } = evaluator.counts;
    queried.addSeries(series, count);
    if (shift.atMs === undefined) read.addSeries(series, count);
    else read.addAt(0, Math.ceil(count / grid.steps));
    context.hold(count);
    taken = take(series);
  };
  const isDue = dueNowAndThen(evaluator);
  const lookup = { grid, shift, lookbackMs, notes: new DownsamplingNotes(context.annotations, node.span) };
  for (const columns of seriesOf(node, evaluator)) {
    if (output === 'values' && node.extension === 'smoothed')
      smoothSeries(columns, lookup, node, context, takeStepped);
    else if (output === 'values' && isPlain(columns))
      stepFloats(columns, windows.of(columns.timestamps), cells, takeStepped);
    else if (output === 'values') stepMixed(columns, lookup, cells, takeStepped);
    else stepTimes(columns, lookup, output, takeStepped);
    if (taken !== undefined) await taken;
    taken = undefined;
    if (isDue()) await context.pause();
  }
}

/** Takes the series and its sample count separately, to avoid allocating an object per series. */
type TakeStepped = (series: StepSeries, count: number) => void;

/** Determines the lookback window of each step. */
interface Lookup {
  readonly grid: Grid;
  readonly shift: Shift;
  readonly lookbackMs: number;
  readonly notes: DownsamplingNotes;
}

/** `smoothed` interpolates between the samples around a step. Steps before the first have no value. */
function smoothSeries(
  all: SeriesColumns,
  lookup: Lookup,
  node: VectorSelector,
  { annotations }: QueryContext,
  take: TakeStepped,
): void {
  const columns = withoutStale(all);
  const { grid, shift, lookbackMs } = lookup;
  if (columns.histograms !== undefined) {
    const notes = new SeriesNotes(annotations, node.span, columns.labels.metricName);
    const series = smoothMixed(columns, grid, shift, lookbackMs, notes, lookup.notes);
    take(series, samplesOf(series));
    return;
  }
  const { timestamps } = columns;
  const values = new Float64Array(grid.steps);
  const present = new Uint8Array(grid.steps);
  let count = 0;
  let next = 0;
  for (let step = 0; step < grid.steps; step++) {
    const atMs = lookupMs(grid, shift, step);
    while (next < timestamps.length && (timestamps[next] as number) < atMs) next++;
    const after = timestamps[next] ?? Number.POSITIVE_INFINITY;
    const before = next > 0 ? (timestamps[next - 1] as number) : Number.NEGATIVE_INFINITY;
    const continues = after !== atMs && lookup.notes.continuesTo(columns, next, atMs, lookbackMs);
    if (after === atMs) values[step] = columns.values[next] as number;
    else if (before <= atMs - lookbackMs && !continues) continue;
    else if (after > atMs + lookbackMs && !continues) values[step] = columns.values[next - 1] as number;
    else values[step] = interpolate(columns, next - 1, atMs, false);
    present[step] = 1;
    count++;
  }
  take({ labels: columns.labels, values, present }, count);
}

/** A view of fewer samples costs more than copying them. */
const sharedStepsMin = 16;

/** Takes the last sample of each step's lookback window. */
function stepFloats(
  { labels, values: samples }: SeriesColumns,
  windows: StepWindows,
  cells: ColumnSource,
  take: TakeStepped,
): void {
  const { from, to, isPaced } = windows;
  // A series that has ended has a staleness marker last.
  if (Number.isNaN(samples[samples.length - 1])) {
    stepStale(labels, samples, windows, cells.next(), take);
    return;
  }
  const coverage = windows.withAtLeast(1);
  if (isPaced && to.length >= sharedStepsMin) {
    const first = (to[0] as number) - 1;
    const inARow = samples.subarray(first, first + to.length);
    if (hasNaN(inARow)) stepStale(labels, samples, windows, cells.next(), take);
    else if (cells.takesShared) take({ labels, values: inARow, present: coverage.present }, coverage.count);
    else {
      const { values, present } = cells.nextCovering(coverage);
      values.set(inARow);
      take({ labels, values, present }, coverage.count);
    }
    return;
  }
  const { values, present } = cells.nextCovering(coverage);
  for (let step = windows.firstStep, { endStep } = windows; step < endStep; step++) {
    const end = to[step] as number;
    if (end === from[step]) continue;
    const value = samples[end - 1] as number;
    if (!(value >= leastNumber)) {
      stepStale(labels, samples, windows, cells.next(), take);
      return;
    }
    values[step] = value;
  }
  take({ labels, values, present }, coverage.count);
}

/** Like stepFloats, for series that may have staleness markers. */
function stepStale(
  labels: Labels,
  samples: Float64Array,
  { from, to, firstStep, endStep }: StepWindows,
  { values, present }: StepCells,
  take: TakeStepped,
): void {
  let count = 0;
  let staleEnd = -1;
  for (let step = firstStep; step < endStep; step++) {
    const end = to[step] as number;
    if (end === from[step] || end === staleEnd) continue;
    const value = samples[end - 1] as number;
    if (Number.isNaN(value) && isStaleNaN(samples, end - 1)) {
      staleEnd = end;
      continue;
    }
    values[step] = value;
    present[step] = 1;
    count++;
  }
  take({ labels, values, present }, count);
}

/** Calls `take` for each step that has a sample, with the sample's index. */
function eachStep(
  columns: SeriesColumns,
  { grid, shift, lookbackMs, notes }: Lookup,
  take: (step: number, index: number) => void,
): void {
  const { timestamps } = columns;
  let next = 0;
  for (let step = 0; step < grid.steps; step++) {
    const atMs = lookupMs(grid, shift, step);
    while (next < timestamps.length && (timestamps[next] as number) <= atMs) next++;
    const index = next - 1;
    if (index < 0) continue;
    const continues = notes.continuesTo(columns, next, atMs, lookbackMs);
    if ((timestamps[index] as number) <= atMs - lookbackMs && !continues) continue;
    if (!isStaleAt(columns, index)) take(step, index);
  }
}

/** Evaluates a series that is downsampled or has histograms, possibly mixed with floats. */
function stepMixed(columns: SeriesColumns, lookup: Lookup, cells: ColumnSource, take: TakeStepped): void {
  const { values, present } = cells.nextMixed();
  const histograms = columns.histograms && cells.nextHistograms();
  let count = 0;
  eachStep(columns, lookup, (step, index) => {
    const isHistogram = columns.histograms?.has(index) === true;
    if (isHistogram && cells.takesShared) histograms?.copy(step, columns.histograms, index);
    else if (isHistogram) histograms?.set(step, columns.histograms.row(index, row));
    values[step] = isHistogram ? 0 : (columns.values[index] as number);
    present[step] = 1;
    count += histograms?.sizeAt(step) ?? 1;
  });
  take({ labels: columns.labels, values, present, ...(histograms && { histograms }) }, count);
}

/** Outputs the timestamps or start times of floats and histograms. An unknown start time is 0. */
function stepTimes(
  columns: SeriesColumns,
  lookup: Lookup,
  output: 'timestamps' | 'startTimes',
  take: TakeStepped,
): void {
  const values = new Float64Array(lookup.grid.steps);
  const present = new Uint8Array(lookup.grid.steps);
  const times = columns[output];
  let count = 0;
  eachStep(columns, lookup, (step, index) => {
    values[step] = (times?.[index] ?? 0) / 1000;
    present[step] = 1;
    count++;
  });
  take({ labels: columns.labels, values, present }, count);
}
