/**
 * The measure of "What changed?": how many times farther a column stays from its usual value than its metric's columns
 * ordinarily do for as long. A brief or a small change cannot score high. See docs/design/queries.md.
 */
import { type Baseline, baselineSteps, episodesOf } from './baseline.ts';

/** The steps in the range, if it is long enough, and the longest duration that is scored. */
export const rangeSteps = 12;
/** A change stands out from this score on. */
export const scoreMin = 2;
/** Lesser changes are ranked down to this score, at which one value is about two standard deviations off. */
const slightScoreMin = 0.6;
/** Rates of a steady counter differ in their last digits. */
const roundingError = 1e-10;
/** What the baseline has more often is a habit, such as a cron job. */
const repeatsMax = 2;
const lastingSteps = 4;
const periodsMin = 4;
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
}

export interface Deviation {
  readonly score: number;
  readonly before: number;
  readonly after: number;
  /** The steps at which the same change began earlier. */
  readonly alsoAt: readonly number[];
}

/** How far noise strays for that many steps. */
const reachOf = ({ median, variation }: Baseline, steps: number, { floor, error }: Noise): number =>
  (2 + 2 / steps) * variation + floor + (error + roundingError) * Math.abs(median);

/** 3.5 for a change by 1%, 22 for a doubling, and 39 for a factor of ten, which is also assumed where there is no factor. */
function sizeLimit(median: number, change: number, { isTimestamp }: Noise): number {
  const factor = (median + change) / median;
  const hasFactor = !isTimestamp && factor > 0 && Number.isFinite(factor);
  return 1 + 25 * Math.sqrt(Math.min(Math.abs(Math.log(hasFactor ? factor : 10)), Math.log(1_000)));
}

const durationLimit = (steps: number): number => 2.8 * steps ** 2;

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
  readonly #noise: Noise;
  readonly #periodSteps: number;
  /** For each period and duration, the highest score of any column. */
  readonly #highest: Float64Array[];

  /** `knownSteps` is the part of the baseline since the metric began. */
  constructor(steps: number, knownSteps: number, noise: Noise) {
    const length = Math.min(steps - baselineSteps, Math.max(1, Math.floor(knownSteps / periodsMin)));
    this.#noise = noise;
    this.#periodSteps = length;
    this.#highest = Array.from({ length: knownSteps / length }, () => new Float64Array(length).fill(1));
  }

  add(column: Float64Array, baseline: Baseline): void {
    const { median } = baseline;
    const min = reachOf(baseline, rangeSteps, this.#noise);
    let to = baselineSteps;
    for (const highest of this.#highest) {
      for (let sign = -1; sign <= 1; sign += 2) {
        const count = hold(column, to - this.#periodSteps, to, median, sign, min);
        for (let at = 0; at < count; at++) {
          const distance = held[at] as number;
          const times = distance / reachOf(baseline, at + 1, this.#noise);
          if (times <= (highest[at] as number)) continue;
          const score = limited(times, sizeLimit(median, sign * distance, this.#noise));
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

/** The value since step `from` that is farthest in the direction of `sign`. */
function extreme(column: Float64Array, from: number, sign: number): number {
  let farthest = Number.NEGATIVE_INFINITY;
  for (let at = from; at < column.length; at++)
    if (sign * (column[at] as number) > farthest) farthest = sign * (column[at] as number);
  return sign * farthest;
}

/** The best score of any direction and duration. `chance` is from `Chance.scores`. Undefined within the noise. */
export function deviationOf(
  column: Float64Array,
  baseline: Baseline,
  noise: Noise,
  chance: readonly number[] = [],
): Deviation | undefined {
  const { median } = baseline;
  let best: Deviation | undefined;
  for (let sign = -1; sign <= 1; sign += 2) {
    // A level that the column has kept since well before the range is not new.
    const level = sign * Math.max(sign * median, sign * extreme(column, baselineSteps - leadSteps, -sign));
    const min = reachOf(baseline, rangeSteps, noise);
    for (let steps = hold(column, baselineSteps, column.length, level, sign, min); steps > 0; steps--) {
      const distance = held[steps - 1] as number;
      const own = limited(
        distance / reachOf(baseline, steps, noise),
        sizeLimit(level, sign * distance, noise),
      );
      // Lasting one step longer than is ordinary may be luck.
      const ordinary = chance[Math.max(0, steps - 2)] ?? chance.at(-1) ?? 1;
      if (own / ordinary <= (best?.score ?? slightScoreMin)) continue;
      const earlier = episodesOf(column, level, sign * distance);
      const isOngoing = earlier.pop()?.to === column.length;
      // A lasting incident that has just come back is not a spike.
      const isBack = isOngoing && earlier.some(({ from, to }) => to - from >= lastingSteps);
      const ifNew = limited(own / ordinary, durationLimit(Math.max(isBack ? 2 : 1, steps - noise.echoSteps)));
      const repeats = earlier.filter(
        ({ from, to }) => from < baselineSteps && 2 * (to - from) >= steps,
      ).length;
      const score = repeats > repeatsMax ? 0 : ifNew / Math.sqrt(1 + repeats);
      if (score <= (best?.score ?? slightScoreMin)) continue;
      const alsoAt = earlier.slice(-repeatsMax - 1).map(({ from }) => from);
      best = { score, before: median, after: extreme(column, baselineSteps, sign), alsoAt };
    }
  }
  return best;
}
