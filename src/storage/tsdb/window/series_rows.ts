/** Numbers the series of a selector, so that the folds of its blocks are joined without comparing labels. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import { type Labels, LabelsIndex, labelCache, type SeriesColumns } from '../../../lib/model/index.ts';

/** About what a label set takes whose strings are shared, with its entry in the index. */
const rowBytes = 400;

export class SeriesRows {
  readonly #index = new LabelsIndex();
  readonly #labels: Labels[] = [];

  /** By row. The list grows. */
  get labels(): readonly Labels[] {
    return this.#labels;
  }

  get bytes(): number {
    return this.#index.size * rowBytes;
  }

  /** Only for windows that are used again, so that a one-off query does not fill the label cache. */
  interned(row: number): Labels {
    this.#labels[row] = labelCache.intern(this.#labels[row] as Labels);
    return this.#labels[row];
  }

  /** The row of each series. Unknown series get new rows. */
  *of(series: readonly SeriesColumns[]): Steps<Uint32Array> {
    const index = this.#index;
    const rows = new Uint32Array(series.length);
    for (let i = 0, row = -1; i < series.length; i++) {
      const { labels } = series[i] as SeriesColumns;
      // Most reads list the same series in the same order.
      row = this.#labels[row + 1]?.equals(labels) === true ? row + 1 : index.add(labels);
      if (row === this.#labels.length) this.#labels.push(labels);
      rows[i] = row;
      if (endsStep(i)) yield;
    }
    return rows;
  }
}
