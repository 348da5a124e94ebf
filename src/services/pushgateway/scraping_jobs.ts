/** The cluster's own jobs that scrape the Pushgateway. While there is one, the built-in writes pause. */
import type { IncomingHttpHeaders } from 'node:http';
import type { ClusterParts } from '../../cluster/index.ts';
import {
  clusterHeader,
  digestOf,
  jobHeader,
  type ScrapeConfig,
  targetHeader,
} from '../../collect/scrape/settings.ts';
import type { Clock, Logger } from '../../lib/base/index.ts';

export interface ScrapingJobsDeps {
  readonly cluster: ClusterParts<'nodeId' | 'problems' | 'raft' | 'shards'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly scrapeConfigs: () => readonly ScrapeConfig[];
  readonly hasTarget: (job: string, labelsHash: bigint) => boolean;
}

/** A stored record may name no target. */
type Scraper = readonly [job: string, untilMs: number, target?: string];

const key = 'scraped';
const scrapersMax = 100;

export class ScrapingJobs {
  readonly #deps: ScrapingJobsDeps;
  /** The recorded targets that this node has had in its list. Others may be known only to the node that scrapes them. */
  #listed: ReadonlySet<string> = new Set();

  constructor(deps: ScrapingJobsDeps) {
    this.#deps = deps;
  }

  /**
   * If the request names a job and target of this cluster, records them for two to three of the job's
   * intervals.
   */
  noteRequest(headers: IncomingHttpHeaders): void {
    const { clock } = this.#deps;
    const [job, target] = [String(headers[jobHeader] ?? ''), String(headers[targetHeader] ?? '')];
    const intervalMs = this.#configs().get(job)?.scrapeIntervalMs;
    if (intervalMs === undefined || !this.#isFromThisCluster(headers) || !/^[0-9a-f]{0,16}$/.test(target))
      return;
    const [scrapers, nowMs] = [this.#recorded(), Math.floor(clock.nowMs())];
    const known = scrapers.find(([oneJob, , oneTarget = '']) => oneJob === job && oneTarget === target);
    if (known !== undefined && known[1] > nowMs + 2 * intervalMs) return;
    const renewed: Scraper = [job, nowMs + 3 * intervalMs, target];
    this.#record([...scrapers.filter((one) => one !== known), renewed].slice(-scrapersMax));
  }

  #record(scrapers: readonly Scraper[]): void {
    const { cluster, log } = this.#deps;
    const expiresAtMs = Math.max(0, ...scrapers.map(([, untilMs]) => untilMs));
    const put = { key, payload: Buffer.from(JSON.stringify(scrapers)), expiresAtMs };
    cluster.raft
      .propose({ kind: 'updateEntries', updates: [{ space: 'pushState', put }] })
      .catch((error: unknown) => log.debug({ err: error }, 'Failed to record a scrape of the Pushgateway'));
  }

  #isFromThisCluster(headers: IncomingHttpHeaders): boolean {
    const { cluster } = this.#deps;
    if (headers['user-agent']?.startsWith('Torchring/') !== true) return false;
    return headers[clusterHeader] === digestOf(cluster.raft.group()?.groupId ?? '');
  }

  /** Drops the targets that have left this node's list, and returns whether any remains. Every node calls it each second. */
  review(): boolean {
    const recorded = this.#recorded();
    const configs = recorded.length > 0 ? this.#configs() : undefined;
    const listed = new Set<string>();
    const active = recorded.filter(([job, , target = '']) => {
      const [name = '', id] = [configs?.get(job)?.jobName, `${job} ${target}`];
      const isListed = target !== '' && this.#deps.hasTarget(name, BigInt(`0x${target}`));
      if (isListed || this.#listed.has(id)) listed.add(id);
      return isListed || !listed.has(id);
    });
    this.#listed = listed;
    if (active.length < recorded.length && !this.#deps.cluster.raft.lacksQuorum) this.#record(active);
    return active.length > 0;
  }

  /**
   * The recorded scrapers whose jobs are still configured. Without a quorum none expires, because none can be
   * renewed.
   */
  #recorded(): Scraper[] {
    const { cluster, clock } = this.#deps;
    const record = cluster.raft.keyed('pushState').get(key);
    if (record === undefined) return [];
    const configs = this.#configs();
    const listed: unknown = JSON.parse(Buffer.from(record.payload).toString());
    // A stored record that is no list names no job.
    const scrapers: Scraper[] = Array.isArray(listed) ? listed : [];
    return scrapers.filter(
      ([job, untilMs]) => configs.has(job) && (cluster.raft.lacksQuorum || untilMs > clock.nowMs()),
    );
  }

  /** The jobs with `honor_labels`, by the digest of their name. */
  #configs(): Map<string, ScrapeConfig> {
    const jobs = this.#deps.scrapeConfigs().filter(({ honorLabels }) => honorLabels);
    return new Map(jobs.map((config) => [digestOf(config.jobName), config]));
  }
}
