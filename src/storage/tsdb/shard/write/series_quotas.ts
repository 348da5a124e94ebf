/**
 * A worker's part of the policy's series limits. A group is the series of one limit with equal values of its `per` labels.
 * The worker accepts a new series while each of its groups is below its allowance. That is the worker's share of the limit,
 * by the shards that it owns, unless the leader has granted another. See docs/design/ingestion.md.
 */
import type { Clock, OnRefusal } from '../../../../lib/base/index.ts';
import {
  type Labels,
  type Matcher,
  matchesAll,
  metricNameLabel,
  type SeriesLimit,
} from '../../../../lib/model/index.ts';
import { churnPrefix, compileLimits, Group, groupKey, type Limit, type MetricCount } from './quota_groups.ts';
import { type RefusedSeries, whileDividing } from './quota_refusals.ts';
import { isReportSeries, quoted, type Refusal, reportedMs } from './refusals.ts';

/** With `hasRoom`, the limit suffices for the series that the worker refuses, and a later grant will cover them. */
export type Grant = readonly [key: string, allowance: number, largest?: MetricCount, hasRoom?: true];

export interface GroupUse {
  readonly key: string;
  readonly maxSeries: number;
  readonly active: number;
  readonly allowance: number;
  /** An estimate of the series that are being refused. */
  readonly wanted: number;
  /** The metrics with the most series at the last count. */
  readonly largest?: readonly MetricCount[];
  /** The limit was reached in the last minutes. */
  readonly wasExhausted?: true;
  /** The active and ended series in the head. The reports to the leader lack it. */
  readonly headSeries?: number;
}

/** Visits the series that pass the matchers, in the shards that the worker owns. */
export type Census = (matchers: readonly Matcher[], visit: (labels: Labels) => void) => Promise<void>;

export interface GroupCounter {
  add(key: string, limit: SeriesLimit, amount: number): void;
}

/** Demand is remembered for this long, which outlasts any usual scrape interval. */
const wantedMs = 5 * 60_000;
const largestMax = 3;
/** A group's ended series may be this many times its limit before they leave the head early. One rollout stays below that. */
const endedTimesMax = 2;

export class SeriesQuotas {
  /** Reports refusals at the shards' fixed limits. */
  readonly onRefusal: OnRefusal | undefined;
  /** The fraction of all shards that this worker owns. */
  share = 0;
  shardCount = 1;
  counters: Readonly<Record<'stored' | 'refused', GroupCounter>> | undefined;
  /** The keys of the groups that are near their limit in the whole cluster. */
  fullGroups: ReadonlySet<string> = new Set();
  /** Whether the last grant was for the present shards and limits. Otherwise a full group has no default allowance. */
  hasCurrentGrant = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #limits: readonly Limit[] = [];
  #groups = new Map<string, Group>();
  #refused: { readonly refusal: Refusal; readonly group: Group; readonly atMs: number } | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, onRefusal?: OnRefusal) {
    this.onRefusal = onRefusal;
    this.#clock = clock;
  }

  get hasLimits(): boolean {
    return this.#limits.length > 0;
  }

  /** The message of the last refusal, if that was recent. It is for the status, so it may name any tenant's metric. */
  get recentRefusal(): string | undefined {
    const refused = this.#refused;
    if (refused === undefined || this.#clock.monotonicMs() - refused.atMs > reportedMs) return undefined;
    const [largest] = refused.group.largestInCluster ?? [];
    return (
      refused.refusal() + (largest === undefined ? '' : `. The group's largest metric is ${quoted(largest)}`)
    );
  }

  /** Counts again; until then the previous limits apply. A group that remains keeps its room, plus its share of a change. */
  async configure(limits: readonly SeriesLimit[], census: Census): Promise<void> {
    const next = new SeriesQuotas(this.#clock);
    next.#limits = compileLimits(limits);
    // A worker without limits takes them at once, so that nothing slips through while it counts.
    if (!this.hasLimits) [this.#limits, this.#groups] = [next.#limits, next.#groups];
    // No earlier count covers these shards, as after a move.
    await next.recount(census, () => true);
    for (const { key, limit, granted, active, created, inHead, isExhausted } of this.#groups.values()) {
      const kept = next.#limits.find(({ id }) => id === limit.id);
      if (kept === undefined) continue;
      const group = next.#group(key, kept);
      Object.assign(group, { created, inHead }, created && { active });
      group.isExhausted = isExhausted && kept.maxSeries <= limit.maxSeries;
      if (granted === undefined) continue;
      const room = granted - active + (kept.maxSeries - limit.maxSeries) * this.share;
      group.granted = Math.max(0, group.active + room);
    }
    [this.#limits, this.#groups, this.#refused] = [next.#limits, next.#groups, undefined];
  }

  /** Why a new series is refused, if it is. That is `whileDividing` unless the group is known to lack the room. */
  refusalOf(labels: Labels, refused: RefusedSeries): Refusal | undefined {
    if (isReportSeries(labels)) return undefined;
    let waitsFor: Limit | undefined;
    for (const limit of this.#limits) {
      if (!matchesAll(limit.matchers, labels)) continue;
      const group = this.#groupOf(limit, labels);
      const fits = group.active + 1 <= this.#allowanceOf(group);
      // A series that waits for a limit asks its bound on churn for room too, or it would wait for one after the other.
      if (fits && (waitsFor === undefined || limit.boundsChurnOf !== waitsFor)) continue;
      const atMs = this.#clock.monotonicMs();
      group.want(labels, atMs);
      if (fits) continue;
      waitsFor = limit;
      if (!group.isExhausted && group.active + group.wanted <= limit.maxSeries) continue;
      group.exhaustedAtMs = atMs;
      this.#refused = { refusal: refused.add(labels, group, this.share), group, atMs };
      const counted = limit.boundsChurnOf ?? limit;
      this.counters?.refused.add(counted === limit ? group.key : groupKey(counted, labels), counted, 1);
      return this.#refused.refusal;
    }
    return waitsFor && whileDividing;
  }

  /** A new series was accepted. */
  add(labels: Labels): void {
    const nowMs = this.#clock.monotonicMs();
    for (const limit of this.#limits)
      if (matchesAll(limit.matchers, labels)) this.#groupOf(limit, labels).add(labels, nowMs);
  }

  /** A stored sample of this series stands for so many. */
  noteSamples(labels: Labels, samples: number): void {
    for (const limit of this.#ofPolicy)
      if (matchesAll(limit.matchers, labels))
        this.counters?.stored.add(groupKey(limit, labels), limit, samples);
  }

  /**
   * Takes a sample of one shard's ended series, each of which stands for `stride`. Returns how many of those belong to groups
   * that hold more than the shard's share of what their limit allows.
   */
  excessEnded(sample: readonly Labels[], stride: number): number {
    const excess = new Set<Labels>();
    for (const limit of this.#ofPolicy) {
      const matching = sample.filter((labels) => matchesAll(limit.matchers, labels));
      for (const ended of Map.groupBy(matching, (labels) => groupKey(limit, labels)).values())
        if (ended.length * stride > (endedTimesMax * limit.maxSeries) / this.shardCount)
          for (const labels of ended) excess.add(labels);
    }
    return excess.size * stride;
  }

  /** `census` visits the ended series too. */
  async countHead(census: Census): Promise<void> {
    const counts = await this.#count(census);
    for (const group of this.#groups.values())
      [group.inHead, group.largestInHead] = totalAndLargest(counts.get(group));
  }

  /** The series of each group, by metric. */
  async #count(census: Census): Promise<Map<Group, Map<string, number>>> {
    const counts = new Map<Group, Map<string, number>>();
    for (const limit of this.#ofPolicy) {
      await census(limit.matchers, (labels) => {
        const group = this.#groupOf(limit, labels);
        const [byMetric = new Map(), metric] = [counts.get(group), labels.get(metricNameLabel)];
        counts.set(group, byMetric.set(metric, (byMetric.get(metric) ?? 0) + 1));
      });
    }
    return counts;
  }

  /** Series that moved to another worker take their part of a granted allowance with them; those that ended leave it here. */
  async recount(census: Census, haveShardsMoved: () => boolean): Promise<void> {
    for (const group of this.#groups.values()) group.added = 0;
    const counts = await this.#count(census);
    const nowMs = this.#clock.monotonicMs();
    // Asked last, because shards can move during the census.
    const isMove = haveShardsMoved();
    for (const group of this.#groups.values()) {
      if (group.limit.boundsChurnOf === undefined) applyCount(group, counts.get(group), isMove);
      else group.forgetOldSeries(nowMs);
      if (nowMs - group.refusedAtMs <= wantedMs) continue;
      [group.wanted, group.refusedSinceReport] = [0, undefined];
      if (group.active + group.inHead === 0 && group.granted === undefined) this.#groups.delete(group.key);
    }
  }

  /** Replaces all grants. */
  grant(grants: Iterable<Grant>): void {
    this.hasCurrentGrant = true;
    for (const group of this.#groups.values())
      [group.granted, group.largestInCluster, group.isExhausted] = [undefined, undefined, false];
    for (const [key, allowance, largest, hasRoom] of grants) {
      const limit = this.#limits.find(({ id }) => key.startsWith(id));
      if (limit === undefined) continue;
      const group = this.#group(key, limit);
      [group.granted, group.isExhausted] = [allowance, hasRoom !== true];
      group.largestInCluster = largest?.[0] ? largest : undefined;
    }
  }

  /** Ends a round of counting refused series. */
  report(): GroupUse[] {
    for (const group of this.#groups.values()) group.refusedSinceReport = undefined;
    return [...this.#groups.values()]
      .filter((group) => group.active + group.wanted > 0 || group.granted !== undefined)
      .map((group) => this.#useOf(group));
  }

  /** The groups as users know them: the series that a bound on churn refuses count as refused by its limit. */
  uses(): GroupUse[] {
    return [...this.#groups.values()]
      .filter(({ limit }) => limit.boundsChurnOf === undefined)
      .map((group) => ({
        ...this.#useOf(group),
        wanted: Math.max(group.wanted, this.#groups.get(churnPrefix + group.key)?.wanted ?? 0),
        headSeries: Math.max(group.inHead, group.active),
      }));
  }

  #useOf(group: Group): GroupUse {
    const { key, limit, active, wanted, inHead, largestInHead } = group;
    // Where most series have ended, the active ones may be little more than `up`.
    const largest =
      inHead > endedTimesMax * active && largestInHead.length > 0 ? largestInHead : group.largest;
    const use = {
      key,
      maxSeries: limit.maxSeries,
      active,
      wanted,
      largest,
      allowance: this.#allowanceOf(group),
    };
    return this.#clock.monotonicMs() - group.exhaustedAtMs > wantedMs ? use : { ...use, wasExhausted: true };
  }

  get #ofPolicy(): Limit[] {
    return this.#limits.filter(({ boundsChurnOf }) => boundsChurnOf === undefined);
  }

  #allowanceOf({ key, granted, limit }: Group): number {
    const byDefault = !this.hasCurrentGrant && this.fullGroups.has(key) ? 0 : limit.maxSeries * this.share;
    // Without a leader, no grant follows the shards that a worker gains, and a team must still be able to replace its series.
    const isOutdated = !this.hasCurrentGrant && limit.boundsChurnOf !== undefined;
    return isOutdated ? Math.max(granted ?? 0, byDefault) : (granted ?? byDefault);
  }

  #groupOf(limit: Limit, labels: Labels): Group {
    return this.#group(groupKey(limit, labels), limit);
  }

  #group(key: string, limit: Limit): Group {
    const group = this.#groups.get(key) ?? new Group(key, limit);
    this.#groups.set(key, group);
    return group;
  }
}

function totalAndLargest(byMetric: ReadonlyMap<string, number> | undefined): [number, MetricCount[]] {
  const metrics = [...(byMetric ?? [])].sort(([, a], [, b]) => b - a);
  return [metrics.reduce((sum, [, series]) => sum + series, 0), metrics.slice(0, largestMax)];
}

function applyCount(group: Group, byMetric: ReadonlyMap<string, number> | undefined, isMove: boolean): void {
  const [counted, largest] = totalAndLargest(byMetric);
  group.largest = largest;
  if (isMove && group.granted !== undefined)
    group.granted = Math.max(0, group.granted + counted - group.active);
  // A series added during the census may be in both `counted` and `added`. Counting it twice would claim
  // allowance from other workers, so the running count caps the result, unless shards have moved.
  const most = counted + group.added;
  group.active = isMove ? most : Math.max(counted, Math.min(most, group.active));
}
