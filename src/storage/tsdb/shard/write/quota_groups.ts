/** The groups of the policy's series limits, as one worker counts them. */
import {
  compileScope,
  type Labels,
  limitId,
  type Matcher,
  type SeriesLimit,
} from '../../../../lib/model/index.ts';
import { DistinctSeries } from './distinct_series.ts';

export type MetricCount = readonly [metric: string, series: number];

/**
 * Ended series take memory until they leave the head, so a group may create only `times` its limit within `minutes`. That
 * allows a start and three rollouts of everything. The memory of `seriesMin` series harms nobody.
 */
export const churnBound = { times: 4, minutes: 10, seriesMin: 1_000 } as const;
/** The key under which a group's new series are counted is the group's key after this character, which no ID has. */
export const churnPrefix = '+';

export interface Limit extends SeriesLimit {
  /** Depends on `match` and `per` only, so that a group keeps its key through other changes of the policy. */
  readonly id: string;
  readonly matchers: readonly Matcher[];
  /** If this is set, the limit counts the new series of that one's groups, and not the active ones. */
  readonly boundsChurnOf?: Limit;
}

/** If several limits differ only in `max_series`, the lowest one applies. Each is followed by its bound on churn. */
export function compileLimits(limits: readonly SeriesLimit[]): Limit[] {
  const byId = new Map<string, Limit>();
  for (const limit of limits.toSorted((a, b) => b.maxSeries - a.maxSeries)) {
    const id = limitId(limit);
    byId.set(id, { ...limit, id, matchers: compileScope([limit.match]).flat() });
  }
  return [...byId.values()].flatMap((limit) => {
    const maxSeries = Math.max(churnBound.seriesMin, churnBound.times * limit.maxSeries);
    return [limit, { ...limit, id: churnPrefix + limit.id, maxSeries, boundsChurnOf: limit }];
  });
}

export function groupKey({ id, per }: Pick<Limit, 'id' | 'per'>, labels: Pick<Labels, 'get'>): string {
  let key = id;
  for (const name of per) key += `\0${labels.get(name)}`;
  return key;
}

export class Group {
  readonly key: string;
  readonly limit: Limit;
  /** The series that count against the limit. */
  active = 0;
  /** Since the running count began. */
  added = 0;
  /** Active and ended series. They are counted less often than the active ones. */
  inHead = 0;
  /** Under a bound on churn: the new series of each recent minute. */
  created: Map<number, number> | undefined;
  granted: number | undefined;
  /** The last grant says that the cluster has no room for all the series that this worker refuses. */
  isExhausted = false;
  largest: readonly MetricCount[] = [];
  largestInHead: readonly MetricCount[] = [];
  /** From the last grant. */
  largestInCluster: MetricCount | undefined;
  wanted = 0;
  /** A sender repeats a series in its retries and in a backlog, which must not look like more demand. */
  refusedSinceReport: DistinctSeries | undefined;
  refusedAtMs: number = Number.NEGATIVE_INFINITY;
  /** The time of the last refusal that was not just a wait. */
  exhaustedAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(key: string, limit: Limit) {
    this.key = key;
    this.limit = limit;
  }

  want(labels: Labels, nowMs: number): void {
    this.refusedSinceReport ??= new DistinctSeries();
    this.refusedSinceReport.add(labels);
    this.wanted = Math.max(this.wanted, this.refusedSinceReport.size, 1);
    this.refusedAtMs = nowMs;
  }

  add(labels: Labels, nowMs: number): void {
    this.active++;
    this.added++;
    if (this.wanted > 0) this.wanted--;
    this.refusedSinceReport?.delete(labels);
    if (this.limit.boundsChurnOf === undefined) this.inHead++;
    else {
      const minute = minuteOf(nowMs);
      this.created ??= new Map();
      this.created.set(minute, (this.created.get(minute) ?? 0) + 1);
    }
  }

  /** Under a bound on churn, this takes the place of a census. */
  forgetOldSeries(nowMs: number): void {
    this.active = 0;
    for (const [minute, series] of this.created ?? []) {
      if (minute > minuteOf(nowMs) - churnBound.minutes) this.active += series;
      else this.created?.delete(minute);
    }
  }
}

const minuteOf = (ms: number): number => Math.floor(ms / 60_000);
