/** Reports rules that keep failing, for the cluster status. */
import type { Problem } from '../../lib/base/index.ts';
import type { RuleGroup } from './group.ts';

/** Rules are held for a shorter time during every failover. */
const failingMsMin = 60_000;
const errorLengthMax = 300;

export function ruleProblems(groups: readonly RuleGroup[]): Problem[] {
  const failing = groups.flatMap(({ rules, schedule, config }) =>
    rules
      .filter(({ status }) => (status.failures - 1) * schedule.intervalMs >= failingMsMin)
      .map((rule) => ({ rule, config })),
  );
  if (failing[0] === undefined) return [];
  const { rule, config } = failing[0];
  const others = failing.length > 1 ? `, as do ${failing.length - 1} more` : '';
  const error = rule.status.lastError.slice(0, errorLengthMax);
  const message = `Rule "${rule.name}" of group "${config.name}" in ${config.file} fails${others}: ${error}`;
  return [{ code: 'rules_failing', severity: 'warning', message }];
}
