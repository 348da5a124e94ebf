/**
 * The set operators `and`, `or` and `unless` keep or drop each step of a series, depending on whether the
 * other side has a matching series at that step. They never change values.
 */

import { byteColumn } from '../../../../formats/series/index.ts';
import type { Steps } from '../../../../lib/base/index.ts';
import { type LabelFunction, LabelsMap, labelSetBytes } from '../../../../lib/model/index.ts';
import type { BinaryExpr, Charge } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import { endsSeriesStep, isEmptyColumn, isWhole, mergeSameLabels, type VectorValue } from '../values.ts';
import { defaultMatching, matchLabels } from './matching.ts';

/** Both sides must have the same grid. Their columns are modified in place and reused in the result. */
export function* evaluateSet(
  { op, matching }: BinaryExpr,
  lhs: StepSeries[],
  rhs: StepSeries[],
  charge: Charge,
): Steps<VectorValue> {
  // `or` keeps the whole left side, and the right side's samples that have no match on the left.
  const [filtered, others] = op === 'or' ? [rhs, lhs] : [lhs, rhs];
  if (filtered.length === 0) return { type: 'vector', series: lhs };
  const reduce = matchLabels(matching ?? defaultMatching);
  const presence = yield* presenceByMatch(others, reduce, charge);
  const kept: StepSeries[] = [];
  for (let i = 0; i < filtered.length; i++) {
    const one = filtered[i] as StepSeries;
    if (endsSeriesStep(i, one.present.length)) yield;
    if (filterSteps(op, one.present, presence.get(reduce(one.labels)))) kept.push(one);
  }
  return { type: 'vector', series: op === 'or' ? yield* mergeSameLabels(lhs.concat(kept)) : kept };
}

/** The steps at which each match group has a series. */
export function* presenceByMatch(
  series: readonly StepSeries[],
  reduce: LabelFunction,
  charge: Charge,
): Steps<LabelsMap<Uint8Array>> {
  const presence = new LabelsMap<Uint8Array>();
  for (let i = 0; i < series.length; i++) {
    const { labels, present } = series[i] as StepSeries;
    const match = reduce(labels);
    const known = presence.get(match);
    if (known === undefined) charge(labelSetBytes(match) + present.length);
    if (known === undefined || !isWhole(known))
      presence.set(match, known === undefined ? present : united(known, present));
    if (endsSeriesStep(i, present.length)) yield;
  }
  return presence;
}

function united(a: Uint8Array, b: Uint8Array): Uint8Array {
  const either = byteColumn(a.length);
  for (let i = 0; i < either.length; i++) either[i] = (a[i] as number) | (b[i] as number);
  return either;
}

/** Clears the steps that the operator drops, given those of the other side's match group. Returns whether any is left. */
export function filterSteps(
  op: BinaryExpr['op'],
  present: Uint8Array,
  other: Uint8Array | undefined,
): boolean {
  if (other === undefined) return op !== 'and' && !isEmptyColumn(present);
  const wanted = op === 'and' ? 1 : 0;
  for (let i = 0, { length } = present; i < length; i++) if (other[i] !== wanted) present[i] = 0;
  return !isEmptyColumn(present);
}
