/**
 * Takes in the series of a head snapshot, or of another replica's head. A series without samples adopts the chunks as they are.
 * For any other they are decoded and merged as columns: the higher epoch wins, and within an epoch the sample that is here.
 */
import { ByteFormatError, type ByteReader } from '../../../lib/base/index.ts';
import type { ChunkSnapshotReader } from './chunk_snapshot.ts';
import { readColumn } from './column_codec.ts';
import type { HeadExport } from './head_export.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder, type SeriesSteps } from './head_samples.ts';
import { HistogramSamples } from './histogram_samples.ts';
import { SampleColumn } from './sample_column.ts';
import { pageMask, SeriesPage } from './series_page.ts';
import { Cell } from './shard_table.ts';
import { StepChunks } from './step_chunks.ts';

export const SeriesFlag = { epochs: 1, starts: 2, histograms: 4, outOfOrder: 8, noChunks: 16 } as const;

export interface SnapshotTarget {
  readonly shard: number;
  /** What is older is left out. */
  readonly fromMs: number;
  /** The reference of the series with that ID. If it is negative, the series is left out. */
  readonly refOf: (id: number) => number;
}

export interface Taken {
  /** Those that the head did not have. */
  samples: number;
  hasStartTimes: boolean;
}

/** What a part has of a series besides its chunks and its out-of-order samples. */
interface SeriesExtras extends SeriesSteps {
  readonly epoch: number;
  readonly histograms: HistogramSamples | undefined;
  readonly hasChunks: boolean;
}

export class SeriesIntake {
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;
  readonly #outOfOrder = new SampleColumn();
  readonly #received = new SampleColumn();
  readonly #own = new SampleColumn();
  #scratch: SeriesPage | undefined;

  constructor(index: HeadIndex, samples: HeadSamples) {
    this.#index = index;
    this.#samples = samples;
  }

  /** Reads a part of series to its end. Throws ByteFormatError. */
  take(reader: ByteReader, target: SnapshotTarget, taken: Taken): void {
    const chunks = this.#samples.chunks.snapshotReader();
    try {
      chunks.begin(reader);
      for (let id = 0; reader.remaining > 0;) {
        id += reader.varsint();
        const slot = this.#slotOf(target.refOf(id));
        const extras = this.#readExtras(reader, slot);
        taken.samples += this.#takeSeries(slot, extras, { chunks, reader }, target);
        taken.hasStartTimes ||= extras.starts !== undefined;
      }
    } finally {
      chunks.end();
    }
  }

  /** Whether a merge of these samples would change nothing. */
  hasAll(ref: number, { times, count, epoch }: HeadExport): boolean {
    const slot = this.#slotOf(ref);
    if (slot < 0) return false;
    const wins = this.#rivalsOf(slot, times, count);
    return !times.subarray(0, count).some((timeMs) => wins(timeMs, epoch));
  }

  #slotOf(ref: number): number {
    return ref < 0 ? -1 : this.#index.series.slotOf(ref);
  }

  /** Also fills `#outOfOrder`. */
  #readExtras(reader: ByteReader, slot: number): SeriesExtras {
    const epoch = reader.varint();
    const flags = reader.u8();
    if (flags >= SeriesFlag.noChunks * 2) throw new ByteFormatError(`series flags ${flags} are not known`);
    const epochs = (flags & SeriesFlag.epochs) === 0 ? undefined : StepChunks.read(reader);
    const starts = (flags & SeriesFlag.starts) === 0 ? undefined : StepChunks.read(reader);
    const histograms =
      (flags & SeriesFlag.histograms) === 0 ? undefined : HistogramSamples.read(reader, slot);
    if ((flags & SeriesFlag.outOfOrder) === 0) this.#outOfOrder.clear();
    else readColumn(reader, this.#outOfOrder);
    return { epoch, epochs, starts, histograms, hasChunks: (flags & SeriesFlag.noChunks) === 0 };
  }

  /** Returns the number of new samples. */
  #takeSeries(
    slot: number,
    extras: SeriesExtras,
    { chunks, reader }: { chunks: ChunkSnapshotReader; reader: ByteReader },
    target: SnapshotTarget,
  ): number {
    const { series, table } = this.#index;
    const isEmpty = slot >= 0 && this.#samples.isEmpty(slot);
    const page = isEmpty ? series.page(slot) : this.#scratchPage();
    const i = isEmpty ? slot & pageMask : 0;
    const count = extras.hasChunks ? chunks.read(page, i, reader) : 0;
    const oldestMs = Math.max(target.fromMs, this.#samples.chunks.oldestMs(page, i));
    // Samples below the floor are out of order here, so they cannot stay in chunks.
    if (isEmpty && oldestMs >= table.get(target.shard, Cell.floorMs))
      return this.#adopt(slot, extras, count, target);
    if (slot >= 0) this.#decode(page, i, extras, target.fromMs);
    this.#samples.chunks.clear(page, i);
    return slot < 0 ? 0 : this.#merge(slot, extras.starts);
  }

  /** Holds chunks while they are decoded. A malformed part may have left some. */
  #scratchPage(): SeriesPage {
    this.#scratch ??= new SeriesPage();
    this.#samples.chunks.clear(this.#scratch, 0);
    return this.#scratch;
  }

  /** For a series that has just got `count` samples in chunks. */
  #adopt(slot: number, extras: SeriesExtras, count: number, { shard, fromMs }: SnapshotTarget): number {
    const { series, table } = this.#index;
    const samples = this.#samples;
    const page = series.page(slot);
    const i = slot & pageMask;
    if (page.extras[i] !== 0) samples.forget(slot);
    if (extras.histograms !== undefined) samples.setHistograms(slot, extras.histograms);
    page.epoch[i] = extras.epoch;
    samples.setSteps(slot, extras);
    table.add(shard, Cell.samples, count);
    const dropped = samples.chunks.oldestMs(page, i) < fromMs ? samples.dropBefore(slot, fromMs, 0) : 0;
    table.cover(shard, samples.chunks.oldestMs(page, i), page.newestMs(i));
    this.#outOfOrder.leaveOut(Number.NEGATIVE_INFINITY, fromMs - 1);
    return count - dropped + samples.addColumn(slot, this.#outOfOrder);
  }

  /** Fills `#received` with the winning sample of each time. */
  #decode(page: SeriesPage, i: number, { epoch, epochs, histograms }: SeriesExtras, fromMs: number): void {
    const column = this.#received;
    column.clear();
    this.#samples.chunks.read(page, i, fromMs, Number.POSITIVE_INFINITY, column);
    column.histograms = histograms?.read(column.times, column.count);
    if (epochs === undefined) column.epochs.fill(epoch, 0, column.count);
    else epochs.fill(column.times, column.count, column.epochs);
    if (this.#outOfOrder.count === 0) return;
    this.#outOfOrder.leaveOut(Number.NEGATIVE_INFINITY, fromMs - 1);
    column.concat(this.#outOfOrder);
    column.sort();
    column.keepHighest();
  }

  #merge(slot: number, starts: StepChunks | undefined): number {
    const column = this.#received;
    const { times, epochs } = column;
    if (column.count === 0) return 0;
    const wins = this.#rivalsOf(slot, times, column.count);
    column.keep((k) => wins(times[k] as number, epochs[k] as number));
    if (column.count === 0) return 0;
    this.#samples.setSteps(slot, { starts: this.#mergedStarts(slot, starts) });
    return this.#samples.addColumn(slot, column);
  }

  /** Returns a test of whether a sample wins against the series' own. It must be called in the order of `times`. */
  #rivalsOf(slot: number, times: Float64Array, count: number): (timeMs: number, epoch: number) => boolean {
    const own = this.#own;
    this.#samples.readAll(slot, times[0] as number, times[count - 1] as number, OutOfOrder.both, own);
    let next = 0;
    return (timeMs, epoch) => {
      while (next < own.count && (own.times[next] as number) <= timeMs) next++;
      return next === 0 || own.times[next - 1] !== timeMs || (own.epochs[next - 1] as number) < epoch;
    };
  }

  /** The series' start times once `#received` is added. */
  #mergedStarts(slot: number, receivedStarts: StepChunks | undefined): StepChunks | undefined {
    const ownStarts = this.#samples.steps(slot).starts;
    if (ownStarts === undefined && receivedStarts === undefined) return undefined;
    const [own, received, merged] = [this.#own, this.#received, new StepChunks()];
    this.#samples.read(slot, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY, own, { skipsBuckets: true });
    for (let a = 0, b = 0; a < own.count || b < received.count;) {
      const ownMs = a < own.count ? (own.times[a] as number) : Number.POSITIVE_INFINITY;
      const receivedMs = b < received.count ? (received.times[b] as number) : Number.POSITIVE_INFINITY;
      const timeMs = Math.min(ownMs, receivedMs);
      merged.set(timeMs, (timeMs === receivedMs ? receivedStarts : ownStarts)?.at(timeMs) ?? 0);
      if (timeMs === ownMs) a++;
      if (timeMs === receivedMs) b++;
    }
    return merged;
  }
}
