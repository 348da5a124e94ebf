/** The range functions that can be computed from the fold of a window, with the same result as from its samples. */
import { Fold, type FoldKind, type Folds } from '../../../lib/model/index.ts';
import type { FunctionName } from '../../../lib/promql/index.ts';
import { meanOfSum } from '../eval/kahan.ts';
import type { Window } from '../eval/windows.ts';
import { extrapolationBetween } from './extrapolation.ts';

export interface FoldKernel {
  readonly kind: FoldKind;
  /** Windows with fewer samples have no result. */
  readonly samplesMin: 1 | 2;
  /** Only the edges of `window` are set. */
  readonly result: (folds: Folds, row: number, window: Window) => number;
}

function field(kind: FoldKind, name: Fold, divisor = 1): FoldKernel {
  return { kind, samplesMin: 1, result: (folds, row) => folds.get(row, name) / divisor };
}

function extrapolated(isCounter: boolean, isRate: boolean): FoldKernel {
  return {
    kind: isCounter ? 'counter' : 'ends',
    samplesMin: 2,
    result: (folds, row, window) => {
      const first = folds.get(row, Fold.First);
      let change = folds.get(row, Fold.Last) - first;
      if (isCounter) for (const value of folds.valuesBeforeResets(row)) change += value;
      const share = isCounter && change > 0 && first >= 0 ? first / change : undefined;
      const firstMs = folds.get(row, Fold.FirstMs);
      const lastMs = folds.get(row, Fold.LastMs);
      return (
        change * extrapolationBetween(window, firstMs, lastMs, folds.get(row, Fold.Count), share, isRate)
      );
    },
  };
}

function ofLastTwo(isRate: boolean): FoldKernel {
  return {
    kind: 'steps',
    samplesMin: 2,
    result: (folds, row) => {
      const last = folds.get(row, Fold.Last);
      const previous = folds.get(row, Fold.Previous);
      if (!isRate) return last - previous;
      const seconds = (folds.get(row, Fold.LastMs) - folds.get(row, Fold.PreviousMs)) / 1000;
      return (last < previous ? last : last - previous) / seconds;
    },
  };
}

const presence: FoldKernel = { kind: 'ends', samplesMin: 1, result: () => 1 };

export const foldKernels: ReadonlyMap<string, FoldKernel> = new Map(
  Object.entries({
    rate: extrapolated(true, true),
    increase: extrapolated(true, false),
    delta: extrapolated(false, false),
    irate: ofLastTwo(true),
    idelta: ofLastTwo(false),
    changes: field('steps', Fold.Changes),
    resets: field('steps', Fold.Resets),
    sum_over_time: field('sum', Fold.Sum),
    avg_over_time: {
      kind: 'sum',
      samplesMin: 1,
      result: (folds, row) =>
        meanOfSum(folds.get(row, Fold.Sum), folds.get(row, Fold.SumRest), folds.get(row, Fold.Count)),
    },
    count_over_time: field('ends', Fold.Count),
    first_over_time: field('ends', Fold.First),
    last_over_time: field('ends', Fold.Last),
    min_over_time: field('extremes', Fold.Min),
    max_over_time: field('extremes', Fold.Max),
    ts_of_first_over_time: field('ends', Fold.FirstMs, 1000),
    ts_of_last_over_time: field('ends', Fold.LastMs, 1000),
    ts_of_min_over_time: field('extremes', Fold.MinMs, 1000),
    ts_of_max_over_time: field('extremes', Fold.MaxMs, 1000),
    present_over_time: presence,
    absent_over_time: presence,
  } satisfies Partial<Record<FunctionName, FoldKernel>>),
);
