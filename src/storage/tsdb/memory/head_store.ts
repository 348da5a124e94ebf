/**
 * The series in memory of all shards of a worker; a shard is a number, and one without series costs nothing. Built for
 * memory per series: label sets are runs of numbers, samples a short raw tail and compressed chunks before it,
 * postings shared by the shards, all in typed arrays (series_page.ts, sample_chunks.ts, postings.ts). In the
 * steady state a caller holds a reference per series, and `append` then does no label work and allocates nothing.
 *
 * A shard has a floor: what is older was flushed. Samples at or above it that are newer than their series' newest are
 * in order; all others are out of order, kept beside their series, and flushed apart. Every sample has the epoch it was written
 * under: where there are two for one time the higher epoch stands, and within one epoch the first that was written.
 *
 * The store judges a sample against its series and the floor. What else is too old or too new is the caller's rule.
 */
import { assert, type Steps } from '../../../lib/base/index.ts';
import {
  type HistogramRow,
  histogramAt,
  type Labels,
  type Lookups,
  type Matcher,
  type PackedHistograms,
  type PartMemory,
  RowBuilder,
  type SeriesColumns,
  type SymbolTable,
} from '../../../lib/model/index.ts';
import type { FlushSeries } from '../block/format/block_writer.ts';
import type { Cardinality } from '../cardinality.ts';
import type { TimeRange } from '../integrity/incident.ts';
import type { FoundLabels, LabelQuery } from '../label_query.ts';
import type { NewSeries } from '../wal/definitions.ts';
import { headCardinality } from './head_cardinality.ts';
import { HeadChurn } from './head_churn.ts';
import type { HeadCut } from './head_cut.ts';
import { HeadDivision } from './head_division.ts';
import { exportSeries, type HeadExport, scanSeries, seriesSince } from './head_export.ts';
import { HeadFlush } from './head_flush.ts';
import { HeadIndex } from './head_index.ts';
import { headLabels } from './head_labels.ts';
import { type EpochColumns, HeadReader } from './head_reader.ts';
import { HeadSamples } from './head_samples.ts';
import { HeadSnapshots } from './head_snapshot.ts';
import { OutOfOrderIntake } from './out_of_order_intake.ts';
import { SampleColumn, type SampleView } from './sample_column.ts';
import { pageMask, SeriesExtra, type SeriesPage } from './series_page.ts';
import { pageSeriesBytes } from './series_table.ts';
import { Cell, cellBits } from './shard_table.ts';
import { bufferBytes } from './tails.ts';
import { Verdict } from './verdict.ts';

const decoded = new RowBuilder();

export interface HeadOptions {
  /** Shared by whatever else the worker interns; its limits bound labels in bytes. */
  readonly symbols: SymbolTable;
  /** A random number that senders of labels don't know. */
  readonly hashSeed: number;
  /** Samples kept aside because they came late, all shards together. */
  readonly outOfOrderSamplesMax: number;
  /** Length of the blocks that cuts are divided into; two hours if not given. */
  readonly blockRangeMs?: number;
}

export interface HeadStats {
  readonly series: number;
  /** All that are held: one that took another's place may count beside it until both are flushed. */
  readonly samples: number;
}

/** Samples as a batch has them. */
export interface HeadRow {
  /** By series of the batch; negative where unknown. */
  readonly refs: Int32Array;
  /** One per sample, as are times and values. */
  readonly series: Uint32Array;
  readonly times: Float64Array;
  readonly values: Float64Array;
}

export interface HeadSample {
  readonly timeMs: number;
  readonly value: number;
  readonly histogram: HistogramRow | null;
}

/** Bytes by what they hold. */
export interface HeadMemory {
  readonly series: number;
  readonly pairs: number;
  readonly postings: number;
  readonly symbols: number;
  /** The slabs of all samples, what is in use of them, and the tails' part of that. */
  readonly chunksHeld: number;
  readonly chunksLive: number;
  readonly tails: number;
}

const defaultBlockRangeMs = 2 * 3_600_000;

/** The value of a sample that is a histogram. */
const zeroWords = new Uint32Array(2);

export class HeadStore {
  readonly snapshots: HeadSnapshots;
  readonly churn: HeadChurn;
  readonly division: HeadDivision;
  readonly reader: HeadReader;
  readonly matches: HeadReader['matches'];
  readonly #options: HeadOptions;
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;
  readonly #outOfOrder: OutOfOrderIntake;
  readonly #flushing: HeadFlush;
  readonly #winner = new SampleColumn();
  #epoch = 0;
  /** The time of a sample that comes alone. */
  readonly #time = new Float64Array(1);
  /** The column of values that was appended from last, and its bits. */
  #values = new Float64Array(0);
  #words = new Uint32Array(0);

  constructor(options: HeadOptions) {
    this.#options = options;
    const { symbols, hashSeed, blockRangeMs = defaultBlockRangeMs } = options;
    this.#index = new HeadIndex(symbols, hashSeed, blockRangeMs);
    this.#samples = new HeadSamples(this.#index.series, this.#index.table);
    this.#outOfOrder = new OutOfOrderIntake(this.#samples, options.outOfOrderSamplesMax);
    this.reader = new HeadReader(this.#index, this.#samples);
    this.#flushing = new HeadFlush(this.#index, this.#samples);
    this.matches = this.reader.matches;
    this.division = new HeadDivision(this.#index, this.#samples);
    this.churn = new HeadChurn(this.#index);
    this.snapshots = new HeadSnapshots(this.#index, this.#samples);
  }

  /**
   * The reference of a series, which is created if need be; -1 when a limit forbids that. It is good until the series
   * has lost its last sample; from then on it is answered with `Verdict.unknown`.
   */
  ref(shard: number, labels: Labels): number {
    const known = this.find(shard, labels);
    return known >= 0 ? known : this.create(shard, labels);
  }

  /** As `ref`, for a series that `find` has just not found. */
  create(shard: number, labels: Labels): number {
    const slot = this.#index.create(shard, labels);
    return slot < 0 ? -1 : this.#index.series.refOf(slot);
  }

  /** The reference of a series that is there, or -1. */
  find(shard: number, labels: Labels): number {
    const slot = this.#index.find(shard, labels);
    return slot < 0 ? -1 : this.#index.series.refOf(slot);
  }

  sharedText(text: string): string {
    const { symbols } = this.#index.pairs;
    const symbol = symbols.find(text);
    return symbol === undefined ? text : symbols.text(symbol);
  }

  /** Whether the reference is good and of that shard. */
  isOf(ref: number, shard: number): boolean {
    const slot = this.#index.series.slotOf(ref);
    return slot >= 0 && this.#index.series.page(slot).shard[slot & pageMask] === shard;
  }

  /** A new label set; undefined when the series is gone. */
  labelsOf(ref: number): Labels | undefined {
    const slot = this.#index.series.slotOf(ref);
    return slot < 0 ? undefined : this.#index.labels(slot);
  }

  /** The series' number in its shard's WAL; 0 when it has none or is gone. */
  idOf(ref: number): number {
    const slot = this.#index.series.slotOf(ref);
    return slot < 0 ? 0 : (this.#index.series.page(slot).id[slot & pageMask] as number);
  }

  /** `id`: below 2^32. */
  setId(ref: number, id: number): void {
    const slot = this.#index.series.slotOf(ref);
    assert(slot >= 0, 'a series that is there is given a number');
    this.#index.series.page(slot).id[slot & pageMask] = id;
  }

  /** The epoch, below 2^32, of what is appended in order from now on. */
  setEpoch(epoch: number): void {
    this.#epoch = epoch;
  }

  /** Appends `values[index]` at `timeMs`, a safe integer. Only a sample newer than the series' newest is taken. */
  append(ref: number, timeMs: number, values: Float64Array, index: number): Verdict {
    if (values !== this.#values) this.#lookAt(values);
    this.#time[0] = timeMs;
    return this.#append(ref, this.#time, 0, this.#words, index * 2);
  }

  /**
   * Appends samples of one time, whose series have references, from place `from` of a batch on, and writes the WAL
   * numbers of their series to `ids` from `idsAt` on: what a steady target brings, at a third of the price. Returns
   * the place of the first that is left to `appendAt`, because it has another time or anything is unusual about it or
   * its series.
   */
  appendRow(shard: number, row: HeadRow, from: number, ids: Uint32Array, idsAt: number): number {
    const { refs, series: seriesOf, times, values } = row;
    const timeMs = times[from] as number;
    const { series, table } = this.#index;
    const epoch = this.#epoch;
    if (!table.enters(shard, timeMs, epoch)) return from;
    if (values !== this.#values) this.#lookAt(values);
    const words = this.#words;
    const { chunks } = this.#samples;
    const count = seriesOf.length;
    let at = from;
    let slot = -1;
    let page: SeriesPage | undefined;
    for (; at < count && times[at] === timeMs; at++) {
      const ref = refs[seriesOf[at] as number] as number;
      // Series that come together were created together, so the next slot is tried first. A free slot has no ID.
      if ((++slot & pageMask) === 0 || page?.ref[slot & pageMask] !== ref) {
        slot = series.slotOf(ref);
        if (slot < 0) break;
        page = series.page(slot);
      }
      const i = slot & pageMask;
      const id = page.id[i] as number;
      const isPlain =
        id !== 0 && page.shard[i] === shard && ((page.extras[i] as number) & ~SeriesExtra.epochs) === 0;
      if (!isPlain || timeMs <= page.newestMs(i)) break;
      if (page.epoch[i] !== epoch) this.#samples.changeEpoch(slot, timeMs, epoch);
      chunks.push(page, i, times, at, words, at * 2);
      ids[idsAt + at - from] = id;
    }
    if (at === from) return at;
    table.add(shard, Cell.samples, at - from);
    if (timeMs > table.get(shard, Cell.newestMs)) table.set(shard, Cell.newestMs, timeMs);
    if (timeMs < table.get(shard, Cell.oldestMs)) table.set(shard, Cell.oldestMs, timeMs);
    return at;
  }

  /** As `append`, at `times[index]`: a time that is handed over as a number of its own is an object to V8 each time. */
  appendAt(ref: number, times: Float64Array, values: Float64Array, index: number): Verdict {
    if (values !== this.#values) this.#lookAt(values);
    return this.#append(ref, times, index, this.#words, index * 2);
  }

  /**
   * Appends the floats of a column from place `from` on, as long as each is newer than the one before, and returns the place
   * of the first that is not, or the column's count.
   */
  appendColumn(ref: number, column: SampleView, from: number): number {
    const { series, table } = this.#index;
    const slot = series.slotOf(ref);
    if (slot < 0) return from;
    const page = series.page(slot);
    const i = slot & pageMask;
    const shard = page.shard[i] as number;
    const { times, count } = column;
    let newestMs = page.newestMs(i);
    let to = from;
    for (; to < count; to++) {
      const timeMs = times[to] as number;
      if (timeMs <= newestMs || !table.enters(shard, timeMs, this.#epoch)) break;
      newestMs = timeMs;
    }
    if (to === from) return to;
    const oldestMs = times[from] as number;
    if (page.epoch[i] !== this.#epoch) this.#samples.changeEpoch(slot, oldestMs, this.#epoch);
    this.#samples.chunks.pushColumn(page, i, column, from, to);
    table.add(shard, Cell.samples, to - from);
    table.cover(shard, oldestMs, newestMs);
    return to;
  }

  /** As `appendAt`; a series may have floats and histograms. */
  appendHistogram(ref: number, times: Float64Array, histograms: PackedHistograms, index: number): Verdict {
    return this.#append(ref, times, index, zeroWords, 0, histograms, index);
  }

  /**
   * Takes a sample of any age, written under `epoch`: in order if it is at or above the floor and the series' newest,
   * aside otherwise. Where there is one at its time that epoch decides. `endAppends` has to follow.
   */
  appendOutOfOrder(ref: number, timeMs: number, values: Float64Array, index: number, epoch: number): Verdict {
    if (values !== this.#values) this.#lookAt(values);
    return this.#appendOutOfOrder(ref, timeMs, this.#words, index * 2, epoch);
  }

  appendOutOfOrderHistogram(
    ref: number,
    timeMs: number,
    histograms: PackedHistograms,
    index: number,
    epoch: number,
  ): Verdict {
    return this.#appendOutOfOrder(ref, timeMs, zeroWords, 0, epoch, histograms, index);
  }

  get refusesOutOfOrder(): boolean {
    return this.#outOfOrder.isFull;
  }

  /** To be called after appends of which some may have been late, before anything is deleted or flushed. */
  endAppends(): void {
    this.#outOfOrder.end();
  }

  /**
   * Makes appends, and ends them, that were accepted before: none of them is refused for being one out-of-order
   * sample too many.
   */
  restore(appends: () => void): void {
    this.#outOfOrder.isBounded = false;
    try {
      appends();
    } finally {
      this.#outOfOrder.isBounded = true;
      this.endAppends();
    }
  }

  /** The series' sample at that time, by default its newest in-order one. `ref` may be -1. */
  sample(ref: number, atMs?: number): HeadSample | undefined {
    const slot = ref < 0 ? -1 : this.#index.series.slotOf(ref);
    if (slot < 0) return undefined;
    const page = this.#index.series.page(slot);
    const timeMs = atMs ?? page.newestMs(slot & pageMask);
    const value = atMs === undefined ? page.newestFloat(slot & pageMask) : undefined;
    if (value !== undefined) return { timeMs, value, histogram: null };
    this.#samples.winner(slot, timeMs, this.#winner);
    const { count, values, histograms } = this.#winner;
    return count === 0
      ? undefined
      : { timeMs, value: values[0] as number, histogram: histogramAt(histograms, 0) };
  }

  /**
   * Whether a read of the series at that time returns sample `index` of the columns. A series' ascending samples share one
   * read, so `endAppends` has to follow.
   */
  holds(
    ref: number,
    timeMs: number,
    values: Float64Array,
    index: number,
    histograms?: PackedHistograms,
  ): boolean {
    const slot = this.#index.series.slotOf(ref);
    if (slot < 0) return false;
    if (values !== this.#values) this.#lookAt(values);
    const newestMs = this.#index.series.page(slot).newestMs(slot & pageMask);
    this.#outOfOrder.seek(slot, timeMs, Math.max(timeMs, newestMs));
    return this.#outOfOrder.has(this.#words, index * 2, histogramAt(histograms, index, decoded));
  }

  hasSampleUpTo(ref: number, timeMs: number): boolean {
    const slot = this.#index.series.slotOf(ref);
    return slot >= 0 && this.#samples.hasSampleIn(slot, Number.MIN_SAFE_INTEGER, timeMs);
  }

  /**
   * Since when the sample at `timeMs`, which was taken just now, counts; 0 if that is not known. Holds for the series'
   * newer samples too until another is set, so that a series that ever had one needs it set for each that has another.
   */
  setStartTime(ref: number, timeMs: number, startMs: number): void {
    // Called for every sample: nearly always there is nothing to note and nothing noted.
    if (startMs === 0 && !this.#samples.hasStartTimes) return;
    const slot = this.#index.series.slotOf(ref);
    if (slot >= 0) this.#samples.setStartTime(slot, timeMs, startMs);
  }

  /** Everything older was flushed or never there; -Infinity at first. */
  floorMs(shard: number): number {
    return this.#index.table.get(shard, Cell.floorMs);
  }

  /** The floor of a shard that is opened; never lowers it. The shard must have no samples below. */
  raiseFloor(shard: number, floorMs: number): void {
    this.#samples.raiseFloor(shard, floorMs);
  }

  /** The oldest sample at or above the floor; Infinity when there is none. Walks the series after a deletion. */
  minTimeMs(shard: number): number {
    this.#flushing.refreshTimes(shard);
    return this.#index.table.get(shard, Cell.oldestMs);
  }

  /**
   * A cheap lower bound of `minTimeMs`. During a head flush, the exact value would need a chunk of every series to be
   * decoded, so this returns the shard's floor: the time before which samples are being flushed.
   */
  minTimeBoundMs(shard: number): number {
    const state = this.#index.table.find(shard);
    if (state?.timesAreStale !== true || !state.hasCutSamples) return this.minTimeMs(shard);
    return this.maxTimeMs(shard) < this.floorMs(shard) ? Number.POSITIVE_INFINITY : this.floorMs(shard);
  }

  /** The newest sample at or above the floor; -Infinity when there is none. Walks the series after a deletion. */
  maxTimeMs(shard: number): number {
    if (this.#index.table.find(shard)?.newestIsStale === true) this.#flushing.refreshTimes(shard);
    return this.#index.table.get(shard, Cell.newestMs);
  }

  /** Oldest and newest of the samples below the floor; Infinity and -Infinity when there are none. */
  timesBelowFloor(shard: number): { minTimeMs: number; maxTimeMs: number } {
    return this.#flushing.timesBelowFloor(shard);
  }

  /** Samples older than the floor that are not flushed: those that came late, and those of a cut that did. */
  outOfOrderCount(shard: number): number {
    return this.#index.table.get(shard, Cell.outOfOrder);
  }

  /** Whether those samples take more than `bytes` in all shards together, and this shard has at least an average share of them. */
  leadsOutOfOrderBeyond(shard: number, bytes: number): boolean {
    const { table } = this.#index;
    const sizes = Array.from(table.shards(), (one) => table.outOfOrderBytes(one)).filter((size) => size > 0);
    const total = sizes.reduce((sum, size) => sum + size, 0);
    return total > bytes && table.outOfOrderBytes(shard) * sizes.length >= total;
  }

  /**
   * Series with samples in `[fromMs, toMs]` at or above the floor, sorted by labels. With `newestAt` samples that are not the
   * newest at any of its instants may be left out. The columns are cut from `memory`, if there is any.
   */
  select(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    newestAt?: Lookups,
    memory?: PartMemory,
  ): SeriesColumns[] {
    return this.reader.select(shard, matchers, fromMs, toMs, { newestAt, memory }) ?? [];
  }

  /** How many series pass, with samples at any time. */
  matchCount(shard: number, matchers: readonly Matcher[]): number {
    return this.matches.count(shard, matchers);
  }

  /**
   * The same below the floor: out-of-order samples, and what of a cut is not dropped yet; for each epoch, ascending.
   */
  selectOutOfOrder(
    shard: number,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
  ): EpochColumns[] {
    return this.reader.selectOutOfOrder(shard, matchers, fromMs, toMs);
  }

  /** Adds the label names or values of these shards to `found`, in steps between which the caller may pause. */
  labels(shards: readonly number[], query: LabelQuery, found: FoundLabels): Generator<void> {
    return headLabels(this.#index, this.#samples, shards, query, found);
  }

  /**
   * Raises the floor and sets apart what is older, for flushing, together with what is left of an earlier cut. Takes
   * time in proportion to the out-of-order samples.
   */
  cut(shard: number, floorMs: number): HeadCut {
    return this.#flushing.cut(shard, floorMs);
  }

  /** As `cut`, at the floor as it is: out-of-order samples only. */
  outOfOrderCut(shard: number): HeadCut {
    return this.#flushing.cut(shard, Number.NEGATIVE_INFINITY);
  }

  /**
   * The cut's samples in `[startMs, endMs)` that were written under an epoch, series by metric name, then by labels.
   * The columns are lent until the next step. `undefined` is a chance to pause.
   */
  block(
    cut: HeadCut,
    startMs: number,
    endMs: number,
    epoch: number,
  ): Generator<FlushSeries | undefined, void> {
    return this.#flushing.block(cut, startMs, endMs, epoch);
  }

  /** Forgets a cut, which must be the shard's last. Each step gives the WAL numbers of series that went with it. */
  drop(cut: HeadCut): Generator<number[], void> {
    return this.#flushing.drop(cut);
  }

  /**
   * Forgets all samples older than `timeMs`, out-of-order ones too, in the same steps; the floor is then at least
   * there.
   */
  dropBefore(shard: number, timeMs: number, sparesLate?: () => boolean): Generator<number[], void> {
    return this.#flushing.dropBefore(shard, timeMs, sparesLate);
  }

  /** Forgets a shard at once. The caller must run the returned steps, which free its memory. */
  dropShard(shard: number): Steps<void> {
    return this.#flushing.dropShard(shard);
  }

  /** The memory that dropped shards have left, and that new series would reuse. */
  get vacatedBytes(): number {
    const { vacatedSlots } = this.#index.series;
    const { heldBytes, liveBytes } = this.#samples.chunks.memory;
    return vacatedSlots * pageSeriesBytes + Math.min(vacatedSlots * bufferBytes, heldBytes - liveBytes);
  }

  /**
   * Deletes the samples in `[fromMs, toMs]` of the series that pass all matchers; returns how many. Series left without
   * samples go with the next drop, or `dropEmpty`.
   */
  delete(shard: number, matchers: readonly Matcher[], fromMs: number, toMs: number): number {
    let deleted = 0;
    for (const slot of this.#index.match(shard, matchers))
      deleted += this.#samples.delete(slot, fromMs, toMs);
    if (deleted > 0) this.#index.table.staleTimes(shard);
    return deleted;
  }

  /** Takes out the shard's series without samples. Each step gives their WAL numbers. */
  dropEmpty(shard: number): Generator<number[], void> {
    return this.#flushing.dropEmpty(shard);
  }

  /** Which labels make the series of some shards, or of all, many; the result is at the end of the steps. */
  cardinality(shards: readonly number[] | undefined, topMax: number): Generator<void, Cardinality> {
    return headCardinality(this.#index, shards, topMax);
  }

  /** All of a shard's samples, block by block, epoch by epoch. Columns are lent until the next step. */
  exportSeries(shard: number): Generator<HeadExport> {
    return exportSeries(this.#index, this.#samples, shard, this.#options.blockRangeMs ?? defaultBlockRangeMs);
  }

  /** See `scanSeries`. Looks at no series if the range lies outside the head. */
  scan(shard: number, range: TimeRange, order: 'sorted' | 'unsorted'): Iterable<FlushSeries | undefined> {
    const below = this.timesBelowFloor(shard);
    const isInOrder = this.minTimeMs(shard) <= range.toMs && this.maxTimeMs(shard) >= range.fromMs;
    const isBelow = below.minTimeMs <= range.toMs && below.maxTimeMs >= range.fromMs;
    return isInOrder || isBelow ? scanSeries(this.#index, this.#samples, shard, range, order) : [];
  }

  /** The shard's series whose WAL number is above `id`. */
  liveSince(shard: number, id: number): Generator<NewSeries> {
    return seriesSince(this.#index, shard, id);
  }

  stats(shard: number): HeadStats {
    const { table } = this.#index;
    return { series: this.#index.seriesCount(shard), samples: table.get(shard, Cell.samples) };
  }

  /** The memory of all in-order histograms. */
  get histogramBytes(): number {
    return this.#samples.histogramBytes;
  }

  memory(): HeadMemory {
    const { heldBytes, liveBytes, tailBytes } = this.#samples.chunks.memory;
    return {
      series: this.#index.series.heldBytes + this.#index.table.heldBytes,
      pairs: this.#index.pairs.heldBytes,
      postings: this.#index.postings.heldBytes,
      symbols: this.#options.symbols.bytes,
      chunksHeld: heldBytes + this.histogramBytes,
      chunksLive: liveBytes + this.histogramBytes,
      tails: tailBytes,
    };
  }

  /** Views the bits of another column; once per column, not per sample. */
  #lookAt(values: Float64Array): void {
    this.#values = values as Float64Array<ArrayBuffer>;
    this.#words = new Uint32Array(values.buffer as ArrayBuffer, values.byteOffset, values.length * 2);
  }

  #append(
    ref: number,
    times: Float64Array,
    timeAt: number,
    words: Uint32Array,
    wordsAt: number,
    histograms?: PackedHistograms,
    index = 0,
  ): Verdict {
    const timeMs = times[timeAt] as number;
    const { series, table } = this.#index;
    const slot = series.slotOf(ref);
    if (slot < 0) return Verdict.unknown;
    const page = series.page(slot);
    const i = slot & pageMask;
    const shard = page.shard[i] as number;
    const at = shard << cellBits;
    const { cells } = table;
    const epoch = this.#epoch;
    const isHot =
      timeMs >= (cells[at + Cell.hotFromMs] as number) &&
      timeMs < (cells[at + Cell.hotToMs] as number) &&
      epoch === cells[at + Cell.hotEpoch];
    if (!isHot && timeMs < (cells[at + Cell.floorMs] as number)) return Verdict.belowFloor;
    const newestMs = page.newestMs(i);
    if (timeMs < newestMs) return Verdict.outOfOrder;
    if (timeMs === newestMs)
      return this.#atNewest(slot, page, timeMs, words, wordsAt, histogramAt(histograms, index, decoded));
    if (!isHot) table.enter(shard, timeMs, epoch);
    if (page.epoch[i] !== epoch) this.#samples.changeEpoch(slot, timeMs, epoch);
    this.#samples.chunks.push(page, i, times, timeAt, words, wordsAt);
    if (histograms !== undefined) this.#samples.addHistogram(slot, timeMs, histograms, index);
    cells[at + Cell.samples] = (cells[at + Cell.samples] as number) + 1;
    if (timeMs > (cells[at + Cell.newestMs] as number)) cells[at + Cell.newestMs] = timeMs;
    if (timeMs < (cells[at + Cell.oldestMs] as number)) cells[at + Cell.oldestMs] = timeMs;
    return Verdict.ok;
  }

  /** A sample at the time of the series' newest one. */
  #atNewest(
    slot: number,
    page: SeriesPage,
    timeMs: number,
    words: Uint32Array,
    wordsAt: number,
    histogram: HistogramRow | null,
  ): Verdict {
    const plain = SeriesExtra.outOfOrder | SeriesExtra.histograms;
    let same: boolean;
    if (((page.extras[slot & pageMask] as number) & plain) === 0)
      same = histogram === null && page.isNewestValue(slot & pageMask, words, wordsAt);
    else {
      this.#samples.winner(slot, timeMs, this.#winner);
      same = this.#winner.equals(0, words, wordsAt, histogram);
    }
    return same ? Verdict.duplicate : Verdict.conflict;
  }

  #appendOutOfOrder(
    ref: number,
    timeMs: number,
    words: Uint32Array,
    wordsAt: number,
    epoch: number,
    histograms?: PackedHistograms,
    index = 0,
  ): Verdict {
    const { series, table } = this.#index;
    const slot = series.slotOf(ref);
    if (slot < 0) return Verdict.unknown;
    const page = series.page(slot);
    const shard = page.shard[slot & pageMask] as number;
    const closedMs = Math.max(table.get(shard, Cell.floorMs) - 1, page.newestMs(slot & pageMask));
    if (timeMs > closedMs) {
      const own = this.#epoch;
      this.#epoch = epoch;
      this.#time[0] = timeMs;
      const verdict = this.#append(ref, this.#time, 0, words, wordsAt, histograms, index);
      this.#epoch = own;
      return verdict;
    }
    this.#outOfOrder.seek(slot, timeMs, closedMs);
    return this.#outOfOrder.take(words, wordsAt, histogramAt(histograms, index, decoded), epoch);
  }
}
