/** The matchers for the targets of a finding, and for the silences of its alerts. */
import { quoteMeta } from '../../../../src/lib/model/browser.ts';
import { hostLabel } from '../../../../src/services/status/findings/types.ts';
import type { Labels, Matcher } from '../../api/types.ts';
import { compileFilter, equals, formatMatchers, labelValue, matchersOf, oneOf } from '../../lib/matchers.ts';
import { commonLabels } from '../alerts/merge_alerts.ts';

const findingMatchers = (labels: Labels): Matcher[] =>
  Object.entries(labels).map(([name, value]) =>
    name === hostLabel
      ? { ...equals('instance', `${quoteMeta(value)}:[0-9]+`), isRegex: true }
      : equals(name, value),
  );

export const findingFilter = (labels: Labels) => formatMatchers(findingMatchers(labels));

/** Keeps each regular expression short. */
const valuesMax = 100;

/**
 * One silence for the alerts that have the finding's labels, and lists of pods or instances for the others. Each names
 * its alerts, so that a new kind of problem still pages. A restricted user's silence must fix the labels in `scopeNames`.
 */
export function silencesFor(alerts: Labels[], finding: Labels, scopeNames: string[]): Matcher[][] {
  const own = findingMatchers(finding);
  const matches = compileFilter(formatMatchers(own));
  const listedBy = (labels: Labels) =>
    own.length > 0 && matches(labels) ? '' : labels['pod'] ? 'pod' : 'instance';
  const groups = Map.groupBy(alerts, (labels) => {
    const fixed = listedBy(labels) ? [...scopeNames, 'alertname', 'job', 'namespace'] : scopeNames;
    return JSON.stringify([listedBy(labels), fixed.map((name) => labelValue(labels, name))]);
  });
  return [...groups.values()].flatMap((group) => {
    const name = listedBy(group[0] ?? {});
    const varying = name || 'alertname';
    const { [varying]: _, ...common } = commonLabels(group);
    const ofScope = matchersOf(common).filter(
      (one) => scopeNames.includes(one.name) && !(one.name in finding),
    );
    const shared = name ? matchersOf(common) : [...own, ...ofScope];
    const values = [...new Set(group.map((labels) => labelValue(labels, varying)))].sort();
    const batches = Map.groupBy(values, (_value, at) => Math.floor(at / valuesMax));
    return Array.from(batches.values(), (batch) => [...shared, oneOf(varying, batch)]);
  });
}
