/** Numbers the series of a selector, so that the folds of its blocks are joined without comparing labels. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import { type Labels, LabelsIndex, labelCache, type SeriesColumns } from '../../../lib/model/index.ts';

/** About what a label set takes whose strings are shared, with its entry in the index. */
const rowBytes = 400;

export class SeriesRows {
  readonly #index = new LabelsIndex();

  /** By row. The list grows. */
  get labels(): readonly Labels[] {
    return this.#index.keys;
  }

  get bytes(): number {
    return this.#index.size * rowBytes;
  }

  /** The row of each series. Unknown series get new rows. */
  *of(series: readonly SeriesColumns[]): Steps<Uint32Array> {
    const index = this.#index;
    const rows = new Uint32Array(series.length);
    for (let i = 0, row = -1; i < series.length; i++) {
      const { labels } = series[i] as SeriesColumns;
      // Most reads list the same series in the same order.
      row = index.keys[row + 1]?.equals(labels) === true ? row + 1 : index.indexOf(labels);
      if (row < 0) row = index.add(labelCache.intern(labels));
      rows[i] = row;
      if (endsStep(i)) yield;
    }
    return rows;
  }
}
