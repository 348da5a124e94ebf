/** Merges, filters and paginates the rule groups of all nodes for /api/v1/rules. */
import { createHash } from 'node:crypto';
import { type AlertingRuleView, keyOfView, type RuleGroupView } from '../../alerts/rules/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { Labels, type Matcher, matchesAll } from '../../lib/model/index.ts';
import { parseSelectors } from '../../lib/promql/index.ts';
import type { RulesFilter } from '../../server/api/index.ts';

export interface RulesPage {
  readonly groups: readonly RuleGroupView[];
  /** Where the next page begins; absent on the last one. */
  readonly groupNextToken?: string;
}

/** Sorted by file and name. A moving group may be reported by both nodes, and is listed once. */
export function distinctGroups(groups: readonly RuleGroupView[]): RuleGroupView[] {
  const byKey = new Map(groups.map((group) => [keyOfView(group), group]));
  return [...byKey.values()].sort(
    (a, b) => compare(a.file, b.file) || compare(a.name, b.name) || compare(keyOfView(a), keyOfView(b)),
  );
}

/** Groups named in one warning at most. */
const namedMax = 10;

/**
 * A warning for configured groups that no node reports: they are moving, or their node is down. A restricted caller
 * may have alerts in any group, but must not learn the names of others' groups.
 */
export function missingGroups(
  configured: readonly string[],
  groups: readonly RuleGroupView[],
  isRestricted: boolean,
): string[] {
  const there = new Set(groups.map(keyOfView));
  const missing = configured.filter((key) => !there.has(key));
  if (missing.length === 0) return [];
  if (isRestricted) return ['incomplete answer: some rule groups are not running on any node'];
  const named = missing.slice(0, namedMax).join(', ');
  const others = missing.length > namedMax ? ` and ${missing.length - namedMax} more` : '';
  return [`incomplete answer: no node is running rule group ${named}${others}`];
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Throws QueryError or CodedError `bad_data` on a selector or a token that makes no sense. */
export function rulesPage(groups: readonly RuleGroupView[], filter: RulesFilter): RulesPage {
  const matcherSets = parseSelectors(filter.match);
  const sorted = distinctGroups(groups);
  const { groupLimit, groupNextToken } = filter;
  if (groupLimit === undefined) {
    return { groups: sorted.flatMap((group) => filteredGroup(group, filter, matcherSets)) };
  }
  const from =
    groupNextToken === undefined ? 0 : sorted.findIndex((group) => tokenOf(group) === groupNextToken);
  if (from < 0) {
    const reason = `invalid group_next_token '${groupNextToken}'. were rule groups changed?`;
    throw new CodedError('bad_data', `invalid parameter "group_next_token": ${reason}`);
  }
  const page: RuleGroupView[] = [];
  for (const group of sorted.slice(from)) {
    const [passed] = filteredGroup(group, filter, matcherSets);
    if (passed === undefined) continue;
    if (page.length === groupLimit) return { groups: page, groupNextToken: tokenOf(group) };
    page.push(passed);
  }
  return { groups: page };
}

/** As Prometheus makes it, though only we read it. */
function tokenOf(group: RuleGroupView): string {
  return createHash('sha1').update(keyOfView(group)).digest('hex');
}

/** The group with the rules that pass, or nothing when none does. */
function filteredGroup(
  group: RuleGroupView,
  filter: RulesFilter,
  matcherSets: readonly (readonly Matcher[])[],
): RuleGroupView[] {
  const isListed = (list: readonly string[], value: string): boolean =>
    list.length === 0 || list.includes(value);
  if (!isListed(filter.ruleGroups, group.name) || !isListed(filter.files, group.file)) return [];
  const type = filter.type === 'alert' ? 'alerting' : 'recording';
  const isWanted = ({ labels, name, type: own }: RuleGroupView['rules'][number]): boolean => {
    if (!isListed(filter.ruleNames, name) || (filter.type !== undefined && own !== type)) return false;
    const set = Labels.fromRecord(labels ?? {});
    return matcherSets.length === 0 || matcherSets.some((matchers) => matchesAll(matchers, set));
  };
  const rules = group.rules
    .filter(isWanted)
    .map((rule) => (rule.type === 'alerting' ? withWantedAlerts(rule, filter) : rule));
  return rules.length === 0 ? [] : [{ ...group, rules }];
}

function withWantedAlerts(
  rule: AlertingRuleView,
  { excludeAlerts, alertLabels }: RulesFilter,
): AlertingRuleView {
  if (excludeAlerts) return { ...rule, alerts: null };
  if (alertLabels === undefined || rule.alerts === null) return rule;
  const alerts = rule.alerts.filter(({ labels }) =>
    Object.keys(labels).every((name) => labels[name] === alertLabels[name]),
  );
  return { ...rule, alerts };
}
