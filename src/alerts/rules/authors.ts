/** What the caller of the rules API or of a preview may see and define. */
import {
  compileScope,
  isSubscope,
  metricNameLabel,
  type RuleAuthor,
  type RuleOwner,
  type SeriesScope,
  scopeText,
} from '../../lib/model/index.ts';
import { alertNameLabel } from './alerting_rule.ts';
import type { RuleConfig, RuleFileChecks, RuleGroupConfig } from './config.ts';
import type { Confinement } from './confinement.ts';

/** Each is a selection of its own in every query. */
const sourceTenantsMax = 100;

export const selectorsOfOwners = (owners: readonly RuleOwner[] | undefined): SeriesScope | undefined =>
  owners?.flatMap(({ selectors }) => selectors);

/** Whether the group is in the author's tenant, and their selectors cover its own. */
export function isOpenTo({ tenant, owners }: RuleAuthor, group: RuleGroupConfig): boolean {
  const [theirs, own] = [selectorsOfOwners(owners), group.confinement?.selectors];
  return group.tenant === tenant && (theirs === undefined || (own !== undefined && isSubscope(own, theirs)));
}

/** Reports a group that reads more than its author may, and rules whose results can never be within its selectors. */
export function checkConfinement(
  { readable }: RuleAuthor,
  { confinement, labels, rules, sourceTenants }: RuleGroupConfig,
  report: Parameters<NonNullable<RuleFileChecks['validateGroup']>>[1],
): void {
  if ((sourceTenants?.length ?? 0) > sourceTenantsMax)
    report(`a group can read up to ${sourceTenantsMax} tenants`, 'source_tenants');
  else if (readable !== undefined && !(confinement && isSubscope(confinement.reads, readable)))
    report(`you may read only ${scopeText(readable)}`, sourceTenants ? 'source_tenants' : 'tenant');
  for (const [index, rule] of rules.entries()) {
    if (
      confinement?.writes === undefined ||
      mayFit({ ...rule, labels: { ...labels, ...rule.labels } }, confinement)
    )
      continue;
    report(
      `the name or labels of "${rule.alert || rule.record}" are outside the group's selectors ${scopeText(confinement.writes)}`,
      index,
    );
  }
}

function mayFit({ alert, record, labels }: RuleConfig, { writes = [], tenant }: Confinement): boolean {
  const fixed = new Map(Object.entries(labels).filter(([, text]) => text !== '' && !text.includes('{{')));
  fixed.set(metricNameLabel, record);
  if (alert !== '') fixed.set(alertNameLabel, alert);
  if (tenant !== undefined) fixed.set(tenant.label, tenant.value);
  return compileScope(writes).some((selector) =>
    selector.every((matcher) => !fixed.has(matcher.name) || matcher.matches(fixed.get(matcher.name) ?? '')),
  );
}
