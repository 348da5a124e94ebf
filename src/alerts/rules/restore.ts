/**
 * Restores how long alerts have been pending before a restart, from the last sample of ALERTS_FOR_STATE: its
 * value says since when the alert was active, its time when the server was last alive. The time it was down
 * doesn't count, and nothing fires before a grace period, in which scrapes can still clear the alert.
 */
import { type Clock, forEachPaced } from '../../lib/base/index.ts';
import {
  isStaleNaN,
  Matcher,
  MatchType,
  metadataLabels,
  metricNameLabel,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { type AlertingRule, alertNameLabel, alertsForStateMetric } from './alerting_rule.ts';
import type { SeriesReader } from './types.ts';

export interface RestoreOptions {
  /** Longer outages restore nothing (`--rules.alert.for-outage-tolerance`). */
  readonly outageToleranceMs: number;
  /** Least time between restoring and firing (`--rules.alert.for-grace-period`). */
  readonly gracePeriodMs: number;
}

export const defaultRestoreOptions: RestoreOptions = { outageToleranceMs: 3_600_000, gracePeriodMs: 600_000 };

export interface RestoreOutcome {
  /** The data was incomplete: worth another try. */
  readonly retry: boolean;
  readonly error?: unknown;
}

/** Labels with templates differ per alert and can't be looked up. */
export function stateMatchers(rule: AlertingRule): Matcher[] {
  const matchers = [
    Matcher.create(MatchType.Equal, metricNameLabel, alertsForStateMetric),
    Matcher.create(MatchType.Equal, alertNameLabel, rule.name),
  ];
  for (const [name, value] of rule.labels) {
    if (!value.includes('{{') && name !== alertNameLabel && !metadataLabels.has(name))
      matchers.push(Matcher.create(MatchType.Equal, name, value));
  }
  return matchers;
}

interface Recorded {
  readonly activeAtMs: number;
  readonly ageMs: number;
}

/** The alerts that were active at their last sample, by label set. */
export async function recordedAlerts(
  series: readonly SeriesColumns[],
  timeMs: number,
  pacing: Parameters<typeof forEachPaced>[1],
): Promise<Map<string, Recorded>> {
  const recorded = new Map<string, Recorded>();
  await forEachPaced(series, pacing, ({ labels, timestamps, values }) => {
    const last = timestamps.length - 1;
    if (last < 0 || isStaleNaN(values, last)) return;
    const [activeAtMs, ageMs] = [(values[last] as number) * 1000, timeMs - (timestamps[last] as number)];
    recorded.set(labels.without(metadataLabels).key(), { activeAtMs, ageMs });
  });
  return recorded;
}

/** The new activation time; undefined when the recorded one is invalid. */
function restoredActiveAtMs(
  { activeAtMs, ageMs }: Recorded,
  forMs: number,
  nowMs: number,
  gracePeriodMs: number,
): number | undefined {
  const lastMs = Math.round(nowMs - ageMs);
  const downAtMs = Math.floor(lastMs / 1000) * 1000;
  // Anyone may write samples of that name, and an invalid time would break the API views.
  if (!(activeAtMs >= 0 && activeAtMs <= lastMs)) return undefined;
  const remainingMs = forMs - (downAtMs - activeAtMs);
  // It was firing already, and fires again at the next evaluation that still finds it.
  if (remainingMs <= 0) return activeAtMs;
  if (remainingMs < gracePeriodMs) return nowMs + gracePeriodMs - forMs;
  return activeAtMs + (nowMs - downAtMs);
}

/** Moves the activation times of the rule's present alerts. Never throws, except when aborted. */
export async function restoreForState(
  rule: AlertingRule,
  clock: Clock,
  readSeries: SeriesReader,
  options: RestoreOptions,
  signal: AbortSignal,
): Promise<RestoreOutcome> {
  const { forMs } = rule.config;
  const nowMs = clock.nowMs();
  // Waiting out `for` is shorter than the grace period.
  if (forMs < options.gracePeriodMs) return { retry: false };
  try {
    const response = await readSeries(stateMatchers(rule), nowMs - options.outageToleranceMs, nowMs, signal);
    const recorded = await recordedAlerts(response.series, nowMs, { clock, signal });
    for (const alert of rule.alerts) {
      const last = recorded.get(alert.labels.key());
      if (last === undefined || alert.state === 'firing') continue;
      alert.activeAtMs = restoredActiveAtMs(last, forMs, nowMs, options.gracePeriodMs) ?? alert.activeAtMs;
    }
    return { retry: response.incomplete };
  } catch (error) {
    signal.throwIfAborted();
    return { retry: false, error };
  }
}
