/** The samples of one series while they are decoded, filtered and merged. One buffer is reused for series after series. */
import {
  type FloatHistogram,
  HistogramColumn,
  type Labels,
  type SeriesColumns,
} from '../../lib/model/index.ts';

/** Both ends are inclusive. */
export interface TimeRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export class Samples {
  length = 0;
  timestamps: Float64Array = new Float64Array(1024);
  /** Low and high half of each value. As numbers, NaNs would lose the payload that marks staleness. */
  words: Int32Array = new Int32Array(2048);
  /** Sparse, and empty for most series. */
  histograms: (FloatHistogram | undefined)[] = [];
  /** Sparse, and empty for most series. */
  startTimes: (number | undefined)[] = [];

  /** Makes room for `count` more samples. */
  reserve(count: number): void {
    if (this.length + count <= this.timestamps.length) return;
    const { timestamps, words } = this;
    this.timestamps = new Float64Array(2 * (this.length + count));
    this.timestamps.set(timestamps);
    this.words = new Int32Array(2 * this.timestamps.length);
    this.words.set(words);
  }

  truncate(length: number): void {
    this.length = length;
    if (this.histograms.length > length) this.histograms.length = length;
    if (this.startTimes.length > length) this.startTimes.length = length;
  }

  addFloat(timeMs: number, high: number, low: number, startMs: number): void {
    this.reserve(1);
    const index = this.length++;
    this.timestamps[index] = timeMs;
    this.words[2 * index] = low;
    this.words[2 * index + 1] = high;
    if (startMs !== 0) this.startTimes[index] = startMs;
  }

  addHistogram(timeMs: number, histogram: FloatHistogram, startMs: number): void {
    this.histograms[this.length] = histogram;
    this.addFloat(timeMs, 0, 0, startMs);
  }

  addFrom({ timestamps, words, histograms, startTimes }: Samples, index: number): void {
    const histogram = histograms[index];
    if (histogram !== undefined) this.histograms[this.length] = histogram;
    const [low, high] = [words[2 * index] as number, words[2 * index + 1] as number];
    this.addFloat(timestamps[index] as number, high, low, startTimes[index] ?? 0);
  }

  /** From index `from` on, keeps only the samples that are within `range` and outside all of `deleted`. */
  restrict(from: number, range: TimeRange, deleted: readonly TimeRange[]): void {
    const { timestamps } = this;
    let kept = from;
    for (let i = from; i < this.length; i++) {
      const timeMs = timestamps[i] as number;
      if (timeMs < range.minMs || timeMs > range.maxMs) continue;
      if (deleted.length > 0 && isWithinAny(deleted, timeMs)) continue;
      if (kept !== i) this.#move(i, kept);
      kept++;
    }
    this.truncate(kept);
  }

  /** Sorts by time. Of samples with the same timestamp, the one added first stays. */
  sort(): void {
    const { timestamps, words, histograms, startTimes, length } = this;
    let sorted = 1;
    while (sorted < length && (timestamps[sorted - 1] as number) < (timestamps[sorted] as number)) sorted++;
    if (sorted >= length) return;
    const order = Array.from({ length }, (_, i) => i);
    order.sort((a, b) => (timestamps[a] as number) - (timestamps[b] as number));
    const oldTimes = timestamps.slice(0, length);
    const oldWords = words.slice(0, 2 * length);
    this.histograms = [];
    this.startTimes = [];
    this.length = 0;
    for (const i of order) {
      const timeMs = oldTimes[i] as number;
      if (this.length > 0 && timestamps[this.length - 1] === timeMs) continue;
      const histogram = histograms[i];
      if (histogram !== undefined) this.histograms[this.length] = histogram;
      this.addFloat(timeMs, oldWords[2 * i + 1] as number, oldWords[2 * i] as number, startTimes[i] ?? 0);
    }
  }

  /** Views of this buffer, valid until it changes. */
  columns(labels: Labels): SeriesColumns {
    const { length, histograms, startTimes } = this;
    return {
      labels,
      timestamps: this.timestamps.subarray(0, length),
      values: new Float64Array(this.words.buffer, 0, length),
      ...(histograms.some((histogram) => histogram !== undefined)
        ? { histograms: HistogramColumn.of(Array.from({ length }, (_, i) => histograms[i] ?? null)) }
        : {}),
      ...(startTimes.length > 0
        ? { startTimes: Float64Array.from({ length }, (_, i) => startTimes[i] ?? 0) }
        : {}),
    };
  }

  #move(from: number, to: number): void {
    this.timestamps[to] = this.timestamps[from] as number;
    this.words[2 * to] = this.words[2 * from] as number;
    this.words[2 * to + 1] = this.words[2 * from + 1] as number;
    if (this.histograms.length > to) this.histograms[to] = this.histograms[from];
    if (this.startTimes.length > to) this.startTimes[to] = this.startTimes[from];
  }
}

function isWithinAny(ranges: readonly TimeRange[], timeMs: number): boolean {
  for (const { minMs, maxMs } of ranges) if (timeMs >= minMs && timeMs <= maxMs) return true;
  return false;
}
