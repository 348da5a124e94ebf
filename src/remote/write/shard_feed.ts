/**
 * What one owned shard has yet to send to one destination: first a queue of chunks in memory, then a backlog of time
 * ranges to read from the shard. While there is a backlog, new samples join it instead of the queue, which keeps each
 * series in order. See docs/design/ingestion.md.
 */
import { type Clock, Pace } from '../../lib/base/index.ts';
import { Matcher, MatchType, metricNameLabel } from '../../lib/model/index.ts';
import type { NewSeries, SampleParts, ShardStore } from '../../storage/tsdb/index.ts';
import { type Chunk, type Counts, noCounts, type Segment } from './chunk.ts';
import type { ChunkBuilder } from './chunk_builder.ts';
import { type Position, type Range, TimeRanges } from './position.ts';

export type FeedStore = Pick<ShardStore, 'shard' | 'select' | 'exemplars' | 'stats'>;

/** Memory that all feeds of a destination share, in float samples. */
export interface Buffers {
  readonly capacity: number;
  /** Chunks made of WAL records. */
  accepted: number;
  /** Chunks read from shards. */
  read: number;
}

export interface FeedDeps {
  readonly builder: ChunkBuilder;
  readonly buffers: Buffers;
  readonly sendsExemplars: boolean;
  /** Only a flush reads the backlog before this time of the monotonic clock. */
  readonly readsFromMs: number;
  readonly clock: Clock;
}

/** The most that one read of a shard returns, unless a single timestamp has more. */
export const readSamplesMax = 250_000;
const readSpanMsMax = 15 * 60_000;
const everySeries = [Matcher.create(MatchType.Regexp, metricNameLabel, '.*')];
const never = Number.POSITIVE_INFINITY;

class ReadTooLarge extends Error {}

export class ShardFeed {
  readonly store: FeedStore;
  readonly #deps: FeedDeps;
  readonly #sinceMs: number;
  #queue: Chunk[] = [];
  /** Entries in the queue that are not sent. */
  queued = 0;
  readonly #backlog: TimeRanges;
  #reading: Range | undefined;
  #readSpanMs = readSpanMsMax;
  /** Later samples have not been seen. */
  #newestMs: number;
  /** The position in the shard. It covers every unsent sample. */
  #stored: TimeRanges | undefined;
  #isRewriteWanted = false;
  /** Samples have been sent since the position was stored. */
  hasAdvanced = false;
  isSending = false;
  readonly #closed = new AbortController();

  /** Without a stored position, sending starts with the samples that arrive from now on. */
  constructor(store: FeedStore, position: Position | undefined, deps: FeedDeps) {
    this.store = store;
    this.#deps = deps;
    const nowMs = deps.clock.nowMs();
    this.#sinceMs = position?.sinceMs ?? nowMs;
    this.#stored = position?.unsent;
    this.#backlog = new TimeRanges(position?.unsent.list);
    this.#newestMs = (position?.unsent.list.at(-1)?.[0] ?? nowMs) - 1;
  }

  /** How far sending has come. Queued records count by arrival, so that out-of-order samples do not look like lag. */
  get progressMs(): number {
    if (this.#reading !== undefined) return this.#reading[0];
    const [chunk] = this.#queue;
    return chunk === undefined ? (this.#backlog.first?.[0] ?? never) : (chunk.arrivedMs ?? chunk.unsent[0]);
  }

  get readsFromMs(): number {
    return this.#deps.readsFromMs;
  }

  get isReady(): boolean {
    return this.queued > 0 && !this.isSending && this.#reading === undefined;
  }

  get isCatchingUp(): boolean {
    const [chunk] = this.#queue;
    const hasRead = this.#reading !== undefined || (chunk !== undefined && chunk.arrivedMs === undefined);
    return hasRead || this.#backlog.first !== undefined;
  }

  get needsRead(): boolean {
    return this.queued === 0 && this.#reading === undefined && this.#backlog.first !== undefined;
  }

  pending(counts: Counts = noCounts()): Counts {
    for (const chunk of this.#queue) chunk.tally(counts, chunk.cursor, chunk.count);
    return counts;
  }

  /** The highest timestamp in the queue or the backlog, or -Infinity. */
  newestUnsentMs(): number {
    const last = this.#backlog.list.at(-1);
    let newestMs = last === undefined ? -never : Math.min(last[1], this.#newestMs);
    for (const { times, cursor, count } of this.#queue)
      for (let at = cursor; at < count; at++) newestMs = Math.max(newestMs, times[at] as number);
    return newestMs;
  }

  /** Takes an append with its time range. Returns the position if it has to be stored in the same record. */
  accept(parts: SampleParts, series: () => Iterable<NewSeries>, range: Range): Position | undefined {
    const [fromMs, toMs] = range;
    if (parts.count > 0 || parts.exemplars !== undefined) this.#enqueue(parts, series, range);
    if (this.#isRewriteWanted) return this.#positionToStore();
    if (parts.count === 0 || this.#stored?.covers(fromMs, toMs) === true) return undefined;
    if (this.#stored === undefined) return this.#positionToStore();
    this.#stored.add(fromMs, toMs);
    this.hasAdvanced = true;
    return { sinceMs: this.#sinceMs, unsent: this.#stored };
  }

  /** Adds what the node that hands the shard off has not sent. */
  acceptHandoff(position: Position | undefined): void {
    for (const unsent of position?.unsent.list ?? []) this.#backlog.add(...unsent);
    this.wantRewrite();
  }

  /** Returns whether there is more to send now. */
  acceptBlock(fromMs: number, toMs: number): boolean {
    this.#backlog.add(Math.max(fromMs, this.#sinceMs), toMs);
    return toMs >= this.#sinceMs;
  }

  /** Makes the next append store the exact position. */
  wantRewrite(): void {
    this.#isRewriteWanted = true;
  }

  /** Appends up to `max` entries to `segments` and returns their number. `done` has to follow. */
  take(max: number, horizonMs: number, segments: Segment[]): number {
    let taken = 0;
    for (const chunk of this.#queue) {
      if (taken === max || (chunk.arrivedMs ?? horizonMs) > horizonMs) break;
      const to = Math.min(chunk.count, chunk.cursor + max - taken);
      segments.push({ chunk, from: chunk.cursor, to });
      taken += to - chunk.cursor;
    }
    this.isSending = taken > 0;
    return taken;
  }

  /** The first `count` queued entries were accepted, or refused for good. */
  done(count: number): void {
    this.isSending = false;
    if (this.#closed.signal.aborted) return;
    this.queued -= count;
    this.hasAdvanced = true;
    let finished = 0;
    for (let left = count; left > 0;) {
      const chunk = this.#queue[finished] as Chunk;
      const step = Math.min(left, chunk.count - chunk.cursor);
      chunk.cursor += step;
      left -= step;
      if (chunk.cursor === chunk.count) finished++;
    }
    for (const chunk of this.#queue.splice(0, finished)) this.#charge(chunk, -1);
  }

  /** Moves the start of the backlog into the queue. Samples before `oldestMs` are skipped. Rejects as `select` does. */
  async read(oldestMs: number): Promise<void> {
    const range = this.#nextRange(oldestMs);
    if (range === undefined) return;
    // In one step with the selection, so that each sample is either read or arrives afterwards.
    this.#backlog.removeThrough(range[1]);
    this.#reading = range;
    try {
      await this.#read(range);
    } catch (error) {
      this.#putBack(range);
      if (error instanceof ReadTooLarge) this.#readSpanMs = Math.ceil(this.#readSpanMs / 2);
      else if (!this.#closed.signal.aborted) throw error;
    } finally {
      this.#reading = undefined;
    }
  }

  /** Gives up on what the next read would return. */
  skip(): Range | undefined {
    const range = this.#nextRange(Number.NEGATIVE_INFINITY);
    if (range !== undefined) this.#backlog.removeThrough(range[1]);
    return range;
  }

  close(): void {
    this.#closed.abort();
    for (const chunk of this.#queue) chunk.isAbandoned = true;
    this.#clearQueue();
    this.#deps.builder.forget(this.store.shard);
  }

  #enqueue(parts: SampleParts, series: () => Iterable<NewSeries>, range: Range): void {
    const { buffers, builder, clock } = this.#deps;
    const isBehind = this.#backlog.first !== undefined || buffers.accepted + parts.count > buffers.capacity;
    this.#newestMs = Math.max(this.#newestMs, range[1]);
    if (isBehind) {
      this.#backlog.add(...range);
      // An open end makes the last read take everything, however fast records arrive.
      this.#backlog.add(this.#newestMs + 1, never);
      return;
    }
    const chunk = builder.fromRecord(this.store.shard, parts, series, range, clock.nowMs());
    if (chunk.count === 0) {
      this.hasAdvanced = true;
      return;
    }
    this.#queue.push(chunk);
    this.queued += chunk.count;
    this.#charge(chunk, 1);
  }

  #nextRange(oldestMs: number): Range | undefined {
    const { minTimeMs, maxTimeMs } = this.store.stats();
    this.hasAdvanced = true;
    this.#newestMs = Math.max(this.#newestMs, maxTimeMs);
    this.#backlog.removeThrough(Math.max(oldestMs, minTimeMs) - 1);
    const [fromMs, toMs] = this.#backlog.first ?? [never, never];
    if (fromMs > maxTimeMs) {
      this.#backlog.removeThrough(never);
      return undefined;
    }
    const endMs = fromMs + this.#readSpanMs - 1;
    return [fromMs, endMs >= maxTimeMs && toMs >= maxTimeMs ? never : Math.min(toMs, endMs)];
  }

  async #read([fromMs, toMs]: Range): Promise<void> {
    const { builder, clock, sendsExemplars } = this.#deps;
    const range: Range = [fromMs, Math.min(toMs, this.#newestMs)];
    let bytes = 0;
    const charge = (more: number): void => {
      bytes += more;
      if (bytes > readSamplesMax * 8 && this.#readSpanMs > 1) throw new ReadTooLarge();
    };
    const exemplars = sendsExemplars ? this.store.exemplars([everySeries], ...range) : [];
    const stored = await this.store.select(everySeries, ...range, { charge });
    if (stored.length > 0 && this.#readSpanMs > readSpanMsMax) {
      // A long span is only for skipping a gap. Restart with a normal span at the first sample found.
      this.#putBack([stored.reduce((min, one) => Math.min(min, one.timestamps[0] ?? min), range[1]), toMs]);
      this.#readSpanMs = readSpanMsMax;
      return;
    }
    if (stored.length === 0 && range[1] - fromMs + 1 >= this.#readSpanMs) this.#readSpanMs *= 2;
    else if (bytes < readSamplesMax * 2) this.#readSpanMs = Math.min(readSpanMsMax, this.#readSpanMs * 2);
    const chunk = await builder.fromStored(stored, exemplars, range, new Pace(clock, this.#closed.signal));
    if (chunk.count === 0 || this.#closed.signal.aborted) return;
    this.#queue.unshift(chunk);
    this.queued += chunk.count;
    this.#charge(chunk, 1);
  }

  /** What was queued during the read is newer, so it has to wait in the backlog too. */
  #putBack(range: Range): void {
    this.#backlog.add(...range);
    for (const chunk of this.#queue) this.#backlog.add(...chunk.unsent);
    this.#clearQueue();
  }

  #clearQueue(): void {
    for (const chunk of this.#queue) this.#charge(chunk, -1);
    this.#queue = [];
    this.queued = 0;
  }

  #charge(chunk: Chunk, sign: 1 | -1): void {
    this.#deps.buffers[chunk.arrivedMs === undefined ? 'read' : 'accepted'] += sign * chunk.weight;
  }

  get position(): Position {
    const unsent = new TimeRanges(this.#backlog.list);
    if (this.#reading !== undefined) unsent.add(...this.#reading);
    // Covers the samples to come, so that they need no new position.
    unsent.add(Math.min(this.#newestMs, this.#deps.clock.nowMs()) + 1, never);
    for (const chunk of this.#queue) unsent.add(...chunk.unsent);
    return { sinceMs: this.#sinceMs, unsent };
  }

  #positionToStore(): Position {
    const { position } = this;
    this.#stored = position.unsent;
    this.#isRewriteWanted = false;
    this.hasAdvanced = false;
    return position;
  }
}
