/**
 * Fits the generated `target_info` into the selectors of a restricted writer. The labels that selectors test are often
 * attributes of the data points, which `target_info` would otherwise lack.
 */
import { type Labels, LabelsBuilder } from '../../../lib/model/index.ts';
import { admission, type WriteRules } from '../write_rules.ts';

export const targetInfoName = 'target_info';

/**
 * When to sample `target_info` so that a join finds it for every point: each half lookback from the oldest point, and at the
 * newest. Unlike Prometheus it skips long gaps, so that one wrong timestamp cannot cause millions of samples.
 */
export function targetInfoTimes(pointTimes: ReadonlySet<number>, lookbackMs = 300_000): number[] {
  const sorted = [...pointTimes].sort((a, b) => a - b);
  const oldestMs = sorted[0] as number;
  const newestMs = sorted.at(-1) as number;
  const stepMs = Math.max(1, Math.floor(lookbackMs / 2));
  const times = new Set<number>();
  for (const timeMs of sorted) {
    const beforeMs = timeMs - ((timeMs - oldestMs) % stepMs);
    times.add(beforeMs).add(Math.min(beforeMs + stepMs, newestMs));
  }
  return [...times];
}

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
