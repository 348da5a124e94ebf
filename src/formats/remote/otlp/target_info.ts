/**
 * Fits the generated `target_info` into the selectors of a restricted writer. The labels that selectors test are often
 * attributes of the data points, which `target_info` would otherwise lack.
 */
import { type Labels, LabelsBuilder } from '../../../lib/model/index.ts';
import { admission, type WriteRules } from '../write_rules.ts';

export const targetInfoName = 'target_info';

/** `points` are the labels of the resource's data points. Undefined if none of them brings `info` into the selectors. */
export type FitTargetInfo = (
  info: Labels,
  points: Iterable<ReadonlyMap<string, string>>,
) => Labels | undefined;

export function targetInfoFitter(sender: WriteRules): FitTargetInfo {
  const admit = admission(sender);
  const isAdmitted = (labels: Labels): boolean => typeof admit?.(labels) !== 'string';
  return (info, points) => {
    if (isAdmitted(info)) return info;
    const missing = (sender.scope ?? [])
      .flat()
      .map(({ name }) => name)
      .filter((name) => info.get(name) === '');
    const choices = new Map<string, string[]>();
    for (const point of points) {
      const values = missing.map((name) => point.get(name) ?? '');
      choices.set(JSON.stringify(values), values);
    }
    // Joins need one series per target, so the choice must not depend on the order of the points.
    for (const [, values] of [...choices].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const builder = new LabelsBuilder(info);
      for (const [at, name] of missing.entries()) builder.set(name, values[at] ?? '');
      const labels = builder.labels();
      if (isAdmitted(labels)) return labels;
    }
    return undefined;
  };
}
