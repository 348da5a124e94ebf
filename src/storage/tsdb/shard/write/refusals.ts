/** What the limits on new series share: the series that are never refused, and the words of a refusal. */
import { type Labels, metricNameLabel } from '../../../../lib/model/index.ts';
import type { NewValues } from './new_values.ts';

/** Builds the message of a refusal. */
export type Refusal = () => string;

/** The status lists a refusal for this long. */
export const reportedMs: number = 2 * 60_000;
/** Characters of a name in a message. */
const nameLengthMax = 200;

const reportMetrics: ReadonlySet<string> = new Set([
  'up',
  'scrape_duration_seconds',
  'scrape_samples_scraped',
  'scrape_samples_post_metric_relabeling',
  'scrape_series_added',
  'scrape_timeout_seconds',
  'scrape_sample_limit',
  'scrape_body_size_bytes',
]);

export const isReportSeries = (labels: Labels): boolean => reportMetrics.has(labels.get(metricNameLabel));

export const quoted = (name: string): string => JSON.stringify(name.slice(0, nameLengthMax));
export const jobText = (job: string): string =>
  job === '' ? 'a sender without a job label' : `job ${quoted(job)}`;
export const metricText = (metric: string, job: string): string =>
  `metric ${quoted(metric)} of ${jobText(job)}`;

export function labelText({ values }: { readonly values: NewValues | undefined }): string {
  const label = values?.widest();
  return label === undefined ? '' : `, with the most new values in label ${quoted(label)}`;
}
