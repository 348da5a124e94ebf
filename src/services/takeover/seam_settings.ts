/** Tells an import which targets and rules write Prometheus' series, and selects the other series. */
import { alertsForStateMetric, alertsMetric, groupSchedule } from '../../alerts/rules/index.ts';
import { metricNameLabel, quoteGo, quoteMeta } from '../../lib/model/index.ts';
import type { OwnConfig, OwnTarget } from './deps.ts';
import type { TakeoverState } from './machine/state.ts';
import { type SeamSettings, targetId, type Writer } from './thread/origins.ts';
import type { SourceGroup } from './thread/server_state.ts';

/** The cluster stores a scrape within this time of its timestamp, unless `scrape_timeout` is very long. */
export const heldMs = 60_000;

/** A group's schedule depends on the path of its file, so Prometheus' may differ from the cluster's. */
export function ruleWriters(groups: readonly SourceGroup[], config: OwnConfig): Writer[] {
  const offsets = new Map(config.groups.map(({ name, queryOffsetMs }) => [name, queryOffsetMs]));
  return groups.flatMap(({ file, name, intervalMs: given, rules }) => {
    const { intervalMs, offsetMs } = groupSchedule(file, name, given || config.intervalDefaultMs);
    const phaseMs = offsetMs - (offsets.get(name) ?? config.queryOffsetDefaultMs);
    const metrics = rules.flatMap(({ record }) => record || [alertsMetric, alertsForStateMetric]);
    return Array.from(new Set(metrics), (metric) => ({
      id: `${metric} ${intervalMs} ${phaseMs}`,
      rule: { metric, intervalMs, phaseMs },
    }));
  });
}

export const targetWriters = (targets: readonly OwnTarget[]): Writer[] =>
  targets.map(({ labels: { job, instance }, jobs, isRead }) => ({
    id: targetId(job, instance),
    jobs,
    isRead,
  }));

export const jobsOf = (targets: readonly OwnTarget[]): string[] =>
  targets.flatMap(({ labels, jobs }) => jobs ?? labels['job'] ?? '');

export function seamSettings(state: TakeoverState, writers: readonly Writer[], nowMs: number): SeamSettings {
  const { beganMs, active, listedFromMs = Infinity, isVersion2 = false } = state;
  const [scrapedJobs, takenOverMs] = [new Set(state.scrapedJobs), active?.sinceMs ?? Infinity];
  return { writers, scrapedJobs, listedFromMs, isVersion2, beganMs, takenOverMs, heldFromMs: nowMs - heldMs };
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
