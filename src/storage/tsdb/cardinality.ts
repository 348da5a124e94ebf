/** Which metrics, labels and pairs make series many: what the status page's cardinality tables show. */
import { metricNameLabel } from '../../lib/model/index.ts';

export interface NamedCount {
  readonly name: string;
  readonly count: number;
}

/** Each list has the largest first, equal ones by name. */
export interface Cardinality {
  readonly series: number;
  readonly labelPairs: number;
  readonly seriesByMetric: readonly NamedCount[];
  readonly valuesByLabel: readonly NamedCount[];
  /** Characters of all values of a label. */
  readonly valueBytesByLabel: readonly NamedCount[];
  /** Named `label=value`. */
  readonly seriesByPair: readonly NamedCount[];
}

/** Lists may hold this many times what is asked for before they are cut back. */
const slack = 4;

/** Called once per label pair, with its number of series. */
export class PairCounts {
  readonly #topMax: number;
  readonly #metrics: TopCounts;
  readonly #pairs: TopCounts;
  readonly #byLabel = new Map<string, { values: number; bytes: number }>();
  #count = 0;

  constructor(topMax: number) {
    this.#topMax = topMax;
    this.#metrics = new TopCounts(topMax);
    this.#pairs = new TopCounts(topMax);
  }

  add(name: string, value: string, series: number): void {
    this.#count++;
    if (name === metricNameLabel) this.#metrics.add(value, series);
    if (series >= this.#pairs.countMin) this.#pairs.add(`${name}=${value}`, series);
    const label = this.#byLabel.get(name);
    if (label === undefined) this.#byLabel.set(name, { values: 1, bytes: value.length });
    else {
      label.values++;
      label.bytes += value.length;
    }
  }

  #topLabels(by: 'values' | 'bytes'): NamedCount[] {
    const top = new TopCounts(this.#topMax);
    for (const [name, label] of this.#byLabel) top.add(name, label[by]);
    return top.list();
  }

  /** `series`: how many there are in all. */
  cardinality(series: number): Cardinality {
    return {
      series,
      labelPairs: this.#count,
      seriesByMetric: this.#metrics.list(),
      valuesByLabel: this.#topLabels('values'),
      valueBytesByLabel: this.#topLabels('bytes'),
      seriesByPair: this.#pairs.list(),
    };
  }
}

/** Keeps the largest of many without keeping all. */
class TopCounts {
  readonly #topMax: number;
  #counts: NamedCount[] = [];
  /** A smaller count cannot be among the largest any more. */
  countMin = 0;

  constructor(topMax: number) {
    this.#topMax = topMax;
  }

  add(name: string, count: number): void {
    this.#counts.push({ name, count });
    if (this.#counts.length <= this.#topMax * slack + slack) return;
    this.#counts = this.list();
    this.countMin = this.#counts.at(-1)?.count ?? 0;
  }

  list(): NamedCount[] {
    return this.#counts.sort(compareCounts).slice(0, this.#topMax);
  }
}

function compareCounts(a: NamedCount, b: NamedCount): number {
  return b.count - a.count || (a.name < b.name ? -1 : 1);
}
