/**
 * A worker's part of the policy's series limits. A group is the series of one limit with equal values of its `per` labels.
 * The worker accepts a new series while each of its groups is below its allowance. That is the worker's share of the limit,
 * by the shards that it owns, unless the leader has granted another. See docs/design/ingestion.md.
 */
import type { Clock, OnRefusal } from '../../../../lib/base/index.ts';
import {
  compileScope,
  type Labels,
  limitId,
  type Matcher,
  MatchType,
  matchesAll,
  metricNameLabel,
  type SeriesLimit,
} from '../../../../lib/model/index.ts';
import { NewValues } from './new_values.ts';
import { isReportSeries, labelText, metricText, quoted, type Refusal, reportedMs } from './refusals.ts';

export type MetricCount = readonly [metric: string, series: number];

export type Grant = readonly [key: string, allowance: number, largest?: MetricCount];

export interface GroupUse {
  readonly key: string;
  readonly maxSeries: number;
  readonly active: number;
  readonly allowance: number;
  /** An estimate of the series that are being refused. */
  readonly wanted: number;
  /** The metrics with the most series at the last count. */
  readonly largest?: readonly MetricCount[];
}

/** Visits the active series that pass the matchers, in the shards that the worker owns. */
export type Census = (matchers: readonly Matcher[], visit: (labels: Labels) => void) => Promise<void>;

/** Demand is remembered for this long, which outlasts any usual scrape interval. */
const wantedMs = 5 * 60_000;
/** A batch records at most this many sources, to name the cause of its refusals. */
const sourcesMax = 32;
const largestMax = 3;

interface Limit extends SeriesLimit {
  /** Depends on `match` and `per` only, so that a group keeps its key through other changes of the policy. */
  readonly id: string;
  readonly matchers: readonly Matcher[];
}

/** If several limits differ only in `max_series`, the lowest one applies. */
function compileLimits(limits: readonly SeriesLimit[]): Limit[] {
  const byId = new Map<string, Limit>();
  for (const limit of limits.toSorted((a, b) => b.maxSeries - a.maxSeries)) {
    const id = limitId(limit);
    byId.set(id, { ...limit, id, matchers: compileScope([limit.match]).flat() });
  }
  return [...byId.values()];
}

class Group {
  readonly key: string;
  readonly limit: Limit;
  active = 0;
  /** Since the running count began. */
  added = 0;
  granted: number | undefined;
  largest: readonly MetricCount[] = [];
  /** From the last grant. */
  largestInCluster: MetricCount | undefined;
  wanted = 0;
  refusedSinceReport = 0;
  refusedAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(key: string, limit: Limit) {
    this.key = key;
    this.limit = limit;
  }
}

/** The series that limits have refused in one batch. A message names only those, since other tenants' may be in the same group. */
export class RefusedSeries {
  readonly #sources = new Map<string, { job: string; metric: string; refused: number; values: NewValues }>();

  add(labels: Labels, group: Group, share: number): Refusal {
    const [job, metric] = [labels.get('job'), labels.get(metricNameLabel)];
    const key = `${job}\0${metric}`;
    const source = this.#sources.get(key) ?? { job, metric, refused: 0, values: new NewValues() };
    if (this.#sources.size < sourcesMax) this.#sources.set(key, source);
    source.refused++;
    source.values.add(labels);
    return () => {
      const most = [...this.#sources.values()].reduce((a, b) => (b.refused > a.refused ? b : a), source);
      const { limit, largestInCluster: [largest, series] = [undefined, (limit.maxSeries * share) / 2] } =
        group;
      const cause =
        most.metric === largest || most.refused > series
          ? `${metricText(most.metric, most.job)} has the most of them${labelText(most)}`
          : `no room is left for ${metricText(most.metric, most.job)}${labelText(most)}; the Usage page shows the largest metric`;
      const own = limit.per.map((name) => ({ type: MatchType.Equal, name, value: labels.get(name) }));
      const selector = compileScope([[...limit.match, ...own]])
        .flat()
        .join(', ');
      return (
        `new series refused because of a series limit: ${cause}. ` +
        `This worker's part of the ${limit.maxSeries} series for {${selector}} is used up. ` +
        'Drop the metric or the label with metric_relabel_configs or in the sender, or raise max_series'
      );
    };
  }
}

export class SeriesQuotas {
  /** Reports refusals at the shards' fixed limits. */
  readonly onRefusal: OnRefusal | undefined;
  /** The fraction of all shards that this worker owns. */
  share = 0;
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
    for (const { key, limit, granted, active } of this.#groups.values()) {
      const kept = next.#limits.find(({ id }) => id === limit.id);
      if (kept === undefined || granted === undefined) continue;
      const group = next.#group(key, kept);
      const room = granted - active + (kept.maxSeries - limit.maxSeries) * this.share;
      group.granted = Math.max(0, group.active + room);
    }
    [this.#limits, this.#groups, this.#refused] = [next.#limits, next.#groups, undefined];
  }

  /** Why a new series is refused, if it is. */
  refusalOf(labels: Labels, refused: RefusedSeries): Refusal | undefined {
    if (isReportSeries(labels)) return undefined;
    for (const limit of this.#limits) {
      if (!matchesAll(limit.matchers, labels)) continue;
      const group = this.#groupOf(limit, labels);
      if (group.active + 1 <= this.#allowanceOf(group)) continue;
      const atMs = this.#clock.monotonicMs();
      group.wanted = Math.max(group.wanted, ++group.refusedSinceReport);
      group.refusedAtMs = atMs;
      this.#refused = { refusal: refused.add(labels, group, this.share), group, atMs };
      return this.#refused.refusal;
    }
    return undefined;
  }

  /** A new series was accepted. */
  add(labels: Labels): void {
    for (const limit of this.#limits) {
      if (!matchesAll(limit.matchers, labels)) continue;
      const group = this.#groupOf(limit, labels);
      group.active++;
      group.added++;
      if (group.wanted > 0) group.wanted--;
    }
  }

  /** Series that moved to another worker take their part of a granted allowance with them; those that ended leave it here. */
  async recount(census: Census, haveShardsMoved: () => boolean): Promise<void> {
    for (const group of this.#groups.values()) group.added = 0;
    const counts = new Map<Group, Map<string, number>>();
    for (const limit of this.#limits) {
      await census(limit.matchers, (labels) => {
        const group = this.#groupOf(limit, labels);
        const [byMetric = new Map(), metric] = [counts.get(group), labels.get(metricNameLabel)];
        counts.set(group, byMetric.set(metric, (byMetric.get(metric) ?? 0) + 1));
      });
    }
    const nowMs = this.#clock.monotonicMs();
    // Asked last, because shards can move during the census.
    const isMove = haveShardsMoved();
    for (const group of this.#groups.values()) {
      const metrics = [...(counts.get(group) ?? [])].sort(([, a], [, b]) => b - a);
      const counted = metrics.reduce((sum, [, series]) => sum + series, 0);
      group.largest = metrics.slice(0, largestMax);
      if (isMove && group.granted !== undefined)
        group.granted = Math.max(0, group.granted + counted - group.active);
      // A series added during the census may be in both `counted` and `added`. Counting it twice would claim
      // allowance from other workers, so the running count caps the result, unless shards have moved.
      const most = counted + group.added;
      group.active = isMove ? most : Math.max(counted, Math.min(most, group.active));
      if (nowMs - group.refusedAtMs <= wantedMs) continue;
      group.wanted = 0;
      if (group.active === 0 && group.granted === undefined) this.#groups.delete(group.key);
    }
  }

  /** Replaces all grants. */
  grant(grants: Iterable<Grant>): void {
    this.hasCurrentGrant = true;
    for (const group of this.#groups.values())
      [group.granted, group.largestInCluster] = [undefined, undefined];
    for (const [key, allowance, largest] of grants) {
      const limit = this.#limits.find(({ id }) => key.startsWith(id));
      if (limit === undefined) continue;
      const group = this.#group(key, limit);
      [group.granted, group.largestInCluster] = [allowance, largest];
    }
  }

  /** Ends a round of counting refused series. */
  report(): GroupUse[] {
    for (const group of this.#groups.values()) group.refusedSinceReport = 0;
    return this.uses();
  }

  uses(): GroupUse[] {
    return Array.from(this.#groups.values(), (group) => {
      const { key, limit, active, wanted, largest } = group;
      return {
        key,
        maxSeries: limit.maxSeries,
        active,
        wanted,
        largest,
        allowance: this.#allowanceOf(group),
      };
    });
  }

  #allowanceOf({ key, granted, limit }: Group): number {
    return granted ?? (!this.hasCurrentGrant && this.fullGroups.has(key) ? 0 : limit.maxSeries * this.share);
  }

  #groupOf(limit: Limit, labels: Labels): Group {
    let key = limit.id;
    for (const name of limit.per) key += `\0${labels.get(name)}`;
    return this.#group(key, limit);
  }

  #group(key: string, limit: Limit): Group {
    const group = this.#groups.get(key) ?? new Group(key, limit);
    this.#groups.set(key, group);
    return group;
  }
}
