/**
 * The samples of a series that left its tail: a chain of compressed chunks in a slab, oldest first. A full tail becomes
 * a short chunk; the tail that would be the eighth is joined with the seven before it into one full chunk of 128 samples,
 * so that a sample is compressed twice, and headers and first values are paid for once in 128. The times of a chunk are
 * shared with those of other series (time_columns.ts). A constant tail only adds its times to a short chunk of the same value.
 *
 * ```
 * 0      4       8        10
 * | next | times | length | values |
 *   u32    u32     u16      src/storage/tsdb/codec
 * ```
 *
 * A series' first tail and first full chunk are shorter, by amounts that differ from shard to shard. Otherwise all series that
 * came at once would be compressed at once, which stalls writes, and the slab would have to hold all their short chunks before a join.
 */
import { ByteWriter } from '../../../lib/base/index.ts';
import { staleNaNWords } from '../../../lib/model/index.ts';
import { decodeValues, encodeValueWords, isConstantOf } from '../codec/values.ts';
import { ChunkReader, chunkHeaderBytes } from './chunk_reader.ts';
import { ChunkSlab, unitOf } from './chunk_slab.ts';
import { ChunkSnapshotReader, ChunkSnapshotWriter } from './chunk_snapshot.ts';
import { SampleColumn, type SampleView } from './sample_column.ts';
import { type SeriesPage, tailSamples } from './series_page.ts';
import { Tails } from './tails.ts';
import { TimeColumns } from './time_columns.ts';

const markerWords = Uint32Array.from(staleNaNWords);
/** So many tails wait in short chunks for the one that makes them a full one: a power of two less one. */
const shortTailsMax = 7;

export class SampleChunks {
  readonly #slab = new ChunkSlab();
  readonly #times = new TimeColumns(this.#slab);
  readonly #tails = new Tails(this.#slab);
  readonly #sink = new ByteWriter(4096);
  /** Where chunks are put together; nothing stays in it between calls. */
  readonly #work = new SampleColumn();

  get memory(): { heldBytes: number; liveBytes: number; tailBytes: number } {
    return { ...this.#slab.memory, tailBytes: this.#tails.bytes };
  }

  /** Gives memory that no chunk uses back to the system, in steps. */
  trim(): Generator<void> {
    return this.#slab.trim();
  }

  /**
   * Adds a sample, newer than all others, at `times[timeAt]`, whose value is `words[at, at + 2)`. A time that is handed over
   * as a number is a new object to V8 each time.
   */
  push(
    page: SeriesPage,
    i: number,
    times: Float64Array,
    timeAt: number,
    words: Uint32Array,
    at: number,
  ): void {
    const isClosed = isTailFull(page, i) || (page.tailBuffer[i] === 0 && isBesideMarker(page, i, words, at));
    if (isClosed) this.flush(page, i);
    while (!this.#tails.add(page, i, times, timeAt, words, at)) this.flush(page, i);
  }

  /**
   * Adds the samples `[from, to)` of a column, which are newer than all others. What fills a chunk goes there as a
   * whole, and is compressed once.
   */
  pushColumn(page: SeriesPage, i: number, column: SampleView, from: number, to: number): void {
    for (let at = from; at < to;) {
      const tailCount = page.tailCount[i] as number;
      const tailsMissing = joinedTails(page, i) + 1 - (page.shortTails[i] as number);
      const missing = Math.max(0, tailsMissing * tailSamples - tailCount);
      // The newest sample stays in the tail.
      const tails = Math.floor((tailCount + to - at - 1) / tailSamples);
      if (to - at > missing) {
        this.#store(page, i, 0, column, at, at + missing);
        at += missing;
      } else if (tails > 0) {
        const next = at + tails * tailSamples - tailCount;
        this.#store(page, i, tails, column, at, next);
        at = next;
      } else {
        this.push(page, i, column.times, at, column.words, at * 2);
        at++;
      }
    }
  }

  /** Moves the tail of series `i` into its chunks; the tail is then empty. */
  flush(page: SeriesPage, i: number): void {
    this.#store(page, i, (page.shortTails[i] as number) >= joinedTails(page, i) ? 0 : 1);
  }

  /**
   * Makes a chunk of the tail and what is given of a column: a short one of so many `tails`, or, with 0, a full one
   * of the short chunks before, too.
   */
  #store(page: SeriesPage, i: number, tails: number, more?: SampleView, from = 0, to = 0): void {
    const isConstant = this.#tails.isConstant(page, i);
    this.#addChunk(page, i, tails, isConstant, more, from, to);
    // The tail's row of times is freed last, so that the next tail gets it again and neighbours stay close in memory.
    this.#tails.clear(page, i, !isConstant);
  }

  #addChunk(
    page: SeriesPage,
    i: number,
    tails: number,
    isConstant: boolean,
    more: SampleView | undefined,
    from: number,
    to: number,
  ): void {
    const work = this.#work;
    const joins = tails === 0;
    const lastFull = page.lastFullChunk[i] as number;
    let firstShort = 0;
    if (joins) firstShort = lastFull === 0 ? (page.firstChunk[i] as number) : this.#next(lastFull);
    work.clear();
    for (let chunk = firstShort; chunk !== 0; chunk = this.#next(chunk)) this.#decode(chunk, work);
    this.#tails.read(page, i, work);
    if (more !== undefined) work.append(more, from, to);
    else if (isConstant && !joins && this.#extendConstant(page, i, work)) return;
    const added = this.#encode(work);
    this.#freeChain(firstShort);
    const previous = joins ? lastFull : (page.lastChunk[i] as number);
    if (previous === 0) page.firstChunk[i] = added;
    else this.#setNext(previous, added);
    if (joins) page.lastFullChunk[i] = added;
    page.shortTails[i] = joins ? 0 : (page.shortTails[i] as number) + tails;
    page.lastChunk[i] = added;
  }

  /** Adds the times of a constant tail to the series' last chunk, if that is a short one of the same value. */
  #extendConstant(page: SeriesPage, i: number, tail: SampleColumn): boolean {
    const chunk = page.lastChunk[i] as number;
    if (chunk === page.lastFullChunk[i]) return false;
    const slab = this.#slab.slabOf(chunk);
    const unit = unitOf(chunk);
    if (!isConstantOf(slab.bytes, unit * 8 + chunkHeaderBytes, tail.words)) return false;
    slab.words[unit * 2 + 1] = this.#times.extend(this.#block(chunk), tail);
    page.shortTails[i] = (page.shortTails[i] as number) + 1;
    return true;
  }

  /** Adds the samples of series `i` with `fromMs <= t <= toMs` to a column, oldest first. */
  read(page: SeriesPage, i: number, fromMs: number, toMs: number, into: SampleColumn): void {
    const start = into.count;
    const tailFrom = this.#tails.firstMs(page, i);
    const lastFull = page.lastFullChunk[i] as number;
    // Most queries read recent samples, so the earlier full chunks are skipped.
    const isNew = lastFull !== 0 && this.#firstMs(lastFull) <= fromMs;
    for (let chunk = isNew ? lastFull : (page.firstChunk[i] as number); chunk !== 0;) {
      if (this.#firstMs(chunk) > toMs) break;
      const next = this.#next(chunk);
      // Everything in a chunk is older than what follows it.
      const endMs = next === 0 ? tailFrom : this.#firstMs(next);
      if (endMs > fromMs) this.#decode(chunk, into);
      chunk = next;
    }
    if (tailFrom <= toMs) this.#tails.read(page, i, into);
    into.clip(start, fromMs, toMs);
  }

  /** For what queries want of many series. */
  reader(): ChunkReader {
    return new ChunkReader(this.#slab, this.#tails);
  }

  /** For writing series down as they are held. */
  snapshotWriter(): ChunkSnapshotWriter {
    return new ChunkSnapshotWriter(this.#slab, this.#times, this.#tails);
  }

  snapshotReader(): ChunkSnapshotReader {
    return new ChunkSnapshotReader(this.#slab, this.#times, this.#tails);
  }

  /** Time of the oldest sample; Infinity when there is none. */
  oldestMs(page: SeriesPage, i: number): number {
    const chunk = page.firstChunk[i] as number;
    return chunk === 0 ? this.#tails.firstMs(page, i) : this.#firstMs(chunk);
  }

  /** Whether there is a sample with `fromMs <= t <= toMs`; decodes only where a chunk's first sample can't tell. */
  hasSampleIn(page: SeriesPage, i: number, fromMs: number, toMs: number): boolean {
    const newestMs = page.newestMs(i);
    if (newestMs < fromMs || this.oldestMs(page, i) > toMs) return false;
    if (newestMs <= toMs) return true;
    for (let chunk = page.firstChunk[i] as number; chunk !== 0; chunk = this.#next(chunk)) {
      const firstMs = this.#firstMs(chunk);
      if (firstMs > toMs) break;
      if (firstMs >= fromMs) return true;
    }
    this.#work.count = 0;
    this.read(page, i, fromMs, toMs, this.#work);
    return this.#work.count > 0;
  }

  /** Forgets the samples of series `i` older than `floorMs`; returns how many. */
  dropBefore(page: SeriesPage, i: number, floorMs: number): number {
    let dropped = 0;
    for (let chunk = page.firstChunk[i] as number; chunk !== 0 && this.#firstMs(chunk) < floorMs;) {
      const next = this.#next(chunk);
      const endMs = next === 0 ? this.#tails.firstMs(page, i) : this.#firstMs(next);
      const remainder = endMs <= floorMs ? 0 : this.#afterFloor(chunk, floorMs);
      dropped += this.#count(chunk) - (remainder === 0 ? 0 : this.#count(remainder));
      if (remainder !== 0) this.#setNext(remainder, next);
      if (page.lastFullChunk[i] === chunk) page.lastFullChunk[i] = remainder;
      else if (page.lastFullChunk[i] === 0 && remainder === 0)
        page.shortTails[i] = (page.shortTails[i] as number) - Math.ceil(this.#count(chunk) / tailSamples);
      if (page.lastChunk[i] === chunk) page.lastChunk[i] = remainder;
      this.#free(chunk);
      page.firstChunk[i] = remainder === 0 ? next : remainder;
      chunk = remainder === 0 ? next : 0;
    }
    return dropped + this.#dropFromTail(page, i, floorMs);
  }

  #dropFromTail(page: SeriesPage, i: number, floorMs: number): number {
    if (this.#tails.firstMs(page, i) >= floorMs) return 0;
    const work = this.#work;
    work.clear();
    this.#tails.read(page, i, work);
    let dropped = 0;
    while (dropped < work.count && (work.times[dropped] as number) < floorMs) dropped++;
    this.#tails.clear(page, i, false);
    this.#tails.fill(page, i, work, dropped);
    return dropped;
  }

  /** How many samples series `i` has. */
  size(page: SeriesPage, i: number): number {
    let count = page.tailCount[i] as number;
    for (let chunk = page.firstChunk[i] as number; chunk !== 0; chunk = this.#next(chunk))
      count += this.#count(chunk);
    return count;
  }

  /** Forgets all samples of series `i`; returns how many. */
  clear(page: SeriesPage, i: number): number {
    const dropped = this.size(page, i);
    this.#freeChain(page.firstChunk[i] as number);
    page.firstChunk[i] = 0;
    page.lastFullChunk[i] = 0;
    page.shortTails[i] = 0;
    page.lastChunk[i] = 0;
    this.#tails.clear(page, i, false);
    return dropped;
  }

  /** A new chunk with what of `chunk` is not older than `floorMs`; 0 when that is nothing. */
  #afterFloor(chunk: number, floorMs: number): number {
    this.#work.count = 0;
    this.#decode(chunk, this.#work);
    this.#work.clip(0, floorMs, Number.POSITIVE_INFINITY);
    return this.#work.count === 0 ? 0 : this.#encode(this.#work);
  }

  #encode(column: SampleColumn): number {
    const { times, values, words, count } = column;
    const block = this.#times.intern(times, count);
    const sink = this.#sink;
    sink.reset();
    encodeValueWords(values, words, count, sink);
    const { length } = sink;
    const address = this.#slab.allocate(chunkHeaderBytes + length);
    const slab = this.#slab.slabOf(address);
    const unit = unitOf(address);
    slab.words[unit * 2] = 0;
    slab.words[unit * 2 + 1] = block;
    slab.halves[unit * 4 + 4] = length;
    const at = unit * 8 + chunkHeaderBytes;
    const from = sink.bytes;
    // Most chunks are shorter than what a call of `set` with a view costs.
    if (length > 64) slab.bytes.set(from.subarray(0, length), at);
    else for (let k = 0; k < length; k++) slab.bytes[at + k] = from[k] as number;
    return address;
  }

  #decode(chunk: number, into: SampleColumn): void {
    const slab = this.#slab.slabOf(chunk);
    const unit = unitOf(chunk);
    const block = slab.words[unit * 2 + 1] as number;
    const count = this.#times.count(block);
    into.reserve(count);
    this.#times.decode(block, into);
    decodeValues(slab.bytes, unit * 8 + chunkHeaderBytes, count, into.values, into.count, into.words);
    into.count += count;
  }

  #next(chunk: number): number {
    return this.#slab.slabOf(chunk).words[unitOf(chunk) * 2] as number;
  }

  #setNext(chunk: number, next: number): void {
    this.#slab.slabOf(chunk).words[unitOf(chunk) * 2] = next;
  }

  #firstMs(chunk: number): number {
    return this.#times.firstMs(this.#block(chunk));
  }

  #count(chunk: number): number {
    return this.#times.count(this.#block(chunk));
  }

  #block(chunk: number): number {
    return this.#slab.slabOf(chunk).words[unitOf(chunk) * 2 + 1] as number;
  }

  #free(chunk: number): void {
    this.#times.release(this.#block(chunk));
    const length = this.#slab.slabOf(chunk).halves[unitOf(chunk) * 4 + 4] as number;
    this.#slab.free(chunk, chunkHeaderBytes + length);
  }

  #freeChain(first: number): void {
    for (let chunk = first; chunk !== 0;) {
      const next = this.#next(chunk);
      this.#free(chunk);
      chunk = next;
    }
  }
}

function isTailFull(page: SeriesPage, i: number): boolean {
  const count = page.tailCount[i] as number;
  if (page.lastChunk[i] !== 0) return count === tailSamples;
  return count === tailSamples || count === tailSamples - ((page.shard[i] as number) & (tailSamples - 1));
}

/** How many tails the series' next full chunk has before the last one. */
function joinedTails(page: SeriesPage, i: number): number {
  return page.lastFullChunk[i] === 0 ? (page.shard[i] as number) & shortTailsMax : shortTailsMax;
}

/**
 * Whether the value is a staleness marker after other samples, or the first after a marker. A constant tail ends there, so that an
 * outage of many targets does not give all their series a buffer at once.
 */
function isBesideMarker(page: SeriesPage, i: number, words: Uint32Array, at: number): boolean {
  if (page.isNewestValue(i, words, at) || page.tailCount[i] === 0) return false;
  return (
    page.isNewestValue(i, markerWords, 0) ||
    (words[at] === markerWords[0] && words[at + 1] === markerWords[1])
  );
}
