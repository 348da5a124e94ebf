import { quoteMeta } from '../../../src/lib/model/browser.ts';
import type { Matcher } from '../api/types.ts';
import { equals, quoteName } from './matchers.ts';

export const isEquality = ({ isEqual, isRegex }: Matcher) => isEqual && !isRegex;

/** Whether the matcher only requires that a series has the label. */
export const isPresence = ({ value, isEqual, isRegex }: Matcher) =>
  isRegex ? isEqual && value === '.+' : !isEqual && value === '';

/** The YAML of a relabeling list that drops the matching series. Each matcher must be an equality or a presence. */
export function dropRule(field: string, matchers: Matcher[]): string {
  const [fixed, present] = [matchers.filter(isEquality), matchers.filter(isPresence)];
  const names = [...fixed, ...present].map(({ name }) => quoteName(name)).join(', ');
  // A semicolon in one free value would pass for a second value.
  const separator = present.length > 1 ? '\x1f' : ';';
  const regex = [...fixed.map(({ value }) => quoteMeta(value)), ...present.map(() => '.+')].join(separator);
  return [
    `${field}:`,
    `  - source_labels: [${names}]`,
    ...(separator === ';' ? [] : [`    separator: ${JSON.stringify(separator)}`]),
    `    regex: ${JSON.stringify(regex)}`,
    '    action: drop',
  ].join('\n');
}

/** The `metric_relabel_configs` entry for the metric that a refusal of new series names; undefined for other errors. */
export function dropRuleFor(error: string): string | undefined {
  const quoted =
    /^new series refused [^:]*: (?:job "(?:[^"\\]|\\.)*".*?, led by |a sender .*?, led by )?metric ("(?:[^"\\]|\\.)*")/.exec(
      error,
    )?.[1];
  return quoted && dropRule('metric_relabel_configs', [equals('__name__', JSON.parse(quoted))]);
}
