/**
 * What the head holds of a shard as bytes, so that a restart takes it back as it was instead of sample by sample from
 * the WAL. Another replica gets the same parts. docs/formats/wal-frame.md draws the parts.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { HistogramColumn, Labels } from '../../../lib/model/index.ts';
import type { HeadPart } from '../wal/head_part.ts';
import { snapshotKindMin } from '../wal/record.ts';
import type { ChunkSnapshotWriter } from './chunk_snapshot.ts';
import { writeColumn } from './column_codec.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { SampleColumn } from './sample_column.ts';
import { SeriesFlag, SeriesIntake, type SnapshotTarget, type Taken } from './series_intake.ts';
import { pageMask, SeriesExtra } from './series_page.ts';

/** A part is put together in one step, and written in one piece. */
const partBytes: number = 32 * 1024;
/** Histograms are copied in one piece, so a step can take this many times as much of them. */
const histogramBytesFactor = 8;
/** Series passed over between two steps. */
const seriesPerStep = 1024;

/** The receiver may have to decode a transferred part, which it does in one step. */
const transferredSamplesMax = 200_000;

const PartKind = { series: snapshotKindMin, blocks: snapshotKindMin + 1 } as const;

/** Samples of one series and one epoch. The columns are lent until the next step. */
export interface LooseSamples {
  /** The series' ID in its shard's WAL. */
  readonly id: number;
  readonly epoch: number;
  readonly count: number;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms: HistogramColumn | undefined;
  readonly startTimes: Float64Array | undefined;
}

export class HeadSnapshots {
  readonly intake: SeriesIntake;
  readonly #outOfOrder = new SampleColumn();
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;
  /** Where parts are put together: shards have their snapshots made one after another. */
  readonly #body = new ByteWriter(partBytes);
  readonly #part = new ByteWriter(partBytes);

  constructor(index: HeadIndex, samples: HeadSamples) {
    this.#index = index;
    this.#samples = samples;
    this.intake = new SeriesIntake(index, samples);
  }

  /**
   * The parts with a shard's series up to WAL number `throughId`, each as it is when its part is put together: what
   * is appended between two steps may be in later parts. Parts are lent until the next step; `undefined` is a chance
   * to pause. Nothing may be deleted or flushed before the end.
   */
  *parts(shard: number, throughId: number): Generator<ByteWriter | undefined, void> {
    const { series } = this.#index;
    const chunks = this.#samples.chunks.snapshotWriter();
    const body = this.#body;
    const part = this.#part;
    const refs = this.#index.refs(shard);
    for (let k = 0; k < refs.length;) {
      chunks.begin();
      body.reset();
      const stepEnd = Math.min(refs.length, k + seriesPerStep);
      let previousId = 0;
      for (let work = 0; k < stepEnd && work < partBytes; k++) {
        const slot = series.slotOf(refs[k] as number);
        if (slot < 0) continue;
        const page = series.page(slot);
        const i = slot & pageMask;
        const id = page.id[i] as number;
        if (id === 0 || id > throughId) continue;
        if (this.#samples.isEmpty(slot)) continue;
        const before = body.length;
        body.varsint(id - previousId);
        this.#writeSeries(slot, this.#outOfOrderOf(slot), chunks, body);
        work += (body.length - before) / (this.#samples.histogramsOf(slot) ? histogramBytesFactor : 1);
        previousId = id;
      }
      if (body.length === 0) {
        yield undefined;
        continue;
      }
      part.reset();
      writeSeriesPart(chunks, body, part);
      yield part;
    }
    part.reset();
    this.#writeBlocks(shard, part);
    yield part;
  }

  refs(shard: number): Uint32Array {
    return this.#index.refs(shard);
  }

  /**
   * A shard's series for another replica, in parts of about `bytesMax` that are complete in themselves and lent until the next
   * step.
   */
  *transfer(
    shard: number,
    bytesMax: number,
    refs: Uint32Array = this.refs(shard),
  ): Generator<HeadPart, void> {
    const { series } = this.#index;
    const [body, part] = [new ByteWriter(), new ByteWriter()];
    for (let k = 0; k < refs.length;) {
      const chunks = this.#samples.chunks.snapshotWriter();
      const labels: Labels[] = [];
      let [oldestMs, newestMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
      chunks.begin();
      body.reset();
      const stepEnd = Math.min(refs.length, k + seriesPerStep);
      for (let count = 0; k < stepEnd && count < transferredSamplesMax; k++) {
        if (body.length >= bytesMax) break;
        const slot = series.slotOf(refs[k] as number);
        const [page, i] = [slot < 0 ? undefined : series.page(slot), slot & pageMask];
        if (page?.shard[i] !== shard) continue;
        const outOfOrder = this.#outOfOrderOf(slot);
        const size = this.#samples.chunks.size(page, i) + outOfOrder.count;
        if (size === 0) continue;
        count += size;
        labels.push(this.#index.labels(slot));
        oldestMs = Math.min(oldestMs, this.#samples.chunks.oldestMs(page, i), outOfOrder.oldestMs);
        newestMs = Math.max(newestMs, page.newestMs(i), outOfOrder.newestMs);
        body.varsint(1);
        this.#writeSeries(slot, outOfOrder, chunks, body);
      }
      part.reset();
      writeSeriesPart(chunks, body, part);
      body.reset();
      this.#writeBlocks(shard, body);
      const parts = [part, body].map(({ bytes, length }) => bytes.subarray(0, length));
      yield { series: labels, oldestMs, newestMs, chunks: parts };
    }
  }

  /** The winning out-of-order samples that go with the series' chunks. The column is lent until the next call. */
  #outOfOrderOf(slot: number): SampleColumn {
    const column = this.#outOfOrder;
    const extras = this.#index.series.page(slot).extras[slot & pageMask] as number;
    column.clear();
    if ((extras & SeriesExtra.outOfOrder) === 0) return column;
    this.#samples.readOutOfOrder(slot, column);
    column.sort();
    column.keepHighest();
    return column;
  }

  #writeSeries(slot: number, outOfOrder: SampleColumn, chunks: ChunkSnapshotWriter, into: ByteWriter): void {
    const page = this.#index.series.page(slot);
    const i = slot & pageMask;
    const { epochs, starts } = this.#samples.steps(slot);
    const histograms = this.#samples.histogramsOf(slot);
    into.varint(page.epoch[i] as number);
    into.u8(
      (epochs === undefined ? 0 : SeriesFlag.epochs) |
        (starts === undefined ? 0 : SeriesFlag.starts) |
        (histograms === undefined ? 0 : SeriesFlag.histograms) |
        (outOfOrder.count === 0 ? 0 : SeriesFlag.outOfOrder) |
        (page.tailCount[i] === 0 ? SeriesFlag.noChunks : 0),
    );
    epochs?.write(into);
    starts?.write(into);
    histograms?.write(into);
    if (outOfOrder.count > 0) writeColumn(outOfOrder, into);
    if (page.tailCount[i] !== 0) chunks.write(page, i, into);
  }

  /** All samples of these series, out-of-order ones too, in a form that an append can take. */
  *loose(refs: readonly number[]): Generator<LooseSamples, void> {
    const { series } = this.#index;
    const column = new SampleColumn();
    const [fromMs, toMs] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];
    for (const ref of refs) {
      const slot = series.slotOf(ref);
      if (slot < 0) continue;
      const id = series.page(slot).id[slot & pageMask] as number;
      this.#samples.readAll(slot, fromMs, toMs, OutOfOrder.both, column);
      // What takes the place of these samples between two steps is in the records after the snapshot.
      const epochs = new Set(column.epochs.subarray(0, column.count));
      for (const epoch of [...epochs].sort((a, b) => a - b)) {
        this.#samples.readEpoch(slot, fromMs, toMs, OutOfOrder.both, epoch, column);
        if (column.count === 0) continue;
        const { times, values, count, histograms } = column;
        const startTimes = this.#samples.startTimes(slot, column);
        yield { id, epoch, count, times, values, histograms, startTimes };
      }
    }
  }

  /** Merges parts into a shard. Throws ByteFormatError for bytes that are no part; the shard is then to be forgotten. */
  take(parts: readonly Uint8Array[], target: SnapshotTarget): Taken {
    const taken = { samples: 0, hasStartTimes: false };
    for (const part of parts) {
      const reader = new ByteReader(part);
      const kind = reader.u8();
      if (kind === PartKind.series) this.intake.take(reader, target, taken);
      else if (kind === PartKind.blocks) this.#readBlocks(target.shard, reader);
      else throw new ByteFormatError(`kind ${kind} of part is not known`);
    }
    return taken;
  }

  #writeBlocks(shard: number, into: ByteWriter): void {
    const blocks = this.#index.table.find(shard)?.blocks ?? new Map<number, Set<number>>();
    into.u8(PartKind.blocks);
    for (const [startMs, epochs] of blocks) {
      into.f64(startMs);
      into.varint(epochs.size);
      for (const epoch of epochs) into.varint(epoch);
    }
  }

  #readBlocks(shard: number, reader: ByteReader): void {
    while (reader.remaining > 0) {
      const startMs = reader.f64();
      for (let left = reader.varint(); left > 0; left--)
        this.#index.table.noteBlock(shard, startMs, reader.varint());
    }
  }
}

function writeSeriesPart(chunks: ChunkSnapshotWriter, body: ByteWriter, into: ByteWriter): void {
  into.u8(PartKind.series);
  chunks.finish(into);
  into.raw(body.bytes.subarray(0, body.length));
}
