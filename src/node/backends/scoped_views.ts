/** Targets, rules and alerts as a restricted caller sees them. */

import { keyOfView, type RuleGroupConfig, type RuleGroupView } from '../../alerts/rules/index.ts';
import { isSubscope, Labels, type SeriesScope, scopeTest } from '../../lib/model/index.ts';

type Labelled = { readonly labels?: Readonly<Record<string, string>> | undefined };
type RuleView = RuleGroupView['rules'][number];

export function withLabelsIn<T extends Labelled>(scope: SeriesScope | undefined, items: readonly T[]): T[] {
  const isInScope = scope === undefined ? () => true : scopeTest(scope);
  return items.filter(({ labels = {} }) => isInScope(Labels.fromRecord(labels)));
}

/** The groups that are confined to the scope. Of other groups, the rules whose own labels are in the scope or that have an alert in it, with those alerts only. */
export function groupsIn(
  scope: SeriesScope,
  groups: readonly RuleGroupView[],
  configs: ReadonlyMap<string, RuleGroupConfig>,
): RuleGroupView[] {
  const isInScope = scopeTest(scope);
  const isVisible = ({ labels = {} }: Labelled): boolean => isInScope(Labels.fromRecord(labels));
  // An error may quote the labels of any series that the rule read.
  const visibleRule = ({ lastError: _, ...rule }: RuleView): RuleView[] => {
    if (rule.type !== 'alerting') return isVisible(rule) ? [rule] : [];
    const alerts = (rule.alerts ?? []).filter(isVisible);
    const state = ['firing', 'pending'].find((one) => alerts.some((alert) => alert.state === one));
    return alerts.length > 0 || isVisible(rule) ? [{ ...rule, alerts, state: state ?? 'inactive' }] : [];
  };
  return groups.map((group) => {
    const { reads, writes } = configs.get(keyOfView(group))?.confinement ?? {};
    if (reads === undefined || writes === undefined || !isSubscope(writes, scope))
      return { ...group, rules: group.rules.flatMap(visibleRule) };
    return isSubscope(reads, scope)
      ? group
      : { ...group, rules: group.rules.map(({ lastError: _, ...rule }) => rule) };
  });
}
