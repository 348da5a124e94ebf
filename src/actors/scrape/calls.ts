/** The calls about a worker's targets and the metadata of their metrics. */

import type { MetricMetadata } from '../../collect/scrape/index.ts';
import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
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
import { parseSelectors } from '../../query/promql/index.ts';
import type { HostedShards } from '../../storage/shards/index.ts';
import { pageTakenCall } from '../worker/messages.ts';
import { storedMetadata } from '../worker/stored_metadata.ts';
import { detoursCall } from './detour_report.ts';
import type { ScrapeManager } from './scrape_manager.ts';
import { skippedTargetsCall } from './skipped_targets.ts';
import type { ActiveTarget } from './target_listing.ts';

/** Targets may be many and each may have many families. */
const targetEntriesMax = 1_000_000;

export interface MetadataEntry {
  readonly metric: string;
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

/** `limit` counts metrics. */
type MetadataRequest = { metric?: string; limit?: number; limitPerMetric?: number };
/** `limit` counts entries. `matchTarget` is a selector for the labels of targets. */
type TargetMetadataRequest = { metric?: string; limit?: number; matchTarget?: string };

/** A brief listing may lack the discovered labels, which are most of a target's size. */
export const targetsCall: WorkerCall<{ isBrief?: boolean } | undefined, ActiveTarget> = workerCall('targets');
export const metadataCall: WorkerCall<MetadataRequest, MetadataEntry> = workerCall('metadata');
export const targetMetadataCall: WorkerCall<TargetMetadataRequest, object> = workerCall('targetMetadata');
/** The node is stopping: waits a few seconds for the scrapes in flight, and returns whether they are stored. */
export const drainScrapesCall: LocalCall<void, boolean> = localCall('drainScrapes', { deadlineMs: 7_000 });

type Parts = { calls: CallHandlers; scrapes: ScrapeManager; hosted: HostedShards };

export function handleScrapeCalls({ calls, scrapes, hosted }: Parts): void {
  calls.handle(targetsCall, (request) => scrapes.activeTargets(request?.isBrief));
  calls.handle(metadataCall, (request, { scope }) =>
    distinctMetadata(allMetadata(scrapes, hosted, scope), request).flatMap(([, entries]) => entries),
  );
  calls.handle(targetMetadataCall, (request, { scope }) => targetMetadata(scrapes, request, scope));
  calls.handle(skippedTargetsCall, () => scrapes.skipped());
  calls.handle(detoursCall, () => [scrapes.detours()]);
  calls.handle(pageTakenCall, () => undefined);
  calls.handle(drainScrapesCall, () => scrapes.drain());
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

/** Metadata from targets and from writes. */
function* allMetadata(
  scrapes: ScrapeManager,
  hosted: HostedShards,
  scope?: SeriesScope,
): Iterable<MetadataEntry> {
  for (const { families } of metadataIn(scope, scrapes))
    for (const { family: metric, type, help, unit } of families) yield { metric, type, help, unit };
  const mayRead = ownerTest(scope);
  for (const stored of storedMetadata(hosted)) {
    const sent = sentMetadata(stored);
    if (sent !== undefined && mayRead(sent.owner))
      yield { ...sent.entry, type: sent.entry.type || 'unknown' };
  }
}

/** The first metrics by name, each with its distinct entries. */
export function distinctMetadata(
  entries: Iterable<MetadataEntry>,
  { metric, limit, limitPerMetric }: MetadataRequest,
): [string, MetadataEntry[]][] {
  const byMetric = new Map<string, Map<string, MetadataEntry>>();
  for (const entry of entries) {
    if (metric !== undefined && entry.metric !== metric) continue;
    const known = byMetric.get(entry.metric) ?? new Map<string, MetadataEntry>();
    byMetric.set(entry.metric, known);
    if (known.size < (limitPerMetric || Infinity))
      known.set(`${entry.type}\n${entry.unit}\n${entry.help}`, entry);
  }
  const names = [...byMetric.keys()].sort().slice(0, limit);
  return names.map((name) => [name, [...(byMetric.get(name)?.values() ?? [])]]);
}

/** Entries omit the metric name if the request is for a single metric. */
function targetMetadata(
  scrapes: ScrapeManager,
  { metric, limit, matchTarget }: TargetMetadataRequest,
  scope?: SeriesScope,
): object[] {
  const matchers: readonly Matcher[] =
    matchTarget === undefined ? [] : parseSelectors([matchTarget], { emptyAllowed: true }).flat();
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
