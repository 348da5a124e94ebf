/**
 * Groups of an aggregation: series with equal labels after `by` or `without`.
 */
import {
  keepingLabels,
  Labels,
  metadataLabels,
  metricNameLabel,
  withoutLabels,
} from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import { isInterned, labelOf, sourceLabels } from '../passing.ts';

export interface Grouping {
  readonly grouping: readonly string[];
  readonly without: boolean;
  /** `without` keeps `__type__` and `__unit__`, so that the groups merge with those of release 0.10.0. */
  readonly keepsTypeLabels?: boolean | undefined;
}

/** Values that tell groups apart, label by label; the last is that of a group. */
interface Branch<G> extends Map<string, Branch<G> | G> {}

/** Groups by more labels mostly have few series, so that a map for each value costs more than it saves. */
const branchedNamesMax = 3;

/** Finds the group of a series. `make` returns the group with the given labels, and may be called for each series. */
export function groupFinder<G extends object>(
  { grouping, without, keepsTypeLabels }: Grouping,
  make: (labels: Labels) => G,
): (series: StepSeries) => G {
  if (without) {
    const reduce = withoutLabels([
      ...grouping,
      ...(keepsTypeLabels === true ? [metricNameLabel] : metadataLabels),
    ]);
    return ({ labels }) => make(reduce(labels));
  }
  if (grouping.length === 0) {
    let only: G | undefined;
    return () => {
      only ??= make(Labels.empty);
      return only;
    };
  }
  const reduce = keepingLabels(grouping);
  const keepsMetadata = grouping.some((name) => metadataLabels.has(name));
  const byLabels = (series: StepSeries): G =>
    make(reduce(keepsMetadata ? series.labels : sourceLabels(series)));
  if (grouping.length > branchedNamesMax) return byLabels;
  const byValues = valueFinder(grouping, byLabels);
  return (series) => (isInterned(series) ? byLabels(series) : byValues(series));
}

/** For series outside the label cache: builds a label set only for the first series of each group. */
function valueFinder<G extends object>(
  grouping: readonly string[],
  find: (series: StepSeries) => G,
): (series: StepSeries) => G {
  const names = grouping.slice(0, -1);
  const last = grouping.at(-1) as string;
  const root: Branch<G> = new Map();
  return (series) => {
    let branch = root;
    for (const name of names) {
      const value = labelOf(series, name);
      let next = branch.get(value) as Branch<G> | undefined;
      if (next === undefined) {
        next = new Map();
        branch.set(value, next);
      }
      branch = next;
    }
    const value = labelOf(series, last);
    let group = branch.get(value) as G | undefined;
    if (group === undefined) {
      group = find(series);
      branch.set(value, group);
    }
    return group;
  };
}

/**
 * How count_values groups: apart from the label that it makes, which no input keeps. `label` is empty when `without` drops
 * the made one too.
 */
export function valueGrouping(
  label: string,
  { grouping, without }: Grouping,
): { by: Grouping; label: string } {
  if (!without) return { by: { grouping: grouping.filter((name) => name !== label), without }, label };
  const isDropped = grouping.includes(label) || metadataLabels.has(label);
  return { by: { grouping: [...grouping, label], without }, label: isDropped ? '' : label };
}
