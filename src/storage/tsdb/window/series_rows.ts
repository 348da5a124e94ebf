/** Numbers the series of a selector, so that the folds of its blocks are joined without comparing labels. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import type { Labels, SeriesColumns } from '../../../lib/model/index.ts';

/** About what a label set and its entry in the map take. */
const rowBytes = 500;

export class SeriesRows {
  readonly labels: Labels[] = [];
  readonly #rows = new Map<string, number>();

  get bytes(): number {
    return this.labels.length * rowBytes;
  }

  /** The row of each series. Unknown series get new rows. */
  *of(series: readonly SeriesColumns[]): Steps<Uint32Array> {
    const rows = new Uint32Array(series.length);
    for (let i = 0, row = -1; i < series.length; i++) {
      const { labels } = series[i] as SeriesColumns;
      // Most reads list the same series in the same order.
      row = this.labels[row + 1]?.equals(labels) === true ? row + 1 : this.#rowOf(labels);
      rows[i] = row;
      if (endsStep(i)) yield;
    }
    return rows;
  }

  #rowOf(labels: Labels): number {
    let row = this.#rows.get(labels.key());
    if (row === undefined) {
      row = this.labels.push(labels) - 1;
      this.#rows.set(labels.key(), row);
    }
    return row;
  }
}
