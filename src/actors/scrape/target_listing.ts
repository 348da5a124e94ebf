/** A worker's targets in the shape of /api/v1/targets. */
import type { Target } from '../../collect/scrape/index.ts';
import { jobsOf, type TargetWriter } from '../../collect/staleness/index.ts';
import { formatDuration, fromFlat } from '../../lib/model/index.ts';
import type { AssignedTargets } from './assigned_targets.ts';
import type { TargetStatus } from './target_actor.ts';
import type { TargetRoute } from './target_route.ts';

export interface ActiveTarget {
  readonly [field: string]: unknown;
  readonly scrapeUrl: string;
  readonly node: string;
  readonly health: string;
  readonly lastError: string;
  readonly scrapePool: string;
  readonly labels: Readonly<Record<string, string>>;
  /** In a brief listing: the jobs of a target whose series have other `job` or `instance` labels than itself. */
  readonly jobs?: readonly string[] | undefined;
  /** In a brief listing, with `honor_labels`: whether its last scrape has shown those jobs. */
  readonly isRead?: boolean;
}

interface Listed {
  readonly target: Target;
  readonly status: TargetStatus;
  readonly refusal: string;
  readonly route?: TargetRoute | undefined;
  readonly writers?: () => TargetWriter[];
}

interface Job {
  readonly name: string;
  readonly assigned: AssignedTargets;
  readonly running: ReadonlyMap<unknown, Listed>;
}

/** Go's zero time, as Prometheus shows it. */
const neverScraped = '0001-01-01T00:00:00Z';
/** Listing all would take the memory that they were refused. */
const refusedListedMax = 100;

function* refusedTargets({ refused, pool }: AssignedTargets): Generator<Listed> {
  const refusal = `scrape skipped: the node is overloaded, and has no memory or time for ${refused.size} of this job's targets`;
  const status: TargetStatus = { health: 'unknown', lastError: '', lastScrapeMs: 0, lastDurationMs: 0 };
  let count = 0;
  for (const { labels } of refused.values()) {
    if (++count > refusedListedMax) return;
    const target = pool.targetOf(fromFlat(labels));
    if (target !== undefined) yield { target, status, refusal };
  }
}

const sharedJobs = (writers: readonly TargetWriter[] = []): readonly string[] | undefined =>
  writers.filter(({ isShared }) => isShared).map(jobsOf)[0];

export function listTargets(
  { name, assigned, running }: Job,
  node: string,
  isBrief: boolean,
): ActiveTarget[] {
  return [...running.values(), ...refusedTargets(assigned)].map(
    ({ target, status, refusal, route, writers }) => ({
      ...(isBrief
        ? {
            jobs: sharedJobs(writers?.()),
            ...(assigned.pool.config.honorLabels && { isRead: status.health === 'up' }),
          }
        : { discoveredLabels: target.discoveredLabels.toRecord() }),
      labels: target.publicLabels.toRecord(),
      scrapePool: name,
      scrapeUrl: target.url,
      lastError: refusal === '' ? status.lastError : refusal,
      lastScrape: status.lastScrapeMs === 0 ? neverScraped : new Date(status.lastScrapeMs).toISOString(),
      lastScrapeDuration: status.lastDurationMs / 1000,
      health: status.health,
      scrapeInterval: formatDuration(target.intervalMs),
      scrapeTimeout: formatDuration(target.timeoutMs),
      node,
      ...(route?.detour && { fetchedBy: route.detour.peer, fetchReason: route.detour.reason }),
    }),
  );
}
