/**
 * How far the histograms of a window went up from its first to its last: the difference of the two, and for counters
 * what they had reached before each reset.
 */
import { BucketLayout, CounterResetHint, HistogramRow, RowBuilder } from '../../../lib/model/index.ts';
import { combined } from '../eval/histogram_interpolation.ts';
import type { HistogramWindow } from '../eval/mixed_windows.ts';
import type { SeriesNotes } from '../eval/notes.ts';
import { noteOverlap, startsAnew } from './start_times.ts';

const firstRow = new HistogramRow();
const lastRow = new HistogramRow();
const otherRow = new HistogramRow();
const nothing = new RowBuilder().begin(BucketLayout.totals(0), 0);

/**
 * Builds the change in `builder`. Undefined, with a note, when the window mixes exponential and custom buckets. It must
 * have two histograms at least.
 */
export function histogramChange(
  window: HistogramWindow,
  starts: Float64Array | undefined,
  isCounter: boolean,
  notes: SeriesNotes,
  builder: RowBuilder,
): HistogramRow | undefined {
  const first = window.column.row(window.from, firstRow);
  const last = window.column.row(window.to - 1, lastRow);
  if (first.layout.alignsWith(last.layout)) {
    if (!isCounter) {
      if (!first.isGauge || !last.isGauge) notes.notGauge();
      builder.combine(last, first, -1);
    }
    if (!isCounter || alignedIncrease(window, starts, notes, builder))
      return builder.compact(CounterResetHint.Gauge);
  }
  const change = reconciledChange(window, starts, isCounter, notes);
  if (change === undefined) return undefined;
  builder.copy(change);
  return builder.compact(CounterResetHint.Gauge);
}

function restartsAt(
  { column, timestamps }: HistogramWindow,
  starts: Float64Array | undefined,
  index: number,
): boolean {
  return column.isReset(index) || startsAnew(starts, timestamps, index);
}

/** Reads only the ends of the window and the samples around its breaks. False unless their layouts align. */
function alignedIncrease(
  window: HistogramWindow,
  starts: Float64Array | undefined,
  notes: SeriesNotes,
  builder: RowBuilder,
): boolean {
  const { column, from, to } = window;
  const first = column.row(from, firstRow);
  const last = column.row(to - 1, lastRow);
  const firstBreak = window.nextBreak(from, starts);
  const countsFirst = firstBreak > from + 1 || !restartsAt(window, starts, firstBreak);
  let layout = countsFirst ? last.layout.union(first.layout) : last.layout;
  let hasGauge = first.isGauge;
  for (let i = firstBreak; i < to; i = window.nextBreak(i, starts)) {
    const after = column.row(i, otherRow);
    if (!after.layout.alignsWith(last.layout)) return false;
    hasGauge ||= after.isGauge;
    layout = layout.atSchema(Math.min(layout.schema, after.layout.schema));
    if (i > from + 1 && restartsAt(window, starts, i))
      layout = layout.union(column.row(i - 1, otherRow).layout);
  }
  if (hasGauge) notes.notCounter();
  noteOverlap(starts, window.timestamps, from, to, notes);
  if (countsFirst) builder.combineIn(layout, last, first, -1);
  else builder.combineIn(layout, last, nothing, 1);
  for (let i = firstBreak; i < to; i = window.nextBreak(i, starts))
    if (i > from + 1 && restartsAt(window, starts, i)) builder.add(column.row(i - 1, otherRow), 1);
  return true;
}

/** The change for any layouts, also where zero buckets or custom bounds differ. */
export function reconciledChange(
  window: HistogramWindow,
  starts: Float64Array | undefined,
  isCounter: boolean,
  notes: SeriesNotes,
): HistogramRow | undefined {
  const { from, to } = window;
  const first = baseline(window, starts, isCounter);
  const last = window.at(to - 1);
  if (isCounter && mixesSchemas(window, first, last)) return void notes.mixedSchemas();
  if (last.layout.usesCustomBuckets !== first.layout.usesCustomBuckets) {
    if (isCounter && (window.at(from).isGauge || last.isGauge)) notes.notCounter();
    return void notes.mixedSchemas();
  }
  if (isCounter) noteGauges(window, notes);
  let change = combined(atLowest(window, first, last, isCounter), first, -1, notes);
  if (isCounter) {
    noteOverlap(starts, window.timestamps, from, to, notes);
    for (let i = from + 1; i < to; i++) {
      if (restartsAt(window, starts, i))
        change = combined(change, i === from + 1 ? first : window.at(i - 1), 1, notes);
    }
  } else if (!window.at(from).isGauge || !last.isGauge) notes.notGauge();
  return change;
}

/** The first histogram, or nothing at all when the second counts anew: then the first's buckets don't matter. */
function baseline(
  window: HistogramWindow,
  starts: Float64Array | undefined,
  isCounter: boolean,
): HistogramRow {
  const { from } = window;
  if (!isCounter) return window.at(from);
  if (!restartsAt(window, starts, from + 1)) return window.at(from);
  const { schema, customValues } = window.at(from + 1).layout;
  return new RowBuilder().begin(BucketLayout.ofKeys({ schema, zeroThreshold: 0, customValues }, []), 0);
}

/** Checks only the histograms between the first and the last. The caller checks those two. */
function mixesSchemas(window: HistogramWindow, first: HistogramRow, last: HistogramRow): boolean {
  if (last.layout.usesCustomBuckets !== first.layout.usesCustomBuckets) return false;
  for (let i = window.from + 1; i < window.to - 1; i++) {
    if (window.column.row(i, otherRow).layout.usesCustomBuckets !== first.layout.usesCustomBuckets)
      return true;
  }
  return false;
}

/**
 * The last histogram at the lowest resolution of those that count. Where zero buckets differ it makes a difference that this
 * comes first: the wider buckets may be cut by a zero bucket that the narrow ones fit.
 */
function atLowest(
  window: HistogramWindow,
  first: HistogramRow,
  last: HistogramRow,
  isCounter: boolean,
): HistogramRow {
  if (last.layout.usesCustomBuckets) return last;
  let schema = Math.min(first.layout.schema, last.layout.schema);
  for (let i = window.from + 1; isCounter && i < window.to - 1; i++) {
    schema = Math.min(schema, window.column.row(i, otherRow).layout.schema);
  }
  return new RowBuilder().combineIn(last.layout.atSchema(schema), last, nothing, 1);
}

function noteGauges(window: HistogramWindow, notes: SeriesNotes): void {
  for (let i = window.from; i < window.to; i++)
    if (window.column.row(i, otherRow).isGauge) notes.notCounter();
}
