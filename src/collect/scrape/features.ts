/** Applies the --enable-feature flags that affect scraping. */
import type { ScrapeConfig, ScrapeFeatures } from './config_types.ts';
import { defaultProtocols, protoFirstProtocols } from './protocols.ts';

export const noScrapeFeatures: ScrapeFeatures = { startTimeZeroSamples: false, typeAndUnitLabels: false };

const nativeHistograms = 'native-histograms';
const startTimes = 'created-timestamp-zero-ingestion';
const extraMetrics = 'extra-scrape-metrics';
const typeAndUnit = 'type-and-unit-labels';

/** Names that `withScrapeFeatures` knows. */
export const scrapeFeatureNames: readonly string[] = [
  nativeHistograms,
  startTimes,
  extraMetrics,
  typeAndUnit,
];

/**
 * Returns the jobs with the named features enabled. With native histograms or start times, a job that does not set
 * `scrape_protocols` prefers protobuf.
 */
export function withScrapeFeatures<Discovery>(
  configs: readonly ScrapeConfig<Discovery>[],
  names: readonly string[],
): readonly ScrapeConfig<Discovery>[] {
  const isOn = (name: string): boolean => names.includes(name);
  const isProtoFirst = isOn(nativeHistograms) || isOn(startTimes);
  return configs.map((config) => ({
    ...config,
    scrapeNativeHistograms: config.scrapeNativeHistograms || isOn(nativeHistograms),
    extraScrapeMetrics: config.extraScrapeMetrics || isOn(extraMetrics),
    scrapeProtocols:
      isProtoFirst && config.scrapeProtocols === defaultProtocols
        ? protoFirstProtocols
        : config.scrapeProtocols,
    features: { startTimeZeroSamples: isOn(startTimes), typeAndUnitLabels: isOn(typeAndUnit) },
  }));
}
