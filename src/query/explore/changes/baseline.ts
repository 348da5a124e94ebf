/** What is usual for a column, which has one value for each step of the grid, and NaN where it has none. */

/** The grid begins with these steps, and the range follows. */
export const baselineSteps = 48;
export const baselineValuesMin = 3;

/** An incident lasts this many steps, at this many times the median distance: three standard deviations of normal noise. */
const incident = { stepsMin: 3, distanceMin: 4.5 } as const;

export interface Baseline {
  readonly median: number;
  /** The mean distance from the median, outside earlier incidents. */
  readonly variation: number;
  /** The variation over the mean difference of successive values: below 1 for noise, and higher for a column that drifts. */
  readonly drift: number;
  /** Up to each step, the sum of the distances and their number. Valid until the next `baselineOf`. */
  readonly sums: Float64Array;
  readonly counts: Uint8Array;
}

const sorted = new Float64Array(baselineSteps);
const sums = new Float64Array(baselineSteps + 1);
const counts = new Uint8Array(baselineSteps + 1);
const isLeftOut = new Uint8Array(baselineSteps);

/** The median distance of the first `count` sorted values from their median. */
function medianDistance(count: number): number {
  const middle = count >> 1;
  const median = sorted[middle] as number;
  let least = Number.POSITIVE_INFINITY;
  for (let from = 0; from + middle < count; from++) {
    const reach = Math.max(median - (sorted[from] as number), (sorted[from + middle] as number) - median);
    least = Math.min(least, reach);
  }
  return least;
}

/** Marks the incidents with the steps at their edges, in which a rate is still on its way. */
function markIncidents(column: Float64Array, median: number, distanceMin: number): void {
  isLeftOut.fill(0);
  let length = 0;
  for (let at = 0; at < column.length; at++) {
    length = Math.abs((column[at] as number) - median) > distanceMin ? length + 1 : 0;
    if (length >= incident.stepsMin) isLeftOut.fill(1, Math.max(0, at - length), at + 2);
  }
}

/** A few values lie closer to their own median than later ones will. */
const meanDistance = (sum: number, count: number): number => sum / Math.max(1, count - baselineValuesMin);

/** Undefined if the baseline has fewer than `valuesMin` values. */
export function baselineOf(column: Float64Array, valuesMin: number): Baseline | undefined {
  let count = 0;
  let isSorted = true;
  for (let at = 0; at < baselineSteps; at++) {
    const value = column[at] as number;
    if (Number.isNaN(value)) continue;
    if (count > 0 && value < (sorted[count - 1] as number)) isSorted = false;
    sorted[count++] = value;
  }
  if (count < valuesMin) return undefined;
  if (!isSorted) sorted.subarray(0, count).sort();
  const median = sorted[count >> 1] as number;
  let peak = 0;
  for (let at = baselineSteps; at < column.length; at++)
    peak = Math.max(peak, Math.abs((column[at] as number) - median) || 0);
  // Bumps that are small beside the range's change cannot hide it, so they count as variation.
  markIncidents(column, median, Math.max(incident.distanceMin * medianDistance(count), peak / 4));
  let sum = 0;
  let kept = 0;
  let path = 0;
  let previous = Number.NaN;
  for (let at = 0; at < baselineSteps; at++) {
    const distance = Math.abs((column[at] as number) - median);
    if (!Number.isNaN(distance) && isLeftOut[at] === 0) {
      sum += distance;
      kept++;
      path += Math.abs((column[at] as number) - previous) || 0;
      previous = column[at] as number;
    }
    sums[at + 1] = sum;
    counts[at + 1] = kept;
  }
  return { median, variation: meanDistance(sum, kept), drift: path > 0 ? sum / path : 0, sums, counts };
}

const outside = (totals: Float64Array | Uint8Array, from: number, to: number): number =>
  (totals[baselineSteps] as number) - (totals[to] as number) + (totals[from] as number);

/** The variation without the steps from `from` up to `to`, exclusive. */
export const variationOutside = (baseline: Baseline, from: number, to: number): number =>
  meanDistance(outside(baseline.sums, from, to), outside(baseline.counts, from, to));

/** Steps from `from` up to `to`, exclusive. */
export interface Episode {
  readonly from: number;
  readonly to: number;
}

/** The times at which the column went most of the way from `median` to `median + change`, until it was nearly back. */
export function episodesOf(column: Float64Array, median: number, change: number): Episode[] {
  const episodes: Episode[] = [];
  let from = -1;
  for (let at = 0; at < column.length; at++) {
    const share = ((column[at] as number) - median) / change;
    if (from < 0 && share > 0.6) from = at;
    else if (from >= 0 && share < 0.3) {
      episodes.push({ from, to: at });
      from = -1;
    }
  }
  if (from >= 0) episodes.push({ from, to: column.length });
  return episodes;
}
