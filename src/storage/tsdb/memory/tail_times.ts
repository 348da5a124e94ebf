/**
 * The times of open tails. The series of a target get their samples together, so they share one row of times. A row only grows,
 * and each series owns as many of its first times as its tail has samples. A series whose next time differs moves to another row.
 *
 * ```
 * 0         8      10                      12
 * | firstMs | uses | 16 × place + last | milliseconds since firstMs, from the second time on |
 *   f64       u16    u16                 u32 each
 * ```
 *
 * `last` is the index of the row's last time. Rows are found by a hash of the times with which they began, which gives their
 * `place` in a table. A newer row takes an older one's place.
 */
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import { tailSamples } from './series_page.ts';

/** Time `k` is in word `deltasAt + k` of a row, from 1 on. */
const deltasAt = 2;
/** These are in halves of words. */
const usesAt = 4;
const stateAt = 5;
export const rowBytes: number = 4 * (deltasAt + tailSamples);
const usesMax = 0xffff;
/** A tail spans at most this long. */
const deltaMaxMs = 0xffffffff;
const placeBits = 12;

export class TailTimes {
  /** The number of rows that are in use. */
  rows = 0;
  readonly #slab: ChunkSlab;
  /** Addresses by hash, 0 where there is none. */
  readonly #known = new Uint32Array(1 << placeBits);
  /** The first time of each of those rows. Series with times of their own would otherwise miss the CPU's cache for each. */
  readonly #knownFirstMs = new Float64Array(1 << placeBits);
  readonly #forked = new Float64Array(tailSamples);

  constructor(slab: ChunkSlab) {
    this.#slab = slab;
  }

  /** A row that begins with `times[from, from + count)`, with one use more. */
  intern(times: Float64Array, from: number, count: number): number {
    const first = Math.imul((times[from] as number) | 0, 0x85ebca6b);
    const place =
      Math.imul((first + count) ^ (times[from + count - 1] as number), 0x9e3779b1) >>> (32 - placeBits);
    const row = this.#known[place] as number;
    const isKnown = row !== 0 && this.#knownFirstMs[place] === times[from];
    return isKnown && this.#share(row, times, from, count) ? row : this.#create(times, from, count, place);
  }

  /** Exchanges the use of a row's first `count` times for a row with these and `times[at]`. Returns 0 if that time is too late for a tail. */
  extend(row: number, count: number, times: Float64Array, at: number): number {
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const delta = (times[at] as number) - (doubles[unit] as number);
    if (delta > deltaMaxMs) return 0;
    const next = unit * 2 + deltasAt + count;
    const state = halves[unit * 4 + stateAt] as number;
    if (state % tailSamples >= count) return words[next] === delta ? row : this.#fork(row, count, times, at);
    words[next] = delta;
    halves[unit * 4 + stateAt] = state + 1;
    return row;
  }

  /** Takes one use away. A row without any is freed. */
  release(row: number): void {
    const { halves } = this.#slab.slabOf(row);
    const at = unitOf(row) * 4;
    const uses = (halves[at + usesAt] as number) - 1;
    halves[at + usesAt] = uses;
    if (uses > 0) return;
    const place = Math.floor((halves[at + stateAt] as number) / tailSamples);
    if (this.#known[place] === row) this.#known[place] = 0;
    this.#slab.free(row, rowBytes);
    this.rows--;
  }

  firstMs(row: number): number {
    return this.#slab.slabOf(row).doubles[unitOf(row)] as number;
  }

  /** Writes the row's first `count` times to `into`, from `at` on. */
  read(row: number, count: number, into: Float64Array, at: number): void {
    const { words, doubles } = this.#slab.slabOf(row);
    const firstMs = doubles[unitOf(row)] as number;
    const start = unitOf(row) * 2 + deltasAt;
    into[at] = firstMs;
    for (let k = 1; k < count; k++) into[at + k] = firstMs + (words[start + k] as number);
  }

  /** Writes the last of the row's first `count` times that is not after `timeMs` to `into[0]`, and returns its index. */
  readNewestAt(row: number, count: number, timeMs: number, into: Float64Array): number {
    const { words, doubles } = this.#slab.slabOf(row);
    const firstMs = doubles[unitOf(row)] as number;
    const start = unitOf(row) * 2 + deltasAt;
    let k = count - 1;
    while (k > 0 && firstMs + (words[start + k] as number) > timeMs) k--;
    into[0] = k === 0 ? firstMs : firstMs + (words[start + k] as number);
    return k;
  }

  #fork(row: number, count: number, times: Float64Array, at: number): number {
    this.read(row, count, this.#forked, 0);
    this.#forked[count] = times[at] as number;
    this.release(row);
    return this.intern(this.#forked, 0, count + 1);
  }

  /** Adds a use to a row with the same first time, if it continues with the other times and can count one more. */
  #share(row: number, times: Float64Array, from: number, count: number): boolean {
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const uses = halves[unit * 4 + usesAt] as number;
    if (uses === usesMax || (halves[unit * 4 + stateAt] as number) % tailSamples < count - 1) return false;
    const firstMs = doubles[unit] as number;
    const start = unit * 2 + deltasAt;
    for (let k = 1; k < count; k++)
      if (firstMs + (words[start + k] as number) !== times[from + k]) return false;
    halves[unit * 4 + usesAt] = uses + 1;
    return true;
  }

  #create(times: Float64Array, from: number, count: number, place: number): number {
    const row = this.#slab.allocate(rowBytes);
    const { words, halves, doubles } = this.#slab.slabOf(row);
    const unit = unitOf(row);
    const firstMs = times[from] as number;
    doubles[unit] = firstMs;
    halves[unit * 4 + usesAt] = 1;
    halves[unit * 4 + stateAt] = place * tailSamples + count - 1;
    for (let k = 1; k < count; k++) words[unit * 2 + deltasAt + k] = (times[from + k] as number) - firstMs;
    this.#known[place] = row;
    this.#knownFirstMs[place] = firstMs;
    this.rows++;
    return row;
  }
}
