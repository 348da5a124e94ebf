/** The targets of a virtual cluster, which see who scrapes them when. */
import { delay } from '../../../src/base/index.ts';
import { placementShard } from '../../../src/cluster/index.ts';
import { isStaleNaN, type SeriesColumns } from '../../../src/model/index.ts';
import type { HttpClient } from '../../../src/scrape/index.ts';
import { scrapeConfig, targetAt } from '../../../src/scrape/testing/fixtures.ts';
import type { Host } from './network.ts';

export const scrapeIntervalMs = 5_000;
const config = scrapeConfig({ jobName: 'targets', scrapeIntervalMs });

interface Seen {
  /** Of the first scrape: all others come whole intervals later. */
  readonly firstMs: number;
  lastMs: number;
  lastBy: string;
  /** When two nodes that could reach each other came for the same scrape. */
  twiceMs: number;
}

interface Deps {
  /** Whether the nodes that run could all have heard of each other, for a scrape interval at least. */
  readonly isConnected: () => boolean;
  readonly fault: (text: string) => void;
}

export class VirtualTargets {
  readonly count: number;
  /** How far a scrape may be from its offset: 0, except while a node works by a time that it measured at its peers. */
  toleranceMs = 0;
  readonly #deps: Deps;
  readonly #seen = new Map<string, Seen>();

  constructor(count: number, deps: Deps) {
    this.count = count;
    this.#deps = deps;
  }

  get #addresses(): readonly string[] {
    return Array.from({ length: this.count }, (_, i) => `target-${i}:80`);
  }

  /** Whether the series of any target lie in that shard, of so many. */
  lieIn(shard: number, shards: number): boolean {
    return this.#addresses.some(
      (address) => placementShard(targetAt(address, config).publicLabels, shards) === shard,
    );
  }

  /** The sections of prometheus.yml that scrape these targets. */
  get configSections(): object {
    if (this.count === 0) return {};
    const interval = `${scrapeIntervalMs}ms`;
    return {
      global: { scrape_interval: interval, evaluation_interval: interval },
      scrape_configs: [{ job_name: config.jobName, static_configs: [{ targets: this.#addresses }] }],
    };
  }

  clientOf({ id, process }: Host): HttpClient {
    return {
      get: async ({ url }) => {
        this.#scraped(url, id, process.trueMs());
        await delay(process, 2);
        return {
          contentType: 'text/plain; version=0.0.4',
          body: Buffer.from(`scraped ${process.trueMs()}\n`),
        };
      },
      close: async () => undefined,
    };
  }

  #scraped(url: string, by: string, nowMs: number): void {
    const { isConnected, fault } = this.#deps;
    const seen = this.#seen.get(url) ?? { firstMs: nowMs, lastMs: 0, lastBy: '', twiceMs: 0 };
    this.#seen.set(url, seen);
    if (isConnected()) {
      const lateMs = (nowMs - seen.firstMs) % scrapeIntervalMs;
      if (Math.min(lateMs, scrapeIntervalMs - lateMs) > this.toleranceMs)
        fault(`${by} scrapes ${url} at another offset`);
      if (nowMs === seen.lastMs && nowMs === seen.twiceMs + scrapeIntervalMs)
        fault(`${seen.lastBy} and ${by} both scrape ${url}, for more than one interval`);
      if (nowMs === seen.lastMs) seen.twiceMs = nowMs;
    }
    seen.lastMs = nowMs;
    seen.lastBy = by;
  }

  /** Whether every target has been scraped since then. */
  areScrapedSince(sinceMs: number): boolean {
    return [...this.#seen.values()].filter(({ lastMs }) => lastMs >= sinceMs).length === this.count;
  }

  /** No target ever goes away, so that no series of them ends. */
  checkStored(series: readonly SeriesColumns[]): void {
    for (const { labels, values } of series)
      if (values.some((_, i) => isStaleNaN(values, i))) this.#deps.fault(`${labels} has a stale marker`);
  }
}
