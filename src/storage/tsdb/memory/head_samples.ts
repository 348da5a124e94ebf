/**
 * The samples of every series: those that came in order in tails and chunks (sample_chunks.ts), and beside them what
 * only some have: histograms, changes of epoch, start times, out-of-order samples. A bit in the series' page says
 * which, so that a plain series costs one look.
 */
import { type HistogramRow, histogramAt, lowerBound, PackedHistograms } from '../../../lib/model/index.ts';
import type { HistogramRead } from '../codec/histogram_chunk.ts';
import { HistogramSamples } from './histogram_samples.ts';
import { OutOfOrderSamples } from './out_of_order_samples.ts';
import { SampleChunks } from './sample_chunks.ts';
import { SampleColumn } from './sample_column.ts';
import { SeriesEpochs } from './series_epochs.ts';
import { pageBits, pageMask, pageSeries, SeriesExtra, type SeriesPage } from './series_page.ts';
import type { SeriesTable } from './series_table.ts';
import { Cell, type ShardState, type ShardTable } from './shard_table.ts';
import { StepChunks } from './step_chunks.ts';

/** Which out-of-order samples a reader wants. */
export const OutOfOrder = { fresh: 1, frozen: 2, both: 3 } as const;
export type OutOfOrder = (typeof OutOfOrder)[keyof typeof OutOfOrder];

export interface WantedHistograms extends HistogramRead {
  /** Samples before the newest one at this time may be left out. */
  readonly newestAtMs?: number | undefined;
}

/** Undefined where nothing changes. */
export interface SeriesSteps {
  readonly epochs?: StepChunks | undefined;
  readonly starts?: StepChunks | undefined;
}

/**
 * Out-of-order samples are folded in when they are so many, and such a share of the others: each pays for a bounded
 * part of the rewriting.
 */
const foldedMin = 8;
const foldedShareMin = 1 / 32;

export class HeadSamples {
  readonly chunks: SampleChunks = new SampleChunks();
  readonly #series: SeriesTable;
  readonly #table: ShardTable;
  /** By page and place in it, which costs an append fewer cache misses than a map. */
  readonly #histograms: (HistogramSamples | undefined)[][] = [];
  readonly #epochs = new SeriesEpochs();
  readonly #starts = new Map<number, StepChunks>();
  readonly #work = new SampleColumn();
  /** Out-of-order samples of all shards. */
  #outOfOrderCount = 0;
  #histogramBytes = 0;

  constructor(series: SeriesTable, table: ShardTable) {
    this.#series = series;
    this.#table = table;
  }

  /** Whether any series has start times. */
  get hasStartTimes(): boolean {
    return this.#starts.size > 0;
  }

  get histogramBytes(): number {
    return this.#histogramBytes;
  }

  get outOfOrderCount(): number {
    return this.#outOfOrderCount;
  }

  /** Replaces what `into` holds by the series' samples in the range, for each time the one that stands. */
  read(slot: number, fromMs: number, toMs: number, into: SampleColumn, wanted?: WantedHistograms): void {
    into.clear();
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    this.chunks.read(page, i, fromMs, toMs, into);
    const extras = page.extras[i] as number;
    if (extras === 0) return;
    if ((extras & SeriesExtra.histograms) !== 0) {
      if (wanted?.newestAtMs !== undefined) {
        const newest = lowerBound(into.times, 0, into.count, wanted.newestAtMs + 1) - 1;
        if (newest > 0) into.clip(0, into.times[newest] as number, toMs);
      }
      this.#readHistograms(slot, into, wanted);
    }
    if ((extras & SeriesExtra.outOfOrder) === 0) return;
    if (this.#readOutOfOrder(slot, page, i, fromMs, toMs, OutOfOrder.both, into)) into.keepHighest();
  }

  /**
   * As `read`, but all samples, ascending by time and epoch, with their epochs; of the out-of-order ones those asked
   * for.
   */
  readAll(slot: number, fromMs: number, toMs: number, outOfOrder: OutOfOrder, into: SampleColumn): void {
    into.clear();
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    this.chunks.read(page, i, fromMs, toMs, into);
    const extras = page.extras[i] as number;
    if ((extras & SeriesExtra.histograms) !== 0) this.#readHistograms(slot, into);
    const isSorted =
      (extras & SeriesExtra.outOfOrder) !== 0 &&
      this.#readOutOfOrder(slot, page, i, fromMs, toMs, outOfOrder, into);
    if (!isSorted) this.#fillEpochs(slot, page, i, into);
  }

  /** Only the out-of-order samples, with their epochs, in no order. */
  readOutOfOrder(slot: number, into: SampleColumn): void {
    into.clear();
    const { frozen, outOfOrder } = this.#state(this.#series.page(slot), slot & pageMask);
    for (const all of [frozen, outOfOrder])
      all.get(slot)?.readInto(into, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY);
  }

  /** As `readAll`, but only what was written under an epoch. */
  readEpoch(
    slot: number,
    fromMs: number,
    toMs: number,
    outOfOrder: OutOfOrder,
    epoch: number,
    into: SampleColumn,
  ): void {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    const hasOne = ((page.extras[i] as number) & (SeriesExtra.outOfOrder | SeriesExtra.epochs)) === 0;
    if (hasOne && page.epoch[i] !== epoch) {
      into.clear();
      return;
    }
    this.readAll(slot, fromMs, toMs, outOfOrder, into);
    if (!hasOne) into.keepEpoch(epoch);
  }

  /** The start times of the samples in a column that was read of the series; undefined when none is known. */
  startTimes(slot: number, column: SampleColumn): Float64Array<ArrayBuffer> | undefined {
    if ((this.#extras(slot) & SeriesExtra.startTimes) === 0) return undefined;
    const starts = new Float64Array(column.count);
    this.#starts.get(slot)?.fill(column.times, column.count, starts);
    return starts.some((start) => start !== 0) ? starts : undefined;
  }

  /** Whether there is any sample in the range, both ends included. */
  hasSampleIn(slot: number, fromMs: number, toMs: number): boolean {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    if (this.chunks.hasSampleIn(page, i, fromMs, toMs)) return true;
    if (((page.extras[i] as number) & SeriesExtra.outOfOrder) === 0) return false;
    const state = this.#state(page, i);
    return (
      state.outOfOrder.get(slot)?.hasSampleIn(fromMs, toMs) === true ||
      state.frozen.get(slot)?.hasSampleIn(fromMs, toMs) === true
    );
  }

  isEmpty(slot: number): boolean {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    return page.tailCount[i] === 0 && ((page.extras[i] as number) & SeriesExtra.outOfOrder) === 0;
  }

  /**
   * Replaces what `into` holds by the sample that stands at a time, with its epoch, or by nothing.
   */
  winner(slot: number, timeMs: number, into: SampleColumn): void {
    this.readAll(slot, timeMs, timeMs, OutOfOrder.both, into);
    into.keepHighest();
  }

  /** Notes that the sample to be appended at `timeMs` has another epoch than the newest one. */
  changeEpoch(slot: number, timeMs: number, epoch: number): void {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    const before = page.epoch[i] as number;
    page.epoch[i] = epoch;
    if (page.tailCount[i] === 0) return;
    this.#epochs.change(slot, page.newestMs(i), before, timeMs, epoch);
    this.#mark(slot, SeriesExtra.epochs);
  }

  /** Keeps the histogram of a sample that was just appended in order. */
  addHistogram(slot: number, timeMs: number, packed: PackedHistograms, index: number): void {
    let histograms = this.histogramsOf(slot);
    if (histograms === undefined) {
      histograms = new HistogramSamples(slot);
      this.setHistograms(slot, histograms);
    }
    const before = histograms.heldBytes;
    histograms.append(timeMs, packed, index);
    this.#histogramBytes += histograms.heldBytes - before;
  }

  histogramsOf(slot: number): HistogramSamples | undefined {
    return this.#histograms[slot >>> pageBits]?.[slot & pageMask];
  }

  /** For a series that has none. */
  setHistograms(slot: number, histograms: HistogramSamples): void {
    const ofPage = this.#histograms[slot >>> pageBits] ?? new Array(pageSeries);
    this.#histograms[slot >>> pageBits] = ofPage;
    ofPage[slot & pageMask] = histograms;
    this.#histogramBytes += histograms.heldBytes;
    this.#mark(slot, SeriesExtra.histograms);
  }

  /** Keeps an out-of-order sample, or one that takes the place of another of a lower epoch. The row is kept. */
  addOutOfOrder(
    slot: number,
    timeMs: number,
    epoch: number,
    words: Uint32Array,
    at: number,
    histogram: HistogramRow | null,
  ): void {
    const page = this.#series.page(slot);
    const shard = page.shard[slot & pageMask] as number;
    const { outOfOrder } = this.#table.open(shard);
    let samples = outOfOrder.get(slot);
    if (samples === undefined) {
      samples = new OutOfOrderSamples();
      outOfOrder.set(slot, samples);
      this.#mark(slot, SeriesExtra.outOfOrder);
    }
    samples.insert(timeMs, epoch, words, at, histogram);
    this.#countOutOfOrder(shard, 1);
    if (timeMs < this.#table.get(shard, Cell.floorMs)) this.#table.add(shard, Cell.outOfOrder, 1);
    else if (timeMs < this.#table.get(shard, Cell.oldestMs)) this.#table.set(shard, Cell.oldestMs, timeMs);
  }

  /**
   * Writes a series anew with its out-of-order samples from the floor on among the others, if these are enough to be
   * worth it; those that have lost their place go. Aside they take 24 bytes each.
   */
  foldOutOfOrder(slot: number): void {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    const shard = page.shard[i] as number;
    const state = this.#state(page, i);
    const outOfOrder = state.outOfOrder.get(slot);
    if (outOfOrder === undefined) return;
    const floorMs = this.#table.get(shard, Cell.floorMs);
    const count = outOfOrder.count - outOfOrder.countBefore(floorMs);
    if (this.#isWorthFolding(page, i, count)) this.#fold(slot, page, i);
  }

  /**
   * Adds samples of any age, each of which wins against what the series has at its time, and returns their number. The
   * column is changed. Their start times must be set already.
   */
  addColumn(slot: number, column: SampleColumn): number {
    const { times, epochs, words, histograms, count } = column;
    if (count === 0) return 0;
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    const shard = page.shard[i] as number;
    const belowFloor = lowerBound(times, 0, count, this.#table.get(shard, Cell.floorMs));
    const late = lowerBound(times, belowFloor, count, page.newestMs(i) + 1);
    const folds = this.#isWorthFolding(page, i, late - belowFloor);
    const aside = folds ? belowFloor : late;
    for (let k = 0; k < aside; k++)
      this.addOutOfOrder(
        slot,
        times[k] as number,
        epochs[k] as number,
        words,
        k * 2,
        histogramAt(histograms, k),
      );
    if (aside === count) return count;
    if (aside > 0) column.keep((k) => k >= aside);
    this.#table.cover(shard, column.oldestMs, column.newestMs);
    if (folds) this.#fold(slot, page, i, column);
    else {
      this.#enter(shard, column, 0);
      this.#appendAll(slot, page, i, column);
    }
    return count;
  }

  #isWorthFolding(page: SeriesPage, i: number, count: number): boolean {
    return count >= foldedMin && count >= this.chunks.size(page, i) * foldedShareMin;
  }

  #enter(shard: number, { times, epochs, count }: SampleColumn, from: number): void {
    for (let k = from; k < count; k++) this.#table.enters(shard, times[k] as number, epochs[k] as number);
  }

  #fold(slot: number, page: SeriesPage, i: number, added?: SampleColumn): void {
    const shard = page.shard[i] as number;
    const state = this.#state(page, i);
    const floorMs = this.#table.get(shard, Cell.floorMs);
    const column = this.#work;
    this.#readInOrder(slot, page, i, column);
    const inOrder = column.count;
    state.outOfOrder.get(slot)?.readInto(column, floorMs, Number.POSITIVE_INFINITY);
    if (added !== undefined) column.concat(added);
    this.#enter(shard, column, inOrder);
    column.sort();
    column.keepHighest();
    this.#deleteOutOfOrder(slot, state.outOfOrder, floorMs, Number.POSITIVE_INFINITY);
    this.#clearInOrder(slot, page, i);
    this.#appendAll(slot, page, i, column);
    // Each out-of-order sample has steps of its own there.
    if ((this.#extras(slot) & SeriesExtra.outOfOrder) === 0)
      this.#starts.get(slot)?.keepAt(column.times, column.count);
  }

  /** The start time of the sample at `timeMs`, and of newer ones until another is set if it is the newest. */
  setStartTime(slot: number, timeMs: number, startMs: number): void {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    if (((page.extras[i] as number) & SeriesExtra.startTimes) === 0) {
      if (startMs === 0) return;
      this.#starts.set(slot, new StepChunks());
      this.#mark(slot, SeriesExtra.startTimes);
    }
    const starts = this.#starts.get(slot);
    const floorMs = this.#table.get(page.shard[i] as number, Cell.floorMs);
    // After a sample that is not the newest in order there may be others.
    if (timeMs === page.newestMs(i) && timeMs >= floorMs) starts?.set(timeMs, startMs);
    else starts?.setPoint(timeMs, startMs);
  }

  /** What changes now and then over the series' samples. */
  steps(slot: number): SeriesSteps {
    const extras = this.#extras(slot);
    return {
      epochs: (extras & SeriesExtra.epochs) === 0 ? undefined : this.#epochs.get(slot),
      starts: (extras & SeriesExtra.startTimes) === 0 ? undefined : this.#starts.get(slot),
    };
  }

  /** Replaces the steps that are given. */
  setSteps(slot: number, { epochs, starts }: SeriesSteps): void {
    if (epochs !== undefined) {
      this.#epochs.set(slot, epochs);
      this.#mark(slot, SeriesExtra.epochs);
    }
    if (starts !== undefined) {
      this.#starts.set(slot, starts);
      this.#mark(slot, SeriesExtra.startTimes);
    }
  }

  /** Forgets in-order samples older than `floorMs`, and out-of-order ones where asked for; returns how many. */
  dropBefore(slot: number, floorMs: number, outOfOrder: OutOfOrder | 0): number {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    let dropped = this.chunks.dropBefore(page, i, floorMs);
    this.#table.add(page.shard[i] as number, Cell.samples, -dropped);
    if (page.extras[i] === 0) return dropped;
    const state = this.#state(page, i);
    if ((outOfOrder & OutOfOrder.frozen) !== 0)
      dropped += this.#deleteOutOfOrder(slot, state.frozen, Number.NEGATIVE_INFINITY, floorMs - 1);
    if ((outOfOrder & OutOfOrder.fresh) !== 0)
      dropped += this.#deleteOutOfOrder(slot, state.outOfOrder, Number.NEGATIVE_INFINITY, floorMs - 1);
    this.#dropExtras(slot, page, i, floorMs);
    return dropped;
  }

  /** Forgets the samples in the range, both ends included; returns how many. */
  delete(slot: number, fromMs: number, toMs: number): number {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    const state = this.#state(page, i);
    let deleted = 0;
    if (((page.extras[i] as number) & SeriesExtra.outOfOrder) !== 0) {
      deleted += this.#deleteOutOfOrder(slot, state.outOfOrder, fromMs, toMs);
      deleted += this.#deleteOutOfOrder(slot, state.frozen, fromMs, toMs);
    }
    const oldestMs = this.chunks.oldestMs(page, i);
    if (oldestMs > toMs || page.newestMs(i) < fromMs) return deleted;
    if (oldestMs >= fromMs && page.newestMs(i) <= toMs) deleted += this.#clearInOrder(slot, page, i);
    else deleted += this.#cutOut(slot, page, i, fromMs, toMs);
    this.#straighten(slot, page, i, state);
    return deleted;
  }

  /** Forgets what is kept beside the page of a series without samples. */
  forget(slot: number): void {
    this.#forgetHistograms(slot);
    this.#epochs.delete(slot);
    this.#starts.delete(slot);
    this.#series.page(slot).extras[slot & pageMask] = 0;
  }

  /** Never lowers it. */
  raiseFloor(shard: number, floorMs: number): void {
    this.#table.raiseFloor(shard, floorMs);
    const state = this.#table.find(shard);
    if (state !== undefined) this.#recountOutOfOrder(shard, state);
  }

  /** Sets out-of-order samples older than `floorMs` aside for flushing, with those of an earlier cut. */
  freeze(shard: number, floorMs: number): void {
    const state = this.#table.find(shard);
    if (state === undefined) return;
    for (const [slot, samples] of state.outOfOrder) {
      const older = samples.split(floorMs);
      if (older === undefined) continue;
      if (samples.count === 0) state.outOfOrder.delete(slot);
      const frozen = state.frozen.get(slot);
      if (frozen === undefined) state.frozen.set(slot, older);
      else frozen.join(older);
    }
    this.#recountOutOfOrder(shard, state);
  }

  /** Time of the oldest sample from `floorMs` on; Infinity when there is none. */
  oldestFrom(slot: number, floorMs: number): number {
    const page = this.#series.page(slot);
    const i = slot & pageMask;
    let oldestMs = this.chunks.oldestMs(page, i);
    if (oldestMs < floorMs) {
      this.#work.clear();
      if (page.newestMs(i) >= floorMs)
        this.chunks.read(page, i, floorMs, Number.POSITIVE_INFINITY, this.#work);
      oldestMs = this.#work.count === 0 ? Number.POSITIVE_INFINITY : (this.#work.times[0] as number);
    }
    if (((page.extras[i] as number) & SeriesExtra.outOfOrder) === 0) return oldestMs;
    const outOfOrder = this.#state(page, i).outOfOrder.get(slot);
    return Math.min(oldestMs, outOfOrder?.firstFrom(floorMs) ?? Number.POSITIVE_INFINITY);
  }

  #recountOutOfOrder(shard: number, { outOfOrder, frozen }: ShardState): void {
    const floorMs = this.#table.get(shard, Cell.floorMs);
    let count = 0;
    for (const samples of frozen.values()) count += samples.count;
    for (const samples of outOfOrder.values()) count += samples.countBefore(floorMs);
    this.#table.set(shard, Cell.outOfOrder, count);
  }

  #readHistograms(slot: number, into: SampleColumn, read?: HistogramRead): void {
    into.histograms = this.histogramsOf(slot)?.read(into.times, into.count, read);
  }

  #forgetHistograms(slot: number): void {
    this.#histogramBytes -= this.histogramsOf(slot)?.heldBytes ?? 0;
    const ofPage = this.#histograms[slot >>> pageBits];
    if (ofPage !== undefined) ofPage[slot & pageMask] = undefined;
  }

  #extras(slot: number): number {
    return this.#series.page(slot).extras[slot & pageMask] as number;
  }

  #mark(slot: number, extra: number): void {
    const page = this.#series.page(slot);
    page.extras[slot & pageMask] = (page.extras[slot & pageMask] as number) | extra;
  }

  #state(page: SeriesPage, i: number): ShardState {
    return this.#table.open(page.shard[i] as number);
  }

  #countOutOfOrder(shard: number, more: number): void {
    this.#outOfOrderCount += more;
    this.#table.add(shard, Cell.samples, more);
  }

  #fillEpochs(slot: number, page: SeriesPage, i: number, into: SampleColumn): void {
    const steps =
      ((page.extras[i] as number) & SeriesExtra.epochs) === 0 ? undefined : this.#epochs.get(slot);
    if (steps === undefined) into.epochs.fill(page.epoch[i] as number, 0, into.count);
    else steps.fill(into.times, into.count, into.epochs);
  }

  /** Merges out-of-order samples into a column of those in order and fills its epochs; false when there are none. */
  #readOutOfOrder(
    slot: number,
    page: SeriesPage,
    i: number,
    fromMs: number,
    toMs: number,
    outOfOrder: OutOfOrder,
    into: SampleColumn,
  ): boolean {
    const state = this.#state(page, i);
    const inOrder = into.count;
    if ((outOfOrder & OutOfOrder.frozen) !== 0) state.frozen.get(slot)?.readInto(into, fromMs, toMs);
    if ((outOfOrder & OutOfOrder.fresh) !== 0) state.outOfOrder.get(slot)?.readInto(into, fromMs, toMs);
    if (into.count === inOrder) return false;
    const all = into.count;
    into.count = inOrder;
    this.#fillEpochs(slot, page, i, into);
    into.count = all;
    into.sort();
    return true;
  }

  #deleteOutOfOrder(
    slot: number,
    from: Map<number, OutOfOrderSamples>,
    fromMs: number,
    toMs: number,
  ): number {
    const samples = from.get(slot);
    if (samples === undefined) return 0;
    const page = this.#series.page(slot);
    const shard = page.shard[slot & pageMask] as number;
    const floorMs = this.#table.get(shard, Cell.floorMs);
    const below = samples.countBefore(floorMs);
    const deleted = samples.delete(fromMs, toMs);
    this.#table.add(shard, Cell.outOfOrder, samples.countBefore(floorMs) - below);
    this.#countOutOfOrder(shard, -deleted);
    if (samples.count === 0) from.delete(slot);
    const state = this.#state(page, slot & pageMask);
    if (!state.outOfOrder.has(slot) && !state.frozen.has(slot))
      page.extras[slot & pageMask] = (page.extras[slot & pageMask] as number) & ~SeriesExtra.outOfOrder;
    return deleted;
  }

  #dropExtras(slot: number, page: SeriesPage, i: number, floorMs: number): void {
    const histograms = this.histogramsOf(slot);
    const before = histograms?.heldBytes ?? 0;
    const hasHistograms = histograms?.dropBefore(floorMs);
    this.#histogramBytes += (histograms?.heldBytes ?? 0) - before;
    if (hasHistograms === false) {
      this.#forgetHistograms(slot);
      page.extras[i] = (page.extras[i] as number) & ~SeriesExtra.histograms;
    }
    this.#epochs.dropBefore(slot, floorMs);
    if (this.#epochs.get(slot)?.isConstantFrom(floorMs) === true || page.tailCount[i] === 0) {
      this.#epochs.delete(slot);
      page.extras[i] = (page.extras[i] as number) & ~SeriesExtra.epochs;
    }
    const state = this.#state(page, i);
    const lateMs = Math.min(
      state.outOfOrder.get(slot)?.oldestMs ?? floorMs,
      state.frozen.get(slot)?.oldestMs ?? floorMs,
    );
    this.#starts.get(slot)?.dropBefore(Math.min(floorMs, lateMs));
  }

  #clearInOrder(slot: number, page: SeriesPage, i: number): number {
    const count = this.chunks.clear(page, i);
    this.#table.add(page.shard[i] as number, Cell.samples, -count);
    this.#forgetHistograms(slot);
    this.#epochs.delete(slot);
    page.extras[i] = (page.extras[i] as number) & ~(SeriesExtra.histograms | SeriesExtra.epochs);
    return count;
  }

  /** Writes the in-order samples anew without those in the range. */
  #cutOut(slot: number, page: SeriesPage, i: number, fromMs: number, toMs: number): number {
    const column = new SampleColumn();
    this.#readInOrder(slot, page, i, column);
    const before = this.#clearInOrder(slot, page, i);
    column.leaveOut(fromMs, toMs);
    this.#appendAll(slot, page, i, column);
    return before - column.count;
  }

  /** Out-of-order samples that are newer than what a deletion left in order are in order now. */
  #straighten(slot: number, page: SeriesPage, i: number, state: ShardState): void {
    const outOfOrder = state.outOfOrder.get(slot);
    const floorMs = this.#table.get(page.shard[i] as number, Cell.floorMs);
    const fromMs = Math.max(floorMs, page.newestMs(i) + 1);
    if (outOfOrder === undefined || outOfOrder.newestMs < fromMs) return;
    const column = new SampleColumn();
    outOfOrder.readInto(column, fromMs, Number.POSITIVE_INFINITY);
    column.keepHighest();
    this.#deleteOutOfOrder(slot, state.outOfOrder, fromMs, Number.POSITIVE_INFINITY);
    this.#enter(page.shard[i] as number, column, 0);
    this.#appendAll(slot, page, i, column);
  }

  #readInOrder(slot: number, page: SeriesPage, i: number, into: SampleColumn): void {
    into.clear();
    this.chunks.read(page, i, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY, into);
    this.#readHistograms(slot, into);
    this.#fillEpochs(slot, page, i, into);
  }

  /** Takes a column with epochs, which is newer than all in-order samples of the series. */
  #appendAll(slot: number, page: SeriesPage, i: number, column: SampleColumn): void {
    const { times, epochs, histograms, count } = column;
    for (let from = 0, to = 0; from < count; from = to) {
      const epoch = epochs[from] as number;
      while (to < count && epochs[to] === epoch) to++;
      if (page.epoch[i] !== epoch) this.changeEpoch(slot, times[from] as number, epoch);
      this.chunks.pushColumn(page, i, column, from, to);
    }
    const packed = histograms && PackedHistograms.ofColumn(histograms);
    for (let k = 0; packed !== undefined && k < count; k++)
      if (packed.has(k)) this.addHistogram(slot, times[k] as number, packed, k);
    this.#table.add(page.shard[i] as number, Cell.samples, count);
  }
}
