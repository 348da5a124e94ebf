/**
 * Scrapes one target; the caller decides when. A scrape is atomic: its batch has either the whole exposition, or only
 * staleness markers for the series of the last good scrape. It has the report series either way.
 */

import {
  type Clock,
  CodedError,
  errorText,
  type Observations,
  Pace,
  systemRandom,
  type Ticket,
} from '../../lib/base/index.ts';
import type { Relabeler } from '../../lib/config/index.ts';
import {
  type ColumnPool,
  formatDuration,
  type Labels,
  type SharedText,
  TextCache,
  type WriteBatch,
} from '../../lib/model/index.ts';
import type { ScrapeTicket } from './admission.ts';
import { ScrapeBatches } from './batches.ts';
import {
  type CacheGrowth,
  type CacheMemory,
  ScrapeCollector,
  type ScrapeCounts,
  type UnconfirmedSample,
} from './collector.ts';
import type { ScrapeConfig } from './config_types.ts';
import { isSkipped, ScrapeError } from './errors.ts';
import { acceptHeader, type ExpositionFormat, expositionFormat } from './exposition/content_type.ts';
import { CustomBucketsSink } from './exposition/custom_buckets.ts';
import { OpenMetricsReader } from './exposition/openmetrics.ts';
import { ProtobufReader } from './exposition/protobuf.ts';
import type { ExpositionOptions, ExpositionReader, ExpositionSink } from './exposition/sink.ts';
import { TextReader } from './exposition/text.ts';
import { withHistogramLabels } from './histogram_labels.ts';
import type { HttpClient, HttpResponse } from './http_client.ts';
import { clusterHeader, digestOf, jobHeader, targetHeader } from './job_header.ts';
import { MetadataStore } from './metadata.ts';
import type { ScrapeMetrics } from './metrics.ts';
import { ReportSeries } from './report.ts';
import { SampleLabeler } from './sample_labels.ts';
import { SeriesCache } from './series_cache.ts';
import { socketPathOf, type Target } from './target.ts';
import { TemplateScrapes } from './template_scrapes.ts';

export interface ScrapeLoopDeps {
  readonly target: Target;
  readonly config: ScrapeConfig;
  /** The job's `metricRelabelConfigs`, compiled. */
  readonly metricRelabeler: Relabeler;
  readonly client: Pick<HttpClient, 'get'>;
  readonly clock: Clock;
  readonly metrics: ScrapeMetrics;
  /** For the User-Agent: `Torchring/<version>`. */
  readonly version: string;
  readonly clusterId?: string;
  /** Strings shared with other loops of this thread; without it the loop has its own. */
  readonly texts?: TextCache;
  /** Strings shared with the head. */
  readonly sharedText?: SharedText;
  /** Batch buffers shared with other loops of this thread. */
  readonly columns?: ColumnPool;
  /** Called when a series to which staleness applies is exposed for the first time, or again. */
  readonly onNewSeries?: ((labels: Labels) => void) | undefined;
  /** Default: the series cache has no limit. */
  readonly memory?: CacheMemory;
  /** Changes when series are placed in other shards, where a scrape must then create them again. */
  readonly placement?: () => unknown;
  /** Called for each failed request. */
  readonly logFailure?: (target: string, message: string) => void;
  /** How much older than the scrape a sample may be for the store to accept it. A reload can change that. */
  readonly sampleAgeMsMax?: () => number;
}

type HeaderDeps = Pick<ScrapeLoopDeps, 'config' | 'target' | 'version' | 'clusterId'>;

interface ScrapeRun {
  readonly signal: AbortSignal | undefined;
  readonly ticket: ScrapeTicket | undefined;
}

type Reader = new (body: Uint8Array, sink: ExpositionSink, options: ExpositionOptions) => ExpositionReader;

const readers: Readonly<Record<ExpositionFormat, Reader>> = {
  text: TextReader,
  openmetrics: OpenMetricsReader,
  protobuf: ProtobufReader,
};
/** A smaller body is parsed without a pause. It has a few thousand series at most, which take 10 to 20 ms if they are new. */
const bytesAtOnce = 1 << 16;
/** Bytes of a larger body that are parsed between two checks of the clock. */
const bytesPerStep = 1 << 14;
/** A scrape with more unknown series waits for its turn to create them. */
const fewSeriesMax = 8_192;

/** One bit per format, because the same bytes can parse differently in another format. */
const dialects: Readonly<Record<ExpositionFormat, number>> = { text: 1, openmetrics: 2, protobuf: 4 };
const dialectsEnd = 8;

/** Counts of a scrape's samples that the store refused, by reason. */
export interface RefusedSamples {
  readonly outOfOrder: number;
  /** A different value for a timestamp that is already stored. */
  readonly duplicates: number;
  readonly outOfBounds: number;
  readonly exemplarsOutOfOrder: number;
}

export interface ScrapeResult {
  /** Samples, staleness markers and report series, all of one target. The caller returns it with `release`. */
  readonly batch: WriteBatch;
  readonly health: 'up' | 'down';
  /** Empty when up. */
  readonly lastError: string;
  readonly timestampMs: number;
  readonly durationMs: number;
  readonly counts: Readonly<ScrapeCounts>;
  readonly growth?: Readonly<CacheGrowth>;
  /** Uncompressed; 0 when nothing was read, -1 when body_size_limit was exceeded. */
  readonly bodyBytes: number;
  /** How many of the batch's first samples the target exposed. */
  readonly exposedSamples: number;
  /** Batch positions of the zero samples added at start times. */
  readonly zeros: readonly number[];
  /**
   * Set if `batch` lacks `scrape_series_added`, because the store may refuse new series. Returns the batch with that
   * sample, given the positions that the store has refused.
   */
  readonly reportAdded: ((isRefused: (at: number) => boolean) => WriteBatch) | undefined;
}

export class ScrapeLoop {
  readonly target: Target;
  readonly metadata: MetadataStore;
  /** A response has arrived, and waits for this node or is being parsed. */
  hasResponse = false;
  readonly #deps: ScrapeLoopDeps;
  readonly #cache: SeriesCache;
  readonly #batches: ScrapeBatches;
  readonly #labeler: SampleLabeler;
  readonly #report: ReportSeries;
  readonly #texts: TextCache;
  /** The fast path that reads only values. Undefined if the job needs start times or converts histograms. */
  readonly #template: TemplateScrapes | undefined;
  readonly #options: ExpositionOptions;
  /** Set if the job converts classic histograms to native ones. */
  readonly #customBuckets: CustomBucketsSink | undefined;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #intervalLengths: Observations;
  #startedAtMs: number | undefined;
  #lastBodyBytes = 0;
  /** The samples of the last scrape, and the placement under which it was parsed. */
  #lastKept = 0;
  #lastPlacement: unknown;
  #scrapesBegun = 0;
  #format: { readonly contentType: string; readonly format: ExpositionFormat } | undefined;

  constructor(deps: ScrapeLoopDeps) {
    const { target } = deps;
    const config = withHistogramLabels(deps.config, target.labels);
    this.target = target;
    this.#deps = config === deps.config ? deps : { ...deps, config };
    this.#labeler = new SampleLabeler(config, target.publicLabels, deps.metricRelabeler);
    this.#report = new ReportSeries(
      target.publicLabels,
      { timeoutMs: target.timeoutMs, sampleLimit: config.sampleLimit },
      config.extraScrapeMetrics,
    );
    const hashSeed = systemRandom().below(2 ** 32);
    this.metadata = new MetadataStore(hashSeed);
    this.#cache = new SeriesCache(hashSeed, deps.sharedText);
    this.#batches = new ScrapeBatches(this.#cache, deps.columns);
    this.#texts = deps.texts ?? new TextCache(hashSeed);
    this.#options = {
      typeAndUnitLabels: config.features.typeAndUnitLabels,
      startTimes: config.features.startTimeZeroSamples,
      nativeHistograms: config.scrapeNativeHistograms,
      classicHistograms: config.alwaysScrapeClassicHistograms,
    };
    if (config.convertClassicHistogramsToNhcb) {
      this.#customBuckets = new CustomBucketsSink(hashSeed, config.alwaysScrapeClassicHistograms);
    }
    const isPlain = !config.convertClassicHistogramsToNhcb && !config.features.startTimeZeroSamples;
    this.#template = isPlain ? new TemplateScrapes(this.metadata, this.#cache, deps.memory) : undefined;
    this.#intervalLengths = deps.metrics.intervalLength.of(formatDuration(target.intervalMs));
    this.#headers = headersOf(this.#deps);
  }

  /**
   * Scrapes once and stamps the samples with `timestampMs` (the scheduled time). A failing target gives a result with
   * health `down`; an abort rejects with the signal's reason, and a skipped scrape with a ScrapeError.
   * Calls must not overlap, which the target's actor asserts.
   */
  async scrape(timestampMs: number, signal?: AbortSignal, ticket?: ScrapeTicket): Promise<ScrapeResult> {
    const startedAtMs = this.#deps.clock.monotonicMs();
    this.#observeInterval(startedAtMs);
    const response = await this.#get(signal, ticket);
    if (!(response instanceof ScrapeError)) {
      this.hasResponse = true;
      try {
        return await this.#take(response, timestampMs, startedAtMs, { signal, ticket });
      } finally {
        this.hasResponse = false;
        response.release?.();
      }
    }
    if (isSkipped(response)) {
      this.#deps.metrics.scrapes.inc({ result: response.code });
      throw response;
    }
    const bodyBytes = response.code === 'body_size_limit' ? -1 : 0;
    this.#deps.logFailure?.(this.target.url, response.message);
    // The time that the nodes take to test their routes after a timeout is not the target's.
    const sinceMs = Math.max(startedAtMs, this.#deps.clock.monotonicMs() - this.target.timeoutMs);
    return this.#finish(this.#collector(timestampMs), timestampMs, sinceMs, bodyBytes, response);
  }

  async #get(
    signal: AbortSignal | undefined,
    ticket: Ticket | undefined,
  ): Promise<HttpResponse | ScrapeError> {
    try {
      return await this.#deps.client.get({
        url: this.target.url,
        socketPath: socketPathOf(this.target),
        headers: this.#headers,
        timeoutMs: this.target.timeoutMs,
        bodyBytesMax: this.#deps.config.bodySizeLimitBytes,
        bodyBytesExpected: this.#lastBodyBytes,
        ticket,
        ...(signal === undefined ? {} : { signal }),
      });
    } catch (error) {
      if (error instanceof ScrapeError) return error;
      throw error;
    }
  }

  /** A scrape that fails without being tried, such as when the job's target_limit is exceeded. */
  fail(timestampMs: number, reason: string): ScrapeResult {
    const error = new ScrapeError('target', reason);
    return this.#finish(this.#collector(timestampMs), timestampMs, this.#deps.clock.monotonicMs(), 0, error);
  }

  /**
   * Releases a batch, whose columns a later scrape reuses. Do not release a batch that may still be read, such as
   * after an append timed out.
   */
  release(batch: WriteBatch): void {
    this.#batches.release(batch);
  }

  /** Adds the samples that the store refused to the scrape metrics. */
  noteRefused({ outOfOrder, duplicates, outOfBounds, exemplarsOutOfOrder }: RefusedSamples): void {
    const { metrics } = this.#deps;
    if (outOfOrder > 0) metrics.outOfOrder.inc(outOfOrder);
    if (duplicates > 0) metrics.duplicates.inc(duplicates);
    if (outOfBounds > 0) metrics.outOfBounds.inc(outOfBounds);
    if (exemplarsOutOfOrder > 0) metrics.exemplarsOutOfOrder.inc(exemplarsOutOfOrder);
  }

  /** Cache entries, one per distinct text of a series. Bounded by the size of a successful scrape. */
  get cachedSpellings(): number {
    return this.#cache.entryCount;
  }

  /** The series of the last scrape to which staleness applies, and the report series. */
  currentSeries(): Labels[] {
    return [...this.#cache.trackedSeries(), ...this.#report.labels];
  }

  async #take(
    { body, contentType }: HttpResponse,
    timestampMs: number,
    startedAtMs: number,
    run: ScrapeRun,
  ): Promise<ScrapeResult> {
    this.#lastBodyBytes = body.length;
    const isDisplaced = this.#deps.placement?.() !== this.#lastPlacement;
    if (isDisplaced && this.#lastKept > fewSeriesMax) await run.ticket?.awaitCreation(run.signal);
    const isFirst = this.#cache.entryCount === 0 && body.length > 0;
    const turn = isFirst && run.ticket?.awaitFirstParse(Math.min(body.length, bytesAtOnce), run.signal);
    if (turn) await turn;
    const collector = this.#collector(timestampMs);
    if (contentType === this.#format?.contentType && this.#template?.take(body, collector) === true)
      return this.#finish(collector, timestampMs, startedAtMs, body.length);
    try {
      // An empty body is a successful scrape, whatever its content type.
      if (body.length > 0) await this.#parse(body, contentType, collector, run);
    } catch (error) {
      // The caller that cancelled the scrape may have ended the loop already.
      if (run.signal?.aborted === true) throw error;
      if (!(error instanceof CodedError)) throw error;
      return this.#finish(collector, timestampMs, startedAtMs, body.length, error);
    }
    if (body.length > 0) {
      this.#cache.commit((series) => collector.addStale(series));
      this.metadata.scrapeDone();
    } else this.#abandon(collector);
    const result = this.#finish(collector, timestampMs, startedAtMs, body.length);
    if (this.#format?.format !== 'protobuf')
      this.#template?.note(body, collector.isRepeated && !collector.isOverdrawn && this.metadata.isSettled);
    return result;
  }

  /** Marks all series of the last successful scrape stale. */
  #abandon(collector: ScrapeCollector): void {
    this.#cache.abandon((series) => collector.addStale(series));
    this.#template?.forget();
  }

  /** Rejects with ExpositionError, ScrapeError, HistogramError, or the signal's reason. */
  async #parse(
    body: Uint8Array,
    contentType: string,
    collector: ScrapeCollector,
    run: ScrapeRun,
  ): Promise<void> {
    // Most responses have the same content type as the previous one.
    if (this.#format?.contentType !== contentType) {
      const format = expositionFormat(contentType, this.#deps.config.fallbackScrapeProtocol);
      this.#format = { contentType, format };
    }
    const { format } = this.#format;
    const dialect = dialects[format];
    this.#cache.speak(dialect);
    this.metadata.begin(dialect, format === 'openmetrics');
    const numbering = this.#batches.numbering * dialectsEnd + dialect;
    const sink = this.#customBuckets?.begin(collector, numbering) ?? collector;
    try {
      const reader = new readers[format](body, sink, this.#options);
      if (reader.read(bytesAtOnce)) await this.#readOn(reader, collector, run);
      this.#customBuckets?.end();
    } finally {
      this.#countExceeded(collector);
      if (!collector.isCached) this.#customBuckets?.forget();
    }
    if (collector.isOverSampleLimit) throw new ScrapeError('sample_limit', 'sample limit exceeded');
    if (collector.isOverBucketLimit) {
      throw new ScrapeError('bucket_limit', 'histogram bucket limit exceeded');
    }
  }

  /** Yields, so that a large exposition does not block the thread. */
  async #readOn(
    reader: ExpositionReader,
    collector: ScrapeCollector,
    { signal, ticket }: ScrapeRun,
  ): Promise<void> {
    const pace = Pace.ofIngestion(this.#deps.clock, signal);
    do {
      if (collector.unknownSeries > fewSeriesMax) await ticket?.awaitCreation(signal);
      if (pace.due) await pace.pause();
    } while (reader.read(bytesPerStep));
  }

  /** An exceeded limit is counted even if the scrape then fails for another reason. */
  #countExceeded(collector: ScrapeCollector): void {
    const { metrics } = this.#deps;
    if (collector.isOverSampleLimit) metrics.exceededSampleLimit.inc();
    if (collector.isOverBucketLimit) metrics.exceededBucketLimit.inc();
  }

  #finish(
    collector: ScrapeCollector,
    timestampMs: number,
    startedAtMs: number,
    bodyBytes: number,
    error?: Error,
  ): ScrapeResult {
    const isUp = error === undefined;
    if (!isUp) {
      collector.discard();
      this.#abandon(collector);
    }
    const { counts, unconfirmed } = collector;
    const seriesAdded = unconfirmed === undefined ? counts.seriesAdded : undefined;
    const durationMs = this.#deps.clock.monotonicMs() - startedAtMs;
    this.#lastKept = counts.kept;
    this.#lastPlacement = this.#deps.placement?.();
    this.#report.write({ isUp, durationMs, ...counts, seriesAdded, bodyBytes }, (index, labels, value) =>
      collector.addReport(index, labels, value),
    );
    this.#count(counts, durationMs, bodyBytes, error);
    const batch = collector.batch();
    const reportAdded = unconfirmed && this.#addedReporter(unconfirmed, counts.seriesAdded, timestampMs);
    if (collector.isOverdrawn) this.#dropCache();
    return {
      batch,
      health: isUp ? 'up' : 'down',
      lastError: isUp ? '' : errorText(error),
      timestampMs,
      durationMs,
      counts,
      growth: collector.growth,
      bodyBytes,
      exposedSamples: collector.exposedSamples,
      zeros: collector.zeros,
      reportAdded,
    };
  }

  /** The next scrape is parsed like a first one, and marks no series stale. */
  #dropCache(): void {
    this.#batches.dropCache();
    this.#template?.forget();
    this.#scrapesBegun++;
  }

  /** As in Prometheus, a series stays new until a sample of it is stored. */
  #addedReporter(
    unconfirmed: readonly UnconfirmedSample[],
    seriesAdded: number,
    timestampMs: number,
  ): ScrapeResult['reportAdded'] {
    const scrape = this.#scrapesBegun;
    return (isRefused) => {
      const refused = unconfirmed.filter(({ at }) => isRefused(at));
      // A later scrape may have stored these series, or renumbered the cache.
      if (refused.length > 0 && scrape === this.#scrapesBegun) {
        for (const { entry } of refused) this.#cache.reject(entry, 'new');
        this.#template?.forget();
      }
      return this.#report.addedBatch(timestampMs, seriesAdded - refused.length);
    };
  }

  #collector(timestampMs: number): ScrapeCollector {
    this.#scrapesBegun++;
    return new ScrapeCollector({
      cache: this.#cache,
      batches: this.#batches,
      config: this.#deps.config,
      labeler: this.#labeler,
      metadata: this.metadata,
      texts: this.#texts,
      memory: this.#deps.memory,
      onNewSeries: this.#deps.onNewSeries,
      timestampMs,
      nowMs: this.#deps.clock.nowMs(),
      sampleAgeMsMax: this.#deps.sampleAgeMsMax?.() ?? Number.POSITIVE_INFINITY,
    });
  }

  #observeInterval(startedAtMs: number): void {
    if (this.#startedAtMs !== undefined)
      this.#intervalLengths.observe((startedAtMs - this.#startedAtMs) / 1000);
    this.#startedAtMs = startedAtMs;
  }

  #count(counts: ScrapeCounts, durationMs: number, bodyBytes: number, error: unknown): void {
    const { metrics } = this.#deps;
    const result = error === undefined ? 'ok' : error instanceof CodedError ? error.code : 'unknown';
    metrics.scrapes.inc({ result });
    metrics.duration.observe(durationMs / 1000);
    if (bodyBytes > 0) metrics.bodyBytes.inc(bodyBytes);
    if (error === undefined) metrics.samples.inc(counts.kept);
    if (counts.duplicates > 0) metrics.duplicates.inc(counts.duplicates);
    if (counts.outOfBounds > 0) metrics.outOfBounds.inc(counts.outOfBounds);
    if (result === 'body_size_limit') metrics.exceededBodySize.inc();
    if (result === 'label_limit') metrics.exceededLabelLimits.inc();
  }
}

/** The latest headers of each job. Most targets of a job have the same timeout, and so can share them. */
const jobHeaders = new WeakMap<ScrapeConfig, Readonly<Record<string, string>>>();
const timeoutHeader = 'x-prometheus-scrape-timeout-seconds';

export function headersOf(deps: HeaderDeps): Readonly<Record<string, string>> {
  const common = jobHeadersOf(deps);
  return deps.config.honorLabels
    ? { ...common, [targetHeader]: deps.target.labels.hash().toString(16) }
    : common;
}

function jobHeadersOf({
  config,
  target,
  version,
  clusterId = '',
}: HeaderDeps): Readonly<Record<string, string>> {
  const [known, timeout] = [jobHeaders.get(config), String(target.timeoutMs / 1000)];
  if (known?.[timeoutHeader] === timeout) return known;
  const headers = {
    accept: acceptHeader(config.scrapeProtocols, config.metricNameEscapingScheme),
    'accept-encoding': config.enableCompression ? 'gzip, zstd;q=0.5' : 'identity',
    'user-agent': `Torchring/${version}`,
    [timeoutHeader]: timeout,
    ...(config.honorLabels && {
      [jobHeader]: digestOf(config.jobName),
      [clusterHeader]: digestOf(clusterId),
    }),
  };
  jobHeaders.set(config, headers);
  return headers;
}
