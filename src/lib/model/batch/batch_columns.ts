/**
 * Reuses the memory of sample columns from batch to batch. A batch borrows the columns until its owner releases them.
 * A batch that is never released keeps its memory, and the next one allocates.
 */

import type { FloatHistogram } from '../histogram/float_histogram.ts';
import { HistogramPacker } from '../histogram/packed.ts';
import { type ColumnMemory, ColumnPool } from './column_pool.ts';
import type { WriteBatch } from './write_batch.ts';

export type SampleColumns = Pick<WriteBatch, 'refs' | 'timestamps' | 'values' | 'histograms'>;

/** Between a batch and the next one. */
const noMemory: ColumnMemory = {
  refs: new Uint32Array(0),
  timestamps: new Float64Array(0),
  values: new Float64Array(0),
};

export class BatchColumns {
  readonly #lentMax: number;
  readonly #pool: ColumnPool;
  /** The oldest first. */
  readonly #lent: { readonly refs: Uint32Array; readonly memory: ColumnMemory }[] = [];
  #memory: ColumnMemory = noMemory;
  /** The two 32-bit words of every value. */
  #words: Uint32Array = new Uint32Array(0);
  #count = 0;
  #histograms: HistogramPacker | undefined;
  /** The size of the last batch's histograms. */
  #histogramBytes = 0;

  /** `lentMax`: how many unreleased batches at a time have their memory reused through the pool. */
  constructor(lentMax: number, pool: ColumnPool = new ColumnPool()) {
    this.#lentMax = lentMax;
    this.#pool = pool;
  }

  /** Starts a batch, which is likely to have as many samples as the last one. */
  begin(): void {
    const expected = this.#count;
    this.#count = 0;
    this.#histograms = undefined;
    if (this.#memory === noMemory) this.#use(this.#pool.take(expected));
  }

  get count(): number {
    return this.#count;
  }

  /** The memory of a batch that was begun and not finished. */
  get heldBytes(): number {
    const { refs, timestamps, values } = this.#memory;
    return refs.byteLength + timestamps.byteLength + values.byteLength + (this.#histograms?.byteLength ?? 0);
  }

  /** The values of the samples added so far. The array is replaced when the columns grow. */
  get values(): Float64Array {
    return this.#memory.values;
  }

  /** Adds a sample without its value; returns where the value belongs. */
  add(ref: number, timestampMs: number): number {
    const at = this.#count++;
    if (at === this.#memory.refs.length) this.#grow();
    this.#memory.refs[at] = ref;
    this.#memory.timestamps[at] = timestampMs;
    return at;
  }

  /** Adds samples of so many series, one each in their order and all of one time, without their values. */
  addRow(count: number, timestampMs: number): void {
    while (this.#count + count > this.#memory.refs.length) this.#grow();
    const { refs, timestamps } = this.#memory;
    const from = this.#count;
    for (let i = 0; i < count; i++) refs[from + i] = i;
    timestamps.fill(timestampMs, from, from + count);
    this.#count += count;
  }

  /** The value of the sample at `at` as two words, so that no bit changes. */
  setWords(at: number, low: number, high: number): void {
    this.#words[at * 2] = low;
    this.#words[at * 2 + 1] = high;
  }

  /** Copies the histogram of the sample that was added last. */
  setHistogram(at: number, histogram: FloatHistogram): void {
    this.#histograms ??= new HistogramPacker(Math.ceil(this.#histogramBytes * 1.1) + 1024);
    this.#histograms.add(at, histogram);
    this.#memory.values[at] = 0;
  }

  /** Gives all samples from position `first` on to series `ref`. */
  assign(first: number, ref: number): void {
    // Most series have one sample, for which a call of `fill` costs many times as much.
    const { refs } = this.#memory;
    for (let at = first; at < this.#count; at++) refs[at] = ref;
  }

  /** Forgets the samples from position `first` on. */
  truncate(first: number): void {
    this.#count = first;
    this.#histograms?.truncate(first);
  }

  /** Lends the columns out. They are to be given back with `release`, or else forgotten. */
  finish(): SampleColumns {
    const memory = this.#memory;
    const count = this.#count;
    const columns = {
      refs: memory.refs.subarray(0, count),
      timestamps: memory.timestamps.subarray(0, count),
      values: memory.values.subarray(0, count),
    };
    const histograms = this.#histograms;
    this.#lend(columns.refs, memory);
    this.#use(noMemory);
    if (histograms === undefined) return columns;
    this.#histograms = undefined;
    this.#histogramBytes = histograms.byteLength;
    return { ...columns, histograms: histograms.finish(count) };
  }

  /** Releases the columns that `finish` returned. They must not be read afterwards. */
  release({ refs }: Pick<WriteBatch, 'refs'>): void {
    const at = this.#lent.findIndex((lent) => lent.refs === refs);
    const [lent] = at < 0 ? [] : this.#lent.splice(at, 1);
    if (lent !== undefined) this.#pool.give(lent.memory);
  }

  #lend(refs: Uint32Array, memory: ColumnMemory): void {
    if (this.#lent.length >= this.#lentMax) this.#lent.shift();
    this.#lent.push({ refs, memory });
  }

  #use(memory: ColumnMemory): void {
    this.#memory = memory;
    this.#words = new Uint32Array(memory.values.buffer);
  }

  #grow(): void {
    const { refs, timestamps, values } = this.#memory;
    const grown = this.#pool.take(refs.length * 2);
    grown.refs.set(refs);
    grown.timestamps.set(timestamps);
    grown.values.set(values);
    this.#use(grown);
    this.#pool.give({ refs, timestamps, values });
  }
}
