/** The queries that rules give rise to. */
import { conditionOperands, metricSelector } from './expressions.ts';
import type { Query } from './queries.ts';
import type { LoadedGroup } from './state.ts';

export interface RuleText {
  /** The file, or the group. */
  readonly place: string;
  readonly name: string;
  readonly isAlert: boolean;
  readonly expr: string;
}

export const loadedRules = (groups: readonly LoadedGroup[]): RuleText[] =>
  groups.flatMap((group) =>
    group.rules.map(({ name, type, query }) => ({
      place: group.name,
      name,
      isAlert: type === 'alerting',
      expr: query,
    })),
  );

export function ruleQueries({ place, name, isAlert, expr }: RuleText): Query[] {
  const source = `${place}: ${isAlert ? 'alert' : 'rule'} ${name}`;
  const related = isAlert
    ? conditionOperands(expr).map((operand) => ({ expr: operand, source: `${source}, operand` }))
    : [{ expr: metricSelector(name), source: `${source}, recorded series` }];
  return [{ expr, source }, ...related];
}
