/** The measure of "What changed?". A column has one value for each step of the grid, and NaN where it has none. */

/** The baseline, a gap that allows for an incident that began a little before the range, and the range. */
export const baselineSteps = 48;
export const firstRangeStep: number = baselineSteps + 3;
/** The steps in the range, if it is long enough. The baseline is split into parts of this length. */
export const rangeSteps = 12;

export const baselineValuesMin = 4;
/** Counts as noise even in a constant series, as a share of its values. This also keeps scores below 34. */
const noiseShare = 0.03;

export interface Noise {
  /** A difference that is small for this metric, such as a few events of a counter. */
  readonly floor: number;
  /** The values are timestamps, so their magnitude is meaningless. */
  readonly isTimestamp: boolean;
}

export interface Deviation {
  readonly score: number;
  readonly before: number;
  readonly after: number;
}

const none: Deviation = { score: 0, before: Number.NaN, after: Number.NaN };
const sorted = new Float64Array(baselineSteps);

function baselineMedian(column: Float64Array, valuesMin: number): number {
  let count = 0;
  for (let at = 0; at < baselineSteps; at++) {
    const value = column[at] as number;
    if (!Number.isNaN(value)) sorted[count++] = value;
  }
  return count < valuesMin ? Number.NaN : (sorted.subarray(0, count).sort()[count >> 1] as number);
}

/** A cheap check that avoids scoring most single series. */
export function leavesBaseline(column: Float64Array): boolean {
  let low = Number.POSITIVE_INFINITY;
  let high = Number.NEGATIVE_INFINITY;
  for (let at = 0; at < column.length; at++) {
    const value = column[at] as number;
    if (at >= firstRangeStep && (value < low || value > high)) return true;
    if (at < baselineSteps && value < low) low = value;
    if (at < baselineSteps && value > high) high = value;
  }
  return false;
}

/** The root mean square of the distances from `usual`. */
function distance(column: Float64Array, usual: number, from: number, to: number): number {
  let sum = 0;
  let count = 0;
  for (let at = from; at < to; at++) {
    const difference = (column[at] as number) - usual;
    if (Number.isNaN(difference)) continue;
    sum += difference * difference;
    count++;
  }
  return count === 0 ? 0 : Math.sqrt(sum / count);
}

/**
 * The distance from the baseline's median in the range, divided by the largest such distance within the baseline.
 * The score is 0 if the baseline has fewer than `valuesMin` values.
 */
export function deviationOf(
  column: Float64Array,
  { floor, isTimestamp }: Noise,
  valuesMin: number,
): Deviation {
  const before = baselineMedian(column, valuesMin);
  const inRange = distance(column, before, firstRangeStep, column.length);
  if (inRange === 0) return Number.isNaN(before) ? none : { score: 0, before, after: before };
  let after = before;
  for (let at = firstRangeStep; at < column.length; at++) {
    const value = column[at] as number;
    if (Math.abs(value - before) > Math.abs(after - before)) after = value;
  }
  let usual = 0;
  for (let from = 0; from < baselineSteps; from += rangeSteps)
    usual = Math.max(usual, distance(column, before, from, from + rangeSteps));
  const change = Math.abs(after - before);
  const size = isTimestamp ? change : Math.max(change, Math.abs(before), Math.abs(after));
  return { score: inRange / (usual + floor + noiseShare * size) || 0, before, after };
}
