/** Names of --enable-feature that change how targets are scraped, and what they make of a job. */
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
 * The jobs with these features on. Native histograms and start times come by protobuf, which is then asked for first where
 * the configuration names no protocols.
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
