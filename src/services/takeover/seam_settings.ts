/** Tells an import which series both systems produce, and selects the others. */
import { alertsForStateMetric, alertsMetric, scheduleOf } from '../../alerts/rules/index.ts';
import { metricNameLabel, quoteGo, quoteMeta } from '../../lib/model/index.ts';
import type { OwnConfig } from './deps.ts';
import type { TakeoverState } from './machine/state.ts';
import type { RuleSchedule } from './thread/seam.ts';
import type { SeamSettings } from './thread/seam_filter.ts';
import type { SourceGroup } from './thread/server_state.ts';

/** The groups start a moment after the commit, and Prometheus' results fill the steps in between. */
const ruleStartMs = 5_000;

/** A group's schedule depends on the path of its file, so Prometheus' may differ from the cluster's. */
function schedulesOf(config: OwnConfig, theirs: readonly SourceGroup[]): Map<string, RuleSchedule[]> {
  const schedules = new Map<string, RuleSchedule[]>();
  const namesakes = Map.groupBy(theirs, ({ name }) => name);
  for (const group of config.groups) {
    const ofGroup = [group, ...(namesakes.get(group.name) ?? [])].map((one): RuleSchedule => {
      const { intervalMs, offsetMs } = scheduleOf({ ...group, ...one }, config.intervalDefaultMs);
      return { intervalMs, phaseMs: offsetMs - (group.queryOffsetMs ?? config.queryOffsetDefaultMs) };
    });
    const metrics = group.rules.flatMap(({ record }) => record || [alertsMetric, alertsForStateMetric]);
    for (const metric of new Set(metrics))
      schedules.set(metric, [...(schedules.get(metric) ?? []), ...ofGroup]);
  }
  return schedules;
}

export function seamSettings(
  { active, scrapedJobs, isVersion2 = false }: TakeoverState,
  config: OwnConfig,
  theirs: readonly SourceGroup[],
  isShadow: boolean,
): SeamSettings {
  const sinceMs = active?.sinceMs ?? Number.POSITIVE_INFINITY;
  return {
    scrapedJobs,
    awaitsScrapes: active === undefined,
    normalizes: isVersion2,
    schedules: schedulesOf(config, theirs),
    pushedFromMs: isShadow ? Number.POSITIVE_INFINITY : sinceMs,
    ownRulesFromMs: sinceMs + ruleStartMs,
  };
}

const anyOf = (values: readonly string[]): string => quoteGo(values.map(quoteMeta).join('|'));

/** Selects the series of jobs that Prometheus does not scrape, and these metrics of the others. */
export function unscrapedSelectors(
  scrapedJobs: readonly string[],
  metrics: readonly string[] = [],
): string[] {
  if (scrapedJobs.length === 0) return [`{${metricNameLabel}=~".+"}`];
  const jobs = anyOf(scrapedJobs);
  const named = metrics.length === 0 ? [] : [`{${metricNameLabel}=~${anyOf(metrics)},job=~${jobs}}`];
  return [`{${metricNameLabel}=~".+",job!~${jobs}}`, ...named];
}
