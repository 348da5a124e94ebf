/**
 * The times of open tails. The series of a target get their samples together, so they share one row of times. A row only grows,
 * and each series owns as many of its first times as its tail has samples. A series whose next time differs moves to another row.
 *
 * ```
 * 0      4       6       8         16
 * | uses | count | place | firstMs | milliseconds since firstMs |
 *   u32    u16     u16     f64       u32 each
 * ```
 *
 * Rows are found by a hash of the times with which they began. A newer row takes an older one's place in that table.
 */
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import { tailSamples } from './series_page.ts';

const headerWords = 4;
export const rowBytes: number = 4 * (headerWords + tailSamples);
/** A tail spans at most this long. */
const deltaMaxMs = 0xffffffff;
const placeBits = 12;

export class TailTimes {
  /** The number of rows that are in use. */
  rows = 0;
  readonly #slab: ChunkSlab;
  /** Addresses by hash, 0 where there is none. */
  readonly #known = new Uint32Array(1 << placeBits);
  readonly #forked = new Float64Array(tailSamples);

  constructor(slab: ChunkSlab) {
    this.#slab = slab;
  }

  /** A row that begins with `times[from, from + count)`, with one use more. */
  intern(times: Float64Array, from: number, count: number): number {
    const first = Math.imul((times[from] as number) | 0, 0x85ebca6b);
    const place =
      Math.imul((first + count) ^ (times[from + count - 1] as number), 0x9e3779b1) >>> (32 - placeBits);
    let row = this.#known[place] as number;
    if (row === 0 || !this.#beginsWith(row, times, from, count))
      row = this.#create(times, from, count, place);
    const { words } = this.#slab.slabOf(row);
    words[unitOf(row) * 2] = (words[unitOf(row) * 2] as number) + 1;
    return row;
  }

  /** Exchanges the use of a row's first `count` times for a row with these and `times[at]`. Returns 0 if that time is too late for a tail. */
  extend(row: number, count: number, times: Float64Array, at: number): number {
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const delta = (times[at] as number) - (doubles[unit + 1] as number);
    if (delta > deltaMaxMs) return 0;
    const next = unit * 2 + headerWords + count;
    if (halves[unit * 4 + 2] !== count)
      return words[next] === delta ? row : this.#fork(row, count, times, at);
    words[next] = delta;
    halves[unit * 4 + 2] = count + 1;
    return row;
  }

  /** Takes one use away. A row without any is freed. */
  release(row: number): void {
    const { words, halves } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const uses = (words[unit * 2] as number) - 1;
    words[unit * 2] = uses;
    if (uses > 0) return;
    const place = halves[unit * 4 + 3] as number;
    if (this.#known[place] === row) this.#known[place] = 0;
    this.#slab.free(row, rowBytes);
    this.rows--;
  }

  firstMs(row: number): number {
    return this.#slab.slabOf(row).doubles[unitOf(row) + 1] as number;
  }

  /** Writes the row's first `count` times to `into`, from `at` on. */
  read(row: number, count: number, into: Float64Array, at: number): void {
    const { words, doubles } = this.#slab.slabOf(row);
    const firstMs = doubles[unitOf(row) + 1] as number;
    const start = unitOf(row) * 2 + headerWords;
    for (let k = 0; k < count; k++) into[at + k] = firstMs + (words[start + k] as number);
  }

  /** Writes the last of the row's first `count` times that is not after `timeMs` to `into[0]`, and returns its place. */
  readNewestAt(row: number, count: number, timeMs: number, into: Float64Array): number {
    const { words, doubles } = this.#slab.slabOf(row);
    const firstMs = doubles[unitOf(row) + 1] as number;
    const start = unitOf(row) * 2 + headerWords;
    let place = count - 1;
    while (firstMs + (words[start + place] as number) > timeMs) place--;
    into[0] = firstMs + (words[start + place] as number);
    return place;
  }

  #fork(row: number, count: number, times: Float64Array, at: number): number {
    this.read(row, count, this.#forked, 0);
    this.#forked[count] = times[at] as number;
    this.release(row);
    return this.intern(this.#forked, 0, count + 1);
  }

  #beginsWith(row: number, times: Float64Array, from: number, count: number): boolean {
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    if ((halves[unit * 4 + 2] as number) < count) return false;
    const firstMs = doubles[unit + 1] as number;
    const start = unit * 2 + headerWords;
    for (let k = 0; k < count; k++)
      if (firstMs + (words[start + k] as number) !== times[from + k]) return false;
    return true;
  }

  #create(times: Float64Array, from: number, count: number, place: number): number {
    const row = this.#slab.allocate(rowBytes);
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const firstMs = times[from] as number;
    words[unit * 2] = 0;
    halves[unit * 4 + 2] = count;
    halves[unit * 4 + 3] = place;
    doubles[unit + 1] = firstMs;
    for (let k = 0; k < count; k++) words[unit * 2 + headerWords + k] = (times[from + k] as number) - firstMs;
    this.#known[place] = row;
    this.rows++;
    return row;
  }
}
