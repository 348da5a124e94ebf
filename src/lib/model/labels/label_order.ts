import { endsStep, type Steps, sortInSteps } from '../../base/index.ts';
import type { Labels } from './labels.ts';

let lastRanking = 0;

/** Comparisons are faster for fewer items, or for a smaller share of a ranking. Counting more ranks would need a pause. */
const counted = { itemsMin: 64, ranksPerItemMax: 32, ranksMax: 1 << 17 } as const;

/** A counting sort, which visits each label set once. Undefined unless all have one ranking. */
function sortByRanks<T>(items: T[], labelsOf: (item: T) => Labels, onEqual?: () => void): T[] | undefined {
  const { length } = items;
  if (length < counted.itemsMin || length > counted.ranksMax) return undefined;
  const first = labelsOf(items[0] as T);
  const ranks = new Uint32Array(length);
  let highest = 0;
  let isAscending = true;
  for (let i = 0; i < length; i++) {
    const labels = labelsOf(items[i] as T);
    if (!labels.isRankedWith(first)) return undefined;
    ranks[i] = labels.rank;
    if (labels.rank > highest) highest = labels.rank;
    else isAscending = false;
  }
  if (isAscending) return items;
  if (highest > Math.min(counted.ranksMax, length * counted.ranksPerItemMax)) return undefined;
  const places = new Uint32Array(highest + 1);
  for (let i = 0; i < length; i++) (places[ranks[i] as number] as number)++;
  let hasEqual = false;
  for (let rank = 0, end = 0; rank <= highest; rank++) {
    const count = places[rank] as number;
    hasEqual ||= count > 1;
    places[rank] = end;
    end += count;
  }
  if (hasEqual) onEqual?.();
  const sorted = items.slice();
  for (let i = 0; i < length; i++) sorted[(places[ranks[i] as number] as number)++] = items[i] as T;
  return sorted;
}

/**
 * A stable sort by labels that may reorder and return `items`. The label sets remember their ranks, so the next sort of the same
 * objects compares integers. `onEqual` is called at least once if two items have equal labels.
 */
export function* sortByLabels<T>(
  items: T[],
  labelsOf: (item: T) => Labels,
  onEqual?: () => void,
): Steps<T[]> {
  const byRanks = sortByRanks(items, labelsOf, onEqual);
  if (byRanks !== undefined) return byRanks;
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
