/**
 * Sorts series by their labels, without a pause. Many series usually share few pairs, so the pairs are sorted once by their
 * text, and the series by the ranks of their pairs. (Radix sort: Knuth, "The Art of Computer Programming", 5.2.5.)
 */
import { compareBytes } from '../../../lib/model/index.ts';
import type { HeadIndex } from './head_index.ts';
import { offsetOf } from './label_runs.ts';
import { compareLabels } from './series_order.ts';
import { pageMask } from './series_page.ts';

/** Comparing is faster for fewer series. */
const rankedSeriesMin = 256;
/** The table of ranks has a column for each label of the longest series. */
const rankedLabelsMax = 48;

interface PairColumns {
  /** At `k * count + i`: the number of series i's label k, or 0 if it has fewer labels. */
  readonly numbers: Uint32Array;
  /** The pair with the number n is at n - 1. */
  readonly pairs: readonly number[];
}

/** It may reorder `slots`. */
export function sortByLabels(index: HeadIndex, slots: number[]): Uint32Array {
  const count = slots.length;
  let ordered = 1;
  while (ordered < count && compareLabels(index, slots[ordered - 1] as number, slots[ordered] as number) <= 0)
    ordered++;
  if (ordered >= count) return new Uint32Array(slots);
  const columns = count < rankedSeriesMin ? undefined : pairColumns(index, slots);
  if (columns === undefined) return new Uint32Array(slots.sort((a, b) => compareLabels(index, a, b)));
  const ranks = ranksOf(index, columns.pairs);
  let order = new Uint32Array(count);
  let spare = new Uint32Array(count);
  for (let i = 0; i < count; i++) order[i] = i;
  for (let end = columns.numbers.length; end > 0; end -= count)
    if (sortByColumn(columns.numbers.subarray(end - count, end), ranks, order, spare))
      [order, spare] = [spare, order];
  for (let i = 0; i < count; i++) order[i] = slots[order[i] as number] as number;
  return order;
}

/** Undefined if the series have so many different pairs that sorting those would save nothing. */
function pairColumns({ series }: HeadIndex, slots: readonly number[]): PairColumns | undefined {
  const count = slots.length;
  let width = 0;
  for (const slot of slots) width = Math.max(width, series.page(slot).labelCount[slot & pageMask] as number);
  if (width > rankedLabelsMax) return undefined;
  const numbers = new Uint32Array(width * count);
  const numberOf = new Map<number, number>();
  // A series shares most pairs with the one before, which saves their lookups.
  const lastPairs = new Int32Array(width).fill(-1);
  const lastNumbers = new Uint32Array(width);
  for (let i = 0; i < count; i++) {
    const slot = slots[i] as number;
    const page = series.page(slot);
    const labelCount = page.labelCount[slot & pageMask] as number;
    if (labelCount === 0) continue;
    const address = page.labelsAt[slot & pageMask] as number;
    const run = series.labelRuns.page(address);
    const at = offsetOf(address);
    for (let k = 0; k < labelCount; k++) {
      const pair = run[at + k] as number;
      if (pair !== lastPairs[k]) {
        lastPairs[k] = pair;
        lastNumbers[k] = numberOf.get(pair) ?? numberOf.set(pair, numberOf.size + 1).size;
      }
      numbers[k * count + i] = lastNumbers[k] as number;
    }
    if (numberOf.size * 2 > count) return undefined;
  }
  return { numbers, pairs: [...numberOf.keys()] };
}

/** By number. A missing label has rank 0, so a series comes before those that extend it. */
function ranksOf({ pairs: table }: HeadIndex, pairs: readonly number[]): Uint32Array {
  const texts = pairs.map((pair, i) => ({ name: table.name(pair), value: table.value(pair), number: i + 1 }));
  texts.sort((a, b) => compareBytes(a.name, b.name) || compareBytes(a.value, b.value));
  const ranks = new Uint32Array(pairs.length + 1);
  for (const [i, { number }] of texts.entries()) ranks[number] = i + 1;
  return ranks;
}

/** A stable counting sort of `order` into `into`. Returns false, and writes nothing, if all series have the same pair. */
function sortByColumn(
  column: Uint32Array,
  ranks: Uint32Array,
  order: Uint32Array,
  into: Uint32Array,
): boolean {
  const count = column.length;
  let same = 1;
  while (same < count && column[same] === column[0]) same++;
  if (same === count) return false;
  const starts = new Uint32Array(ranks.length + 1);
  for (let i = 0; i < count; i++) {
    const next = (ranks[column[i] as number] as number) + 1;
    starts[next] = (starts[next] as number) + 1;
  }
  for (let rank = 1; rank < starts.length; rank++)
    starts[rank] = (starts[rank] as number) + (starts[rank - 1] as number);
  for (let i = 0; i < count; i++) {
    const place = order[i] as number;
    const rank = ranks[column[place] as number] as number;
    const at = starts[rank] as number;
    into[at] = place;
    starts[rank] = at + 1;
  }
  return true;
}
