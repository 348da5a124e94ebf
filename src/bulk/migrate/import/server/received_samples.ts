/** Counts the samples of one read on their way to a sink, as `count_over_time` does: without staleness markers. */
import {
  damageText,
  readChunk,
  Samples,
  type TimeRange,
} from '../../../../formats/prometheus_files/index.ts';
import { isStaleAt, type Labels, type SeriesColumns } from '../../../../lib/model/index.ts';
import type { EncodedChunk } from '../series_sorter.ts';
import type { SeriesSink } from './protocol.ts';

export class ReceivedSamples implements SeriesSink {
  readonly names: Set<string> = new Set();
  readonly #sink: SeriesSink;
  readonly #range: TimeRange;
  readonly #decoded = new Samples();
  /** By request. */
  readonly #counts = [0];
  #request = 0;

  constructor(sink: SeriesSink, range: TimeRange) {
    this.#sink = sink;
    this.#range = range;
  }

  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count);
  }

  begin(request: number): void {
    this.#request = request;
    this.#counts[request] = 0;
  }

  chunks(labels: Labels, chunks: readonly EncodedChunk[]): void {
    const samples = this.#decoded;
    samples.truncate(0);
    try {
      for (const { encoding, data } of chunks) readChunk(encoding, data, 0, data.length, samples);
    } catch (error) {
      throw new Error(`the source sent a chunk that cannot be read: ${damageText(error)}`);
    }
    // Chunks may overlap.
    samples.sort();
    this.#add(samples.columns(labels));
    this.#sink.chunks(labels, chunks);
  }

  columns(series: SeriesColumns): void {
    this.#add(series);
    this.#sink.columns(series);
  }

  #add(series: SeriesColumns): void {
    const [{ labels, timestamps }, { minMs, maxMs }] = [series, this.#range];
    let count = 0;
    for (let i = 0; i < timestamps.length; i++) {
      const timeMs = timestamps[i] as number;
      if (timeMs >= minMs && timeMs <= maxMs && !isStaleAt(series, i)) count++;
    }
    this.#counts[this.#request] = (this.#counts[this.#request] as number) + count;
    this.names.add(labels.metricName);
  }
}
