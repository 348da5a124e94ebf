/** The cardinality of a list of series. A restricted caller gets this, since the head counts all series. */

import { endsStep, type Steps } from '../../lib/base/index.ts';
import { type Labels, labelTextBytes } from '../../lib/model/index.ts';
import type { Charge } from '../../lib/promql/index.ts';

interface Count {
  readonly name: string;
  readonly count: number;
}

export interface SeriesCounts {
  readonly series: number;
  readonly seriesByMetric: readonly Count[];
  readonly seriesByPair: readonly Count[];
  /** By label name: its number of values, and their bytes. */
  readonly values: readonly (Count & { readonly bytes: number })[];
}

/** Entries per list. */
const entriesMax = 10_000;

const largest = <T extends Count>(counts: T[]): T[] =>
  counts.sort((a, b) => b.count - a.count).slice(0, entriesMax);

export class SeriesCounter {
  readonly #charge: Charge;
  /** Series by label name and value. */
  readonly #byLabel = new Map<string, Map<string, number>>();
  #series = 0;

  constructor(charge: Charge) {
    this.#charge = charge;
  }

  *add(series: readonly Labels[]): Steps<void> {
    for (const labels of series) {
      for (const [name, value] of labels) {
        const counts = this.#byLabel.get(name) ?? new Map<string, number>();
        const known = counts.get(value) ?? 0;
        if (known === 0) this.#charge(labelTextBytes(value));
        this.#byLabel.set(name, counts.set(value, known + 1));
      }
      if (endsStep(this.#series++)) yield;
    }
  }

  *counts(): Steps<SeriesCounts> {
    let metrics: Count[] = [];
    let pairs: Count[] = [];
    const values: SeriesCounts['values'][number][] = [];
    for (const [name, counts] of this.#byLabel) {
      let bytes = 0;
      for (const [value, count] of counts) {
        bytes += Buffer.byteLength(value);
        if (name === '__name__') metrics.push({ name: value, count });
        if (pairs.push({ name: `${name}=${value}`, count }) < 2 * entriesMax) continue;
        [metrics, pairs] = [largest(metrics), largest(pairs)];
        yield;
      }
      values.push({ name, count: counts.size, bytes });
    }
    return {
      series: this.#series,
      seriesByMetric: largest(metrics),
      seriesByPair: largest(pairs),
      values: largest(values),
    };
  }
}
