/** Converts the plain-data options sent between threads into RuleGroupOptions. */
import type { RuleGroupOptions } from '../../alerts/rules/index.ts';
import { Relabeler } from '../../collect/scrape/settings.ts';
import { type Labels, LabelsBuilder } from '../../lib/model/index.ts';
import type { RuleOptions } from './messages.ts';

export function groupOptions(options: RuleOptions): RuleGroupOptions {
  const relabeler = new Relabeler(...options.alertRelabeling);
  const relabel = (labels: Labels): Labels | undefined => relabeler.relabel(labels);
  const externalLabels = new LabelsBuilder();
  for (const [name, value] of Object.entries(options.externalLabels)) externalLabels.set(name, value);
  return {
    ...options,
    outgoing: { externalLabels: externalLabels.labels(), externalUrl: options.externalUrl, relabel },
  };
}
