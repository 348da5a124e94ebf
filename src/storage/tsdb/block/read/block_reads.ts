/** Reads a shard's blocks, local ones and those in the bucket alike. A reader keeps the blocks that existed when it began. */
import type { Pace, SortedPage } from '../../../../lib/base/index.ts';
import type { Labels, Matcher, SeriesColumns } from '../../../../lib/model/index.ts';
import type { FoundLabels, LabelQuery, SeriesQuery } from '../../label_query.ts';
import type { Block } from '../block.ts';
import type { BlockSetDeps } from '../block_set_deps.ts';
import { isDamage } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { covers, type Tombstone } from '../format/tombstone.ts';
import { storagePace } from '../pace.ts';
import { BucketBlocks } from './bucket_blocks.ts';
import { addKnownLabels, addListedSeries, type Listing, listLabels } from './label_lists.ts';
import { isPastBlocks, neighbourReachMs, withNeighbours } from './neighbours.ts';
import { mayMatch, type Overlay, type ReadOptions, selectBlocks } from './select_blocks.ts';
import { SharedFindings } from './shared_findings.ts';

type StreamingRead<T> = (
  blocks: readonly Block[],
  tombstones: readonly Tombstone[],
  pace: Pace,
) => AsyncIterable<T>;

export abstract class BlockReads {
  readonly bucket: BucketBlocks;
  readonly #deps: BlockSetDeps;
  /** The blocks of each streaming read. Their tombstones stay, even if compaction has replaced them. */
  protected readonly streamed: Set<readonly Block[]> = new Set();
  /** The findings for the blocks that were read last. */
  #lastRead = SharedFindings.none;

  protected constructor(shard: number, deps: BlockSetDeps) {
    this.#deps = deps;
    this.bucket = new BucketBlocks(shard, deps);
  }

  abstract readonly shard: number;
  abstract get local(): readonly Block[];
  /** The deletions that compaction has not applied to the local blocks yet. */
  abstract get deletions(): readonly Tombstone[];

  get #blocks(): readonly Block[] {
    return this.bucket.joinedWith(this.local);
  }

  /** The tombstones of both the local blocks and those in the bucket. */
  get tombstones(): readonly Tombstone[] {
    const { tombstones } = this.bucket;
    return tombstones.length === 0 ? this.deletions : [...this.deletions, ...tombstones];
  }

  /** Local blocks and those in the bucket, in no particular order. */
  allHeaders(): readonly BlockHeader[] {
    return this.#blocks.map(({ header }) => header);
  }

  /** Whether a series that passes the matchers may have a sample in the range, both ends included. Reads nothing. */
  mayMatch(matchers: readonly Matcher[], fromMs: number, toMs: number): boolean {
    if (this.bucket.isPending(fromMs, toMs)) return true;
    if (isPastBlocks(this.#blocks, fromMs)) return false;
    const reachMs = neighbourReachMs(this.#blocks, fromMs, toMs);
    return mayMatch(this.#within(fromMs - reachMs, toMs + reachMs), matchers);
  }

  /**
   * Series sorted by labels with samples in [fromMs, toMs]. `overlays` have passed matchers and range already; they
   * are merged as blocks written after all others, to which no deletion applies, and share their buffers with the
   * result. Which blocks are read is decided before this returns its promise. Throws BlockError (`window_damaged`).
   */
  select(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    overlays: readonly Overlay[] = [],
    options: ReadOptions = {},
  ): Promise<SeriesColumns[]> {
    if (this.bucket.isPending(fromMs, toMs))
      return this.bucket.load().then(() => this.select(matchers, fromMs, toMs, overlays, options));
    const refusal =
      fromMs <= this.bucket.range.toMs && this.bucket.onSelect?.({ matchers, fromMs, toMs }, options.pace);
    if (refusal) return Promise.reject(refusal);
    const { memory, charge, sampled, skipsBuckets, slice, pace, takesNeighbours = false } = options;
    const reachMs = takesNeighbours ? neighbourReachMs(this.#blocks, fromMs, toMs) : 0;
    const wanted = {
      fromMs: fromMs - reachMs,
      toMs: toMs + reachMs,
      sampled,
      skipsBuckets,
      slice,
      memory,
      charge,
    };
    const found = this.reading(wanted.fromMs, wanted.toMs, (all, _, own) =>
      selectBlocks(all, this.hiding(wanted.fromMs), { ...wanted, matchers, overlays }, pace ?? own),
    );
    return reachMs === 0 ? found : found.then((series) => withNeighbours(series, fromMs, toMs));
  }

  /**
   * The tombstones for a read that starts at this time: pending deletions, and expiries by retention
   * selectors.
   */
  hiding(fromMs: number): readonly Tombstone[] {
    const expiries = this.#deps.history?.expiries(fromMs) ?? [];
    return expiries.length === 0 ? this.tombstones : [...this.tombstones, ...expiries];
  }

  /** As `reading`, for a read that yields its results. */
  async *streaming<T>(fromMs: number, toMs: number, read: StreamingRead<T>): AsyncGenerator<T> {
    while (this.bucket.isPending(fromMs, toMs)) await this.bucket.load();
    yield* this.#streaming(
      this.#blocks.filter((block) => block.overlaps(fromMs, toMs)),
      read,
    );
  }

  async *streamingLocal<T>(read: StreamingRead<T>): AsyncGenerator<T> {
    yield* this.#streaming(this.local, read);
  }

  async *#streaming<T>(some: readonly Block[], read: StreamingRead<T>): AsyncGenerator<T> {
    // Each read needs its own entry in `streamed`.
    const blocks = [...some];
    for (const { source } of blocks) source.enter();
    this.streamed.add(blocks);
    try {
      yield* this.countingDamage(read(blocks, this.tombstones, this.pace()));
    } finally {
      this.streamed.delete(blocks);
      for (const { source } of blocks) source.leave();
    }
  }

  async *countingDamage<T>(items: AsyncIterable<T>): AsyncGenerator<T> {
    try {
      yield* items;
    } catch (error) {
      this.countDamage(error);
      throw error;
    }
  }

  /**
   * Adds the label sets of the series whose time span within a block overlaps the range. No page is read, so
   * a series with a gap around the whole range is listed too.
   */
  addSeries(query: SeriesQuery, found: SortedPage<Labels>, pace: Pace = this.pace()): Promise<void> {
    if (this.bucket.isPending(query.fromMs, query.toMs))
      return this.bucket.load().then(() => this.addSeries(query, found, pace));
    if (query.fromMs <= this.bucket.range.toMs) this.bucket.onSelect?.(query, undefined);
    const reachMs = query.takesNeighbours ? neighbourReachMs(this.#blocks, query.fromMs, query.toMs) : 0;
    const wanted = { ...query, toMs: query.toMs + reachMs };
    return this.#listing(wanted, pace, (listing) => addListedSeries(listing, found));
  }

  /** Adds the label names or values of those series. */
  labels(query: LabelQuery, found: FoundLabels, pace: Pace = this.pace()): Promise<void> {
    return this.#listing(query, pace, (listing) => listLabels(query.name, listing, found));
  }

  /** As `labels`, if that needs no read. Returns whether it did. */
  addKnownLabels(query: LabelQuery, found: FoundLabels): boolean {
    if (this.bucket.isPending(query.fromMs, query.toMs)) return false;
    const all = this.#within(query.fromMs, query.toMs);
    const isHidden = (one: Tombstone): boolean => all.blocks.some(({ header }) => covers(one, header));
    if (all.blocks.length === 0) return true;
    return !this.hiding(query.fromMs).some(isHidden) && addKnownLabels(all.blocks, query, found);
  }

  countDamage(error: unknown): void {
    if (!isDamage(error)) return;
    this.#deps.metrics?.damagedReads.inc();
    this.#deps.onDamage?.(this.shard);
  }

  pace(): Pace {
    return storagePace(this.#deps.clock, this.#deps.breathe);
  }

  #within(fromMs: number, toMs: number): SharedFindings {
    const all = this.#lastRead.within(this.#blocks, fromMs, toMs);
    // Do not let queries that touch only the head evict the cached entry.
    if (all.blocks.length > 0) this.#lastRead = all;
    return all;
  }

  /** Passes the blocks that overlap the range to `read`, and keeps their files until it is done. */
  reading<T>(
    fromMs: number,
    toMs: number,
    read: (all: SharedFindings, tombstones: readonly Tombstone[], pace: Pace) => Promise<T>,
  ): Promise<T> {
    if (this.bucket.isPending(fromMs, toMs))
      return this.bucket.load().then(() => this.reading(fromMs, toMs, read));
    const all = this.#within(fromMs, toMs);
    const tombstones = this.tombstones;
    return this.holding(all.blocks, (pace) => read(all, tombstones, pace));
  }

  #listing<T>(
    { matchers, fromMs, toMs }: SeriesQuery,
    pace: Pace,
    list: (listing: Listing) => Promise<T>,
  ): Promise<T> {
    return this.reading(fromMs, toMs, (all) =>
      list({ blocks: all.blocks, tombstones: this.hiding(fromMs), matchers, fromMs, toMs, pace }),
    );
  }

  async holding<T>(blocks: readonly Block[], read: (pace: Pace) => Promise<T>): Promise<T> {
    for (const { source } of blocks) source.enter();
    try {
      return await read(this.pace());
    } catch (error) {
      this.countDamage(error);
      throw error;
    } finally {
      for (const { source } of blocks) source.leave();
      if (this.#deps.metrics !== undefined) this.#deps.cache.report(this.#deps.metrics);
    }
  }
}
