/**
 * Reads the series of the head. Samples are copied, so that appends cannot change a result; the series of one target share their
 * timestamps. The label sets of repeated selections come from the label cache.
 */

import type { Steps } from '../../../lib/base/index.ts';
import {
  type Labels,
  type Lookups,
  labelCache,
  type Matcher,
  type PartMemory,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { ColumnArena } from '../block/read/column_arena.ts';
import type { SeriesQuery } from '../label_query.ts';
import { sampleBytes } from '../sample_bytes.ts';
import type { ChunkReader } from './chunk_reader.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { sortByLabels } from './label_sort.ts';
import { MatchCache } from './match_cache.ts';
import { SampleColumn } from './sample_column.ts';
import { compareWithLabels } from './series_order.ts';
import { pageMask, SeriesExtra } from './series_page.ts';
import { Cell } from './shard_table.ts';

/** Series under one epoch, sorted by labels. */
export interface EpochColumns {
  readonly epoch: number;
  readonly columns: SeriesColumns[];
}

/** Series as of one instant. Reading them later leaves out the samples that were appended since. */
export interface PinnedSeries {
  readonly refs: Uint32Array;
  readonly newestMs: Float64Array;
}

export function pickPinned({ refs, newestMs }: PinnedSeries, places: ArrayLike<number>): PinnedSeries {
  const picked = { refs: new Uint32Array(places.length), newestMs: new Float64Array(places.length) };
  for (let i = 0; i < places.length; i++) {
    picked.refs[i] = refs[places[i] as number] as number;
    picked.newestMs[i] = newestMs[places[i] as number] as number;
  }
  return picked;
}

export interface HeadSelectOptions {
  /** Samples that are not the newest at any of these instants may be left out. */
  readonly newestAt?: Lookups | undefined;
  /** Histograms may come without their buckets. */
  readonly skipsBuckets?: boolean | undefined;
  readonly memory?: PartMemory | undefined;
  /** Only these series are read. They have passed the matchers. */
  readonly pinned?: PinnedSeries | undefined;
  /** The label cache is not used. */
  readonly isOneOff?: boolean | undefined;
  /** `select` returns undefined if its samples exceed this size while series remain to be read. */
  readonly bytesMax?: number | undefined;
}

/** A lookup of up to so many series of a shard takes them from the match cache, in label order and without a pause. */
const sortedLookupMax = 2048;

export class HeadReader {
  readonly matches: MatchCache;
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;
  readonly #column = new SampleColumn();
  readonly #labels: (slot: number) => Labels;
  readonly #chunks: ChunkReader;

  constructor(index: HeadIndex, samples: HeadSamples) {
    this.#index = index;
    this.#samples = samples;
    const cached = labelCache.memoizeSeries((slot) => index.labels(slot));
    this.#labels = (slot) => cached(slot, index.series.refOf(slot));
    this.matches = new MatchCache(index);
    this.#chunks = samples.chunks.reader();
  }

  /** Sorted by labels. Undefined above `bytesMax`. */
  select(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    { newestAt, skipsBuckets, memory, pinned, isOneOff, bytesMax = Infinity }: HeadSelectOptions,
  ): SeriesColumns[] | undefined {
    const from = Math.max(fromMs, this.#index.table.get(shard, Cell.floorMs));
    const response: SeriesColumns[] = [];
    if (from > toMs) return response;
    const refs = pinned?.refs;
    const appended = pinned && this.#appendedSince(pinned, toMs);
    const slots = refs === undefined ? this.matches.find(shard, matchers) : this.#slotsOf(refs);
    // True for most shards when a query selects few series.
    if (slots.length === 0) return response;
    const keepsLabels = refs === undefined && isOneOff !== true && this.matches.mayIntern;
    const column = this.#column;
    const arena = new ColumnArena(memory);
    const reader = this.#chunks;
    reader.begin({ fromMs: from, toMs, newestAt }, arena);
    const newestAtMs = newestAt?.steps === 1 && skipsBuckets !== true ? newestAt.firstMs : undefined;
    const wanted = { arena, skipsBuckets, newestAtMs };
    let bytes = 0;
    for (let k = 0; k < slots.length; k++) {
      if (bytes > bytesMax) return undefined;
      const slot = slots[k] as number;
      const page = this.#index.series.page(slot);
      const i = slot & pageMask;
      const pinnedMs = appended?.get(slot);
      if (pinnedMs !== undefined && pinnedMs < from) continue;
      if (pinnedMs === undefined && ((page.extras[i] as number) & ~SeriesExtra.epochs) === 0) {
        if (!reader.read(page, i)) continue;
        const own = keepsLabels ? this.#labels(slot) : this.#index.labels(slot);
        response.push({ labels: own, timestamps: reader.times, values: reader.values });
        bytes += reader.values.byteLength;
        continue;
      }
      this.#samples.read(slot, from, pinnedMs ?? toMs, column, wanted);
      if (column.count === 0) continue;
      const columns = this.#columns(slot, column, arena, isOneOff);
      response.push(columns);
      bytes += sampleBytes([columns]);
    }
    return response;
  }

  /** The samples of one series, including those older than the shard's floor. */
  samplesOf(shard: number, labels: Labels, fromMs: number, toMs: number): SeriesColumns | undefined {
    const slot = this.#index.find(shard, labels);
    if (slot < 0) return undefined;
    const column = this.#column;
    this.#samples.readAll(slot, fromMs, toMs, OutOfOrder.both, column);
    column.keepHighest();
    const { times, values, count, histograms } = column;
    return {
      labels,
      timestamps: times.slice(0, count),
      values: values.slice(0, count),
      ...(histograms && { histograms }),
    };
  }

  /** The samples that are older than the shard's floor, grouped by epoch. */
  selectOutOfOrder(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    refs?: Uint32Array,
  ): EpochColumns[] {
    const { table } = this.#index;
    const to = Math.min(toMs, table.get(shard, Cell.floorMs) - 1);
    if (fromMs > to) return [];
    const state = table.find(shard);
    const isNone = state === undefined || (!state.hasCutSamples && table.get(shard, Cell.outOfOrder) === 0);
    if (isNone) return [];
    const byEpoch = new Map<number, SeriesColumns[]>();
    const column = this.#column;
    const arena = new ColumnArena();
    const slots = refs === undefined ? this.matches.find(shard, matchers) : this.#slotsOf(refs);
    for (const slot of slots) {
      if (!this.#samples.hasSampleIn(slot, fromMs, to)) continue;
      this.#samples.readAll(slot, fromMs, to, OutOfOrder.both, column);
      const epochs = new Set(column.epochs.subarray(0, column.count));
      for (const epoch of epochs) {
        if (epochs.size > 1) {
          this.#samples.readAll(slot, fromMs, to, OutOfOrder.both, column);
          column.keepEpoch(epoch);
        }
        const columns = this.#columns(slot, column, arena);
        const sofar = byEpoch.get(epoch);
        if (sofar === undefined) byEpoch.set(epoch, [columns]);
        else sofar.push(columns);
      }
    }
    return Array.from(byEpoch, ([epoch, columns]) => ({ epoch, columns })).sort((a, b) => a.epoch - b.epoch);
  }

  /**
   * Yields the label sets that have a sample in the range, even one older than the shard's floor. They come
   * in any order, a few thousand at a time.
   */
  *series(
    shard: number,
    { matchers, fromMs, toMs, page }: SeriesQuery,
    keptFromMs?: (labels: Labels) => number,
  ): Generator<Labels[], void> {
    const hasSample = (slot: number, firstMs: number): boolean =>
      firstMs <= toMs && this.#samples.hasSampleIn(slot, firstMs, toMs);
    const compare = (slot: number, labels: Labels): number => compareWithLabels(this.#index, slot, labels);
    const isSorted = !this.hasMoreCandidates(shard, matchers, sortedLookupMax);
    const steps = isSorted
      ? [this.matches.find(shard, matchers)]
      : this.#index.matchInSteps(shard, matchers).steps;
    for (const slots of steps) {
      const found: Labels[] = [];
      for (const slot of slots) {
        if (isSorted && page?.isPast(slot, compare) === true) break;
        if (page?.admits(slot, compare) === false || !hasSample(slot, fromMs)) continue;
        const labels = this.#index.labels(slot);
        const keptMs = keptFromMs?.(labels) ?? fromMs;
        if (keptMs <= fromMs || hasSample(slot, keptMs)) found.push(labels);
      }
      yield found;
    }
  }

  /** How many series a `select` would test or read. Tests none itself. */
  candidateCount(shard: number, matchers: readonly Matcher[]): number {
    return this.matches.knownCount(shard, matchers) ?? this.#index.candidateCount(shard, matchers);
  }

  /** Cheap for a shard that has few series in all. */
  hasMoreCandidates(shard: number, matchers: readonly Matcher[], count: number): boolean {
    return this.#index.seriesCount(shard) > count && this.candidateCount(shard, matchers) > count;
  }

  /** Pins each selector's series before the first yield. Omits series that ended before `fromMs`. */
  *pin(shard: number, selectors: readonly (readonly Matcher[])[], fromMs: number): Steps<PinnedSeries[]> {
    const { series } = this.#index;
    const all = selectors.map((matchers) => {
      const { refs, steps } = this.#index.matchInSteps(shard, matchers);
      const newestMs = new Float64Array(refs.length);
      for (let i = 0; i < refs.length; i++) newestMs[i] = this.#newestMs(series.slotOf(refs[i] as number));
      return { refs, newestMs, steps };
    });
    const found: PinnedSeries[] = [];
    for (const candidates of all) {
      const places: number[] = [];
      let place = 0;
      for (const slots of candidates.steps) {
        for (const slot of slots) {
          if (!this.#samples.hasSampleIn(slot, fromMs, Number.POSITIVE_INFINITY)) continue;
          place = candidates.refs.indexOf(series.refOf(slot), place);
          places.push(place);
        }
        yield;
      }
      found.push(pickPinned(candidates, places));
    }
    return found;
  }

  #newestMs(slot: number): number {
    return slot < 0 ? Number.NEGATIVE_INFINITY : this.#index.series.page(slot).newestMs(slot & pageMask);
  }

  /** Maps slot to pinned timestamp, for series that may have gained samples up to `toMs` since `pin`. */
  #appendedSince({ refs, newestMs }: PinnedSeries, toMs: number): Map<number, number> {
    const appended = new Map<number, number>();
    for (let i = 0; i < refs.length; i++) {
      const slot = this.#index.series.slotOf(refs[i] as number);
      const pinnedMs = newestMs[i] as number;
      if (pinnedMs < toMs && this.#newestMs(slot) > pinnedMs) appended.set(slot, pinnedMs);
    }
    return appended;
  }

  #columns(slot: number, column: SampleColumn, arena: ColumnArena, isOneOff = false): SeriesColumns {
    const labels = isOneOff ? this.#index.labels(slot) : this.#labels(slot);
    const timestamps = arena.shared(column.times, 0, column.count);
    const values = arena.take(column.count);
    // `set` preserves NaN bit patterns, such as staleness markers.
    values.set(column.values.subarray(0, column.count));
    const histograms = column.histograms;
    const startTimes = this.#samples.startTimes(slot, column);
    return {
      labels,
      timestamps,
      values,
      ...(histograms !== undefined && { histograms }),
      ...(startTimes !== undefined && { startTimes }),
    };
  }

  /** In label order. */
  #slotsOf(refs: Uint32Array): Uint32Array {
    const slots: number[] = [];
    for (const ref of refs) {
      const slot = this.#index.series.slotOf(ref);
      if (slot >= 0) slots.push(slot);
    }
    return sortByLabels(this.#index, slots);
  }
}
