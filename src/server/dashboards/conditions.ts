/** `conditionalRendering` of schema version 2: shows or hides a panel by a variable or by the length of the time range. */
import { BoundedRegExp } from './bounded_regexp.ts';
import type { Value, Values } from './interpolate.ts';
import { intervalMs } from './intervals.ts';
import { at, type Fields, fieldsOf, listOf, textOf } from './json.ts';
import { allOption } from './variables.ts';

function variableMatches({ values, selected }: Value, operator: string, wanted: string): boolean {
  const isNegated = operator.startsWith('not');
  if (!/matches$/i.test(operator)) {
    const isAll = selected?.[0] === allOption && wanted.toLowerCase() === 'all';
    return (isAll || (values.length > 0 ? values : ['']).includes(wanted)) !== isNegated;
  }
  try {
    const pattern = new BoundedRegExp(wanted);
    return values.some((value) => pattern.test(value)) !== isNegated;
  } catch {
    // Grafana takes an invalid pattern for a match.
    return true;
  }
}

/** Undefined for a condition that is incomplete, which does not count. */
function holds({ kind, spec }: Fields, values: Values): boolean | undefined {
  const { variable, operator, value } = fieldsOf(spec);
  if (kind === 'ConditionalRenderingVariable') {
    const found = values.get(textOf(variable));
    return found && variableMatches(found, textOf(operator), textOf(value));
  }
  const limitMs = intervalMs(textOf(value).replace(/^([\d.]+)M$/, (_, months) => `${30 * months}d`));
  return limitMs === undefined ? undefined : Number(values.get('__range_s')?.values[0]) * 1000 <= limitMs;
}

export const unknownConditions = (group: Fields): string[] =>
  listOf(at(group, 'spec.items'))
    .map(({ kind }) => textOf(kind))
    .filter((kind) => !/^ConditionalRendering(Variable|TimeRangeSize)$/.test(kind));

/** A group with an unknown condition hides nothing. */
export function isShown(group: Fields, values: Values): boolean {
  if (unknownConditions(group).length > 0) return true;
  const { items, condition, visibility } = fieldsOf(group['spec']);
  const results = listOf(items).flatMap((item) => holds(item, values) ?? []);
  const isMet = condition === 'or' ? results.includes(true) : !results.includes(false);
  return results.length === 0 || isMet === (visibility !== 'hide');
}
