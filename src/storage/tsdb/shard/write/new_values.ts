import type { Labels } from '../../../../lib/model/index.ts';

/** Enough for an ID to outnumber the buckets of a histogram. */
const seriesMax = 2_000;
const labelsMax = 64;

/** Finds the label with the most values in a sample of a source's new series. */
export class NewValues {
  readonly #values = new Map<string, Set<string>>();
  #series = 0;
  #widest: string | undefined;

  add(labels: Labels): void {
    if (this.#series === seriesMax) return;
    for (const [name, value] of labels) {
      const values = this.#values.get(name);
      if (values !== undefined) values.add(value);
      else if (this.#values.size < labelsMax) this.#values.set(name, new Set([value]));
    }
    if (++this.#series < seriesMax) return;
    this.#widest = this.widest();
    this.#values.clear();
  }

  /** Undefined while no label has two values. */
  widest(): string | undefined {
    let [widest, count] = [this.#widest, 1];
    for (const [name, values] of this.#values) if (values.size > count) [widest, count] = [name, values.size];
    return widest;
  }
}
