/** The metrics of scraping. Those that Prometheus also has use its names and help texts. */
import { Counter, Gauge, Histogram, RecentSummary, type Registry } from '../../lib/base/index.ts';

/** What the targets of a job say of their metric families. */
export interface MetadataSize {
  readonly job: string;
  readonly families: number;
  readonly bytes: number;
}

export interface ScrapeMetrics {
  readonly poolTargets: Gauge<'scrape_job'>;
  readonly poolTargetLimit: Gauge<'scrape_job'>;
  readonly pools: Counter;
  readonly poolsFailed: Counter;
  readonly poolReloads: Counter;
  readonly poolReloadsFailed: Counter;
  readonly intervalLength: RecentSummary;
  readonly exceededBodySize: Counter;
  readonly exceededSampleLimit: Counter;
  readonly exceededBucketLimit: Counter;
  readonly exceededLabelLimits: Counter;
  readonly duplicates: Counter;
  readonly outOfOrder: Counter;
  readonly outOfBounds: Counter;
  readonly exemplarsOutOfOrder: Counter;
  readonly scrapes: Counter<'result'>;
  readonly samples: Counter;
  readonly bodyBytes: Counter;
  readonly duration: Histogram;
}

/** Gauges that ask for the sizes, one of each job, when they are shown. */
export function registerMetadataMetrics(registry: Registry, sizes: () => Iterable<MetadataSize>): void {
  const gauge = (name: string, help: string, what: 'families' | 'bytes'): void => {
    new Gauge({
      name,
      help,
      labelNames: ['scrape_job'],
      registers: [registry],
      collect() {
        this.reset();
        for (const size of sizes()) this.set({ scrape_job: size.job }, size[what]);
      },
    });
  };
  gauge(
    'prometheus_target_metadata_cache_entries',
    'Total number of metric metadata entries in the cache',
    'families',
  );
  gauge(
    'prometheus_target_metadata_cache_bytes',
    'The number of bytes that are currently used for storing metric metadata in the cache',
    'bytes',
  );
}

export function createScrapeMetrics(registry: Registry): ScrapeMetrics {
  const registers = [registry];
  const counter = (name: string, help: string): Counter => new Counter({ name, help, registers });
  return {
    intervalLength: new RecentSummary(registry, {
      name: 'prometheus_target_interval_length_seconds',
      help: 'Actual intervals between scrapes.',
      quantiles: [0.01, 0.05, 0.5, 0.9, 0.99],
      labelName: 'interval',
    }),
    poolTargets: new Gauge({
      name: 'prometheus_target_scrape_pool_targets',
      help: 'Current number of targets in this scrape pool.',
      labelNames: ['scrape_job'],
      registers,
    }),
    poolTargetLimit: new Gauge({
      name: 'prometheus_target_scrape_pool_target_limit',
      help: 'Maximum number of targets allowed in this scrape pool.',
      labelNames: ['scrape_job'],
      // The same in every worker.
      aggregator: 'max',
      registers,
    }),
    pools: counter('prometheus_target_scrape_pools_total', 'Total number of scrape pool creation attempts.'),
    poolsFailed: counter(
      'prometheus_target_scrape_pools_failed_total',
      'Total number of scrape pool creations that failed.',
    ),
    poolReloads: counter(
      'prometheus_target_scrape_pool_reloads_total',
      'Total number of scrape pool reloads.',
    ),
    poolReloadsFailed: counter(
      'prometheus_target_scrape_pool_reloads_failed_total',
      'Total number of failed scrape pool reloads.',
    ),
    exceededBodySize: counter(
      'prometheus_target_scrapes_exceeded_body_size_limit_total',
      'Total number of scrapes that hit the body size limit',
    ),
    exceededSampleLimit: counter(
      'prometheus_target_scrapes_exceeded_sample_limit_total',
      'Total number of scrapes that hit the sample limit and were rejected.',
    ),
    exceededBucketLimit: counter(
      'prometheus_target_scrapes_exceeded_native_histogram_bucket_limit_total',
      'Total number of scrapes that hit the native histogram bucket limit and were rejected.',
    ),
    exceededLabelLimits: counter(
      'prometheus_target_scrape_pool_exceeded_label_limits_total',
      'Total number of times scrape pools hit the label limits, during sync or config reload.',
    ),
    duplicates: counter(
      'prometheus_target_scrapes_sample_duplicate_timestamp_total',
      'Total number of samples rejected due to duplicate timestamps but different values.',
    ),
    outOfOrder: counter(
      'prometheus_target_scrapes_sample_out_of_order_total',
      'Total number of samples rejected due to not being out of the expected order.',
    ),
    outOfBounds: counter(
      'prometheus_target_scrapes_sample_out_of_bounds_total',
      'Total number of samples rejected due to timestamp falling outside of the time bounds.',
    ),
    exemplarsOutOfOrder: counter(
      'prometheus_target_scrapes_exemplar_out_of_order_total',
      'Total number of exemplar rejected due to not being out of the expected order.',
    ),
    scrapes: new Counter({
      name: 'torchring_scrapes_total',
      help: 'Scrapes by result: ok, or the code of the error.',
      labelNames: ['result'],
      registers,
    }),
    samples: counter('torchring_scrape_samples_total', 'Samples read from targets and kept.'),
    bodyBytes: counter('torchring_scrape_body_bytes_total', 'Uncompressed bytes of expositions read.'),
    duration: new Histogram({
      name: 'torchring_scrape_duration_seconds',
      help: 'Duration of a scrape, including parsing.',
      buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
      registers,
    }),
  };
}
