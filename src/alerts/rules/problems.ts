/** Reports rules that keep failing, lack data or are too slow, for the cluster status. */
import type { Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';
import type { RuleGroup } from './group.ts';
import type { HoldEffect } from './hold.ts';
import type { Rule } from './rule.ts';

/** Rules fail or are late for a shorter time during every failover. */
const failingMsMin = 60_000;
const errorLengthMax = 300;

/** A subject, what is wrong with it, and the details. */
type Finding = readonly [subject: string, fault: string, detail: string];

export function ruleProblems(groups: readonly RuleGroup[]): Problem[] {
  return [
    ...problemOf('rules_failing', groups.flatMap(failingRules)),
    ...problemOf('rules_lack_data', groups.flatMap(heldRules)),
    ...problemOf('rules_slow', [...groups.flatMap(slowGroup), ...groups.flatMap(deferredRules)]),
  ];
}

function problemOf(code: Problem['code'], [first, ...more]: readonly Finding[]): Problem[] {
  if (first === undefined) return [];
  const [subject, fault, detail] = first;
  const others = more.length > 0 ? `, as do ${more.length} more` : '';
  return [
    {
      code,
      severity: 'warning',
      message: `${subject} ${fault}${others}: ${detail.slice(0, errorLengthMax)}`,
    },
  ];
}

const nameOf = (rule: Rule, { config }: RuleGroup): string =>
  `Rule "${rule.name}" of group "${config.name}" in ${config.file}`;

function failingRules(group: RuleGroup): Finding[] {
  return group.rules
    .filter(({ status }) => (status.failures - 1) * group.schedule.intervalMs >= failingMsMin)
    .map((rule) => [nameOf(rule, group), 'fails', rule.status.lastError]);
}

function describe(effect: HoldEffect): string {
  if (effect.kind === 'delayed')
    return `it delays the resolution of ${effect.alerts} of its alerts, whose samples were refused or not scraped`;
  return `it ${effect.kind === 'kept' ? 'keeps its state' : 'evaluates incomplete data'}; ${effect.warnings.join('; ')}`;
}

function heldRules(group: RuleGroup): Finding[] {
  return group.alertingRules.flatMap((rule): Finding[] =>
    rule.hold.effect === undefined ? [] : [[nameOf(rule, group), 'lacks data', describe(rule.hold.effect)]],
  );
}

const overrun = ({ schedule }: RuleGroup): string =>
  `takes longer than its interval of ${formatDuration(schedule.intervalMs)}`;

function slowGroup(group: RuleGroup): Finding[] {
  if (group.overdueMs < failingMsMin) return [];
  const subject = `Rule group "${group.config.name}" in ${group.config.file}`;
  return [[subject, overrun(group), 'recorded series have gaps, and alerts are late or may expire']];
}

function deferredRules(group: RuleGroup): Finding[] {
  const detail =
    'it has too many alerts, and runs less often. Aggregate them, and move changing values such as $value from labels to annotations';
  return group.rules
    .filter(({ status }) => status.isDeferred)
    .map((rule) => [nameOf(rule, group), overrun(group), detail]);
}
