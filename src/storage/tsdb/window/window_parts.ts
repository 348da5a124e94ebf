/** The immutable parts of a cached window, and how they are made from samples. Rows are those of a `SeriesRows`. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import {
  type FoldKind,
  Folds,
  type HistogramColumn,
  lowerBound,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { ColumnArena } from '../block/read/column_arena.ts';

/** Series as they were read, and the row of each. */
export interface NumberedSeries {
  readonly series: readonly SeriesColumns[];
  readonly rows: Uint32Array;
}

/** The folds of the series that occur in a time range, and the row of each. */
export interface NumberedFolds {
  readonly folds: Folds;
  readonly rows: Uint32Array;
}

/** The oldest samples of a window, which leave it one by one as it moves. */
export interface Edge {
  readonly rows: Uint32Array;
  /** By series; equal columns are shared. */
  readonly times: readonly Float64Array[];
  /** The values of all series, one series after the other. */
  readonly values: Float64Array;
  /** By series, up to the last one that has any. */
  readonly histograms: readonly (HistogramColumn | undefined)[];
  readonly bytes: number;
}

const samplesBetweenPauses = 1 << 16;
/** What a typed array takes beside its elements. */
const viewBytes = 100;

const countBefore = (times: Float64Array, timeMs: number): number =>
  lowerBound(times, 0, times.length, timeMs);

/** Copies the samples before `endMs`. */
export function* edgeOf({ series, rows }: NumberedSeries, endMs: number): Steps<Edge> {
  const values = new Float64Array(series.reduce((sum, one) => sum + countBefore(one.timestamps, endMs), 0));
  const arena = ColumnArena.ofSmallBuffers();
  const times: Float64Array[] = [];
  const histograms: (HistogramColumn | undefined)[] = [];
  let at = 0;
  for (const one of series) {
    const count = countBefore(one.timestamps, endMs);
    if (one.histograms !== undefined) {
      histograms[times.length] = one.histograms.slice(0, count).owned();
      yield;
    }
    times.push(arena.shared(one.timestamps, 0, count));
    values.set(one.values.subarray(0, count), at);
    at += count;
    if (endsStep(times.length)) yield;
  }
  let bytes = values.byteLength + times.length * 8;
  for (const column of new Set(times)) bytes += column.byteLength + viewBytes;
  for (const column of histograms) bytes += column?.bytes ?? 0;
  return { rows, times, values, histograms, bytes };
}

/** Folds the samples from `fromMs` on. */
export function* foldsOf(
  kind: FoldKind,
  { series, rows }: NumberedSeries,
  fromMs: number,
): Steps<NumberedFolds> {
  const folds = new Folds(kind, series.length);
  for (let i = 0, samples = 0; i < series.length; i++) {
    const { timestamps, values, histograms } = series[i] as SeriesColumns;
    folds.addSamples(i, timestamps, values, histograms, countBefore(timestamps, fromMs));
    samples += timestamps.length;
    if (samples < samplesBetweenPauses && histograms === undefined) continue;
    samples = 0;
    yield;
  }
  return { folds, rows };
}

/** Joins the folds of consecutive time ranges. All rows are below `rowCount`. */
export function* joinFolds(
  kind: FoldKind,
  parts: readonly NumberedFolds[],
  rowCount: number,
): Steps<NumberedFolds> {
  const all = new Folds(kind, rowCount);
  for (const part of parts) yield* addFolds(all, part);
  const rows = new Uint32Array(rowCount).map((_, row) => row).filter((row) => !all.isEmpty(row));
  if (rows.length === rowCount) return { folds: all, rows };
  const folds = new Folds(kind, rows.length);
  for (let i = 0; i < rows.length; i++) folds.addFold(i, all, rows[i] as number);
  return { folds, rows };
}

export function* addFolds(target: Folds, { folds, rows }: NumberedFolds): Steps<void> {
  for (let i = 0; i < rows.length; i++) {
    target.addFold(rows[i] as number, folds, i);
    if (endsStep(i)) yield;
  }
}

export function* addSeries(target: Folds, { series, rows }: NumberedSeries): Steps<void> {
  for (let i = 0; i < rows.length; i++) {
    const { timestamps, values, histograms } = series[i] as SeriesColumns;
    target.addSamples(rows[i] as number, timestamps, values, histograms);
    if (endsStep(i) || histograms !== undefined) yield;
  }
}

/** Adds the samples from `fromMs` on, or from the row's time in `keptFromMs` if that is later. */
export function* addEdge(
  target: Folds,
  edge: Edge,
  fromMs: number,
  keptFromMs?: readonly number[],
): Steps<void> {
  for (let i = 0, offset = 0; i < edge.rows.length; i++) {
    const row = edge.rows[i] as number;
    const times = edge.times[i] as Float64Array;
    const from = countBefore(times, keptFromMs ? Math.max(fromMs, keptFromMs[row] as number) : fromMs);
    const histograms = i < edge.histograms.length ? edge.histograms[i] : undefined;
    target.addSamples(row, times, edge.values, histograms, from, offset);
    offset += times.length;
    if (endsStep(i) || histograms !== undefined) yield;
  }
}
