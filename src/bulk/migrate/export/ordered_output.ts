/**
 * After a job's placement has changed, a series can be in several shards, which are read in any order of time. Readers
 * of text drop out-of-order samples, so such series are held back and merged at the end of the day.
 */

import { RecordSample } from '../../../formats/prometheus_files/index.ts';
import type { Placement, SeriesColumns } from '../../../lib/model/index.ts';
import { SeriesSorter } from '../import/series_sorter.ts';
import { dayMs } from '../import/source.ts';
import { spillBytesDefault } from '../import/spill.ts';
import type { ExportOutput } from './output.ts';

export class OrderedOutput implements ExportOutput {
  readonly #output: ExportOutput;
  readonly #mixedUntilMs: ReadonlyMap<string, number>;
  readonly #sample = new RecordSample();
  #sorter = new SeriesSorter(spillBytesDefault);

  constructor(output: ExportOutput, placement: Placement | undefined) {
    this.#output = output;
    const mixed = placement?.jobs.filter(({ mixedUntilMs }) => mixedUntilMs > 0);
    this.#mixedUntilMs = new Map(mixed?.map(({ job, mixedUntilMs }) => [job, mixedUntilMs]));
  }

  add(series: SeriesColumns): Promise<number> | number {
    const { labels, timestamps, values, histograms } = series;
    const dayStartMs = Math.floor((timestamps[0] as number) / dayMs) * dayMs;
    if (dayStartMs > (this.#mixedUntilMs.get(labels.get('job')) ?? -Infinity))
      return this.#output.add(series);
    const sample = this.#sample;
    const words = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
    this.#sorter.addSeries(0, sample.ref, labels);
    for (let i = 0; i < timestamps.length; i++) {
      sample.timeMs = timestamps[i] as number;
      sample.low = words[2 * i] as number;
      sample.high = words[2 * i + 1] as number;
      sample.histogram = histograms?.at(i) ?? undefined;
      this.#sorter.addSample(0, sample, false);
    }
    return 0;
  }

  async endDay(): Promise<number> {
    let written = 0;
    for (const series of this.#sorter.read(0)) written += await this.#output.add(series);
    this.#sorter.close();
    this.#sorter = new SeriesSorter(spillBytesDefault);
    return written + (await this.#output.endDay());
  }

  finish(): Promise<readonly string[]> | readonly string[] {
    return this.#output.finish();
  }

  abandon(): void {
    this.#sorter.close();
    this.#output.abandon();
  }
}
