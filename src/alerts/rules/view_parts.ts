/**
 * Divides group views for transfer from a worker to the API. A rule may have hundreds of thousands of alerts, so they
 * follow their group in parts, and no thread encodes or parses them all at once.
 */
import { assert } from '../../lib/base/index.ts';
import type { Alert } from './alert.ts';
import type { RuleGroup } from './group.ts';
import { type AlertView, activeAlertViews, type RuleGroupView, ruleGroupView } from './views.ts';

const alertsPerPart = 1024;

export interface GroupListing {
  readonly view: RuleGroupView;
  /** By rule. */
  readonly alerts: readonly (readonly Alert[])[];
}

interface AlertPart {
  /** An index into the rules of the preceding group. */
  readonly rule: number;
  readonly alerts: readonly AlertView[];
}

export function listGroup(group: RuleGroup, hasAlerts: boolean): GroupListing {
  const alerts = group.rules.map((rule) => (hasAlerts && rule.type === 'alerting' ? rule.alerts : []));
  return { view: ruleGroupView(group), alerts };
}

export type ViewPart = RuleGroupView | AlertPart;

export function* viewParts(listings: readonly GroupListing[]): Generator<ViewPart> {
  for (const { view, alerts } of listings) {
    yield view;
    for (const [rule, all] of alerts.entries())
      for (let at = 0; at < all.length; at += alertsPerPart)
        yield { rule, alerts: activeAlertViews(all.slice(at, at + alertsPerPart)) };
  }
}

/** Adds the alerts to their groups, in place. */
export function joinViewParts(parts: readonly ViewPart[]): RuleGroupView[] {
  const groups: RuleGroupView[] = [];
  for (const part of parts) {
    if ('rules' in part) groups.push(part);
    else {
      const rule = groups.at(-1)?.rules[part.rule];
      assert(rule?.type === 'alerting', 'rule invariant violated: alerts follow the group of their rule');
      (rule.alerts as AlertView[]).push(...part.alerts);
    }
  }
  return groups;
}
