/** The targets of a virtual cluster. They record which node scrapes them, and when. */

import { type HttpClient, ScrapeError } from '../../../../src/collect/scrape/index.ts';
import { scrapeConfig, targetAt } from '../../../../src/collect/scrape/testing/fixtures.ts';
import { delay } from '../../../../src/lib/base/index.ts';
import { isStaleNaN, Labels, placementShard, type SeriesColumns } from '../../../../src/lib/model/index.ts';
import type { Series } from '../../../stress/replication/client.ts';
import type { Egress } from './egress.ts';
import type { Host } from './network.ts';

export const scrapeIntervalMs = 5_000;
const config = scrapeConfig({ jobName: 'targets', scrapeIntervalMs });

/** A request that a target has responded to. */
export interface ServedScrape {
  readonly instance: string;
  readonly by: Host;
  readonly startMs: number;
}

/** A request to delete the samples of some targets. */
interface ScrapeDeletion {
  readonly instances: readonly string[];
  readonly fromMs: number;
  /** No later than the end of the request. */
  toMs: number;
}

/** The label by which `scraped` is spread. */
export const partLabel = 'part';
/** How far a timestamp may be from the start of its scrape, apart from the alignment of a late one. */
const offMsMax = 2;

interface Seen {
  /** The time of the first scrape. All others must follow at whole intervals. */
  readonly firstMs: number;
  lastMs: number;
  lastBy: string;
  /** When two nodes that could reach each other last made the same scrape. */
  twiceMs: number;
  movedMs: number;
  hasNewOwner?: boolean;
}

interface Deps {
  /** Whether all running nodes have been able to reach each other for at least one scrape interval. */
  readonly isConnected: () => boolean;
  readonly fault: (text: string) => void;
}

function commonest(values: readonly number[]): number | undefined {
  return [...Map.groupBy(values, (value) => value).values()].sort((a, b) => b.length - a.length)[0]?.[0];
}

export class VirtualTargets {
  readonly count: number;
  /**
   * How far a scrape may be from its offset: 0, except while a node uses the time that it measured at its
   * peers.
   */
  toleranceMs = 0;
  responseMs = 2;
  /** The expositions of targets that a test has configured itself. Their schedule is not checked. */
  expose: ((url: URL, headers: Readonly<Record<string, string>>) => string) | undefined;
  readonly served: ServedScrape[] = [];
  readonly deletions: ScrapeDeletion[] = [];
  readonly intervalMs: number;
  /** By host name, the labels of `scraped` in the exposition. */
  readonly #labels = new Map<string, string>();
  readonly #deps: Deps;
  readonly #seen = new Map<string, Seen>();

  constructor(count: number, intervalMs: number, deps: Deps) {
    this.intervalMs = intervalMs;
    this.count = count;
    this.#deps = deps;
  }

  get addresses(): readonly string[] {
    return Array.from({ length: this.count }, (_, i) => `target-${i}:80`);
  }

  /** Whether any target's series are in `shard`, given `shards` shards. */
  lieIn(shard: number, shards: number): boolean {
    return this.addresses.some(
      (address) => placementShard(targetAt(address, config).publicLabels, shards) === shard,
    );
  }

  /** The next scrape in a shard with a new owner follows a move, even if the shard has returned to the node that made the last one. */
  noteNewOwner(shard: number, shards: number): void {
    for (const address of this.addresses) {
      const { url, publicLabels } = targetAt(address, config);
      const seen = this.#seen.get(url);
      if (seen !== undefined && placementShard(publicLabels, shards) === shard) seen.hasNewOwner = true;
    }
  }

  /** Gives each `scraped` series a label that places it apart from its target, but not in the `avoided` shard. */
  addParts(shards: number, avoided: number | undefined): void {
    for (const instance of this.addresses) {
      const shardOf = (part: number, rule: string[]): number =>
        placementShard(
          Labels.fromRecord({ job: config.jobName, instance, [partLabel]: `${part}` }),
          shards,
          rule,
        );
      let part = 0;
      while ([shardOf(part, []), avoided].includes(shardOf(part, [partLabel]))) part++;
      this.#labels.set(instance.replace(':80', ''), `{${partLabel}="${part}"}`);
    }
  }

  /** A scrape that is late by up to a tenth of the interval has its scheduled time. */
  #mayBeStamped({ startMs }: ServedScrape, fromMs: number, toMs: number): boolean {
    const roundedMs = Math.round(startMs);
    return roundedMs + offMsMax >= fromMs && roundedMs - this.intervalMs / 10 - offMsMax <= toMs;
  }

  mayBeDeleted(scrape: ServedScrape): boolean {
    return this.deletions.some(
      ({ instances, fromMs, toMs }) =>
        instances.includes(`${scrape.instance}:80`) && this.#mayBeStamped(scrape, fromMs, toMs),
    );
  }

  /** The sections of prometheus.yml that scrape these targets. */
  get configSections(): object {
    if (this.count === 0) return {};
    const interval = `${this.intervalMs}ms`;
    return {
      global: { scrape_interval: interval, evaluation_interval: interval },
      scrape_configs: [{ job_name: config.jobName, static_configs: [{ targets: this.addresses }] }],
    };
  }

  clientOf(by: Host, egress: Egress): HttpClient {
    const { id, process } = by;
    return {
      get: async ({ url, headers, timeoutMs, signal, onConnect }) => {
        const instance = new URL(url).hostname;
        const failure = egress.failure(id, instance, process, timeoutMs, signal);
        if (failure !== undefined)
          throw await failure.catch(({ message }) => new ScrapeError('request', message));
        onConnect?.(undefined);
        const startMs = process.trueMs();
        if (this.expose === undefined) this.#scraped(url, id, startMs);
        await delay(process, this.responseMs);
        this.served.push({ instance, by, startMs });
        return {
          contentType: 'text/plain; version=0.0.4',
          body: Buffer.from(
            this.expose?.(new URL(url), headers) ??
              `scraped${this.#labels.get(instance) ?? ''} ${process.trueMs()}\n`,
          ),
        };
      },
      close: async () => undefined,
    };
  }

  #scraped(url: string, by: string, nowMs: number): void {
    const { isConnected, fault } = this.#deps;
    const seen: Seen = this.#seen.get(url) ?? {
      firstMs: nowMs,
      lastMs: 0,
      lastBy: '',
      twiceMs: 0,
      movedMs: 0,
    };
    this.#seen.set(url, seen);
    // A new owner makes up for a missing scrape at once, which may delay its next scheduled one.
    const hasMoved = by !== seen.lastBy || seen.hasNewOwner === true || nowMs - seen.lastMs > this.intervalMs;
    if (hasMoved) seen.movedMs = nowMs;
    if (isConnected()) {
      const lateMs = (nowMs - seen.firstMs) % this.intervalMs;
      const isOffSchedule = Math.min(lateMs, this.intervalMs - lateMs) > this.toleranceMs;
      if (isOffSchedule && !hasMoved && nowMs > seen.movedMs + this.responseMs + 1)
        fault(`${by} scrapes ${url} at another offset`);
      if (nowMs === seen.lastMs && nowMs === seen.twiceMs + this.intervalMs)
        fault(`${seen.lastBy} and ${by} both scrape ${url}, for more than one interval`);
      if (nowMs === seen.lastMs) seen.twiceMs = nowMs;
    }
    seen.lastMs = nowMs;
    seen.lastBy = by;
    seen.hasNewOwner = false;
  }

  /** Whether every target has been scraped since then. */
  areScrapedSince(sinceMs: number): boolean {
    return [...this.#seen.values()].filter(({ lastMs }) => lastMs >= sinceMs).length === this.count;
  }

  /** The served scrapes for which the `scraped` series have no sample. Two nodes that make the same scrape produce one. */
  unstored(stored: readonly Series[]): ServedScrape[] {
    const byInstance = Map.groupBy(stored, ({ metric }) => metric['instance']);
    const samples = new Map(
      byInstance.entries().map(([instance, series]) => {
        const timesMs = series.flatMap(({ values }) => values.map(([seconds]) => Math.round(seconds * 1000)));
        return [instance, { timesMs, offsetMs: commonest(timesMs.map((ms) => ms % this.intervalMs)) }];
      }),
    );
    return this.served.filter((scrape) => {
      const { timesMs = [], offsetMs } = samples.get(`${scrape.instance}:80`) ?? {};
      return !timesMs.some((ms) =>
        ms % this.intervalMs === offsetMs
          ? this.#mayBeStamped(scrape, ms, ms)
          : Math.abs(ms - Math.round(scrape.startMs)) <= offMsMax,
      );
    });
  }

  /** No target is ever removed, so no series may have a staleness marker. */
  checkStored(series: readonly SeriesColumns[]): void {
    for (const { labels, values } of series)
      if (values.some((_, i) => isStaleNaN(values, i))) this.#deps.fault(`${labels} has a stale marker`);
  }
}
