/**
 * Finds the rules of a team that set labels which select another team's series. This is decided from the rule's text,
 * because a rule that failed on its results would do so during the incident. Labels that the inputs have are not judged.
 */
import { type Matcher, metricNameLabel, type Overlap, scopeText } from '../../lib/model/index.ts';
import { anySyntax, assignedLabels, ParseError, parseExpr } from '../../lib/promql/index.ts';
import { alertNameLabel } from './alerting_rule.ts';
import type { GroupDefinition, RuleConfig } from './config.ts';

/** By rule, since the status checks all rules again after each reload. */
const assignedByRule = new WeakMap<RuleConfig, ReturnType<typeof assignedLabels>>();

function assignedBy(rule: RuleConfig): ReturnType<typeof assignedLabels> {
  try {
    const assigned = assignedByRule.get(rule) ?? assignedLabels(parseExpr(rule.expr, anySyntax));
    assignedByRule.set(rule, assigned);
    return assigned;
  } catch (error) {
    if (error instanceof ParseError) return [];
    throw error;
  }
}

/** The labels that the rule's own fields decide. The value of a template is undefined. */
function fixedLabels(
  { alert, record, labels }: RuleConfig,
  group: GroupDefinition,
): Map<string, string | undefined> {
  const fixed = new Map<string, string | undefined>();
  for (const [name, text] of Object.entries({ ...group.labels, ...labels })) {
    if (text === '') continue;
    if (alert === '' || !text.includes('{{')) fixed.set(name, text);
    else if (/^\{\{ *\$labels\.(\w+) *\}\}$/.exec(text)?.[1] !== name) fixed.set(name, undefined);
  }
  if (alert !== '') fixed.set(alertNameLabel, alert);
  return fixed.set(metricNameLabel, record);
}

const mayMatch = (matcher: Matcher, value: string | undefined): boolean =>
  value === undefined || matcher.matches(value);

export function checkForeignWrites(
  group: GroupDefinition,
  overlaps: readonly (Overlap & { readonly team: string })[],
  report: (message: string, rule: number) => void,
): void {
  if (overlaps.length === 0) return;
  for (const [index, rule] of group.rules.entries()) {
    const fixed = fixedLabels(rule, group);
    const isSet = (matcher: Matcher): boolean =>
      fixed.has(matcher.name) ||
      assignedBy(rule).some(({ name, value }) => name === matcher.name && mayMatch(matcher, value));
    const entered = overlaps.find(
      ({ selector, foreign }) =>
        selector.every((one) => mayMatch(one, fixed.get(one.name))) && foreign.some(isSet),
    );
    if (entered === undefined) continue;
    report(
      `"${rule.alert || rule.record}": it sets the label ${entered.foreign.find(isSet)?.name}, and so can write into ${scopeText([entered.selector])} of the team ${entered.team}; give the label another fixed value, or have an admin add ${entered.team} to your team's may_write_to`,
      index,
    );
  }
}
