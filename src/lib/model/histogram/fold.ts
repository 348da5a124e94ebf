/**
 * The fold of consecutive histograms of a series: the few samples that a family of range functions looks at, and totals
 * over all of them. Immutable, and independent of the memory that the samples were read into.
 */
import { HistogramColumn } from './column.ts';
import { HistogramFlag, HistogramRow } from './row.ts';
import { HistogramTotal } from './total.ts';

/** Every kind has the number of samples, the first and the last. `ends` has nothing else. */
export type FoldKind = 'ends' | 'counter' | 'steps' | 'sum' | 'extremes';

/** What is known about all histograms of a window, of which only some are at hand. */
export interface FoldedHistograms {
  readonly count: number;
  /** The sum of their `HistogramRow.size`. */
  readonly size: number;
  /** These two only in a fold of `steps`. */
  readonly changes: number;
  readonly resets: number;
  /** Only in a fold of `sum`. */
  readonly total: HistogramTotal | undefined;
}

interface Kept {
  readonly timeMs: number;
  readonly row: HistogramRow;
  /** Since the sample before it in the series, which may not be kept. */
  readonly isReset: boolean;
  /** A rate needs this sample and the one before. */
  readonly isBreak: boolean;
}

export interface HistogramFold extends FoldedHistograms {
  readonly kept: readonly Kept[];
}

const current = new HistogramRow();
const before = new HistogramRow();
/** The objects of a kept sample, with its layout. */
const keptBytes = 600;

const needsResets = (kind: FoldKind): boolean => kind === 'counter' || kind === 'steps';

function isNeeded(kind: FoldKind, breaks: readonly boolean[], at: number): boolean {
  if (at === 0 || at >= breaks.length - (kind === 'steps' ? 2 : 1)) return true;
  return kind === 'counter' && (breaks[at] === true || breaks[at + 1] === true);
}

/** Folds the samples `[from, to)`: at least one, all histograms, and no staleness marker. */
export function foldHistograms(
  kind: FoldKind,
  times: Float64Array,
  column: HistogramColumn,
  from: number,
  to: number,
): HistogramFold {
  const total = kind === 'sum' ? new HistogramTotal() : undefined;
  const fold = { count: to - from, size: 0, changes: 0, resets: 0, total, kept: [] as Kept[] };
  const breaks: boolean[] = [];
  for (let i = from; i < to; i++) {
    column.row(i, current);
    fold.size += current.size;
    total?.add(current);
    breaks.push(i > from && needsResets(kind) && column.isBreak(i));
    if (i === from || kind !== 'steps') continue;
    if (column.isReset(i)) fold.resets++;
    if (!current.equals(column.row(i - 1, before))) fold.changes++;
  }
  for (let i = from; i < to; i++) {
    if (!isNeeded(kind, breaks, i - from)) continue;
    const isBreak = breaks[i - from] === true;
    const row = column.row(i, current).owned();
    fold.kept.push({ timeMs: times[i] as number, row, isReset: isBreak && column.isReset(i), isBreak });
  }
  return fold;
}

/** All samples of `a` are older than those of `b`. */
export function joinHistogramFolds(kind: FoldKind, a: HistogramFold, b: HistogramFold): HistogramFold {
  const last = (a.kept.at(-1) as Kept).row;
  const { timeMs, row } = b.kept[0] as Kept;
  const isReset = needsResets(kind) && row.detectReset(last);
  const seam = { timeMs, row, isReset, isBreak: isReset || !row.isOfSameKind(last) };
  const all = a.kept.concat(seam, b.kept.slice(1));
  const breaks = all.map(({ isBreak }) => isBreak);
  const total = kind === 'sum' ? new HistogramTotal() : undefined;
  for (const part of [a.total, b.total]) if (part !== undefined) total?.merge(part);
  return {
    count: a.count + b.count,
    size: a.size + b.size,
    changes: a.changes + b.changes + Number(kind === 'steps' && !row.equals(last)),
    resets: a.resets + b.resets + Number(isReset),
    total,
    kept: all.filter((_, at) => isNeeded(kind, breaks, at)),
  };
}

export function histogramFoldBytes({ kept, total }: HistogramFold): number {
  return kept.reduce((sum, { row }) => sum + keptBytes + row.cells.byteLength, total?.bytes ?? 0);
}

/** The kept samples, which say where the counter was reset. */
export function keptHistograms({ kept }: HistogramFold): HistogramColumn {
  const column = new HistogramColumn(kept.length);
  for (const [i, { row, isReset }] of kept.entries()) {
    const flags = row.flags | (isReset ? HistogramFlag.Resets : HistogramFlag.Continues);
    column.setRow(i, { layout: row.layout, cells: row.cells }, row.offset, flags);
  }
  return column;
}
