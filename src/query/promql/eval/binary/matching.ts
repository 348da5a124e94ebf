/**
 * Match groups: series of both sides of an operator that agree on the labels they are matched by.
 */
import { endsStep, type Steps } from '../../../../lib/base/index.ts';
import {
  keepingLabels,
  type LabelFunction,
  LabelsMap,
  labelSetBytes,
  metadataLabels,
  withoutLabels,
} from '../../../../lib/model/index.ts';
import type { Charge, VectorMatching } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';

export const defaultMatching: VectorMatching = {
  cardinality: 'one-to-one',
  on: false,
  labels: [],
  include: [],
};

/** A map entry and its list. */
const matchGroupBytes = 100;

/** Reduces labels to what series are matched by. */
export function matchLabels({ on, labels }: VectorMatching): LabelFunction {
  return on ? keepingLabels(labels) : withoutLabels([...labels, ...metadataLabels]);
}

/** Series by their match labels, groups in the order of their first series. */
export function* groupByMatch(
  series: readonly StepSeries[],
  reduce: LabelFunction,
  charge: Charge,
): Steps<LabelsMap<StepSeries[]>> {
  const groups = new LabelsMap<StepSeries[]>();
  for (let i = 0; i < series.length; i++) {
    const one = series[i] as StepSeries;
    const labels = reduce(one.labels);
    const group = groups.get(labels);
    if (group === undefined) {
      charge(matchGroupBytes + labelSetBytes(labels));
      groups.set(labels, [one]);
    } else group.push(one);
    if (endsStep(i)) yield;
  }
  return groups;
}
