/** A worker's reports on its targets and data, as JSON lists, for the pages that show the whole cluster. */

import type { MetricMetadata } from '../../collect/scrape/index.ts';
import { type Clock, Problems, type Registry } from '../../lib/base/index.ts';
import {
  isSubscope,
  type Labels,
  LabelsBuilder,
  type Matcher,
  matchesAll,
  metricNameLabel,
  type SeriesScope,
  scopeTest,
  sentMetadata,
} from '../../lib/model/index.ts';
import { parseSelector } from '../../query/promql/index.ts';
import type { WorkerBucket } from '../../storage/bucket/index.ts';
import type { Router } from '../../storage/ingest/index.ts';
import type { Moves, Repair } from '../../storage/replication/index.ts';
import {
  type ClusterView,
  type HostedShards,
  retentionReport,
  type ShardSplitter,
} from '../../storage/shards/index.ts';
import type { ScrapeManager } from '../scrape/scrape_manager.ts';
import { largeTargets } from './large_targets.ts';
import type { ReportFilter, ReportKind, ShardSize } from './messages.ts';
import type { SeriesLimiter } from './series_limiter.ts';
import { storedMetadata } from './stored_metadata.ts';

interface Sources {
  readonly bucket: Pick<WorkerBucket, 'report'>;
  readonly splitter: Pick<ShardSplitter, 'status'>;
  readonly limiter: Pick<SeriesLimiter, 'report' | 'groups'>;
  readonly router: Pick<Router, 'senders' | 'refusals'>;
  readonly repair: Pick<Repair, 'scrubber'>;
  readonly registry: Registry;
  readonly clock: Clock;
  readonly scrapes: ScrapeManager;
  readonly hosted: HostedShards;
  readonly view: Pick<ClusterView, 'owns'>;
  readonly moves: Pick<Moves, 'report'>;
}

/** Targets may be many and each may have many families. */
const targetEntriesMax = 1_000_000;

/** Rejects with QueryError if a selector is invalid. */
export async function reportOf(
  kind: ReportKind,
  filter: ReportFilter,
  sources: Sources,
): Promise<readonly object[]> {
  switch (kind) {
    case 'targets':
      return sources.scrapes.activeTargets();
    case 'metadata':
      return metadata(sources, filter);
    case 'targetMetadata':
      return targetMetadata(sources, filter);
    case 'shardSizes':
      return shardSizes(sources.hosted);
    case 'problems':
      return Problems.of(sources.registry).list();
    case 'bucket':
      return [sources.bucket.report()];
    case 'retention':
      return Promise.all(sources.hosted.directories.map(retentionReport));
    case 'scrub':
      return [sources.repair.scrubber.status()];
    case 'startScrub':
      return [sources.repair.scrubber.verify()];
    case 'senders':
      return sources.router.senders.uses();
    case 'refusedSeries':
      return sources.router.refusals.list(filter.metrics);
    case 'seriesQuotas':
      return [sources.limiter.report(filter.grants)];
    case 'seriesGroups':
      return sources.limiter.groups();
    case 'largeTargets':
      return largeTargets(sources);
    case 'split':
      return [sources.splitter.status()];
    case 'moves':
      // The first shard number identifies this worker among the node's reports.
      return sources.moves.report().map((move, _, all) => ({ ...move, worker: all[0]?.shard }));
    case 'cardinality':
      return cardinality(sources, filter.limit ?? 0);
  }
}

function shardSizes(hosted: HostedShards): ShardSize[] {
  return hosted.hosted.map((shard) => {
    const stats = hosted.store(shard)?.stats();
    return { shard, series: stats?.series ?? 0, bytes: stats?.blocksBytes ?? 0 };
  });
}

interface Entry {
  readonly metric: string;
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

/** A metric family is in scope if its name combined with its target's labels is. */
function metadataIn(
  scope: SeriesScope | undefined,
  scrapes: ScrapeManager,
): Iterable<{ readonly target: Labels; readonly families: readonly MetricMetadata[] }> {
  if (scope === undefined) return scrapes.metadata();
  const isInScope = scopeTest(scope);
  return [...scrapes.metadata()].map(({ target, families }) => ({
    target,
    families: [...families].filter(({ family }) =>
      isInScope(new LabelsBuilder(target).set(metricNameLabel, family).labels()),
    ),
  }));
}

/** Pushed metadata has no labels, so a reader sees it only if the writer's scope is within the reader's. */
function ownerTest(scope: SeriesScope | undefined): (owner: string) => boolean {
  if (scope === undefined) return () => true;
  const known = new Map([['', false]]);
  return (owner) => {
    if (!known.has(owner)) known.set(owner, isSubscope(JSON.parse(owner), scope));
    return known.get(owner) === true;
  };
}

/** Metadata from targets and from writes: each distinct entry once, for the first metrics by name. */
function metadata({ scrapes, hosted }: Sources, filter: ReportFilter): Entry[] {
  const byMetric = new Map<string, Map<string, Entry>>();
  const add = (entry: Entry): void => {
    if (filter.metric !== undefined && entry.metric !== filter.metric) return;
    const known = byMetric.get(entry.metric) ?? new Map<string, Entry>();
    byMetric.set(entry.metric, known);
    const perMetricMax = filter.limitPerMetric ?? 0;
    if (perMetricMax > 0 && known.size >= perMetricMax) return;
    known.set(`${entry.type}\n${entry.unit}\n${entry.help}`, entry);
  };
  for (const { families } of metadataIn(filter.scope, scrapes)) {
    for (const { family: metric, type, help, unit } of families) add({ metric, type, help, unit });
  }
  const mayRead = ownerTest(filter.scope);
  for (const stored of storedMetadata(hosted)) {
    const sent = sentMetadata(stored);
    if (sent !== undefined && mayRead(sent.owner)) add({ ...sent.entry, type: sent.entry.type || 'unknown' });
  }
  const metrics = [...byMetric.keys()].sort().slice(0, filter.limit ?? byMetric.size);
  return metrics.flatMap((metric) => [...(byMetric.get(metric)?.values() ?? [])]);
}

/** Entries omit the metric name if the request is for a single metric. */
function targetMetadata({ scrapes }: Sources, { metric, limit, matchTarget, scope }: ReportFilter): object[] {
  const matchers: readonly Matcher[] =
    matchTarget === undefined ? [] : parseSelector(matchTarget, { emptyAllowed: true });
  const entries: object[] = [];
  for (const { target, families } of metadataIn(scope, scrapes)) {
    // As in Prometheus, a target's families are listed completely or not at all.
    if (entries.length >= Math.min(limit ?? targetEntriesMax, targetEntriesMax)) break;
    if (!matchesAll(matchers, target)) continue;
    const labels = target.toRecord();
    for (const { family, type, help, unit } of families) {
      if (metric === undefined) entries.push({ target: labels, metric: family, type, help, unit });
      else if (metric === family) entries.push({ target: labels, type, help, unit });
    }
  }
  return entries;
}

/** One item for the worker. Only owners count their shards, or every replica would be counted. */
async function cardinality({ hosted, view }: Sources, topMax: number): Promise<object[]> {
  const owns = (shard: number): boolean => view.owns(shard);
  const stats = hosted.hosted.filter(owns).flatMap((shard) => hosted.store(shard)?.stats() ?? []);
  const stores = await hosted.cardinality(owns, topMax);
  return [
    {
      series: stores.reduce((sum, { series }) => sum + series, 0),
      seriesByMetric: stores.flatMap(({ seriesByMetric }) => seriesByMetric),
      seriesByPair: stores.flatMap(({ seriesByPair }) => seriesByPair),
      valuesByLabel: stores.flatMap(({ valuesByLabel }) => valuesByLabel),
      // JSON cannot represent Infinity.
      minTimeMs: finite(Math.min(...stats.map(({ minTimeMs }) => minTimeMs))),
      headMinTimeMs: finite(Math.min(...stats.map(({ headMinTimeMs }) => headMinTimeMs))),
      maxTimeMs: finite(Math.max(...stats.map(({ maxTimeMs }) => maxTimeMs))),
    },
  ];
}

const finite = (timeMs: number): number | null => (Number.isFinite(timeMs) ? timeMs : null);
