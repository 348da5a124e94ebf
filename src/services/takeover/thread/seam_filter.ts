/** Compares the series of an import with those that the cluster has, in batches, and passes on the samples to store. */
import { normalized } from '../../../bulk/migrate/index.ts';
import {
  isStaleAt,
  matchersCovering,
  metricNameLabel,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
} from '../../../lib/model/index.ts';
import { sliceOf, type TransferClient } from '../../../storage/transfer/index.ts';
import type { Range } from '../machine/state.ts';
import { choose, neighbourMsMax, type RuleSchedule, type SeamRules } from './seam.ts';

const dayMs = 86_400_000;
const batchSamplesMax = 500_000;
const batchSeriesMax = 2_000;
const batchNamesMax = 200;
/** A label with a longer list of values does not narrow the read of a batch. */
const patternLengthMax = 4_000;
const none = new Float64Array(0);

export interface SeamSettings
  extends Pick<SeamRules, 'pushedFromMs' | 'ownRulesFromMs' | 'covered' | 'awaitsScrapes'> {
  readonly scrapedJobs: readonly string[];
  /** Spell `le` and `quantile` of scraped and recorded series as the cluster does, so that each series continues. */
  readonly normalizes: boolean;
  /** By the metric that the rules store. */
  readonly schedules: ReadonlyMap<string, readonly RuleSchedule[]>;
}

type Cluster = Pick<TransferClient, 'shardOf' | 'ranges' | 'read'>;

export class SeamFilter {
  /** The jobs of the series that both systems turned out to scrape. With `honor_labels`, no target has these jobs. */
  readonly sharedJobs: Set<string> = new Set();
  /** The metrics and jobs of the live series that only Prometheus gets, although it scrapes their job. */
  readonly unsharedMetrics: Set<string> = new Set();
  readonly unsharedJobs: Set<string> = new Set();
  readonly #cluster: Cluster;
  readonly #settings: SeamSettings;
  readonly #scrapedJobs: ReadonlySet<string>;
  readonly #nowMs: number;
  readonly #memoryShare: number;

  constructor(cluster: Cluster, settings: SeamSettings, nowMs: number, memoryShare = 1) {
    this.#cluster = cluster;
    this.#settings = settings;
    this.#scrapedJobs = new Set(settings.scrapedJobs);
    this.#nowMs = nowMs;
    this.#memoryShare = memoryShare;
  }

  async *filter(all: AsyncIterable<SeriesColumns>, range: Range): AsyncGenerator<SeriesColumns> {
    const { ownRulesFromMs, covered } = this.#settings;
    const isWhole =
      range.maxMs <
      Math.min(this.#nowMs - neighbourMsMax, ownRulesFromMs, covered?.results.minMs ?? ownRulesFromMs);
    const hasSamples = new Map<number, boolean>();
    let batch: SeriesColumns[] = [];
    let samples = 0;
    const names = new Set<string>();
    for await (const given of all) {
      if (given.timestamps.length === 0) continue;
      const series = this.#normalized(given);
      const shard = this.#cluster.shardOf(series.labels);
      if (!hasSamples.has(shard)) hasSamples.set(shard, await this.#hasSamples(shard, range));
      // Most of the history is older than anything that the cluster has.
      if (hasSamples.get(shard) === false && isWhole) {
        yield series;
        continue;
      }
      batch.push(sliceOf(series, 0, series.timestamps.length));
      samples += series.timestamps.length;
      names.add(series.labels.metricName);
      if (
        samples < this.#memoryShare * batchSamplesMax &&
        batch.length < batchSeriesMax &&
        names.size < batchNamesMax
      )
        continue;
      yield* this.#chosen(batch, range);
      [batch, samples] = [[], 0];
      names.clear();
    }
    yield* this.#chosen(batch, range);
  }

  #normalized(series: SeriesColumns): SeriesColumns {
    const { normalizes, schedules } = this.#settings;
    const { labels } = series;
    if (!normalizes) return series;
    const isProduced = this.#scrapedJobs.has(labels.get('job')) || schedules.has(labels.metricName);
    return isProduced ? { ...series, labels: normalized(labels) } : series;
  }

  async #hasSamples(shard: number, { minMs, maxMs }: Range): Promise<boolean> {
    // A short range is also compared with the samples around it.
    if (maxMs - minMs < neighbourMsMax) return true;
    const stored = await this.#cluster.ranges(shard, { fromMs: minMs, toMs: maxMs });
    return stored.some(({ fromMs, toMs }) => fromMs <= maxMs && toMs >= minMs);
  }

  async *#chosen(batch: readonly SeriesColumns[], range: Range): AsyncGenerator<SeriesColumns> {
    for (const [shard, ofShard] of Map.groupBy(batch, ({ labels }) => this.#cluster.shardOf(labels))) {
      const stored = await this.#storedTimes(shard, ofShard);
      for (const series of ofShard) {
        const picks = this.#choose(series, stored.get(series.labels.key()) ?? none, range);
        if (picks.length === series.timestamps.length) yield series;
        else if (picks.length > 0) yield seriesOfPoints(series.labels, pickPoints(pointsOf(series), picks));
      }
    }
  }

  #choose(series: SeriesColumns, stored: Float64Array, range: Range): number[] {
    const { labels, timestamps } = series;
    const job = labels.get('job');
    const schedules = this.#settings.schedules.get(labels.metricName) ?? [];
    const isScraped = this.#scrapedJobs.has(job);
    const rules = { ...this.#settings, range, nowMs: this.#nowMs, isScraped, schedules };
    const { picks, hasDoubles } = choose(series, stored, rules);
    if (schedules.length > 0) return picks;
    const last = timestamps.length - 1;
    const isLive = this.#nowMs - (timestamps[last] ?? 0) < neighbourMsMax && !isStaleAt(series, last);
    if (hasDoubles) this.sharedJobs.add(job);
    else if (isScraped && isLive) {
      this.unsharedMetrics.add(labels.metricName);
      this.unsharedJobs.add(job);
    }
    return picks;
  }

  /** The cluster's timestamps of these series, by label set, from shortly before their samples to shortly after. */
  async #storedTimes(shard: number, all: readonly SeriesColumns[]): Promise<Map<string, Float64Array>> {
    const wanted = all.map(({ labels }) => labels);
    const startMs = Math.min(...all.map(({ timestamps }) => timestamps[0] as number)) - neighbourMsMax;
    const endMs = Math.max(...all.map(({ timestamps }) => timestamps.at(-1) as number)) + neighbourMsMax;
    const matchers = matchersCovering(wanted).filter(
      ({ name, value }) => name === metricNameLabel || value.length <= patternLengthMax,
    );
    const selectors = [`{${matchers.join()}}`];
    const times = new Map<string, Float64Array>(wanted.map((labels) => [labels.key(), none]));
    // A read must stay within one UTC day.
    for (let fromMs = Math.max(0, startMs); fromMs <= endMs;) {
      const toMs = Math.min(endMs, fromMs - (fromMs % dayMs) + dayMs - 1);
      for await (const { labels, timestamps } of this.#cluster.read({ shard, selectors, fromMs, toMs })) {
        const earlier = times.get(labels.key());
        if (earlier === undefined) continue;
        const joined = new Float64Array(earlier.length + timestamps.length);
        joined.set(earlier);
        joined.set(timestamps, earlier.length);
        times.set(labels.key(), joined);
      }
      fromMs = toMs + 1;
    }
    return times;
  }
}
