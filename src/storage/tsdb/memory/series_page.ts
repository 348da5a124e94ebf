/**
 * The state of 4,096 series as columns, without an object per series. Every series has an open tail of a few
 * raw samples (tails.ts); older ones are in compressed chunks (sample_chunks.ts).
 */

export const pageBits = 12;
export const pageSeries: number = 1 << pageBits;
export const pageMask: number = pageSeries - 1;
/** The most samples in a tail. */
export const tailSamples = 16;

/** Rare per-series data, kept beside the pages. */
export const SeriesExtra = {
  /** Out-of-order samples, frozen ones too. */
  outOfOrder: 1,
  /** Histograms among the samples that came in order. */
  histograms: 2,
  /** More than one epoch among the samples that came in order. */
  epochs: 4,
  startTimes: 8,
} as const;

export class SeriesPage {
  /** The address of the tail's times. */
  readonly tailTimes: Uint32Array = new Uint32Array(pageSeries);
  /** The address of the tail's values before the newest, or 0 if all of them equal it. */
  readonly tailBuffer: Uint32Array = new Uint32Array(pageSeries);
  readonly newestTimes: Float64Array = new Float64Array(pageSeries);
  readonly newestValues: Float64Array = new Float64Array(pageSeries);
  /** The same bits as words, two per value. Samples are moved as words, so that a NaN stays what it is. */
  readonly newestWords: Uint32Array = new Uint32Array(this.newestValues.buffer);
  /** 0 only while the series has no sample at all, so that the newest one is always here. */
  readonly tailCount: Uint8Array = new Uint8Array(pageSeries);
  /** Number of the series in its shard's WAL; 0 when it has none. */
  readonly id: Uint32Array = new Uint32Array(pageSeries);
  /** Epoch of the newest sample that came in order. */
  readonly epoch: Uint32Array = new Uint32Array(pageSeries);
  /** The series' other data, as `SeriesExtra` bits. */
  readonly extras: Uint8Array = new Uint8Array(pageSeries);
  /** The reference of the series that has the slot; -1 once it has left. */
  readonly ref: Int32Array = new Int32Array(pageSeries);
  readonly shard: Uint16Array = new Uint16Array(pageSeries);
  readonly hash: Int32Array = new Int32Array(pageSeries);
  readonly labelsAt: Uint32Array = new Uint32Array(pageSeries);
  readonly labelCount: Uint16Array = new Uint16Array(pageSeries);
  /** Address of the oldest chunk, 0 when there is none. */
  readonly firstChunk: Uint32Array = new Uint32Array(pageSeries);
  /** Address of the newest full chunk, 0 when there is none; short ones follow. */
  readonly lastFullChunk: Uint32Array = new Uint32Array(pageSeries);
  /**
   * How many tails are in short chunks, and the address of the newest chunk of all, so that none need be walked over.
   */
  readonly shortTails: Uint8Array = new Uint8Array(pageSeries);
  readonly lastChunk: Uint32Array = new Uint32Array(pageSeries);

  /** The newest value, unless there is none, or a histogram or an out-of-order sample may stand in its place. */
  newestFloat(i: number): number | undefined {
    const count = this.tailCount[i] as number;
    const isPlain = ((this.extras[i] as number) & (SeriesExtra.outOfOrder | SeriesExtra.histograms)) === 0;
    return count > 0 && isPlain ? this.newestValues[i] : undefined;
  }

  /** Time of the newest sample, -Infinity when there is none. */
  newestMs(i: number): number {
    return this.tailCount[i] === 0 ? Number.NEGATIVE_INFINITY : (this.newestTimes[i] as number);
  }

  /** Whether the newest value has the bits `words[at, at + 2)`. */
  isNewestValue(i: number, words: Uint32Array, at: number): boolean {
    return this.newestWords[i * 2] === words[at] && this.newestWords[i * 2 + 1] === words[at + 1];
  }
}
