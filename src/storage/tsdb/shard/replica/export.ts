/** Exports a shard's head as write batches. Each holds one epoch, because the epoch decides conflicts at the receiver. */

import { histogramAt, RowBuilder, type WriteBatch, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import type { HeadExport } from '../../memory/head_export.ts';

const decoded = new RowBuilder();

export interface ExportedBatch extends WriteBatch {
  /** To be given to `append` with `bypassOutOfOrder`. */
  readonly epoch: number;
}

export class Batches {
  readonly #samplesMax: number;
  /** By epoch; one series may alternate between epochs. */
  readonly #builders = new Map<number, WriteBatchBuilder>();

  constructor(samplesMax: number) {
    this.#samplesMax = samplesMax;
  }

  *add(series: HeadExport): Generator<ExportedBatch> {
    const { labels, times, values, count, histograms, startTimes, epochs } = series;
    for (let i = 0; i < count; i++) {
      const epoch = epochs?.[i] ?? series.epoch;
      const builder = this.#builder(epoch);
      const timeMs = times[i] as number;
      const startMs = startTimes?.[i] ?? 0;
      const histogram = histogramAt(histograms, i, decoded);
      if (histogram === null) builder.addFrom(labels, timeMs, values, i, startMs);
      else builder.addHistogram(labels, timeMs, histogram, startMs);
      if (builder.sampleCount >= this.#samplesMax) yield this.#finish(epoch, builder);
    }
  }

  #builder(epoch: number): WriteBatchBuilder {
    let builder = this.#builders.get(epoch);
    if (builder === undefined) {
      builder = new WriteBatchBuilder();
      this.#builders.set(epoch, builder);
    }
    return builder;
  }

  #finish(epoch: number, builder: WriteBatchBuilder): ExportedBatch {
    this.#builders.delete(epoch);
    return { epoch, ...builder.finish() };
  }

  *rest(): Generator<ExportedBatch> {
    for (const [epoch, builder] of this.#builders) yield this.#finish(epoch, builder);
  }
}
