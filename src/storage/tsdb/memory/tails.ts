/**
 * The newest samples of each series, which are not compressed yet. Their times are shared (tail_times.ts). The newest value is in
 * the series' page, and only a series whose values differ has a buffer for the earlier ones.
 *
 * A new series has that buffer until its first tail has turned out to be constant. Otherwise a burst of series could fill
 * a node with its first scrape, and take it past its memory limit with the second.
 */
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import type { SampleColumn, SampleView } from './sample_column.ts';
import { type SeriesPage, tailSamples } from './series_page.ts';
import { rowBytes, TailTimes } from './tail_times.ts';

export const bufferBytes: number = 8 * (tailSamples - 1);

export class Tails {
  readonly #slab: ChunkSlab;
  readonly #times: TailTimes;
  #buffers = 0;
  /** The last sample that was added: its row of times, its place in that row, and its time. The place is -1 if no sample can follow it. */
  #lastRow = 0;
  #lastPlace = -1;
  readonly #lastTime = new Float64Array(1);

  constructor(slab: ChunkSlab) {
    this.#slab = slab;
    this.#times = new TailTimes(slab);
  }

  /** What the tails take of the slab. */
  get bytes(): number {
    return this.#buffers * bufferBytes + this.#times.rows * rowBytes;
  }

  /** Adds a sample to a tail that is not full. Returns false, and changes nothing, if the tail would span too long. */
  add(
    page: SeriesPage,
    i: number,
    times: Float64Array,
    timeAt: number,
    words: Uint32Array,
    at: number,
  ): boolean {
    const count = page.tailCount[i] as number;
    const timeMs = times[timeAt] as number;
    // Nearly all samples of a scrape continue their row as the one before did.
    if (page.tailTimes[i] !== this.#lastRow || count !== this.#lastPlace || timeMs !== this.#lastTime[0]) {
      const row =
        count === 0
          ? this.#times.intern(times, timeAt, 1)
          : this.#times.extend(page.tailTimes[i] as number, count, times, timeAt);
      if (row === 0) return false;
      page.tailTimes[i] = row;
      this.#lastRow = row;
      this.#lastPlace = count === 0 ? -1 : count;
      this.#lastTime[0] = timeMs;
    }
    page.newestTimes[i] = timeMs;
    this.#addValue(page, i, count, words, at);
    return true;
  }

  /** Gives an empty tail the samples of a column from `from` on, which fit into one. */
  fill(page: SeriesPage, i: number, { times, words, count }: SampleView, from: number): void {
    if (from === count) return;
    page.tailTimes[i] = this.#times.intern(times, from, count - from);
    page.newestTimes[i] = times[count - 1] as number;
    for (let k = from; k < count; k++) this.#addValue(page, i, k - from, words, k * 2);
  }

  /** Infinity for an empty tail. */
  firstMs(page: SeriesPage, i: number): number {
    return page.tailCount[i] === 0
      ? Number.POSITIVE_INFINITY
      : this.#times.firstMs(page.tailTimes[i] as number);
  }

  /** Adds the tail's samples to a column. */
  read(page: SeriesPage, i: number, into: SampleColumn): void {
    const count = page.tailCount[i] as number;
    if (count === 0) return;
    into.reserve(count);
    this.readTimes(page, i, into.times, into.count);
    this.readValues(page, i, count, into.words, into.count * 2);
    into.count += count;
  }

  /** Writes the newest sample up to `timeMs` to the start of `times` and `words`. The tail must have one. */
  readNewestAt(page: SeriesPage, i: number, timeMs: number, times: Float64Array, words: Uint32Array): void {
    const count = page.tailCount[i] as number;
    const place = this.#times.readNewestAt(page.tailTimes[i] as number, count, timeMs, times);
    const buffer = place === count - 1 ? 0 : (page.tailBuffer[i] as number);
    const from = buffer === 0 ? page.newestWords : this.#slab.slabOf(buffer).words;
    const at = (buffer === 0 ? i : unitOf(buffer) + place) * 2;
    words[0] = from[at] as number;
    words[1] = from[at + 1] as number;
  }

  /** Writes the times of a tail that is not empty to `into`, from `at` on. */
  readTimes(page: SeriesPage, i: number, into: Float64Array, at: number): void {
    this.#times.read(page.tailTimes[i] as number, page.tailCount[i] as number, into, at);
  }

  /** Writes the first `count` values to `into`, from word `at` on. */
  readValues(page: SeriesPage, i: number, count: number, into: Uint32Array, at: number): void {
    const buffer = page.tailBuffer[i] as number;
    const end = at + count * 2;
    let k = at;
    if (buffer !== 0) {
      const { words } = this.#slab.slabOf(buffer);
      const bufferedEnd = Math.min(end, at + ((page.tailCount[i] as number) - 1) * 2);
      for (let from = unitOf(buffer) * 2; k < bufferedEnd;) into[k++] = words[from++] as number;
    }
    const low = page.newestWords[i * 2] as number;
    const high = page.newestWords[i * 2 + 1] as number;
    for (; k < end; k += 2) {
      into[k] = low;
      into[k + 1] = high;
    }
  }

  isConstant(page: SeriesPage, i: number): boolean {
    const buffer = page.tailBuffer[i] as number;
    if (buffer === 0) return true;
    const { words } = this.#slab.slabOf(buffer);
    const start = unitOf(buffer) * 2;
    for (let k = start; k < start + ((page.tailCount[i] as number) - 1) * 2; k += 2)
      if (!page.isNewestValue(i, words, k)) return false;
    return true;
  }

  /** Empties the tail. A series whose values are likely to differ again keeps its buffer. */
  clear(page: SeriesPage, i: number, keepsBuffer: boolean): void {
    if (page.tailCount[i] !== 0) this.#times.release(page.tailTimes[i] as number);
    this.#lastPlace = -1;
    page.tailCount[i] = 0;
    const buffer = page.tailBuffer[i] as number;
    if (buffer === 0 || keepsBuffer) return;
    this.#slab.free(buffer, bufferBytes);
    page.tailBuffer[i] = 0;
    this.#buffers--;
  }

  /** Adds the value that follows the tail's `count` values. */
  #addValue(page: SeriesPage, i: number, count: number, words: Uint32Array, at: number): void {
    const newest = page.newestWords;
    const buffer = page.tailBuffer[i] as number;
    if (buffer === 0) {
      if (count === 0 ? page.lastChunk[i] === 0 : !page.isNewestValue(i, words, at))
        this.#openBuffer(page, i);
    } else if (count > 0) {
      const into = this.#slab.slabOf(buffer).words;
      const place = (unitOf(buffer) + count - 1) * 2;
      into[place] = newest[i * 2] as number;
      into[place + 1] = newest[i * 2 + 1] as number;
    }
    newest[i * 2] = words[at] as number;
    newest[i * 2 + 1] = words[at + 1] as number;
    page.tailCount[i] = count + 1;
  }

  /** The buffer begins with all values that the tail has now. */
  #openBuffer(page: SeriesPage, i: number): void {
    const buffer = this.#slab.allocate(bufferBytes);
    const { words } = this.#slab.slabOf(buffer);
    this.readValues(page, i, page.tailCount[i] as number, words, unitOf(buffer) * 2);
    page.tailBuffer[i] = buffer;
    this.#buffers++;
  }
}
