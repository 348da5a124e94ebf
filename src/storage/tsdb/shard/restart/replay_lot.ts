/**
 * Samples of a WAL gathered by series. Records hold one sample of each of many series; the head takes many of one
 * series at a time for a fraction of the work. Within a series samples keep their order.
 */
import { SampleColumn } from '../../memory/sample_column.ts';

/** A lot is full with so many samples for each series, within these bounds. A sample takes about 40 bytes. */
const fullSamples = { perSeries: 16, min: 1 << 16, max: 500_000 } as const;
const samplesMin = 1 << 12;

export class ReplayLot {
  #times = new Float64Array(samplesMin);
  #words = new Uint32Array(samplesMin * 2);
  /** The number of the series of each sample. */
  #series = new Int32Array(samplesMin);
  #count = 0;
  /** How many samples there are by the series' number; while they are sorted, the place of its next one. */
  #places = new Int32Array(0);
  readonly #column = new SampleColumn();

  get count(): number {
    return this.#count;
  }

  isFull(seriesCount: number): boolean {
    const { perSeries, min, max } = fullSamples;
    return this.#count >= Math.min(Math.max(seriesCount * perSeries, min), max);
  }

  /** Makes room for `more` samples and for series with numbers below `seriesCount`. */
  reserve(more: number, seriesCount: number): void {
    if (seriesCount > this.#places.length)
      this.#places = grown(this.#places, new Int32Array(Math.max(seriesCount, this.#places.length * 2)));
    const needed = this.#count + more;
    if (needed <= this.#series.length) return;
    const length = Math.max(needed, this.#series.length * 2);
    this.#times = grown(this.#times, new Float64Array(length));
    this.#words = grown(this.#words, new Uint32Array(length * 2));
    this.#series = grown(this.#series, new Int32Array(length));
  }

  /** Adds a sample whose value is `words[at, at + 2)`; room must be there. */
  add(series: number, timeMs: number, words: Uint32Array, at: number): void {
    const place = this.#count++;
    this.#times[place] = timeMs;
    this.#words[place * 2] = words[at] as number;
    this.#words[place * 2 + 1] = words[at + 1] as number;
    this.#series[place] = series;
    this.#places[series] = (this.#places[series] as number) + 1;
  }

  /** Forgets what was gathered. */
  clear(): void {
    this.#count = 0;
    this.#places.fill(0);
  }

  /**
   * Gives the samples of each series, in the order of the series' numbers, as the end of a column from place `from` on, and is
   * empty then. The column is lent.
   */
  drain(take: (series: number, column: SampleColumn, from: number) => void): void {
    const column = this.#column;
    const places = this.#places;
    column.clear();
    column.reserve(this.#count);
    let end = 0;
    for (let series = 0; series < places.length; series++) {
      const count = places[series] as number;
      places[series] = end;
      end += count;
    }
    this.#sort(column);
    // Each series' place is now where the next one begins.
    for (let series = 0; series < places.length; series++) {
      const from = column.count;
      column.count = places[series] as number;
      places[series] = 0;
      if (column.count > from) take(series, column, from);
    }
    this.#count = 0;
  }

  /** A counting sort: it keeps the order of each series' samples. */
  #sort({ times, words }: SampleColumn): void {
    const places = this.#places;
    for (let from = 0; from < this.#count; from++) {
      const series = this.#series[from] as number;
      const to = places[series] as number;
      places[series] = to + 1;
      times[to] = this.#times[from] as number;
      words[to * 2] = this.#words[from * 2] as number;
      words[to * 2 + 1] = this.#words[from * 2 + 1] as number;
    }
  }
}

function grown<T extends Float64Array | Uint32Array | Int32Array>(from: T, into: T): T {
  into.set(from);
  return into;
}
