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
}

const sorted = new Float64Array(baselineSteps);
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

/** Undefined if the baseline has fewer than `valuesMin` values. */
export function baselineOf(column: Float64Array, valuesMin: number): Baseline | undefined {
  let count = 0;
  for (let at = 0; at < baselineSteps; at++) {
    const value = column[at] as number;
    if (!Number.isNaN(value)) sorted[count++] = value;
  }
  if (count < valuesMin) return undefined;
  const median = sorted.subarray(0, count).sort()[count >> 1] as number;
  let peak = 0;
  for (let at = baselineSteps; at < column.length; at++)
    peak = Math.max(peak, Math.abs((column[at] as number) - median) || 0);
  // Bumps that are small beside the range's change cannot hide it, so they count as variation.
  markIncidents(column, median, Math.max(incident.distanceMin * medianDistance(count), peak / 4));
  let sum = 0;
  let kept = 0;
  for (let at = 0; at < baselineSteps; at++) {
    const distance = Math.abs((column[at] as number) - median);
    if (Number.isNaN(distance) || isLeftOut[at] === 1) continue;
    sum += distance;
    kept++;
  }
  // A few values lie closer to their own median than later ones will.
  return { median, variation: sum / Math.max(1, kept - baselineValuesMin) };
}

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
