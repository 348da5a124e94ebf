/** Times and values that a reader gathers, ascending in time; reused from series to series, growing to the longest. */
import { HistogramColumn, HistogramRow } from '../../../lib/model/index.ts';

/** The first `count` samples of columns that belong to the caller. */
export interface SampleView {
  readonly times: Float64Array;
  readonly words: Uint32Array;
  readonly count: number;
}

const compared = new HistogramRow();

export class SampleColumn {
  times: Float64Array<ArrayBuffer> = new Float64Array(512);
  values: Float64Array<ArrayBuffer> = new Float64Array(512);
  /** The bits of `values`, two words each. */
  words: Uint32Array<ArrayBuffer> = new Uint32Array(this.values.buffer);
  /** The epoch each sample was written under, where the reader asked for it. */
  epochs: Float64Array<ArrayBuffer> = new Float64Array(512);
  /** Undefined while there is none. It is replaced rather than changed, so a reader may keep it. */
  histograms: HistogramColumn | undefined;
  count = 0;

  get oldestMs(): number {
    return this.count === 0 ? Number.POSITIVE_INFINITY : (this.times[0] as number);
  }

  get newestMs(): number {
    return this.count === 0 ? Number.NEGATIVE_INFINITY : (this.times[this.count - 1] as number);
  }

  /** Forgets everything and keeps the memory. */
  clear(): void {
    this.count = 0;
    this.histograms = undefined;
  }

  /** To be called after samples were pushed at `from`, with their histograms if they have any. */
  extendHistograms(from: number, added: readonly (HistogramRow | null)[] | undefined): void {
    if (this.histograms === undefined && added === undefined) return;
    const histograms = new HistogramColumn(this.count);
    histograms.copy(0, this.histograms, 0, from);
    for (const [k, histogram] of added?.entries() ?? []) histograms.set(from + k, histogram);
    this.#setHistograms(histograms);
  }

  /** Makes room for `more` samples after those that are there. */
  reserve(more: number): void {
    const needed = this.count + more;
    if (needed <= this.times.length) return;
    const length = Math.max(needed, this.times.length * 2);
    const times = new Float64Array(length);
    const words = new Uint32Array(length * 2);
    times.set(this.times.subarray(0, this.count));
    words.set(this.words.subarray(0, this.count * 2));
    const epochs = new Float64Array(length);
    epochs.set(this.epochs.subarray(0, this.count));
    this.times = times;
    this.epochs = epochs;
    this.words = words;
    this.values = new Float64Array(words.buffer);
  }

  /** Adds a sample whose value is `from[at, at + 2)` in words; room must be there. */
  push(timeMs: number, from: Uint32Array, at: number): void {
    this.times[this.count] = timeMs;
    this.words[this.count * 2] = from[at] as number;
    this.words[this.count * 2 + 1] = from[at + 1] as number;
    this.count++;
  }

  /** Adds the samples `[from, to)` of another column, without what it has beside times and values. */
  append(other: SampleView, from: number, to: number): void {
    this.reserve(to - from);
    const { times, words } = this;
    const { times: otherTimes, words: otherWords } = other;
    for (let k = from, at = this.count; k < to; k++, at++) {
      times[at] = otherTimes[k] as number;
      words[at * 2] = otherWords[k * 2] as number;
      words[at * 2 + 1] = otherWords[k * 2 + 1] as number;
    }
    this.count += to - from;
  }

  /** Adds all samples of another column, with their epochs and histograms. */
  concat(other: SampleColumn): void {
    const { count, histograms } = this;
    this.append(other, 0, other.count);
    this.epochs.set(other.epochs.subarray(0, other.count), count);
    if (histograms === undefined && other.histograms === undefined) return;
    this.histograms = new HistogramColumn(this.count);
    this.histograms.copy(0, histograms, 0, count);
    this.histograms.copy(count, other.histograms, 0, other.count);
  }

  /** Keeps the samples with `fromMs <= t <= toMs` among those from `start` on, and all before it. */
  clip(start: number, fromMs: number, toMs: number): void {
    let from = start;
    while (from < this.count && (this.times[from] as number) < fromMs) from++;
    let to = this.count;
    while (to > from && (this.times[to - 1] as number) > toMs) to--;
    if (from > start) {
      this.times.copyWithin(start, from, to);
      this.words.copyWithin(start * 2, from * 2, to * 2);
    }
    this.count = start + to - from;
  }

  /** Whether the sample at `place` is the histogram, or the float in `words[at, at + 2)` if that is null. */
  equals(place: number, words: Uint32Array, at: number, histogram: HistogramRow | null): boolean {
    const own = this.histograms?.has(place) ? this.histograms.row(place, compared) : null;
    if (own !== null || histogram !== null)
      return own !== null && histogram !== null && own.equals(histogram);
    return this.words[place * 2] === words[at] && this.words[place * 2 + 1] === words[at + 1];
  }

  /** Orders by time, and at one time by epoch. */
  sort(): void {
    const { times, epochs, words, histograms, count } = this;
    let sorted = 1;
    while (sorted < count && this.#compare(sorted - 1, sorted) <= 0) sorted++;
    if (sorted >= count) return;
    // A plain array's sort finds the two or three ascending runs that there are, and merges them.
    const order: number[] = [];
    for (let k = 0; k < count; k++) order.push(k);
    order.sort((a, b) => this.#compare(a, b));
    const before = { times: times.slice(0, count), epochs: epochs.slice(0, count) };
    const wordsBefore = words.slice(0, count * 2);
    for (let k = 0; k < count; k++) {
      const from = order[k] as number;
      times[k] = before.times[from] as number;
      epochs[k] = before.epochs[from] as number;
      words[k * 2] = wordsBefore[from * 2] as number;
      words[k * 2 + 1] = wordsBefore[from * 2 + 1] as number;
    }
    if (histograms !== undefined) this.histograms = HistogramColumn.pick(histograms, order);
  }

  /** Keeps the sample with the highest epoch at each timestamp. Samples with equal timestamps must be sorted by epoch. */
  keepHighest(): void {
    this.keep((k) => k + 1 === this.count || this.times[k] !== this.times[k + 1]);
  }

  /** Keeps what was written under that epoch. */
  keepEpoch(epoch: number): void {
    this.keep((k) => this.epochs[k] === epoch);
  }

  /** Keeps what is outside of the range, both ends included. */
  leaveOut(fromMs: number, toMs: number): void {
    this.keep((k) => (this.times[k] as number) < fromMs || (this.times[k] as number) > toMs);
  }

  #setHistograms(histograms: HistogramColumn): void {
    this.histograms = histograms.isEmpty ? undefined : histograms;
  }

  #compare(a: number, b: number): number {
    return (
      (this.times[a] as number) - (this.times[b] as number) ||
      (this.epochs[a] as number) - (this.epochs[b] as number)
    );
  }

  /** `isKept` is called in order, and may read the column from that place on. */
  keep(isKept: (place: number) => boolean): void {
    const { times, epochs, words, histograms, count } = this;
    const picks: number[] = [];
    let kept = 0;
    for (let k = 0; k < count; k++) {
      if (!isKept(k)) continue;
      times[kept] = times[k] as number;
      epochs[kept] = epochs[k] as number;
      words[kept * 2] = words[k * 2] as number;
      words[kept * 2 + 1] = words[k * 2 + 1] as number;
      if (histograms !== undefined) picks.push(k);
      kept++;
    }
    this.count = kept;
    if (histograms !== undefined && kept < count)
      this.#setHistograms(HistogramColumn.pick(histograms, picks));
  }
}
