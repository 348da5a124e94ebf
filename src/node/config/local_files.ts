/**
 * Checks the files that a node's own configuration names, before it votes with it. A version that is in force is applied
 * without this check, and a file that is missing then fails only its job.
 */
import { open } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { Relabeler } from '../../collect/scrape/settings.ts';
import { errorText } from '../../lib/base/index.ts';
import { openDispatcher } from '../../lib/http/index.ts';
import type { PrometheusConfig } from './config.ts';

type Job = PrometheusConfig['scrapeConfigs'][number];

const unusedLimits = { perOriginMax: 1, idleMs: 1, connectTimeoutMs: 1 };

/** Rejects if a worker could not set the job up. */
export async function checkJob(job: Job): Promise<void> {
  new Relabeler([...job.relabelConfigs, ...job.metricRelabelConfigs], job.metricNameValidationScheme);
  await (await openDispatcher(job.httpClientConfig, unusedLimits)).destroy();
}

/** A job that has been running without its TLS files does not block the changes to others. */
export async function checkChangedJobs(config: PrometheusConfig, before: PrometheusConfig): Promise<void> {
  const known = new Map(before.scrapeConfigs.map((job) => [job.jobName, job]));
  const settingsOf = (job: Job | undefined): unknown => job && { ...job, serviceDiscoveryConfigs: [] };
  for (const job of config.scrapeConfigs)
    if (!isDeepStrictEqual(settingsOf(job), settingsOf(known.get(job.jobName)))) await checkJob(job);
}

export async function checkLogFiles({ global, scrapeConfigs }: PrometheusConfig): Promise<void> {
  const failures = new Map([
    ...scrapeConfigs.map((job) => [job.scrapeFailureLogFile, "can't create json log file"] as const),
    [global.queryLogFile, "the query log can't be opened"],
  ]);
  for (const [path, failure] of failures) {
    try {
      if (path !== '') await (await open(path, 'a')).close();
    } catch (cause) {
      throw new Error(`${failure}: ${errorText(cause)}`, { cause });
    }
  }
}
