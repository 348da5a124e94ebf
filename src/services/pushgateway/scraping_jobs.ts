/** The cluster's own jobs that scrape the Pushgateway. While there is one, the built-in writes pause. */
import type { IncomingHttpHeaders } from 'node:http';
import type { ClusterNode } from '../../cluster/index.ts';
import { jobHeader, jobIdOf, type ScrapeConfig } from '../../collect/scrape/settings.ts';
import type { Clock, Logger } from '../../lib/base/index.ts';

export interface ScrapingJobsDeps {
  readonly cluster: ClusterNode;
  readonly clock: Clock;
  readonly log: Logger;
  readonly scrapeConfigs: () => readonly ScrapeConfig[];
}

const key = 'scraped';
const recordedJobsMax = 100;

export class ScrapingJobs {
  readonly #deps: ScrapingJobsDeps;

  constructor(deps: ScrapingJobsDeps) {
    this.#deps = deps;
  }

  /** Records the request's job, if it has one, for two to three of its intervals. */
  noteRequest(headers: IncomingHttpHeaders): void {
    const { cluster, clock, log } = this.#deps;
    if (headers['user-agent']?.startsWith('Torchring/') !== true) return;
    const intervalsMs = this.#intervalsMs();
    const job = String(headers[jobHeader] ?? '');
    const [intervalMs, jobs, nowMs] = [intervalsMs.get(job), this.#recorded(), Math.floor(clock.nowMs())];
    if (intervalMs === undefined || (jobs.get(job) ?? 0) > nowMs + 2 * intervalMs) return;
    jobs.set(job, nowMs + 3 * intervalMs);
    const payload = Buffer.from(JSON.stringify([...jobs].slice(-recordedJobsMax)));
    const put = { key, payload, expiresAtMs: Math.max(...jobs.values()) };
    cluster
      .propose({ kind: 'updateEntries', updates: [{ space: 'pushState', put }] })
      .catch((error: unknown) => log.debug({ err: error }, 'Failed to record a scrape of the Pushgateway'));
  }

  get isScraped(): boolean {
    return this.#recorded().size > 0;
  }

  /** The jobs that are still configured, with their expiry. It cannot be renewed without a quorum, so none expires then. */
  #recorded(): Map<string, number> {
    const { cluster, clock } = this.#deps;
    const record = cluster.keyed('pushState').get(key);
    if (record === undefined) return new Map();
    const intervalsMs = this.#intervalsMs();
    const listed: unknown = JSON.parse(Buffer.from(record.payload).toString());
    // The record of release 0.3.0 names no job.
    const jobs: [string, number][] = Array.isArray(listed) ? listed : [];
    return new Map(
      jobs.filter(([job, untilMs]) => intervalsMs.has(job) && (cluster.isFrozen || untilMs > clock.nowMs())),
    );
  }

  /** Of the jobs with `honor_labels`, by their ID. */
  #intervalsMs(): Map<string, number> {
    const jobs = this.#deps.scrapeConfigs().filter(({ honorLabels }) => honorLabels);
    return new Map(jobs.map(({ jobName, scrapeIntervalMs }) => [jobIdOf(jobName), scrapeIntervalMs]));
  }
}
