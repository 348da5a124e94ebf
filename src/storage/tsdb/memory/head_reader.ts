/**
 * Reading the head: series by matchers, their labels and their samples. Answers are copies, never views of
 * what the head holds, so that appends don't disturb them; series of one target share their times. In the head label sets
 * are numbers; those that were asked for lately are kept as sets, since the same queries come again and again.
 */
import {
  type Labels,
  type Lookups,
  labelCache,
  type Matcher,
  type PartMemory,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { ColumnArena } from '../block/column_arena.ts';
import type { ChunkReader } from './chunk_reader.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { MatchCache } from './match_cache.ts';
import { SampleColumn } from './sample_column.ts';
import { compareLabels } from './series_order.ts';
import { pageMask, SeriesExtra } from './series_page.ts';
import { Cell } from './shard_table.ts';

/** Series under one epoch, sorted by labels. */
export interface EpochColumns {
  readonly epoch: number;
  readonly columns: SeriesColumns[];
}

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

  /** With `newestAt` samples of floats that are not the newest at any of these instants may be left out. */
  select(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    newestAt?: Lookups,
    memory?: PartMemory,
  ): SeriesColumns[] {
    const from = Math.max(fromMs, this.#index.table.get(shard, Cell.floorMs));
    const response: SeriesColumns[] = [];
    if (from > toMs) return response;
    const { slots, labels } = this.matches.find(shard, matchers);
    // True for most shards when a query selects few series.
    if (slots.length === 0) return response;
    const keepsLabels = labels.length > 0;
    const column = this.#column;
    const arena = new ColumnArena(memory);
    const reader = this.#chunks;
    reader.begin({ fromMs: from, toMs, newestAt }, arena);
    for (let k = 0; k < slots.length; k++) {
      const slot = slots[k] as number;
      const page = this.#index.series.page(slot);
      const i = slot & pageMask;
      if (((page.extras[i] as number) & ~SeriesExtra.epochs) === 0) {
        if (!reader.read(page, i)) continue;
        const own = keepsLabels ? this.#labels(slot) : this.#index.labels(slot);
        response.push({ labels: own, timestamps: reader.times, values: reader.values });
        continue;
      }
      this.#samples.read(slot, from, toMs, column);
      if (column.count > 0) response.push(this.#columns(slot, column, arena));
    }
    return response;
  }

  /** The samples of one series, below the floor too. */
  samplesOf(shard: number, labels: Labels, fromMs: number, toMs: number): SeriesColumns | undefined {
    const slot = this.#index.find(shard, labels);
    if (slot < 0) return undefined;
    const column = this.#column;
    this.#samples.readAll(slot, fromMs, toMs, OutOfOrder.both, column);
    column.keepHighest();
    const { times, values, count } = column;
    const histograms = column.takeHistograms();
    return {
      labels,
      timestamps: times.slice(0, count),
      values: values.slice(0, count),
      ...(histograms && { histograms }),
    };
  }

  /** What is older than the shard's floor, for each epoch. */
  selectOutOfOrder(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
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
    for (const slot of this.#sorted(shard, matchers, fromMs, to)) {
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

  labelSets(shard: number, matchers: readonly Matcher[], fromMs: number, toMs: number): Labels[] {
    return this.#sorted(shard, matchers, fromMs, toMs).map((slot) => this.#labels(slot));
  }

  #columns(slot: number, column: SampleColumn, arena: ColumnArena): SeriesColumns {
    const labels = this.#labels(slot);
    const timestamps = arena.shared(column.times, 0, column.count);
    const values = arena.take(column.count);
    // Moves bits, those of NaNs too.
    values.set(column.values.subarray(0, column.count));
    const histograms = column.takeHistograms();
    const startTimes = this.#samples.startTimes(slot, column);
    return {
      labels,
      timestamps,
      values,
      ...(histograms !== undefined && { histograms }),
      ...(startTimes !== undefined && { startTimes }),
    };
  }

  #sorted(shard: number, matchers: readonly Matcher[], fromMs: number, toMs: number): number[] {
    return this.#inOrder(this.#matching(shard, matchers, fromMs, toMs));
  }

  #inOrder(slots: number[]): number[] {
    return slots.sort((a, b) => compareLabels(this.#index, a, b));
  }

  /** Series that pass all matchers and have a sample in the range, both ends included; in no order. */
  #matching(shard: number, matchers: readonly Matcher[], fromMs: number, toMs: number): number[] {
    if (fromMs > toMs) return [];
    const matched = this.#index.match(shard, matchers);
    return matched.filter((slot) => this.#samples.hasSampleIn(slot, fromMs, toMs));
  }
}
