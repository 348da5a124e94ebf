/** The labels with which one target overrides the histogram settings of its job. */
import { type Labels, type LabelsBuilder, parseGoBool, quoteGo } from '../../lib/model/index.ts';
import type { ScrapeConfig } from './config_types.ts';
import { ScrapeError } from './errors.ts';
import { defaultProtocols, protoFirstProtocols } from './protocols.ts';

const settings = [
  ['__scrape_native_histograms__', 'scrapeNativeHistograms'],
  ['__always_scrape_classic_histograms__', 'alwaysScrapeClassicHistograms'],
  ['__convert_classic_histograms_to_nhcb__', 'convertClassicHistogramsToNhcb'],
] as const;

/** Sets only the labels that a relabeling rule reads: any further label changes a target's hash, and with it its scrape times. */
export function setHistogramDefaults(builder: LabelsBuilder, config: ScrapeConfig): void {
  for (const [label, setting] of settings) {
    const isRead = config.relabelConfigs.some(({ sourceLabels }) => sourceLabels.includes(label));
    if (isRead && builder.get(label) === '') builder.set(label, String(config[setting]));
  }
}

/** Throws ScrapeError. */
export function checkHistogramLabels(labels: Labels): void {
  for (const [label] of settings) {
    const text = labels.get(label);
    if (text !== '' && parseGoBool(text) === undefined)
      throw new ScrapeError('target', `error parsing ${label}: ${quoteGo(text)} is not true or false`);
  }
}

/** Returns `job` itself if the target's labels change nothing. */
export function withHistogramLabels(job: ScrapeConfig, labels: Labels): ScrapeConfig {
  let config = job;
  for (const [label, setting] of settings) {
    const value = parseGoBool(labels.get(label)) ?? job[setting];
    if (value !== job[setting]) config = { ...config, [setting]: value };
  }
  // Only protobuf carries native histograms.
  const needsProtobuf = config.scrapeNativeHistograms && !job.scrapeNativeHistograms;
  return needsProtobuf && job.scrapeProtocols.join() === defaultProtocols.join()
    ? { ...config, scrapeProtocols: protoFirstProtocols }
    : config;
}
