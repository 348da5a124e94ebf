/**
 * Encodes group views for transfer from a worker to the API. A rule may have hundreds of thousands of alerts, so they
 * follow their group in parts, and no thread encodes or parses them all at once.
 */
import { assert, type Steps } from '../../lib/base/index.ts';
import type { Alert } from './alert.ts';
import type { RuleGroup } from './group.ts';
import { type AlertView, activeAlertViews, type RuleGroupView, ruleGroupView } from './views.ts';

/** Both alerts and rules count as entries. */
const entriesPerChunk = 1024;
const encoder = new TextEncoder();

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

function* partsOf(listings: readonly GroupListing[]): Generator<RuleGroupView | AlertPart> {
  for (const { view, alerts } of listings) {
    yield view;
    for (const [rule, all] of alerts.entries())
      for (let at = 0; at < all.length; at += entriesPerChunk)
        yield { rule, alerts: activeAlertViews(all.slice(at, at + entriesPerChunk)) };
  }
}

/** One JSON list of parts per chunk. */
export function* encodeViewParts(listings: readonly GroupListing[]): Steps<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  const parts: object[] = [];
  let entries = 0;
  for (const part of partsOf(listings)) {
    parts.push(part);
    entries += ('rules' in part ? part.rules : part.alerts).length;
    if (entries < entriesPerChunk) continue;
    chunks.push(encoder.encode(JSON.stringify(parts.splice(0))));
    entries = 0;
    yield;
  }
  return [...chunks, encoder.encode(JSON.stringify(parts))];
}

/** Adds the alerts to their groups, in place. */
export function joinViewParts(parts: readonly unknown[]): RuleGroupView[] {
  const groups: RuleGroupView[] = [];
  for (const part of parts as readonly (RuleGroupView | AlertPart)[]) {
    if ('rules' in part) groups.push(part);
    else {
      const rule = groups.at(-1)?.rules[part.rule];
      assert(rule?.type === 'alerting', 'rule invariant violated: alerts follow the group of their rule');
      (rule.alerts as AlertView[]).push(...part.alerts);
    }
  }
  return groups;
}
