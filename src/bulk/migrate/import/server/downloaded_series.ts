/** The selected series of one download, in a temporary file from which they are read group by group. */
import type { Labels, SeriesColumns } from '../../../../lib/model/index.ts';
import type { Scope } from '../scope.ts';
import { type EncodedChunk, SeriesSorter } from '../series_sorter.ts';
import { groupCount } from '../source.ts';
import type { SeriesSink } from './protocol.ts';

/** In a response, a histogram takes about as much room as this many floats. */
const histogramWeight = 30;

/**
 * The sorter has to write a partition a second time if it exceeds the memory budget. So each group has a sequence of partitions.
 * All series of a metric use the same position in it, and new metrics take the next position once a partition is half full.
 * The first position has only `up`, which a takeover reads before the rest.
 */
export class DownloadedSeries implements SeriesSink {
  /** How many the source has sent, by metric name. */
  readonly samples: Map<string, number> = new Map();
  readonly #scope: Scope;
  readonly #sorter: SeriesSorter;
  readonly #budgetBytes: number;
  /** By metric name. */
  readonly #positions = new Map([['up', 0]]);
  #lastPosition = 1;

  constructor(scope: Scope, budgetBytes: number, temporaryDirectory: string | undefined) {
    this.#scope = scope;
    this.#budgetBytes = budgetBytes;
    this.#sorter = new SeriesSorter(budgetBytes, temporaryDirectory);
  }

  chunks(given: Labels, chunks: readonly EncodedChunk[]): void {
    // A chunk begins with its number of samples.
    const count = chunks.reduce((sum, { data }) => sum + (((data[0] ?? 0) & 0x3f) << 8) + (data[1] ?? 0), 0);
    const labels = this.#admit(given, count);
    if (labels !== undefined) this.#sorter.addChunks(this.#partitionOf(labels), labels, chunks);
  }

  columns(series: SeriesColumns): void {
    const labels = this.#admit(
      series.labels,
      series.timestamps.length * (series.histograms ? histogramWeight : 1),
    );
    if (labels !== undefined) this.#sorter.addColumns(this.#partitionOf(labels), { ...series, labels });
  }

  /** Each series of the group once. The columns are valid until the next series. Throws DamageError for an invalid chunk. */
  *read(group: number, isUpEnough = false): Generator<SeriesColumns> {
    for (let position = 0; position <= (isUpEnough ? 0 : this.#lastPosition); position++)
      yield* this.#sorter.read(position * groupCount + group);
  }

  close(): void {
    this.#sorter.close();
  }

  #admit(labels: Labels, samples: number): Labels | undefined {
    const name = labels.metricName;
    this.samples.set(name, (this.samples.get(name) ?? 0) + samples);
    return this.#scope.admit(labels);
  }

  #partitionOf(labels: Labels): number {
    const position = this.#positions.get(labels.metricName) ?? this.#lastPosition;
    this.#positions.set(labels.metricName, position);
    const partition = position * groupCount + this.#scope.groupOf(labels);
    if (position === this.#lastPosition && this.#sorter.bytesOf(partition) > this.#budgetBytes / 2)
      this.#lastPosition++;
    return partition;
  }
}
