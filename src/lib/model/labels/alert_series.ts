/** The series in which alerting rules record their alerts. */
import { metricNameLabel } from './labels.ts';
import { Matcher, MatchType } from './matcher.ts';

export const alertSeriesNames: readonly string[] = ['ALERTS', 'ALERTS_FOR_STATE'];

/** Alerts carry their target's labels, and in a storm far outnumber its own series. */
export const withoutAlerts: readonly Matcher[] = alertSeriesNames.map((name) =>
  Matcher.create(MatchType.NotEqual, metricNameLabel, name),
);
