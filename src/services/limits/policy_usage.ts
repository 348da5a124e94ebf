/** The policy in force and the use of its series limits, as one reader may see them. Pure. */
import { relabelDocument } from '../../lib/config/index.ts';
import {
  formatDuration,
  isSubscope,
  limitId,
  type MatcherSpec,
  MatchType,
  type SeriesLimit,
  type SeriesScope,
  scopeText,
} from '../../lib/model/index.ts';
import type { BlockedQuery, Policy } from '../../storage/policy/index.ts';
import type { GroupUse } from '../../storage/tsdb/index.ts';
import { largestMetric } from './allowances.ts';

/** Per limit, fullest first. */
const groupsListedMax = 1_000;

type Selector = readonly MatcherSpec[];

const isWildcard = ({ type, value }: MatcherSpec): boolean =>
  value === '' || (type === MatchType.Regexp && /^\.[*+]$/.test(value));

const isOwn = (match: Selector, scope: SeriesScope | undefined): boolean =>
  scope === undefined || isSubscope([match], scope);

/** A restricted reader gets the entries for their own series, and those that name no label value. */
export function policyUsage(
  policy: Policy,
  uses: readonly GroupUse[],
  scope: SeriesScope | undefined,
): { policy: object; seriesLimits: object[] } {
  const { tenants, haSenders, gracePeriodMs, seriesLimits = [], retention = [], downsampling = [] } = policy;
  const isShown = ({ match }: { match: Selector }): boolean => isOwn(match, scope) || match.every(isWildcard);
  const byLimit = Map.groupBy(uses, ({ key }) => key.split('\0', 1)[0]);
  const limits = seriesLimits
    .map((limit) => ({ ...limit, groups: groupsOf(limit, byLimit.get(limitId(limit)) ?? [], scope) }))
    .filter((limit) => limit.groups.length > 0 || isShown(limit));
  return {
    policy: {
      tenants,
      ha_senders: haSenders && { replica_label: haSenders.replicaLabel },
      spread_large_targets: policy.spreadsTargets,
      grace_period: gracePeriodMs === undefined ? undefined : formatDuration(gracePeriodMs),
      series_limits: limits.map(({ match, per, maxSeries }) => ({
        match: scopeText([match]),
        per,
        max_series: maxSeries,
      })),
      retention: retention
        .filter(isShown)
        .map(({ match, timeMs }) => ({ match: scopeText([match]), time: formatDuration(timeMs) })),
      downsampling: downsampling.filter(isShown).map(({ match, afterMs, resolutionMs }) => ({
        match: scopeText([match]),
        after: formatDuration(afterMs),
        resolution: formatDuration(resolutionMs),
      })),
      // A pattern may name the series of any team.
      ...(scope === undefined && {
        write_relabel_configs: policy.writeRelabelConfigs?.map(relabelDocument),
        blocked_queries: policy.blockedQueries?.map(blockedDocument),
      }),
    },
    seriesLimits: limits.map(({ match, per, maxSeries, groups }) => ({
      match: scopeText([match]),
      per,
      maxSeries,
      groupCount: groups.length,
      groups: groups.slice(0, groupsListedMax),
    })),
  };
}

function blockedDocument({ pattern, isRegex, rangeMsMax, stepMsMin, reason }: BlockedQuery): object {
  return {
    pattern: pattern || undefined,
    regex: isRegex || undefined,
    time_range_longer_than: rangeMsMax > 0 ? formatDuration(rangeMsMax) : undefined,
    step_size_shorter_than: stepMsMin > 0 ? formatDuration(stepMsMin) : undefined,
    reason: reason || undefined,
  };
}

function groupsOf(
  { match, per }: SeriesLimit,
  uses: readonly GroupUse[],
  scope: SeriesScope | undefined,
): object[] {
  const groups = [...Map.groupBy(uses, ({ key }) => key)].flatMap(([key, ofWorkers]) => {
    const values = key.split('\0');
    const own = per.map((name, at) => ({ type: MatchType.Equal, name, value: values[at + 1] ?? '' }));
    if (!isOwn([...match, ...own], scope)) return [];
    const largest = largestMetric(ofWorkers);
    return {
      labels: Object.fromEntries(own.map(({ name, value }) => [name, value])),
      series: ofWorkers.reduce((sum, { active }) => sum + active, 0),
      headSeries: ofWorkers.reduce((sum, { active, headSeries = active }) => sum + headSeries, 0),
      refusedSeries: ofWorkers.reduce((sum, { wanted }) => sum + wanted, 0),
      largestMetric: largest && { name: largest[0], series: largest[1] },
    };
  });
  return groups.sort((a, b) => b.series - a.series);
}
