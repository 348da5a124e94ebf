/**
 * Window functions over a whole series of floats at once: the windows come as indexes, so that a step costs a few
 * arithmetic operations. What each gives is what the kernel of the same name gives for each window (see windows.ts), which
 * serves extended selectors and histograms.
 */
import type { StepWindows } from '../eval/step_windows.ts';
import { samplesBetweenPauses } from '../eval/windows.ts';
import { RunningSums } from './running_sums.ts';

export interface ColumnKernel<Scanned = unknown> {
  /** Windows with fewer samples have no result. */
  readonly samplesMin: 1 | 2;
  /**
   * The pass over all samples that `fill` needs, or undefined if one may be NaN. It spares the caller a pass of its own for
   * staleness markers.
   */
  readonly scan?: ((samples: Float64Array) => Scanned | undefined) | undefined;
  /**
   * Sets the values of the steps that have a result, others to anything, from `fromStep` on. Some samples make a kernel read
   * its windows again and again; it then stops, so that the query can pause, and returns the step to continue from.
   */
  fill(
    samples: Float64Array,
    windows: StepWindows,
    values: Float64Array,
    fromStep: number,
    scanned?: Scanned,
  ): number | undefined;
}

/** How many samples a kernel reads again before it stops. Continuing costs a pass over the series, so it is several passes. */
const rereadMax = (samples: Float64Array): number => samplesBetweenPauses + 4 * samples.length;

/** rate, increase, delta. */
export function extrapolatedColumn(isCounter: boolean, isRate: boolean): ColumnKernel<readonly number[]> {
  return {
    samplesMin: 2,
    scan: isCounter ? resetsWithoutNaN : undefined,
    fill: (samples, windows, values, fromStep, knownResets) => {
      const { factor, ratePerSecond, zeroShare } = windows.distances;
      const factors = isRate ? ratePerSecond : factor;
      const shares = isCounter ? zeroShare : neverAtZero(zeroShare.length);
      const resets = isCounter ? (knownResets ?? resetIndexes(samples)) : noResets;
      const run = { samples, windows, factors, shares, isRate };
      if (resets.length > 0) return fillWithResets(run, resets, values, fromStep);
      if (windows.isEvenlyPaced && values.length >= viewedStepsMin) fillPaced(run, values);
      else fillWindows(run, values);
      return undefined;
    },
  };
}

interface Extrapolation {
  readonly samples: Float64Array;
  readonly windows: StepWindows;
  /** What a change is multiplied by. */
  readonly factors: Float64Array;
  /** Where a first value is below so many times the change, the counter may have been at zero. */
  readonly shares: Float64Array;
  readonly isRate: boolean;
}

/** Views of fewer samples cost more than they save. */
const viewedStepsMin = 16;

let never = new Float64Array(0);

/** Shares that nothing is below. */
function neverAtZero(steps: number): Float64Array {
  if (never.length < steps) never = new Float64Array(steps).fill(Number.NaN);
  return never;
}

/** Windows move forward by a sample a step. */
function fillPaced(run: Extrapolation, values: Float64Array): void {
  const { samples, windows, factors, shares } = run;
  const { length } = values;
  const from = windows.from[0] as number;
  const to = (windows.to[0] as number) - 1;
  const firsts = samples.subarray(from, from + length);
  const lasts = samples.subarray(to, to + length);
  for (let step = 0; step < length; step++) {
    const first = firsts[step] as number;
    const change = (lasts[step] as number) - first;
    // Two places, since V8 makes an object of a number that may be a call's result.
    if (first < change * (shares[step] as number)) values[step] = changeToZero(run, step, first, change);
    else values[step] = change * (factors[step] as number);
  }
}

function fillWindows(run: Extrapolation, values: Float64Array): void {
  const { samples, windows, factors, shares } = run;
  const { from: froms, to: tos, firstStep, endStep } = windows;
  for (let step = firstStep; step < endStep; step++) {
    const from = froms[step] as number;
    const to = tos[step] as number;
    if (to - from < 2) continue;
    const first = samples[from] as number;
    const change = (samples[to - 1] as number) - first;
    if (first < change * (shares[step] as number)) values[step] = changeToZero(run, step, first, change);
    else values[step] = change * (factors[step] as number);
  }
}

function fillWithResets(
  run: Extrapolation,
  resets: readonly number[],
  values: Float64Array,
  fromStep: number,
): number | undefined {
  const { samples, windows, factors, shares } = run;
  const { from: froms, to: tos, endStep } = windows;
  let nextReset = 0;
  let endReset = 0;
  let rereadLeft = rereadMax(samples);
  for (let step = fromStep; step < endStep; step++) {
    if (rereadLeft < 0) return step;
    const from = froms[step] as number;
    const to = tos[step] as number;
    if (to - from < 2) continue;
    const first = samples[from] as number;
    // Windows only move forward, and so does the first reset inside.
    while (nextReset < resets.length && (resets[nextReset] as number) <= from) nextReset++;
    while (endReset < resets.length && (resets[endReset] as number) < to) endReset++;
    rereadLeft -= endReset - nextReset;
    const change = withResets((samples[to - 1] as number) - first, samples, resets, nextReset, endReset);
    if (first < change * (shares[step] as number)) values[step] = changeToZero(run, step, first, change);
    else values[step] = change * (factors[step] as number);
  }
  return undefined;
}

/** A counter was not below zero: it is extrapolated no further back than to where it would have been zero. */
function changeToZero(
  { windows, isRate }: Extrapolation,
  step: number,
  first: number,
  change: number,
): number {
  const { sampled, toStart, toEnd } = windows.distances;
  const between = sampled[step] as number;
  let before = toStart[step] as number;
  if (change > 0 && first >= 0) {
    const toZero = between * (first / change);
    if (toZero < before) before = toZero;
  }
  const factor = (between + before + (toEnd[step] as number)) / between;
  return change * (isRate ? factor / (windows.rangeMs / 1000) : factor);
}

const noResets: readonly number[] = [];

/** Where a value is below the one before it; undefined if any is NaN, which may be a staleness marker. One pass for both. */
export function resetsWithoutNaN(samples: Float64Array): readonly number[] | undefined {
  const { length } = samples;
  if (length === 1 && Number.isNaN(samples[0])) return undefined;
  let indexes: number[] | undefined;
  for (let i = endOfRise(samples, 1, length); i < length; i = endOfRise(samples, i + 1, length)) {
    if (!((samples[i] as number) < (samples[i - 1] as number))) return undefined;
    indexes ??= [];
    indexes.push(i);
  }
  return indexes ?? noResets;
}

/** The first place from `from` on whose value is below the one before it, or where either is NaN. */
function endOfRise(samples: Float64Array, from: number, length: number): number {
  let i = from;
  while (i < length && (samples[i] as number) >= (samples[i - 1] as number)) i++;
  return i;
}

/** Where a value is below the one before it. */
function resetIndexes(samples: Float64Array): readonly number[] {
  let indexes: number[] | undefined;
  let previous = samples[0] as number;
  for (let i = 1, { length } = samples; i < length; i++) {
    const value = samples[i] as number;
    if (value < previous) {
      indexes ??= [];
      indexes.push(i);
    }
    previous = value;
  }
  return indexes ?? noResets;
}

/** Adds the values before the resets `[first, end)`, one after the other: where they are huge, the order counts. */
function withResets(
  change: number,
  samples: Float64Array,
  resets: readonly number[],
  first: number,
  end: number,
): number {
  let total = change;
  for (let k = first; k < end; k++) {
    total += samples[(resets[k] as number) - 1] as number;
  }
  return total;
}

/** irate and idelta. */
export function lastTwoColumn(isRate: boolean): ColumnKernel {
  return {
    samplesMin: 2,
    fill: (samples, { timestamps, from: froms, to: tos, firstStep, endStep }, values) => {
      for (let step = firstStep; step < endStep; step++) {
        const to = tos[step] as number;
        if (to - (froms[step] as number) < 2) continue;
        const last = samples[to - 1] as number;
        const previous = samples[to - 2] as number;
        const seconds = ((timestamps[to - 1] as number) - (timestamps[to - 2] as number)) / 1000;
        const change = isRate && last < previous ? last : last - previous;
        values[step] = isRate ? change / seconds : change;
      }
    },
  };
}

/** sum_over_time and avg_over_time: by running sums, where these are exact enough. */
export function sumColumn(
  isMean: boolean,
  ofWindow: (samples: Float64Array, from: number, to: number) => number,
): ColumnKernel<RunningSums> {
  return {
    samplesMin: 1,
    scan: RunningSums.withoutNaN,
    fill: (samples, { from: froms, to: tos, endStep }, values, fromStep, sums = RunningSums.of(samples)) => {
      let rereadLeft = rereadMax(samples);
      for (let step = fromStep; step < endStep; step++) {
        const from = froms[step] as number;
        const to = tos[step] as number;
        if (to === from) continue;
        const result = sums.between(from, to, isMean ? to - from : 1);
        // The window is read again where the running sums are not exact enough.
        if (Number.isNaN(result)) {
          if (rereadLeft < 0) return step;
          rereadLeft -= to - from;
          values[step] = ofWindow(samples, from, to);
        } else values[step] = result;
      }
      return undefined;
    },
  };
}

/**
 * min_over_time and max_over_time; NaN loses to everything. While the best of the window before is still inside, only what
 * came in since is looked at.
 */
export function extremumColumn(isMax: boolean): ColumnKernel {
  return {
    samplesMin: 1,
    fill: (samples, { from: froms, to: tos, endStep }, values, fromStep) => {
      let rereadLeft = rereadMax(samples);
      let best = Number.NaN;
      let bestAt = -1;
      let seen = 0;
      let hasBothZeros = false;
      for (let step = fromStep; step < endStep; step++) {
        const from = froms[step] as number;
        const to = tos[step] as number;
        if (to === from) continue;
        if (bestAt < from) {
          if (rereadLeft < 0) return step;
          rereadLeft -= to - from;
          bestAt = from;
          best = samples[from] as number;
          seen = from + 1;
        }
        for (; seen < to; seen++) {
          const value = samples[seen] as number;
          if (value === best) {
            // The last of equal ones stays the longest. But of two zeros the first is the answer.
            if (value === 0 && !Object.is(value, best)) hasBothZeros = true;
            if (value !== 0 || !hasBothZeros) bestAt = seen;
          } else if ((isMax ? value > best : value < best) || Number.isNaN(best)) {
            best = value;
            bestAt = seen;
          }
        }
        values[step] = best;
      }
      return undefined;
    },
  };
}

/** count_over_time. */
export const countColumn: ColumnKernel = {
  samplesMin: 1,
  fill: (_samples, { from, to }, values) => {
    for (let step = 0, steps = values.length; step < steps; step++) {
      values[step] = (to[step] as number) - (from[step] as number);
    }
  },
};

/** last_over_time. */
export const lastColumn: ColumnKernel = {
  samplesMin: 1,
  fill: (samples, { from, to }, values) => {
    for (let step = 0, steps = values.length; step < steps; step++) {
      const end = to[step] as number;
      if (end !== from[step]) values[step] = samples[end - 1] as number;
    }
  },
};
