/**
 * The measure of "What changed?": how many times farther a column stays from its usual value than its metric's columns
 * ordinarily do for as long. A brief or a small change cannot score high. See docs/design/queries.md.
 */
import { type Baseline, baselineSteps, episodesOf, variationOutside } from './baseline.ts';

/** The steps in the range, if it is long enough, and the longest duration that is scored. */
export const rangeSteps = 12;
/** A change stands out from this score on. */
export const scoreMin = 2;
/** Slight changes are ranked from this score before chance, at which one value is about two standard deviations off. */
const slightScoreMin = 0.6;
/** Rates of a steady counter differ in their last digits. */
const roundingError = 1e-10;
/** What the baseline has more often is a habit, such as a cron job. */
const repeatsMax = 2;
const briefSteps = 2;
const lastingSteps = 4;
const periodsMin = 4;
/** A column may really be steadier than its peers, so they raise its variation by this factor at most. */
const peerGainMax = 3;
/** Drift raises the variation to this share of the value at most, so that a slow wave does not hide a doubling. */
const driftShareMax = 0.1;
/** An incident may have begun this long before the range. */
export const leadSteps = 6;

export interface Noise {
  /** A difference that is small for this metric, such as a few events of a counter. */
  readonly floor: number;
  /** The error of an estimate, as a share of its value. */
  readonly error: number;
  /** The values are timestamps, so their magnitude is meaningless. */
  readonly isTimestamp: boolean;
  /** The number of further steps in which a single sample shows, because their windows overlap. */
  readonly echoSteps: number;
  /** How many observations one value stands for, at least 1. */
  readonly observations: number;
}

/** What a column is compared with, beside its own baseline. */
export interface Context {
  readonly noise: Noise;
  /** The part of the baseline since the metric began. */
  readonly knownSteps: number;
  /** The typical variation of the label's other values, as a share of their medians. */
  readonly peerVariation: number;
  /** From `Chance.scores`. */
  readonly chance: readonly number[];
}

export interface Deviation {
  readonly score: number;
  readonly before: number;
  readonly after: number;
  /** The steps at which the same change began earlier. */
  readonly alsoAt: readonly number[];
}

/** How far noise strays for that many steps. `change` is the signed distance that is being scored. */
function reachOf(
  { median, drift }: Baseline,
  variation: number,
  steps: number,
  { noise, peerVariation, knownSteps }: Context,
  change = 0,
): number {
  // Among many columns, some have had a calm baseline by chance.
  const likePeers = Math.min(peerGainMax * variation, peerVariation * Math.abs(median));
  const usual = Math.max(variation, likePeers);
  // A column that drifts, such as memory in use, will go farther than it has so far, the more so if it is young.
  const drifted = Math.min(
    (drift * drift * usual * baselineSteps) / Math.max(1, knownSteps),
    driftShareMax * Math.abs(median),
  );
  // Noise shrinks with the value, so a fall to half counts as much as a doubling.
  const shrunk = median > 0 && change < 0 && change >= -median ? Math.max(0.5, 1 + change / median) : 1;
  const expected = Math.max(shrunk * usual, drifted);
  return (2 + 2 / steps) * expected + noise.floor + (noise.error + roundingError) * Math.abs(median);
}

/** 3.5 for a change by 1%, 22 for a doubling, and 39 for a factor of ten, which is also assumed where there is no factor. */
function sizeLimit(median: number, change: number, { isTimestamp }: Noise): number {
  const factor = (median + change) / median;
  const hasFactor = !isTimestamp && factor > 0 && Number.isFinite(factor);
  return 1 + 25 * Math.sqrt(Math.min(Math.abs(Math.log(hasFactor ? factor : 10)), Math.log(1_000)));
}

/** For one stray value, it is just above `scoreMin` while the value lasts, and just below once it is over. */
function durationLimit(steps: number, observations: number, isOngoing: boolean, knownSteps: number): number {
  // One step in which many observations agree is worth up to two.
  const evidence = Math.max(steps ** 2 - 1, Math.min(3, Math.log10(observations)));
  // A short baseline cannot show that a brief change is unusual: it may lack the last run of a cron job.
  const known = knownSteps / baselineSteps;
  return isOngoing
    ? 2.8 * (1 + evidence - (1 - known) * Math.min(3, evidence))
    : 1.98 * (1 + known ** 2 * evidence);
}

/** About the smaller of the two, but scores near a limit keep their order. */
const limited = (score: number, limit: number): number => 1 / Math.sqrt(1 / score ** 2 + 1 / limit ** 2);

const held = new Float64Array(rangeSteps);

/**
 * Sets `held[n - 1]` to the largest distance from `level`, in the direction of `sign` and above `min`, that n values in a row have.
 * Returns the largest such n.
 */
function hold(
  column: Float64Array,
  from: number,
  to: number,
  level: number,
  sign: number,
  min: number,
): number {
  let count = 0;
  for (let first = from; first < to; first++) {
    let least = Number.POSITIVE_INFINITY;
    for (let at = first, length = 0; at < to && length < rangeSteps; at++) {
      if (Number.isNaN(column[at])) continue;
      least = Math.min(least, sign * ((column[at] as number) - level));
      if (least <= min) break;
      if (length === count || least > (held[length] as number)) held[length] = least;
      count = Math.max(count, ++length);
    }
  }
  return count;
}

/** Among many columns, or spiky ones, some always stray. This measures how far, by treating periods of the baseline as the range. */
export class Chance {
  readonly #context: Context;
  readonly #periodSteps: number;
  /** For each period and duration, the highest score of any column. */
  readonly #highest: Float64Array[];

  constructor(steps: number, context: Context) {
    const { knownSteps } = context;
    const length = Math.min(steps - baselineSteps, Math.max(1, Math.floor(knownSteps / periodsMin)));
    this.#context = context;
    this.#periodSteps = length;
    this.#highest = Array.from({ length: knownSteps / length }, () => new Float64Array(length).fill(1));
  }

  add(column: Float64Array, baseline: Baseline): void {
    const { median } = baseline;
    let to = baselineSteps;
    for (const highest of this.#highest) {
      // Like the range, a period has no part in the variation that it is measured by.
      const variation = variationOutside(baseline, to - this.#periodSteps, to);
      const min = reachOf(baseline, variation, rangeSteps, this.#context);
      for (let sign = -1; sign <= 1; sign += 2) {
        const count = hold(column, to - this.#periodSteps, to, median, sign, min);
        for (let at = 0; at < count; at++) {
          const distance = held[at] as number;
          const times = distance / reachOf(baseline, variation, at + 1, this.#context, sign * distance);
          if (times <= (highest[at] as number)) continue;
          const score = limited(times, sizeLimit(median, sign * distance, this.#context.noise));
          highest[at] = Math.max(highest[at] as number, score);
        }
      }
      to -= this.#periodSteps;
    }
  }

  /** By duration, the highest score of the median period, so that periods with an incident do not count. */
  scores(): number[] {
    return Array.from({ length: this.#periodSteps }, (_, at) => {
      const scores = Float64Array.from(this.#highest, (highest) => highest[at] as number).sort();
      return scores[(scores.length - 1) >> 1] ?? 1;
    });
  }
}

function chanceFor(steps: number, chance: readonly number[]): number {
  // Lasting one step longer than is ordinary may be luck.
  const seen = chance[Math.max(0, steps - 2)] ?? chance.at(-1) ?? 1;
  // Where spikes are common, a few fall in a row now and then, although too seldom for the baseline to show.
  return steps >= lastingSteps ? seen : Math.max(seen, (chance[0] ?? 1) ** (1 / steps));
}

/** The value since step `from` that is farthest in the direction of `sign`. */
function extreme(column: Float64Array, from: number, sign: number): number {
  let farthest = Number.NEGATIVE_INFINITY;
  for (let at = from; at < column.length; at++)
    if (sign * (column[at] as number) > farthest) farthest = sign * (column[at] as number);
  return sign * farthest;
}

/**
 * The best score of any direction and duration. Undefined within the noise.
 * `seriesMoved` counts the column's series that moved together at a step.
 */
export function deviationOf(
  column: Float64Array,
  baseline: Baseline,
  context: Context,
  seriesMoved: (step: number, sign: number) => number,
): Deviation | undefined {
  const { median, variation } = baseline;
  const { noise, chance, knownSteps } = context;
  let best: Deviation | undefined;
  for (let sign = -1; sign <= 1; sign += 2) {
    // A level that the column has kept since well before the range is not new.
    const level = sign * Math.max(sign * median, sign * extreme(column, baselineSteps - leadSteps, -sign));
    const min = reachOf(baseline, variation, rangeSteps, context);
    for (let steps = hold(column, baselineSteps, column.length, level, sign, min); steps > 0; steps--) {
      const distance = held[steps - 1] as number;
      const own = limited(
        distance / reachOf(baseline, variation, steps, context, sign * distance),
        sizeLimit(level, sign * distance, noise),
      );
      const ordinary = chanceFor(steps, chance);
      if (own <= slightScoreMin || own / ordinary <= (best?.score ?? 0)) continue;
      const earlier = episodesOf(column, level, sign * distance);
      const isOngoing = earlier.pop()?.to === column.length;
      const hasLasted = earlier.some(({ from, to }) => to - from >= lastingSteps);
      // A lasting incident that has just come back is not a spike.
      const isBack = isOngoing && hasLasted;
      const duration = Math.max(isBack ? 2 : 1, steps - noise.echoSteps);
      const after = extreme(column, baselineSteps, sign);
      const series = duration === 1 ? seriesMoved(column.indexOf(after, baselineSteps), sign) : 1;
      const events = noise.floor > 0 ? distance / noise.floor : 1;
      const limit = durationLimit(
        duration,
        Math.max(series * noise.observations, events),
        isOngoing,
        knownSteps,
      );
      const ifNew = limited(own / ordinary, limit);
      const repeats = earlier.filter(
        ({ from, to }) => from < baselineSteps && 2 * (to - from) >= steps,
      ).length;
      // A brief change that has passed, as it did before, is more likely a cron job than a relapse.
      const isRoutine = !isOngoing && !hasLasted && duration <= briefSteps;
      const score = repeats > repeatsMax ? 0 : ifNew / (1 + repeats) ** (isRoutine ? 2 : 0.5);
      if (score <= (best?.score ?? 0)) continue;
      const alsoAt = earlier.slice(-repeatsMax - 1).map(({ from }) => from);
      best = { score, before: median, after, alsoAt };
    }
  }
  return best;
}
