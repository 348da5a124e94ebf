/** Finds the SLOs among rule groups of any source, by the names and labels that Sloth gives their rules. */
import {
  type Labels,
  type Matcher,
  MatchType,
  matchesAll,
  metricNameLabel,
  scopeTest,
} from '../../../lib/model/index.ts';
import { anySyntax, parseExpr, selectorsOf } from '../../../lib/promql/index.ts';
import type { RuleConfig, RuleGroupConfig } from '../config.ts';
import { confiner } from '../confinement.ts';
import { OutsideScopeError } from '../errors.ts';
import { recordedLabels } from '../recording_rule.ts';
import { ratioPrefix } from './slo_rules.ts';

export interface RunningSlo {
  readonly id: string;
  readonly group: RuleGroupConfig;
  /** Records the five-minute error ratio. */
  readonly rule: RuleConfig;
  /** Those that all results of `rule` have. */
  readonly labels: Labels;
}

const parsed = new WeakMap<RuleConfig, (readonly Matcher[])[]>();

export function selectorsOfRule(rule: RuleConfig): (readonly Matcher[])[] {
  const selectors =
    parsed.get(rule) ?? selectorsOf(parseExpr(rule.expr, anySyntax)).map(({ matchers }) => matchers);
  parsed.set(rule, selectors);
  return selectors;
}

export function metricsReadBy(rule: RuleConfig): string[] {
  const names = selectorsOfRule(rule)
    .flat()
    .filter(({ name, type }) => name === metricNameLabel && type === MatchType.Equal);
  return [...new Set(names.map(({ value }) => value))];
}

export const missingMetricWarning = (id: string, metric: string): string =>
  `SLO "${id}" reads the metric ${metric}, which does not exist, so its budget may wrongly show as full. Check the spelling, unless the metric appears only with the first error`;

function outputOf(group: RuleGroupConfig, rule: RuleConfig): Labels {
  const labels = recordedLabels(group, rule);
  try {
    return confiner(group.confinement)?.(labels) ?? labels;
  } catch (error) {
    if (error instanceof OutsideScopeError) return labels;
    throw error;
  }
}

export function runningSlos(groups: Iterable<RuleGroupConfig>): RunningSlo[] {
  return [...groups].flatMap((group) =>
    group.rules.flatMap((rule) => {
      const id = rule.record === `${ratioPrefix}5m` && rule.labels['sloth_id'];
      return id ? { id, group, rule, labels: outputOf(group, rule) } : [];
    }),
  );
}

/** The SLOs whose rules also read the results of a namesake, each with its warning. */
export function ambiguousSlos(slos: readonly RunningSlo[]): Map<RunningSlo, string> {
  const warnings = new Map<RunningSlo, string>();
  for (const [id, namesakes] of Map.groupBy(slos, (slo) => slo.id))
    for (const slo of namesakes.length > 1 ? namesakes : []) {
      const { rules, confinement, file } = slo.group;
      const [selector] = rules
        .filter(({ record }) => record === 'slo:current_burn_rate:ratio')
        .flatMap(selectorsOfRule);
      const isReadable = scopeTest(confinement?.reads ?? [[]]);
      const other =
        selector &&
        namesakes.find((one) => one !== slo && matchesAll(selector, one.labels) && isReadable(one.labels));
      if (other !== undefined)
        warnings.set(
          slo,
          `SLO "${id}" of ${file} also reads the results of its namesake in ${other.group.file}, so their alerts and budgets are mixed. Each needs its own value of a label, such as env`,
        );
    }
  return warnings;
}
