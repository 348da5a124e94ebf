/** Decides whether two builds differ, by the method of ClickHouse's performance tests. Lower values are better. */

/** A smaller difference does not count, however certain it is. */
const changeMin = 0.05;
/** The share of the relabellings that a difference must reach. */
const confidence = 0.95;
/** If chance alone moves the medians further apart than this many times the smallest change, a tie says little. */
const noiseMax = 2;

export interface Comparison {
  readonly verdict: 'same' | 'better' | 'worse' | 'noisy';
  /** The difference of the medians, and the one that chance explains, as shares of the baseline's median. */
  readonly change: number;
  readonly noise: number;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] as number) + (sorted[Math.ceil(middle)] as number)) / 2;
}

export function compare(
  values: readonly number[],
  baseline: readonly number[],
  floor: number = changeMin,
): Comparison {
  if (values.length === 0 || ![...values, ...baseline].every(Number.isFinite) || !(median(baseline) > 0))
    throw new Error(`Cannot compare [${values}] with [${baseline}]`);
  const change = (median(values) - median(baseline)) / median(baseline);
  const noise = chanceDifference(values, baseline) / median(baseline);
  // Equality counts: of two constant series, every relabelling differs as much as the true one.
  const isReal = Math.abs(change) > floor && Math.abs(change) >= noise;
  if (isReal) return { verdict: change > 0 ? 'worse' : 'better', change, noise };
  return { verdict: noise > noiseMax * floor ? 'noisy' : 'same', change, noise };
}

/** Tries every way to deal the values to the two builds, which are 3,432 for seven each. */
function chanceDifference(first: readonly number[], second: readonly number[]): number {
  const differences = Array.from(deals([...first, ...second], first.length), ([one, other]) =>
    Math.abs(median(one) - median(other)),
  );
  return differences.sort((a, b) => a - b)[Math.ceil(confidence * differences.length) - 1] as number;
}

function* deals(values: readonly number[], count: number): Generator<[chosen: number[], others: number[]]> {
  const [value, ...rest] = values;
  if (value === undefined) return yield [[], []];
  if (count > 0) for (const [chosen, others] of deals(rest, count - 1)) yield [[value, ...chosen], others];
  if (count <= rest.length)
    for (const [chosen, others] of deals(rest, count)) yield [chosen, [value, ...others]];
}
