/**
 * Copies in-order samples from the head's chunks into columns, limited to a time range. If a query needs only
 * the newest sample at each step, the other samples may be left out. Series of one target share their
 * timestamp blocks, so consecutive series reuse the decoded timestamps, and only their values are decoded.
 */
import type { Lookups } from '../../../lib/model/index.ts';
import { ColumnArena } from '../block/read/column_arena.ts';
import { decodeTimestamps } from '../codec/timestamps.ts';
import { decodeValues } from '../codec/values.ts';
import { type ChunkSlab, unitOf } from './chunk_slab.ts';
import type { SeriesPage } from './series_page.ts';
import type { Tails } from './tails.ts';
import { blockHeaderBytes } from './time_columns.ts';

/** The size of the header that precedes a chunk's values; see sample_chunks.ts. */
export const chunkHeaderBytes = 10;

/** The samples wanted from each series: those with `fromMs <= t <= toMs`, or the subset that `newestAt` selects. */
interface Wanted {
  readonly fromMs: number;
  readonly toMs: number;
  readonly newestAt?: Lookups | undefined;
}

/** Leaving out unneeded samples is worthwhile only if at most this fraction remains. */
const thinnedShareMax = 0.75;

/** A series' chunks with their timestamp blocks, oldest first. */
class Chain {
  chunks = new Uint32Array(16);
  blocks = new Uint32Array(16);
  firstMs = new Float64Array(16);
  counts = new Uint32Array(16);
  length = 0;

  push(chunk: number, block: number, firstMs: number, count: number): void {
    const at = this.length++;
    if (at === this.chunks.length) this.#grow();
    this.chunks[at] = chunk;
    this.blocks[at] = block;
    this.firstMs[at] = firstMs;
    this.counts[at] = count;
  }

  #grow(): void {
    const { chunks, blocks, firstMs, counts } = this;
    const length = chunks.length * 2;
    this.chunks = new Uint32Array(length);
    this.blocks = new Uint32Array(length);
    this.firstMs = new Float64Array(length);
    this.counts = new Uint32Array(length);
    this.chunks.set(chunks);
    this.blocks.set(blocks);
    this.firstMs.set(firstMs);
    this.counts.set(counts);
  }
}

/** Reused across selections: call `begin`, then `read` for each series. */
export class ChunkReader {
  readonly #slab: ChunkSlab;
  readonly #tails: Tails;
  #wanted: Wanted = { fromMs: 0, toMs: 0 };
  #arena = new ColumnArena();
  /** Chunks before the one that covers this time are skipped. */
  #oldestMs = 0;
  /** `#known` has the previous series' chunks, and `#chain` the current one's. */
  #known = new Chain();
  #chain = new Chain();
  /** The address and number of the previous series' times in its tail, or zeros if none of them is wanted. */
  #tailTimes = 0;
  #tailCount = 0;
  readonly #instant = { times: new Float64Array(1), words: new Uint32Array(2) };
  /** All times of the chain and the tail. */
  #allTimes = new Float64Array(512);
  #values = new Float64Array(512);
  #words = new Uint32Array(this.#values.buffer);
  /** The wanted samples are `[#from, #to)`, or a subset when they are thinned. */
  #from = 0;
  #to = 0;
  #picks: Uint32Array | undefined;
  #allPicks = new Uint32Array(512);
  #isNew = true;
  /** The lookup time if only one sample per series is wanted, otherwise -Infinity. */
  #instantMs = Number.NEGATIVE_INFINITY;
  #instantTimes: Float64Array | undefined;

  /** The result of the last successful `read`. */
  times: Float64Array = new Float64Array(0);
  values: Float64Array = new Float64Array(0);

  constructor(slab: ChunkSlab, tails: Tails) {
    this.#slab = slab;
    this.#tails = tails;
  }

  /** Starts a selection. Its result columns are allocated from `arena`. */
  begin(wanted: Wanted, arena: ColumnArena): void {
    this.#wanted = wanted;
    this.#arena = arena;
    this.#oldestMs = Math.max(wanted.fromMs, wanted.newestAt?.firstMs ?? Number.NEGATIVE_INFINITY);
    this.#isNew = true;
    this.#known.length = 0;
    const { newestAt, toMs } = wanted;
    this.#instantMs = newestAt?.steps === 1 ? Math.min(newestAt.firstMs, toMs) : Number.NEGATIVE_INFINITY;
    this.#instantTimes = undefined;
  }

  /** Reads series `i`; false when it has no sample that is wanted. */
  read(page: SeriesPage, i: number): boolean {
    const tailCount = page.tailCount[i] as number;
    if (tailCount === 0 || page.newestMs(i) < this.#wanted.fromMs) return false;
    // Most instant queries are for the current time, whose sample is the newest, or else in the tail.
    if (page.newestMs(i) <= this.#instantMs) return this.#takeInstant(page.newestTimes, page.newestWords, i);
    const tailMs = this.#tails.firstMs(page, i);
    if (tailMs <= this.#instantMs) return this.#readInstant(page, i);
    this.#walk(page, i, tailMs);
    const fromTail = tailMs <= this.#wanted.toMs ? tailCount : 0;
    const tailTimes = fromTail === 0 ? 0 : (page.tailTimes[i] as number);
    if (
      this.#isNew ||
      tailTimes !== this.#tailTimes ||
      fromTail !== this.#tailCount ||
      !this.#hasKnownBlocks()
    ) {
      this.#tailTimes = tailTimes;
      this.#tailCount = fromTail;
      this.#findTimes(page, i);
      this.#isNew = false;
    }
    const read = this.#chain;
    this.#chain = this.#known;
    this.#known = read;
    if (this.#from === this.#to) return false;
    this.#readValues(read, page, i);
    return true;
  }

  #readInstant(page: SeriesPage, i: number): boolean {
    const { times, words } = this.#instant;
    this.#tails.readNewestAt(page, i, this.#instantMs, times, words);
    return this.#takeInstant(times, words, 0);
  }

  #takeInstant(times: Float64Array, words: Uint32Array, at: number): boolean {
    const timeMs = times[at] as number;
    if (timeMs < this.#wanted.fromMs) return false;
    if (timeMs !== this.#instantTimes?.[0]) {
      this.#instantTimes = this.#arena.take(1);
      this.#instantTimes[0] = timeMs;
    }
    this.times = this.#instantTimes as Float64Array;
    this.values = this.#arena.constant(words, at, at + 1, 1) ?? this.#arena.copied(words, at, at + 1);
    // `times` no longer belongs to the known chain.
    this.#isNew = true;
    return true;
  }

  /** Collects in `#chain` the chunks that may have wanted samples. */
  #walk(page: SeriesPage, i: number, tailMs: number): void {
    const chain = this.#chain;
    chain.length = 0;
    const oldestMs = this.#oldestMs;
    // All chunks are older than the tail.
    if (tailMs <= oldestMs) return;
    const { toMs } = this.#wanted;
    let chunk = page.firstChunk[i] as number;
    const lastFull = page.lastFullChunk[i] as number;
    const last = page.lastChunk[i] as number;
    // Most queries read recent samples, so earlier chunks need not be walked.
    if (last !== 0 && this.#firstMs(this.#block(last)) <= oldestMs) chunk = last;
    else if (lastFull !== 0 && this.#firstMs(this.#block(lastFull)) <= oldestMs) chunk = lastFull;
    const known = this.#known;
    while (chunk !== 0) {
      const slab = this.#slab.slabOf(chunk);
      const unit = unitOf(chunk);
      const block = slab.words[unit * 2 + 1] as number;
      const at = chain.length;
      const isKnown = at < known.length && known.blocks[at] === block;
      const firstMs = isKnown ? (known.firstMs[at] as number) : this.#firstMs(block);
      if (firstMs > toMs) return;
      if (firstMs <= oldestMs) chain.length = 0;
      const count = isKnown ? (known.counts[at] as number) : this.#count(block);
      chain.push(chunk, block, firstMs, count);
      chunk = slab.words[unit * 2] as number;
    }
  }

  #hasKnownBlocks(): boolean {
    const { length, blocks } = this.#chain;
    const known = this.#known;
    if (known.length !== length) return false;
    for (let k = 0; k < length; k++) if (blocks[k] !== known.blocks[k]) return false;
    return true;
  }

  /** Decodes the times of the chain and the tail, and finds out which are wanted. */
  #findTimes(page: SeriesPage, i: number): void {
    const { length, blocks, firstMs, counts } = this.#chain;
    let total = this.#tailCount;
    for (let k = 0; k < length; k++) total += counts[k] as number;
    if (total > this.#allTimes.length) {
      this.#allTimes = new Float64Array(total * 2);
      this.#allPicks = new Uint32Array(total * 2);
      this.#values = new Float64Array(total * 2);
      this.#words = new Uint32Array(this.#values.buffer);
    }
    const times = this.#allTimes;
    let at = 0;
    for (let k = 0; k < length; k++) {
      const count = counts[k] as number;
      const block = blocks[k] as number;
      const { bytes } = this.#slab.slabOf(block);
      decodeTimestamps(bytes, unitOf(block) * 8 + blockHeaderBytes, count, times, at);
      const first = firstMs[k] as number;
      for (const end = at + count; at < end; at++) times[at] = (times[at] as number) + first;
    }
    if (this.#tailCount > 0) this.#tails.readTimes(page, i, times, at);
    this.#cut(total);
  }

  #cut(total: number): void {
    const times = this.#allTimes;
    const { fromMs, toMs, newestAt } = this.#wanted;
    let from = 0;
    while (from < total && (times[from] as number) < fromMs) from++;
    let to = total;
    while (to > from && (times[to - 1] as number) > toMs) to--;
    const picked = newestAt && pickNewest(times, from, to, newestAt, this.#allPicks);
    const isThinned = picked !== undefined && picked <= (to - from) * thinnedShareMax;
    this.#picks = isThinned ? this.#allPicks.subarray(0, picked) : undefined;
    this.#from = from;
    this.#to = to;
    if (this.#picks === undefined) {
      this.times = this.#arena.shared(times, from, to);
      return;
    }
    for (let k = 0; k < this.#picks.length; k++) times[k] = times[this.#picks[k] as number] as number;
    this.times = this.#arena.shared(times, 0, this.#picks.length);
    // Only the chunks from the first to the last picked sample need decoding.
    this.#from = this.#picks[0] ?? to;
    this.#to = this.#picks.length === 0 ? this.#from : (this.#picks.at(-1) as number) + 1;
  }

  /** Copies values as 32-bit words to preserve NaN bit patterns, such as staleness markers. */
  #readValues(chain: Chain, page: SeriesPage, i: number): void {
    const from = this.#from;
    const to = this.#to;
    const values = this.#values;
    const words = this.#words;
    const { length, chunks, counts } = chain;
    let at = 0;
    for (let k = 0; k < length && at < to; k++) {
      const count = counts[k] as number;
      if (at + count > from) {
        const chunk = chunks[k] as number;
        decodeValues(
          this.#slab.slabOf(chunk).bytes,
          unitOf(chunk) * 8 + chunkHeaderBytes,
          count,
          values,
          at,
          words,
        );
      }
      at += count;
    }
    if (at < to) this.#tails.readValues(page, i, to - at, words, at * 2);
    const picks = this.#picks;
    const count = picks?.length ?? to - from;
    this.values =
      this.#arena.constant(words, from, to, count) ??
      (picks === undefined ? this.#arena.copied(words, from, to) : this.#arena.picked(words, picks));
  }

  #block(chunk: number): number {
    return this.#slab.slabOf(chunk).words[unitOf(chunk) * 2 + 1] as number;
  }

  #firstMs(block: number): number {
    return this.#slab.slabOf(block).doubles[unitOf(block) + 1] as number;
  }

  #count(block: number): number {
    return this.#slab.slabOf(block).halves[unitOf(block) * 4 + 3] as number;
  }
}

/** Fills `picks` with the indexes in `times[from, to)` of the samples that are the newest at any instant, and returns their number. */
function pickNewest(
  times: Float64Array,
  from: number,
  to: number,
  lookups: Lookups,
  picks: Uint32Array,
): number {
  const { firstMs, stepMs, steps } = lookups;
  let count = 0;
  for (let next = from, step = 0; next < to; step++) {
    const timeMs = times[next] as number;
    // Skips the steps that have no new sample, which are most of a long range for a short-lived series.
    if (timeMs > firstMs + step * stepMs) step = Math.ceil((timeMs - firstMs) / stepMs);
    if (step >= steps) break;
    const atMs = firstMs + step * stepMs;
    do next++;
    while (next < to && (times[next] as number) <= atMs);
    picks[count++] = next - 1;
  }
  return count;
}
