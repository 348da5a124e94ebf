import { hashModulusMax, type Labels } from '../../../../lib/model/index.ts';

const hashesMax = 4_096;
/** An estimate is lowered by three times its standard error, so that it is rarely too high. */
const estimateShare = 0.93;

/** Counts different series: by their hashes up to `hashesMax`, and beyond that from a sample of those. */
export class DistinctSeries {
  readonly #hashes = new Set<number>();
  /** One in so many series is in the sample. */
  #stride = 1;

  get size(): number {
    return Math.floor(this.#hashes.size * (this.#stride === 1 ? 1 : this.#stride * estimateShare));
  }

  add(labels: Labels): void {
    const hash = hashOf(labels);
    if (hash % this.#stride === 0) this.#hashes.add(hash);
    if (this.#hashes.size <= hashesMax) return;
    this.#stride *= 2;
    for (const kept of this.#hashes) if (kept % this.#stride !== 0) this.#hashes.delete(kept);
  }

  delete(labels: Labels): void {
    this.#hashes.delete(hashOf(labels));
  }
}

const hashOf = (labels: Labels): number => labels.hashMod(hashModulusMax);
