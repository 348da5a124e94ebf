import { endsStep, type Steps, sortInSteps } from '../../base/index.ts';
import type { Labels } from './labels.ts';

let lastRanking = 0;

/**
 * A stable sort by labels that may reorder and return `items`. The label sets remember their ranks, so the next sort of the same
 * objects compares integers. `onEqual` is called at least once if two items have equal labels.
 */
export function* sortByLabels<T>(
  items: T[],
  labelsOf: (item: T) => Labels,
  onEqual?: () => void,
): Steps<T[]> {
  let hasEqual = false;
  let isRanked = true;
  const sorted = yield* sortInSteps(items, (x, y) => {
    const a = labelsOf(x);
    const b = labelsOf(y);
    if (!a.isRankedWith(b)) isRanked = false;
    const order = a.compare(b);
    if (order === 0) hasEqual = true;
    return order;
  });
  if (hasEqual) onEqual?.();
  if (isRanked) return sorted;
  const ranking = ++lastRanking;
  let before: Labels | undefined;
  for (let i = 0, rank = 0; i < sorted.length; i++) {
    const labels = labelsOf(sorted[i] as T);
    if (!hasEqual || before?.equals(labels) !== true) rank++;
    labels.setRank(ranking, rank);
    before = labels;
    if (endsStep(i)) yield;
  }
  return sorted;
}
