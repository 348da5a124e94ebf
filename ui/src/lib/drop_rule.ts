import { quoteMeta } from '../../../src/lib/model/browser.ts';
import { quoteName } from './matchers.ts';

/** The YAML of a relabeling list that drops the series with all of these labels. */
export function dropRule(field: string, labels: { name: string; value: string }[]): string {
  const names = labels.map(({ name }) => quoteName(name)).join(', ');
  const regex = labels.map(({ value }) => quoteMeta(value)).join(';');
  return `${field}:\n  - source_labels: [${names}]\n    regex: ${JSON.stringify(regex)}\n    action: drop`;
}

/** The `metric_relabel_configs` entry for the metric that a refusal of new series names; undefined for other errors. */
export function dropRuleFor(error: string): string | undefined {
  const quoted =
    /^new series refused [^:]*: (?:job "(?:[^"\\]|\\.)*".*?, led by |a sender .*?, led by )?metric ("(?:[^"\\]|\\.)*")/.exec(
      error,
    )?.[1];
  return quoted && dropRule('metric_relabel_configs', [{ name: '__name__', value: JSON.parse(quoted) }]);
}
