/**
 * The series that every scrape writes about itself. They carry the target's labels only and no relabeling
 * touches them, so that `up` is there whatever the target exposes.
 */
import {
  type Labels,
  LabelsBuilder,
  metricNameLabel,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';

export interface ScrapeReport {
  readonly isUp: boolean;
  readonly durationMs: number;
  readonly scraped: number;
  readonly kept: number;
  /** If undefined, `addedBatch` writes this sample later. */
  readonly seriesAdded: number | undefined;
  /** Uncompressed; 0 when the scrape failed, -1 when it was too large. */
  readonly bodyBytes: number;
}

export interface ReportLimits {
  readonly timeoutMs: number;
  readonly sampleLimit: number;
}

type Measure = (report: ScrapeReport, limits: ReportLimits) => number | undefined;

const addedName = 'scrape_series_added';

const measures: readonly (readonly [string, Measure])[] = [
  ['up', (report) => (report.isUp ? 1 : 0)],
  ['scrape_duration_seconds', (report) => report.durationMs / 1000],
  ['scrape_samples_scraped', (report) => report.scraped],
  ['scrape_samples_post_metric_relabeling', (report) => report.kept],
  [addedName, (report) => report.seriesAdded],
];

const extraMeasures: readonly (readonly [string, Measure])[] = [
  ['scrape_timeout_seconds', (_, limits) => limits.timeoutMs / 1000],
  ['scrape_sample_limit', (_, limits) => limits.sampleLimit],
  ['scrape_body_size_bytes', (report) => report.bodyBytes],
];

interface ReportedSeries {
  readonly labels: Labels;
  readonly measure: Measure;
}

export class ReportSeries {
  readonly #series: readonly ReportedSeries[];
  readonly #limits: ReportLimits;

  /** `withExtra`: the feature `extra-scrape-metrics`. */
  constructor(targetLabels: Labels, limits: ReportLimits, withExtra: boolean) {
    this.#limits = limits;
    this.#series = (withExtra ? [...measures, ...extraMeasures] : measures).map(([name, measure]) => ({
      labels: new LabelsBuilder(targetLabels).set(metricNameLabel, name).labels(),
      measure,
    }));
  }

  /** The series are numbered by the order in which they are always written. */
  write(report: ScrapeReport, add: (index: number, labels: Labels, value: number) => void): void {
    const series = this.#series;
    for (let index = 0; index < series.length; index++) {
      const { labels, measure } = series[index] as ReportedSeries;
      const value = measure(report, this.#limits);
      if (value !== undefined) add(index, labels, value);
    }
  }

  addedBatch(timestampMs: number, seriesAdded: number): WriteBatch {
    const batch = new WriteBatchBuilder();
    for (const { labels } of this.#series)
      if (labels.get(metricNameLabel) === addedName) batch.add(labels, timestampMs, seriesAdded);
    return batch.finish();
  }

  get labels(): Labels[] {
    return this.#series.map(({ labels }) => labels);
  }
}
