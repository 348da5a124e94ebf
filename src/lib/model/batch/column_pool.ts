/**
 * A pool of sample columns. Each batch takes some while it is in flight, so a thread needs memory for its concurrent
 * batches, not for each sender.
 */
const sampleCountMin = 64;
/** The pool keeps room for at most this many samples in all. Longer columns are too rare to be worth keeping. */
const keptSamplesMax = 1 << 19;
const keptColumnsMax = 64;
/** After this many releases, columns that were not needed meanwhile are freed, because a burst leaves a surplus. */
const trimEvery = 1024;

export interface ColumnMemory {
  readonly refs: Uint32Array<ArrayBuffer>;
  readonly timestamps: Float64Array<ArrayBuffer>;
  readonly values: Float64Array<ArrayBuffer>;
}

export class ColumnPool {
  /** Those given back last at the end. */
  readonly #free: ColumnMemory[] = [];
  #freeSamples = 0;
  /** The fewest free columns since the last trim. */
  #unneeded = 0;
  #returned = 0;

  /** Columns of at least that many samples, which hold whatever was there before. */
  take(sampleCount: number): ColumnMemory {
    const at = this.#free.findLastIndex(({ refs }) => refs.length >= sampleCount);
    const [known] = at < 0 ? [] : this.#free.splice(at, 1);
    this.#unneeded = Math.min(this.#unneeded, this.#free.length);
    if (known !== undefined) {
      this.#freeSamples -= known.refs.length;
      return known;
    }
    // The next batch may have some more.
    const length = Math.max(sampleCountMin, sampleCount + (sampleCount >>> 3));
    return {
      refs: new Uint32Array(length),
      timestamps: new Float64Array(length),
      values: new Float64Array(length),
    };
  }

  /** Nobody reads or writes these columns any more. */
  give(memory: ColumnMemory): void {
    if (memory.refs.length > keptSamplesMax) return;
    this.#free.push(memory);
    this.#freeSamples += memory.refs.length;
    const isTrimDue = ++this.#returned % trimEvery === 0;
    const keptMax = isTrimDue ? this.#free.length - this.#unneeded : keptColumnsMax;
    while (this.#freeSamples > keptSamplesMax || this.#free.length > keptMax)
      this.#freeSamples -= this.#free.shift()?.refs.length ?? 0;
    if (isTrimDue) this.#unneeded = this.#free.length;
  }
}
