/**
 * What the head holds of a shard as bytes, so that a restart takes it back as it was instead of sample by sample from
 * the WAL. Series with out-of-order samples or histograms are few and many-shaped: they are given sample by sample,
 * as a WAL has them. docs/formats/wal-frame.md draws the parts.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { FloatHistogram } from '../../../lib/model/index.ts';
import { snapshotKindMin } from '../wal/record.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { SampleColumn } from './sample_column.ts';
import { pageMask, SeriesExtra } from './series_page.ts';
import { Cell } from './shard_table.ts';
import { StepChunks } from './step_chunks.ts';

/** A part is put together in one step, and written in one piece. */
const partBytes: number = 32 * 1024;
/** Series passed over between two steps. */
const seriesPerStep = 1024;

const PartKind = { series: snapshotKindMin, blocks: snapshotKindMin + 1 } as const;
const StepFlag = { epochs: 1, starts: 2 } as const;
const notPlain = SeriesExtra.outOfOrder | SeriesExtra.histograms;

/** Samples of one series and one epoch. The columns are lent until the next step. */
export interface LooseSamples {
  /** The series' ID in its shard's WAL. */
  readonly id: number;
  readonly epoch: number;
  readonly count: number;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms: readonly (FloatHistogram | null)[] | undefined;
  readonly startTimes: Float64Array | undefined;
}

export interface SnapshotTarget {
  readonly shard: number;
  /** What is older is left out. */
  readonly fromMs: number;
  /** The reference of the series with that number in the WAL; negative when it is not to be had. */
  readonly refOf: (id: number) => number;
}

export class HeadSnapshots {
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;
  /** Where parts are put together: shards have their snapshots made one after another. */
  readonly #body = new ByteWriter(partBytes);
  readonly #part = new ByteWriter(partBytes);

  constructor(index: HeadIndex, samples: HeadSamples) {
    this.#index = index;
    this.#samples = samples;
  }

  /**
   * The parts with a shard's series up to WAL number `throughId`, each as it is when its part is put together: what
   * is appended between two steps may be in later parts. Parts are lent until the next step; `undefined` is a chance
   * to pause. Series that are in none are noted in `loose`. Nothing may be deleted or flushed before the end.
   */
  *parts(shard: number, throughId: number, loose: number[]): Generator<ByteWriter | undefined, void> {
    const { series } = this.#index;
    const chunks = this.#samples.chunks.snapshotWriter();
    const body = this.#body;
    const part = this.#part;
    const refs = this.#index.refs(shard);
    for (let k = 0; k < refs.length; ) {
      chunks.begin();
      body.reset();
      const stepEnd = Math.min(refs.length, k + seriesPerStep);
      let previousId = 0;
      for (; k < stepEnd && body.length < partBytes; k++) {
        const slot = series.slotOf(refs[k] as number);
        if (slot < 0) continue;
        const page = series.page(slot);
        const i = slot & pageMask;
        const id = page.id[i] as number;
        if (id === 0 || id > throughId) continue;
        if (((page.extras[i] as number) & notPlain) !== 0) {
          loose.push(refs[k] as number);
          continue;
        }
        if (page.tailCount[i] === 0) continue;
        body.varsint(id - previousId);
        previousId = id;
        body.varint(page.epoch[i] as number);
        this.#writeSteps(slot, body);
        chunks.write(page, i, body);
      }
      if (body.length === 0) {
        yield undefined;
        continue;
      }
      part.reset();
      part.u8(PartKind.series);
      chunks.finish(part);
      part.raw(body.bytes.subarray(0, body.length));
      yield part;
    }
    part.reset();
    this.#writeBlocks(shard, part);
    yield part;
  }

  /** All samples of the series that `parts` has left out, out-of-order ones too, in a form that an append can take. */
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
        const { times, values, count } = column;
        const histograms = column.takeHistograms();
        const startTimes = this.#samples.startTimes(slot, column);
        yield { id, epoch, count, times, values, histograms, startTimes };
      }
    }
  }

  /**
   * Takes a part back into a shard that has none of its series' samples. Returns whether a series has start times. Throws
   * ByteFormatError for bytes that are no part; the shard is then to be forgotten.
   */
  take(part: Uint8Array, target: SnapshotTarget): boolean {
    const reader = new ByteReader(part);
    const kind = reader.u8();
    if (kind === PartKind.blocks) {
      this.#readBlocks(target.shard, reader);
      return false;
    }
    if (kind !== PartKind.series) throw new ByteFormatError(`kind ${kind} of part is not known`);
    const chunks = this.#samples.chunks.snapshotReader();
    let hasStarts = false;
    let id = 0;
    try {
      chunks.begin(reader);
      while (reader.remaining > 0) {
        id += reader.varsint();
        const epoch = reader.varint();
        const steps = readSteps(reader);
        const ref = target.refOf(id);
        if (ref < 0) throw new ByteFormatError(`series ${id} is unknown`);
        const slot = this.#index.series.slotOf(ref);
        const page = this.#index.series.page(slot);
        const i = slot & pageMask;
        if (page.tailCount[i] !== 0) throw new ByteFormatError(`series ${id} is there twice`);
        const samples = chunks.read(page, i, reader);
        page.epoch[i] = epoch;
        this.#samples.setSteps(slot, steps);
        this.#count(slot, samples, target);
        if (steps.starts !== undefined) hasStarts = true;
      }
    } finally {
      chunks.end();
    }
    return hasStarts;
  }

  /** Notes the samples that a series has got, and drops those that are too old. */
  #count(slot: number, samples: number, { shard, fromMs }: SnapshotTarget): void {
    const { series, table } = this.#index;
    const { chunks } = this.#samples;
    const page = series.page(slot);
    const i = slot & pageMask;
    table.add(shard, Cell.samples, samples);
    if (chunks.oldestMs(page, i) < fromMs) this.#samples.dropBefore(slot, fromMs, 0);
    table.set(shard, Cell.oldestMs, Math.min(table.get(shard, Cell.oldestMs), chunks.oldestMs(page, i)));
    table.set(shard, Cell.newestMs, Math.max(table.get(shard, Cell.newestMs), page.newestMs(i)));
  }

  #writeSteps(slot: number, into: ByteWriter): void {
    const { epochs, starts } = this.#samples.steps(slot);
    into.u8((epochs === undefined ? 0 : StepFlag.epochs) | (starts === undefined ? 0 : StepFlag.starts));
    epochs?.write(into);
    starts?.write(into);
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

function readSteps(reader: ByteReader): { epochs: StepChunks | undefined; starts: StepChunks | undefined } {
  const flags = reader.u8();
  return {
    epochs: (flags & StepFlag.epochs) === 0 ? undefined : StepChunks.read(reader),
    starts: (flags & StepFlag.starts) === 0 ? undefined : StepChunks.read(reader),
  };
}
