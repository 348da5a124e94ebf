/**
 * Turns one exposition into a write batch, applying the job's timestamp settings and limits. A scrape is atomic, so its
 * samples are used only if the whole exposition is valid.
 */
import {
  type BatchExemplar,
  exemplarLabels,
  FloatHistogram,
  type Labels,
  metricNameLabel,
  setNormalNaN,
  setStaleNaN,
  type TextCache,
  type WriteBatch,
  withStartZeros,
} from '../../lib/model/index.ts';
import type { JobAdmission } from './admission.ts';
import type { ScrapeBatches } from './batches.ts';
import type { ScrapeConfig } from './config_types.ts';
import {
  type ExpositionSink,
  type HistogramSource,
  type MetadataKind,
  type MetadataLine,
  SampleNumber,
} from './exposition/sink.ts';
import type { ExpositionTemplate } from './exposition/template.ts';
import { limitedHistogram, schemaOfFactor, zeroHistogram } from './histogram_limits.ts';
import type { MetadataStore } from './metadata.ts';
import type { SampleLabeler } from './sample_labels.ts';
import type { SeriesCache } from './series_cache.ts';

/** Samples with timestamps further ahead of now are refused. */
const aheadMsMax = 10 * 60_000;
/** An older start time gets no zero sample, because Prometheus' head would refuse it too. */
const startTimeAgeMsMax = 60 * 60_000;
/** OpenMetrics timestamps are floats, so they can lie below the range of exact integers. */
const timestampMsMin = Number.MIN_SAFE_INTEGER;

/** What the cache keeps of a series besides its text, which it keeps twice. */
const entryBytes = 64;
/** The entry of a series that there is no memory for. */
const uncached = -1;

/** How a scrape has changed the target's series cache. */
export interface CacheGrowth {
  bytes: number;
  /** The new series that there was no memory for, those that relabeling drops apart, and the metric of the first. */
  refused: number;
  metric: string;
}

/** Decides which series enter a target's cache. */
export interface CacheMemory extends Pick<JobAdmission, 'mayGrow' | 'mayCache'> {
  isStored(labels: Labels): boolean;
}

export interface ScrapeCounts {
  /** Samples in the exposition. */
  scraped: number;
  /** Samples left after metric relabeling, over the limit or not. */
  kept: number;
  /** Series that were not in the last successful scrape. */
  seriesAdded: number;
  /** Samples that repeat a series of the same exposition. */
  duplicates: number;
  /** Samples too far in the future, or too old for the store. */
  outOfBounds: number;
}

/** The sample of a new series with an exposed timestamp. Only the store knows whether it is out of order. */
export interface UnconfirmedSample {
  /** Its position in the batch. */
  readonly at: number;
  /** Its entry in the series cache. */
  readonly entry: number;
}

export class ScrapeCollector implements ExpositionSink {
  readonly counts: ScrapeCounts = { scraped: 0, kept: 0, seriesAdded: 0, duplicates: 0, outOfBounds: 0 };
  readonly growth: CacheGrowth = { bytes: 0, refused: 0, metric: '' };
  /** The series whose labels had to be parsed, because the cache did not have them. */
  unknownSeries = 0;
  /** False once a series was left out of the cache. */
  isCached = true;
  #mayGrow = true;
  /** The cache has taken stored series that there is no memory for, so it must not outlast the scrape. */
  isOverdrawn = false;
  readonly #memory: CacheMemory | undefined;
  readonly #cache: SeriesCache;
  readonly #config: ScrapeConfig;
  readonly #labeler: SampleLabeler;
  readonly #metadata: MetadataStore;
  readonly #texts: TextCache;
  readonly #onNewSeries: ((labels: Labels) => void) | undefined;
  readonly #timestampMs: number;
  readonly #timestampMsMax: number;
  readonly #oldestMs: number;
  readonly #batches: ScrapeBatches;
  #exemplars: BatchExemplar[] = [];
  /** The batch index of the last sample's series, for its exemplars; -1 if that sample was dropped. */
  #lastPlace = -1;
  #lastSeries = -1;
  #lastTimestampMs = 0;
  /** Samples that count towards sample_limit. Native histograms do not. */
  #limited = 0;
  #isLastDefinedKept = false;
  isOverBucketLimit = false;
  /** Batch positions of the zero samples added at start times. */
  readonly zeros: number[] = [];
  #unconfirmed: UnconfirmedSample[] | undefined;
  #hasStale = false;
  /** The batch position after the last exposed sample; -1 until a staleness marker or report sample is added. */
  #exposedEnd = -1;

  constructor(deps: {
    cache: SeriesCache;
    batches: ScrapeBatches;
    config: ScrapeConfig;
    labeler: SampleLabeler;
    metadata: MetadataStore;
    texts: TextCache;
    onNewSeries: ((labels: Labels) => void) | undefined;
    memory?: CacheMemory | undefined;
    timestampMs: number;
    nowMs: number;
    sampleAgeMsMax: number;
  }) {
    this.#memory = deps.memory;
    this.#cache = deps.cache;
    this.#config = deps.config;
    this.#labeler = deps.labeler;
    this.#metadata = deps.metadata;
    this.#texts = deps.texts;
    this.#onNewSeries = deps.onNewSeries;
    this.#timestampMs = deps.timestampMs;
    this.#timestampMsMax = deps.nowMs + aheadMsMax;
    this.#oldestMs = Math.max(timestampMsMin, deps.timestampMs - deps.sampleAgeMsMax);
    this.#batches = deps.batches;
    this.#batches.begin();
  }

  /** Fast path for a body that differs from the last one only in its values. Otherwise returns false and adds nothing. */
  repeat(last: ExpositionTemplate, body: Uint8Array): boolean {
    this.#batches.repeat(last.kept, this.#timestampMs);
    if (!last.read(body, this.#batches.values)) {
      this.#batches.restart();
      return false;
    }
    this.counts.scraped = last.scraped;
    this.counts.kept = last.kept;
    return true;
  }

  /** Whether the target exposed a sample of each series that it exposed before, and nothing else. */
  get isRepeated(): boolean {
    return (
      this.isCached && this.#batches.isRepeated && !this.#hasStale && this.exposedSamples === this.counts.kept
    );
  }

  get isOverSampleLimit(): boolean {
    return this.#config.sampleLimit > 0 && this.#limited > this.#config.sampleLimit;
  }

  get unconfirmed(): readonly UnconfirmedSample[] | undefined {
    return this.#unconfirmed;
  }

  /** The number of samples in the batch before the staleness markers and report samples. */
  get exposedSamples(): number {
    return this.#exposedEnd < 0 ? this.#batches.sampleCount : this.#exposedEnd;
  }

  expectedEnd(body: Uint8Array, at: number): number {
    return this.#cache.expectedEnd(body, at);
  }

  get expectedId(): number {
    return this.#cache.expectedEntry;
  }

  find(body: Uint8Array, start: number, end: number): number {
    return this.#cache.find(body, start, end);
  }

  define(body: Uint8Array, start: number, end: number, pairs: readonly string[]): number {
    this.unknownSeries++;
    try {
      const labels = this.#labeler.resolve(pairs);
      this.#isLastDefinedKept = labels !== undefined;
      return this.#hasRoomFor(labels, entryBytes + 2 * (end - start))
        ? this.#cache.add(body, start, end, labels)
        : uncached;
    } catch (error) {
      // The sample whose labels fail the scrape still counts as scraped.
      this.counts.scraped++;
      throw error;
    }
  }

  #hasRoomFor(labels: Labels | undefined, bytes: number): boolean {
    const memory = this.#memory;
    this.#mayGrow &&= memory?.mayGrow(bytes) !== false;
    // A stored series goes on even without room to grow, since refusing it would leave a hole in its data.
    if (this.#mayGrow || (labels !== undefined && memory?.isStored(labels) === true)) {
      this.growth.bytes += bytes;
      if (!this.#mayGrow) this.isOverdrawn ||= memory?.mayCache(this.growth.bytes) === false;
      return true;
    }
    this.isCached = false;
    if (labels !== undefined && this.growth.refused++ === 0) this.growth.metric = labels.get(metricNameLabel);
    return false;
  }

  text(body: Uint8Array, start: number, end: number): string | undefined {
    return this.#texts.text(body, start, end);
  }

  sample(entry: number, numbers: Float64Array): void {
    this.counts.scraped++;
    this.#lastPlace = -1;
    if (entry === uncached) {
      // A lack of memory must not turn a scrape that exceeds sample_limit into a success.
      if (this.#isLastDefinedKept) this.#limited++;
      return;
    }
    const sighting = this.#cache.touch(entry);
    const series = this.#cache.seriesOf(entry);
    if (series < 0) return;
    this.counts.kept++;
    const isExplicit = this.#isExplicit(numbers);
    if (sighting === 'repeated' && !isExplicit) {
      this.counts.duplicates++;
      return;
    }
    this.#limited++;
    if (this.isOverSampleLimit) {
      this.#cache.reject(entry, sighting);
      return;
    }
    const timestampMs = isExplicit ? (numbers[SampleNumber.timestampMs] as number) : this.#timestampMs;
    if (timestampMs > this.#timestampMsMax || timestampMs < this.#oldestMs) {
      this.#cache.reject(entry, sighting);
      this.counts.outOfBounds++;
      return;
    }
    const place = this.#take(series, sighting === 'new', isExplicit, timestampMs);
    const batches = this.#batches;
    if ((numbers[SampleNumber.startTimeMs] as number) !== 0) {
      if (this.#isStart(series, numbers, timestampMs)) {
        batches.values[this.#addZero(place, numbers)] = 0;
      }
      this.#noteNewest(series, numbers, timestampMs);
    }
    this.#cache.setHistogram(series, false);
    if (isExplicit && sighting === 'new') this.#noteUnconfirmed(entry);
    const at = batches.add(place, timestampMs);
    const value = numbers[SampleNumber.value] as number;
    // biome-ignore lint/suspicious/noSelfCompare: the NaN test without a call
    if (value === value) batches.values[at] = value;
    else setNormalNaN(batches.values, at);
  }

  /** Throws HistogramError. Native histograms do not count towards sample_limit. */
  histogram(entry: number, source: HistogramSource, numbers: Float64Array): void {
    this.counts.scraped++;
    this.#lastPlace = -1;
    if (entry === uncached) return;
    const sighting = this.#cache.touch(entry);
    const series = this.#cache.seriesOf(entry);
    const { nativeHistogramBucketLimit, nativeHistogramMinBucketFactor } = this.#config;
    if (series < 0) return;
    this.counts.kept++;
    const isExplicit = this.#isExplicit(numbers);
    if (sighting === 'repeated' && !isExplicit) {
      this.counts.duplicates++;
      return;
    }
    const timestampMs = isExplicit ? (numbers[SampleNumber.timestampMs] as number) : this.#timestampMs;
    if (timestampMs > this.#timestampMsMax || timestampMs < this.#oldestMs) {
      this.#cache.reject(entry, sighting);
      this.counts.outOfBounds++;
      return;
    }
    const schemaMax = schemaOfFactor(nativeHistogramMinBucketFactor);
    const histogram = limitedHistogram(source.build(), nativeHistogramBucketLimit, schemaMax);
    if (histogram === undefined) {
      this.#cache.reject(entry, sighting);
      this.isOverBucketLimit = true;
      return;
    }
    const place = this.#take(series, sighting === 'new', isExplicit, timestampMs);
    if (this.#isStart(series, numbers, timestampMs)) {
      this.zeros.push(this.#batches.sampleCount);
      const startTimeMs = numbers[SampleNumber.startTimeMs] as number;
      this.#batches.addHistogram(place, startTimeMs, zeroHistogram(histogram));
    }
    if (this.#config.features.startTimeZeroSamples) this.#noteNewest(series, numbers, timestampMs);
    this.#cache.setHistogram(series, true);
    if (isExplicit && sighting === 'new') this.#noteUnconfirmed(entry);
    this.#batches.addHistogram(place, timestampMs, histogram);
  }

  #noteUnconfirmed(entry: number): void {
    this.#unconfirmed ??= [];
    this.#unconfirmed.push({ at: this.#batches.sampleCount, entry });
  }

  #isExplicit(numbers: Float64Array): boolean {
    return this.#config.honorTimestamps && !Number.isNaN(numbers[SampleNumber.timestampMs] as number);
  }

  /** Notes that the series has a sample in this scrape; returns its place in the batch. */
  #take(series: number, isNew: boolean, isExplicit: boolean, timestampMs: number): number {
    // As with the sample limit, series after the limit was exceeded do not count as added.
    if (isNew && !this.isOverBucketLimit) this.counts.seriesAdded++;
    if (!isExplicit || this.#config.trackTimestampsStaleness) {
      this.#cache.track(series);
      if (isNew) this.#onNewSeries?.(this.#cache.labelSets.get(series));
    }
    this.#lastPlace = this.#batches.placeOf(series);
    this.#lastSeries = series;
    this.#lastTimestampMs = timestampMs;
    return this.#lastPlace;
  }

  /** Whether to add a zero sample: the start time is recent, and later than the series' last sample. */
  #isStart(series: number, numbers: Float64Array, timestampMs: number): boolean {
    const startTimeMs = numbers[SampleNumber.startTimeMs] as number;
    if (!this.#config.features.startTimeZeroSamples || !(startTimeMs > 0)) return false;
    const isRecent = startTimeMs < timestampMs && startTimeMs >= timestampMs - startTimeAgeMsMax;
    return isRecent && startTimeMs > this.#cache.newestMs(series);
  }

  /** A scrape's timestamp is before its request, and a series can start in between. A later zero would count this sample twice. */
  #noteNewest(series: number, numbers: Float64Array, timestampMs: number): void {
    const startTimeMs = numbers[SampleNumber.startTimeMs] as number;
    this.#cache.setNewestMs(series, Math.max(startTimeMs || 0, timestampMs));
  }

  #addZero(place: number, numbers: Float64Array): number {
    this.zeros.push(this.#batches.sampleCount);
    return this.#batches.add(place, numbers[SampleNumber.startTimeMs] as number);
  }

  /** Exemplars that can't be stored are left out; they never fail a scrape. */
  exemplar(pairs: readonly string[], value: number, exposedTimestampMs: number): void {
    const timestampMs = Number.isNaN(exposedTimestampMs) ? this.#lastTimestampMs : exposedTimestampMs;
    if (this.#lastPlace < 0 || !(timestampMs >= timestampMsMin && timestampMs <= this.#timestampMsMax))
      return;
    const labels = exemplarLabels(pairs);
    if (labels === undefined) return;
    const exemplar = { ref: this.#lastPlace, labels, value, timestampMs };
    const untimed = this.#cache.untimedExemplars;
    if (Number.isNaN(exposedTimestampMs)) {
      // A repeated exemplar without a timestamp keeps its first one, so that the store drops it as a duplicate.
      const last = untimed.get(this.#lastSeries);
      if (last?.value === value && last.labels.equals(labels)) exemplar.timestampMs = last.timestampMs;
      else untimed.set(this.#lastSeries, exemplar);
    } else untimed.delete(this.#lastSeries);
    this.#exemplars.push(exemplar);
  }

  toldEnd(body: Uint8Array, at: number): number {
    return this.#metadata.toldEnd(body, at);
  }

  get toldType(): string {
    return this.#metadata.toldType;
  }

  metadata(kind: MetadataKind, body: Uint8Array, line: MetadataLine): void {
    this.#metadata.set(kind, body, line);
  }

  /** Drops the samples of a failed scrape, but keeps its counts. */
  discard(): void {
    this.#batches.restart();
    this.#cache.replace();
    this.#exemplars = [];
    this.zeros.length = 0;
    this.#unconfirmed = undefined;
  }

  /** Adds a staleness marker. `series` is an ID of the series cache. */
  addStale(series: number): void {
    this.#hasStale = true;
    this.#endExposed();
    if (this.#cache.isHistogram(series)) {
      this.#batches.addHistogram(this.#batches.placeOf(series), this.#timestampMs, FloatHistogram.stale);
      return;
    }
    const at = this.#batches.add(this.#batches.placeOf(series), this.#timestampMs);
    setStaleNaN(this.#batches.values, at);
  }

  /** Adds a sample of `up` or a `scrape_*` series. */
  addReport(index: number, labels: Labels, value: number): void {
    this.#endExposed();
    const at = this.#batches.add(this.#batches.placeOfReport(index, labels), this.#timestampMs);
    this.#batches.values[at] = value;
  }

  #endExposed(): void {
    if (this.#exposedEnd < 0) this.#exposedEnd = this.#batches.sampleCount;
  }

  batch(): WriteBatch {
    return withStartZeros(this.#batches.finish(this.#exemplars), this.zeros);
  }
}
