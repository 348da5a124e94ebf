/** Targets, rules and alerts as a restricted caller sees them. */

import { keyOfView, type RuleGroupConfig, type RuleGroupView } from '../../alerts/rules/index.ts';
import { endsStep, type Steps } from '../../lib/base/index.ts';
import { isSubscope, Labels, type SeriesScope, scopeTest } from '../../lib/model/index.ts';

type Labelled = { readonly labels?: Readonly<Record<string, string>> | undefined };
type RuleView = RuleGroupView['rules'][number];
type IsVisible = (item: Labelled) => boolean;

function visibilityIn(scope: SeriesScope): IsVisible {
  const isInScope = scopeTest(scope);
  return ({ labels = {} }) => isInScope(Labels.fromRecord(labels));
}

function* visibleOf<T extends Labelled>(items: readonly T[], isVisible: IsVisible): Steps<T[]> {
  const visible: T[] = [];
  for (const [i, item] of items.entries()) {
    if (isVisible(item)) visible.push(item);
    if (endsStep(i)) yield;
  }
  return visible;
}

export function withLabelsIn<T extends Labelled>(
  scope: SeriesScope | undefined,
  items: readonly T[],
): Steps<T[]> {
  return visibleOf(items, scope === undefined ? () => true : visibilityIn(scope));
}

function* visibleRules(rules: readonly RuleView[], isVisible: IsVisible): Steps<RuleView[]> {
  const visible: RuleView[] = [];
  // An error may quote the labels of any series that the rule read.
  for (const { lastError: _, ...rule } of rules) {
    if (rule.type === 'alerting') {
      const alerts = yield* visibleOf(rule.alerts ?? [], isVisible);
      const state = ['firing', 'pending'].find((one) => alerts.some((alert) => alert.state === one));
      if (alerts.length > 0 || isVisible(rule)) visible.push({ ...rule, alerts, state: state ?? 'inactive' });
      yield;
    } else if (isVisible(rule)) visible.push(rule);
  }
  return visible;
}

/** The groups that are confined to the scope. Of other groups, the rules whose own labels are in the scope or that have an alert in it, with those alerts only. */
export function* groupsIn(
  scope: SeriesScope,
  groups: readonly RuleGroupView[],
  configs: ReadonlyMap<string, RuleGroupConfig>,
): Steps<RuleGroupView[]> {
  const isVisible = visibilityIn(scope);
  const visible: RuleGroupView[] = [];
  for (const group of groups) {
    const { reads, writes } = configs.get(keyOfView(group))?.confinement ?? {};
    if (reads === undefined || writes === undefined || !isSubscope(writes, scope))
      visible.push({ ...group, rules: yield* visibleRules(group.rules, isVisible) });
    else if (isSubscope(reads, scope)) visible.push(group);
    else visible.push({ ...group, rules: group.rules.map(({ lastError: _, ...rule }) => rule) });
  }
  return visible;
}
