/**
 * Output columns of operators. Kept columns are cut from larger buffers, since allocating a short typed array costs
 * more than filling it. Streamed series reuse one set of columns.
 */

import { byteColumn, floatColumn, seriesObjectBytes } from '../../../formats/series/index.ts';
import { HistogramColumn, RowMemory } from '../../../lib/model/index.ts';
import { TooManySamplesError } from '../../../lib/promql/index.ts';
import type { StepSeries } from '../types.ts';
import { cellBytes, columnBytes } from './column_bytes.ts';
import type { Evaluator } from './context.ts';
import type { Coverage } from './step_windows.ts';

export interface StepCells {
  readonly values: Float64Array;
  readonly present: Uint8Array;
}

export interface ColumnSource {
  /** Returns columns with no step present. `values` may hold leftover data. */
  next(): StepCells;
  /** Returns columns with the covered steps present. `present` is read-only; the caller fills `values`. */
  nextCovering(coverage: Coverage): StepCells;
  /** Like `next`, for a series that may turn out to have no value. Its memory counts only once it is kept. */
  nextMixed(): StepCells;
  /** An empty column for the histograms of the current series. */
  nextHistograms(): HistogramColumn;
  /** Whether a result may be a view of existing columns instead of a copy. */
  readonly takesShared: boolean;
}

/** Maximum values per buffer. Buffers start small, for small results. */
const blockValuesMax = 1 << 15;
const noBuffer = new ArrayBuffer(0);
const firstBlockSeries = 4;
/** Series times steps that one operator may hold: 600 MB. */
const cellsMax = 1 << 26;

/** Allocates zeroed columns for each series, and charges them to the query's memory limit. */
export class StepColumns implements ColumnSource {
  readonly takesShared = false;
  readonly #evaluator: Pick<Evaluator, 'context' | 'grid'>;
  readonly #steps: number;
  #series = 0;
  #blockSeries = firstBlockSeries;
  #values = noBuffer;
  #present = noBuffer;
  #capacity = 0;
  #used = 0;
  #isLastFromBlock = false;

  constructor(evaluator: Pick<Evaluator, 'context' | 'grid'>) {
    this.#evaluator = evaluator;
    this.#steps = evaluator.grid.steps;
  }

  /** Throws now if so many series would exceed the memory limit, so that a query does not fill its memory only to fail. */
  expect(series: number): void {
    const { charge } = this.#evaluator.context.columnMemory;
    const bytes = series * (seriesObjectBytes + this.#steps * cellBytes);
    charge(bytes);
    charge(-bytes);
  }

  /** Throws TooManySamplesError, as `next` does. */
  nextCovering({ present }: Coverage): StepCells {
    const cells = this.next();
    if (present.length === 1) cells.present[0] = present[0] as number;
    else cells.present.set(present);
    return cells;
  }

  next(): StepCells {
    const end = this.#used + this.#steps;
    if (end > this.#capacity) {
      const most = Math.max(1, Math.floor(blockValuesMax / (this.#steps + 1)));
      const inBlock = Math.min(this.#blockSeries, most);
      this.#blockSeries *= 2;
      this.#series += inBlock;
      if (this.#series * this.#steps > cellsMax) throw new TooManySamplesError();
      this.#evaluator.context.columnMemory.charge(inBlock * (seriesObjectBytes + this.#steps * cellBytes));
      this.#capacity = inBlock * this.#steps;
      this.#values = new ArrayBuffer(this.#capacity * 8);
      this.#present = new ArrayBuffer(this.#capacity);
      this.#used = 0;
      return this.next();
    }
    const values = new Float64Array(this.#values, this.#used * 8, this.#steps);
    const present = new Uint8Array(this.#present, this.#used, this.#steps);
    this.#used = end;
    this.#isLastFromBlock = true;
    return { values, present };
  }

  nextMixed(): StepCells {
    return { values: floatColumn(this.#steps), present: byteColumn(this.#steps) };
  }

  nextHistograms(): HistogramColumn {
    return new HistogramColumn(this.#steps);
  }

  /** Counts the memory of a series that is kept, unless its columns were counted by `next`. */
  counted(series: StepSeries): StepSeries {
    if (!this.#isLastFromBlock || series.histograms !== undefined)
      this.#evaluator.context.columnMemory.charge(columnBytes(series));
    this.#isLastFromBlock = false;
    return series;
  }
}

/** Columns that are overwritten by those of the next series. */
export class PassingColumns implements ColumnSource {
  readonly takesShared = true;
  readonly #cells: StepCells;
  #covering: StepCells;
  #rows: RowMemory | undefined;

  constructor(steps: number) {
    this.#cells = { values: new Float64Array(steps), present: new Uint8Array(steps) };
    this.#covering = this.#cells;
  }

  nextCovering({ present }: Coverage): StepCells {
    // Consecutive series often belong to one target, and then share their coverage.
    if (this.#covering.present !== present) this.#covering = { values: this.#cells.values, present };
    return this.#covering;
  }

  next(): StepCells {
    const { present } = this.#cells;
    if (present.length === 1) present[0] = 0;
    else present.fill(0);
    return this.#cells;
  }

  nextMixed(): StepCells {
    return this.next();
  }

  nextHistograms(): HistogramColumn {
    this.#rows ??= new RowMemory();
    return new HistogramColumn(this.#cells.values.length, this.#rows.reuse());
  }
}
