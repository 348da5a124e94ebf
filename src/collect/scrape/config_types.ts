// A parsed `scrape_configs` entry, with everything inherited from `global` already filled in. Plain data:
// it is read in the control thread and used in the shard workers, so it must survive a structured clone.
import type { HttpClientConfig, RelabelConfig } from '../../lib/config/index.ts';

/** Scrape settings that come from feature flags instead of the configuration file. */
export interface ScrapeFeatures {
  /** Add a zero sample at a counter's start time, if the target exposes one. */
  readonly startTimeZeroSamples: boolean;
  /** Add the labels `__type__` and `__unit__`. */
  readonly typeAndUnitLabels: boolean;
}

/** OpenMetrics 2.0 may be listed, but is never requested. */
export type ListedProtocol = ScrapeProtocol | 'OpenMetricsText2.0.0' | 'OpenMetricsText2.0.0-rc';

export type ScrapeProtocol =
  | 'PrometheusProto'
  | 'PrometheusText0.0.4'
  | 'PrometheusText1.0.0'
  | 'OpenMetricsText0.0.1'
  | 'OpenMetricsText1.0.0';

export type NameValidationScheme = 'utf8' | 'legacy';
export type NameEscapingScheme = 'allow-utf-8' | 'underscores' | 'dots' | 'values';

/** 0 means no limit. */
export interface Limits {
  readonly bodySizeLimitBytes: number;
  readonly sampleLimit: number;
  readonly targetLimit: number;
  readonly labelLimit: number;
  readonly labelNameLengthLimit: number;
  readonly labelValueLengthLimit: number;
  readonly keepDroppedTargets: number;
}

/** What a job inherits from `global` unless it sets it. An empty path means none. */
interface Inherited extends Limits {
  readonly scrapeIntervalMs: number;
  readonly scrapeTimeoutMs: number;
  readonly scrapeProtocols: readonly ListedProtocol[];
  readonly alwaysScrapeClassicHistograms: boolean;
  readonly convertClassicHistogramsToNhcb: boolean;
  readonly scrapeNativeHistograms: boolean;
  readonly extraScrapeMetrics: boolean;
  readonly scrapeFailureLogFile: string;
  readonly metricNameValidationScheme: NameValidationScheme;
  readonly metricNameEscapingScheme: NameEscapingScheme;
}

/** One scrape job. `Discovery` is the union of discovery sections, which another module defines. */
export interface ScrapeConfig<Discovery = unknown> extends Inherited {
  readonly jobName: string;
  readonly honorLabels: boolean;
  readonly honorTimestamps: boolean;
  readonly trackTimestampsStaleness: boolean;
  readonly params: Readonly<Record<string, readonly string[]>>;
  readonly fallbackScrapeProtocol: ScrapeProtocol | undefined;
  /** Set by --enable-feature. */
  readonly features: ScrapeFeatures;
  readonly metricsPath: string;
  readonly scheme: string;
  readonly enableCompression: boolean;
  readonly nativeHistogramBucketLimit: number;
  readonly nativeHistogramMinBucketFactor: number;
  readonly httpClientConfig: HttpClientConfig;
  readonly serviceDiscoveryConfigs: readonly Discovery[];
  readonly relabelConfigs: readonly RelabelConfig[];
  readonly metricRelabelConfigs: readonly RelabelConfig[];
  /** Labels by which the job's series are spread over shards, in addition to job and instance. Sorted bytewise. */
  readonly placementLabels: readonly string[];
}

/** The `global` section, defaults filled in. */
export interface GlobalConfig extends Inherited {
  readonly evaluationIntervalMs: number;
  readonly ruleQueryOffsetMs: number;
  readonly queryLogFile: string;
  /** These three are accepted, and have no effect. */
  readonly queryMaxSeries: number;
  readonly queryMaxSamplesRead: number;
  readonly queryMaxDurationMs: number;
  /** `$VAR` and `${VAR}` in values are already expanded. */
  readonly externalLabels: Readonly<Record<string, string>>;
}
