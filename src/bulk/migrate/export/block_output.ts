/** An export as Prometheus blocks: one per UTC day, or several that overlap when a day has many series. */

import { BlockWriter } from '../../../formats/prometheus_files/index.ts';
import type { Clock } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import type { ExportOutput } from './output.ts';

/** Bounds the memory. Prometheus merges overlapping blocks when it compacts. */
const seriesPerBlockMax = 200_000;

export class BlockOutput implements ExportOutput {
  readonly #directory: string;
  readonly #clock: Clock;
  #block: BlockWriter | undefined;

  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  add(series: SeriesColumns): number {
    if (this.#block?.seriesCount === seriesPerBlockMax || this.#block?.mayHold(series.labels)) this.endDay();
    this.#block ??= new BlockWriter(this.#directory, this.#clock.nowMs());
    this.#block.add(series);
    return series.timestamps.length;
  }

  endDay(): number {
    this.#block?.finish();
    this.#block = undefined;
    return 0;
  }

  finish(): readonly string[] {
    return [];
  }

  abandon(): void {
    this.#block?.discard();
  }
}
