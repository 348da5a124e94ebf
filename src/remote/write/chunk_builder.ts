/**
 * Turns a shard's accepted or stored samples into chunks for one destination, without the samples that are not to be
 * sent.
 */

import { Relabeler } from '../../collect/scrape/index.ts';
import type { RemoteWriteConfig } from '../../formats/remote/index.ts';
import { atOnce, inSlices, type Pace } from '../../lib/base/index.ts';
import {
  HistogramColumn,
  histogramAt,
  LabelsBuilder,
  lowerBound,
  PackedHistograms,
  RowBuilder,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { type ExemplarSeries, IdTable, type NewSeries, type SampleParts } from '../../storage/tsdb/index.ts';
import type { RemoteStorageSettings } from '../settings.ts';
import { Chunk, type Counts, noCounts, wordsOf } from './chunk.ts';
import { ClassicHistograms } from './classic_histograms.ts';
import type { Range } from './position.ts';
import { droppedSeries, type Rewrite, SeriesTable } from './series_table.ts';

export type LabelSettings = Pick<RemoteStorageSettings, 'externalLabels' | 'nameScheme'>;

/** Dropped entries by the `reason` label of their metric. */
export type OnDropped = (reason: string, counts: Counts) => void;

const unknownSeries = -1;
/** The table keeps ended series until it has this many, and twice as many as are active. */
const tableSeriesMin = 20_000;
const rowBuilder = new RowBuilder();

export class ChunkBuilder {
  readonly #config: RemoteWriteConfig;
  readonly #rewrite: Rewrite;
  readonly #isVersion2: boolean;
  readonly #activeSeries: () => number;
  readonly #onDropped: OnDropped;
  readonly #classic: ClassicHistograms | undefined;
  #table: SeriesTable;
  /** For each shard, the table's series by WAL ID. */
  readonly #known = new Map<number, IdTable>();
  #renewAt = tableSeriesMin;
  #relabeledAway = noCounts();

  constructor(
    config: RemoteWriteConfig,
    labels: LabelSettings,
    activeSeries: () => number,
    onDropped: OnDropped,
  ) {
    this.#config = config;
    this.#rewrite = rewriter(config, labels);
    this.#isVersion2 = config.protobufMessage !== 'prometheus.WriteRequest';
    this.#classic = config.convertNhcbToClassic
      ? new ClassicHistograms(this.#isVersion2 || config.sendNativeHistograms)
      : undefined;
    this.#activeSeries = activeSeries;
    this.#onDropped = onDropped;
    this.#table = new SeriesTable(this.#rewrite);
  }

  forget(shard: number): void {
    this.#known.delete(shard);
  }

  fromRecord(
    shard: number,
    parts: SampleParts,
    series: () => Iterable<NewSeries>,
    range: Range,
    nowMs: number,
  ): Chunk {
    this.#renewTable();
    const known = this.#known.get(shard) ?? new IdTable(unknownSeries);
    this.#known.set(shard, known);
    this.#define(known, parts.newSeries);
    const { count, ids, times, histograms, startTimes } = parts;
    const exemplars = this.#config.sendExemplars ? (parts.exemplars ?? []) : [];
    const chunk = new Chunk(this.#table, count + exemplars.length, range, nowMs);
    const words = wordsOf(parts.values);
    const picks: number[] = [];
    for (let i = 0; i < count; i++) {
      const one = this.#seriesOf(known, ids[i] as number, series);
      if (!this.#isSent(one, histograms, i)) continue;
      const at = chunk.count++;
      chunk.put(at, one, times[i] as number, words, i);
      if (histograms !== undefined) picks.push(i);
      if (startTimes !== undefined) chunk.setStartTime(at, startTimes[i] as number);
    }
    chunk.sampleCount = chunk.count;
    if (exemplars.length > 0) this.#attach(chunk, exemplars, (id) => this.#seriesOf(known, id, series));
    const picked = histograms?.pick(picks);
    // Copies the bytes, so that the queue does not retain those of the whole write.
    if (picked !== undefined)
      chunk.histograms = PackedHistograms.concat([picked, chunk.count - picks.length]);
    this.#reportDropped();
    return this.#classic === undefined ? chunk : atOnce(this.#classic.convert(chunk));
  }

  /** Sorts by time, so that the position can advance within the chunk. */
  async fromStored(
    stored: readonly SeriesColumns[],
    exemplars: readonly ExemplarSeries[],
    range: Range,
    pace: Pace,
  ): Promise<Chunk> {
    const table = new SeriesTable(this.#rewrite);
    const series: number[] = [];
    const places = new Map<number, number>();
    for (const { labels, timestamps, histograms } of stored) {
      const one = table.add(labels);
      series.push(one);
      for (let i = 0; i < timestamps.length; i++) {
        const timeMs = timestamps[i] as number;
        if (this.#isSent(one, histograms, i)) places.set(timeMs, (places.get(timeMs) ?? 0) + 1);
      }
      if (pace.due) await pace.pause();
    }
    this.#reportDropped();
    const count = countsToPlaces(places);
    const chunk = new Chunk(table, count, range);
    chunk.count = count;
    chunk.sampleCount = count;
    const bySeries = new Map(exemplars.map((one) => [one.labels.key(), one.exemplars]));
    for (const [i, columns] of stored.entries()) {
      const own = bySeries.size === 0 ? undefined : bySeries.get(columns.labels.key());
      if (series[i] !== droppedSeries) this.#place(chunk, series[i] as number, columns, own, places);
      if (pace.due) await pace.pause();
    }
    return this.#classic === undefined ? chunk : inSlices(this.#classic.convert(chunk), pace);
  }

  #place(
    chunk: Chunk,
    series: number,
    { timestamps, values, histograms, startTimes }: SeriesColumns,
    exemplars: ExemplarSeries['exemplars'] | undefined,
    places: Map<number, number>,
  ): void {
    const words = wordsOf(values);
    const { length } = timestamps;
    const bySample =
      exemplars && Map.groupBy(exemplars, (one) => lowerBound(timestamps, 0, length - 1, one.timestampMs));
    for (let i = 0; i < length; i++) {
      const isHistogram = histograms?.has(i) === true;
      if (isHistogram && !this.#takesHistogram(histograms, i)) continue;
      const timeMs = timestamps[i] as number;
      const at = places.get(timeMs) as number;
      places.set(timeMs, at + 1);
      chunk.put(at, series, timeMs, words, i);
      if (isHistogram) {
        if (!(chunk.histograms instanceof HistogramColumn))
          chunk.histograms = new HistogramColumn(chunk.count);
        chunk.histograms.copy(at, histograms, i);
      }
      if (startTimes !== undefined) chunk.setStartTime(at, startTimes[i] as number);
      if (bySample?.has(i)) for (const exemplar of bySample.get(i) ?? []) chunk.addExemplar(at, exemplar);
    }
  }

  /** An exemplar travels with its series' last sample: remote write 2.0 allows no series without one. */
  #attach(
    chunk: Chunk,
    exemplars: NonNullable<SampleParts['exemplars']>,
    seriesOf: (id: number) => number,
  ): void {
    const entries = new Map(exemplars.map(({ id }) => [seriesOf(id), -1]));
    for (let at = 0; at < chunk.count; at++)
      if (entries.has(chunk.series[at] as number)) entries.set(chunk.series[at] as number, at);
    for (const exemplar of exemplars) {
      const { id } = exemplar;
      const series = seriesOf(id);
      if (series < 0) {
        this.#relabeledAway.exemplars++;
        continue;
      }
      if (entries.get(series) === -1) {
        const at = chunk.count++;
        chunk.series[at] = series;
        chunk.times[at] = exemplar.timestampMs;
        entries.set(series, at);
      }
      chunk.addExemplar(entries.get(series) as number, exemplar);
    }
  }

  #seriesOf(known: IdTable, id: number, series: () => Iterable<NewSeries>): number {
    const one = known.get(id);
    if (one !== unknownSeries) return one;
    this.#define(known, series());
    return known.get(id);
  }

  #define(known: IdTable, series: Iterable<NewSeries>): void {
    for (const { id, labels } of series)
      if (known.get(id) === unknownSeries) known.set(id, this.#table.add(labels));
  }

  /** Counts what is dropped. */
  #isSent(series: number, histograms: Chunk['histograms'], i: number): boolean {
    if (histograms?.has(i) !== true) {
      if (series < 0) this.#relabeledAway.samples++;
      return series >= 0;
    }
    if (!this.#isVersion2 && !this.#config.sendNativeHistograms && this.#classic === undefined) return false;
    if (series < 0) this.#relabeledAway.histograms++;
    else if (this.#takesHistogram(histograms, i)) return true;
    else this.#onDropped('nhcb_in_rw1_not_supported', { ...noCounts(), histograms: 1 });
    return false;
  }

  #takesHistogram(histograms: Chunk['histograms'], i: number): boolean {
    if (this.#isVersion2 || this.#classic !== undefined) return true;
    return (
      this.#config.sendNativeHistograms && !histogramAt(histograms, i, rowBuilder)?.layout.usesCustomBuckets
    );
  }

  #reportDropped(): void {
    const { samples, histograms, exemplars } = this.#relabeledAway;
    if (samples + histograms + exemplars === 0) return;
    this.#onDropped('dropped_series', this.#relabeledAway);
    this.#relabeledAway = noCounts();
  }

  /** Queued chunks keep the table that they were made with. */
  #renewTable(): void {
    if (this.#table.seriesCount < this.#renewAt) return;
    const active = this.#activeSeries();
    if (this.#table.seriesCount >= 2 * active) {
      this.#table = new SeriesTable(this.#rewrite);
      this.#known.clear();
      this.#classic?.forgetEnded();
    }
    this.#renewAt = Math.max(tableSeriesMin, 2 * active);
  }
}

/** Replaces the number of samples at each time with the place of the first of them. Returns the total. */
function countsToPlaces(byTime: Map<number, number>): number {
  let total = 0;
  for (const timeMs of Float64Array.from(byTime.keys()).sort()) {
    const count = byTime.get(timeMs) as number;
    byTime.set(timeMs, total);
    total += count;
  }
  return total;
}

/** As in Prometheus: external labels fill in for missing ones, and relabeling sees them. */
function rewriter(
  { writeRelabelConfigs }: RemoteWriteConfig,
  { externalLabels, nameScheme }: LabelSettings,
): Rewrite {
  const external = Object.entries(externalLabels);
  if (external.length === 0 && writeRelabelConfigs.length === 0) return (labels) => labels;
  const relabeler = new Relabeler(writeRelabelConfigs, nameScheme);
  return (labels) => {
    const builder = new LabelsBuilder(labels);
    for (const [name, value] of external) if (builder.get(name) === '') builder.set(name, value);
    return relabeler.apply(builder) ? builder.labels() : undefined;
  };
}
