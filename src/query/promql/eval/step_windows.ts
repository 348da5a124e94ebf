/**
 * Finds the sample indexes of each step's window in a timestamp column. Series of one target have equal
 * timestamps, so their windows and extrapolation factors are computed once and shared.
 */
import { type Grid, lookupMs, type Shift } from './grid.ts';

/** The inputs of rate extrapolation that depend only on timestamps, by step. Durations are in seconds. */
export interface EdgeDistances {
  /** From the first to the last sample. */
  readonly sampled: Float64Array;
  /** How far to extrapolate beyond the first and the last. */
  readonly toStart: Float64Array;
  readonly toEnd: Float64Array;
  /** Extrapolates the sampled change by `toStart` and `toEnd`. `ratePerSecond` also divides by the range. */
  readonly factor: Float64Array;
  readonly ratePerSecond: Float64Array;
  /**
   * If the first value is at least this multiple of the change, the counter was not zero within `toStart`. Slightly
   * too high, so values below it need the exact check.
   */
  readonly zeroShare: Float64Array;
}

/** The steps whose windows have enough samples. Read-only, because series share it. */
export interface Coverage {
  readonly present: Uint8Array;
  readonly count: number;
}

/** Extrapolation reaches a window's edge only within this many average sample intervals. */
const extrapolationReach = 1.1;
/** Exceeds the rounding error of a division. */
const zeroMargin = 1 + 1e-9;
/** Up to this many steps, recomputing the windows is faster than caching them. */
const fewSteps = 16;
/** A series with more steps per sample than this is short-lived, so few others share its timestamps. */
const shortLifeShare = 8;
/** Allocating windows costs about as much as computing them this many times. */
const usesBeforeCaching = 4;
/** V8 keeps typed arrays up to this length in its heap, where they are cheap to allocate. */
const heapSteps = 8;
/** Maximum steps over all entries of a cache: 40 MB, including the distances. */
const cachedStepsMax = 1 << 19;

export class StepWindows {
  /** The column that `from` and `to` index. */
  timestamps: Float64Array = new Float64Array(0);
  /** Samples `from[step] <= i < to[step]` lie in (end - range, end]. */
  readonly from: Int32Array;
  readonly to: Int32Array;
  /** Only the windows of `firstStep <= step < endStep` can have samples: few, for a short-lived series. */
  firstStep = 0;
  endStep = 0;
  /** The most samples that a window has. */
  windowMax = 0;
  /** No window is empty and `to` grows by one per step, so the windows' last samples are contiguous. */
  isPaced = false;
  /** Like `isPaced`, but the first samples are contiguous too, and each window has at least two samples. */
  isEvenlyPaced = false;
  readonly rangeMs: number;
  readonly #grid: Grid;
  readonly #shift: Shift;
  #samples: number | undefined;
  #distances: EdgeDistances | undefined;
  #hasDistances = false;
  readonly #coverage: (Coverage | undefined)[] = [undefined, undefined, undefined];
  /** Reusable buffers for the coverages of one and of two samples. */
  readonly #present: readonly Uint8Array[];

  constructor(timestamps: Float64Array, grid: Grid, shift: Shift, rangeMs: number) {
    this.rangeMs = rangeMs;
    this.#grid = grid;
    this.#shift = shift;
    const { steps } = grid;
    // One buffer for all columns, because allocating a small array takes as long as filling it.
    const memory = steps <= heapSteps ? undefined : new ArrayBuffer(steps * 10);
    this.from = memory ? new Int32Array(memory, 0, steps) : new Int32Array(steps);
    this.to = memory ? new Int32Array(memory, steps * 4, steps) : new Int32Array(steps);
    this.#present = [8, 9].map((at) =>
      memory ? new Uint8Array(memory, steps * at, steps) : new Uint8Array(steps),
    );
    this.lookAt(timestamps);
  }

  /** Recomputes the windows in place for another timestamp column. */
  lookAt(timestamps: Float64Array): void {
    const { rangeMs } = this;
    const grid = this.#grid;
    const shift = this.#shift;
    this.timestamps = timestamps;
    this.#samples = undefined;
    this.#hasDistances = false;
    this.#coverage[1] = undefined;
    this.#coverage[2] = undefined;
    const { length } = timestamps;
    const stride = Math.ceil(Math.sqrt(length / Math.max(1, grid.steps)));
    let from = 0;
    let to = 0;
    let windowMax = 0;
    this.#findSpan();
    let isPaced = grid.steps > 0 && this.endStep - this.firstStep === grid.steps;
    let isEvenlyPaced = isPaced;
    for (let step = this.firstStep, { endStep } = this; step < endStep; step++) {
      const endMs = lookupMs(grid, shift, step);
      const startMs = endMs - rangeMs;
      to = firstAfter(timestamps, to, length, endMs, stride);
      from = firstAfter(timestamps, from, to, startMs, stride);
      this.from[step] = from;
      this.to[step] = to;
      if (to - from > windowMax) windowMax = to - from;
      if (to === from || to !== (this.to[0] as number) + step) isPaced = false;
      if (to - from < 2 || from !== (this.from[0] as number) + step) isEvenlyPaced = false;
    }
    this.windowMax = windowMax;
    this.isPaced = isPaced;
    this.isEvenlyPaced = isPaced && isEvenlyPaced;
  }

  /** Sets `firstStep` and `endStep`, and empties the windows outside them. */
  #findSpan(): void {
    const { timestamps, rangeMs } = this;
    const { length } = timestamps;
    const { steps } = this.#grid;
    this.firstStep = 0;
    this.endStep = steps;
    if (steps <= fewSteps || length === 0) return;
    this.firstStep = this.#firstStepFrom(timestamps[0] as number);
    this.endStep = this.#firstStepFrom((timestamps[length - 1] as number) + rangeMs + 1);
    for (const edge of [this.from, this.to]) {
      if (this.firstStep > 0) edge.fill(0, 0, this.firstStep);
      if (this.endStep < steps) edge.fill(length, this.endStep);
    }
  }

  /** The first step whose window ends at `timeMs` or later. */
  #firstStepFrom(timeMs: number): number {
    let low = 0;
    let high = this.#grid.steps;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (lookupMs(this.#grid, this.#shift, middle) < timeMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The sum of all windows' sample counts. */
  get samples(): number {
    if (this.#samples === undefined) {
      let samples = 0;
      for (let step = this.firstStep; step < this.endStep; step++) {
        samples += (this.to[step] as number) - (this.from[step] as number);
      }
      this.#samples = samples;
    }
    return this.#samples;
  }

  /** The samples that are in any window. */
  get distinctSamples(): number {
    const { from, to, firstStep, endStep } = this;
    if (endStep <= firstStep) return 0;
    let samples = (to[endStep - 1] as number) - (from[firstStep] as number);
    if (this.#grid.stepMs <= this.rangeMs) return samples;
    for (let step = firstStep + 1; step < endStep; step++)
      samples -= Math.max(0, (from[step] as number) - (to[step - 1] as number));
    return samples;
  }

  get lastCount(): number {
    const last = this.to.length - 1;
    return last < 0 ? 0 : (this.to[last] as number) - (this.from[last] as number);
  }

  /** The steps whose windows have at least `samplesMin` samples. */
  withAtLeast(samplesMin: 1 | 2): Coverage {
    const known = this.#coverage[samplesMin];
    if (known !== undefined) return known;
    const { from, to } = this;
    const present = this.#present[samplesMin - 1] as Uint8Array;
    let count = 0;
    if (this.endStep - this.firstStep < present.length) present.fill(0);
    for (let step = this.firstStep, { endStep } = this; step < endStep; step++) {
      const isPresent = (to[step] as number) - (from[step] as number) >= samplesMin;
      present[step] = isPresent ? 1 : 0;
      if (isPresent) count++;
    }
    const coverage = { present, count };
    this.#coverage[samplesMin] = coverage;
    return coverage;
  }

  /** Valid only for steps whose windows have at least two samples. */
  get distances(): EdgeDistances {
    this.#distances ??= distancesOf(this.#grid.steps);
    if (!this.#hasDistances) this.#findDistances(this.#distances);
    this.#hasDistances = true;
    return this.#distances;
  }

  #findDistances({ sampled, toStart, toEnd, factor, ratePerSecond, zeroShare }: EdgeDistances): void {
    const { timestamps, from: froms, to: tos, rangeMs } = this;
    for (let step = this.firstStep, { endStep } = this; step < endStep; step++) {
      const from = froms[step] as number;
      const to = tos[step] as number;
      if (to - from < 2) continue;
      const endMs = lookupMs(this.#grid, this.#shift, step);
      const firstMs = timestamps[from] as number;
      const lastMs = timestamps[to - 1] as number;
      const between = (lastMs - firstMs) / 1000;
      const average = between / (to - from - 1);
      const before = (firstMs - (endMs - rangeMs)) / 1000;
      const after = (endMs - lastMs) / 1000;
      sampled[step] = between;
      const start = before >= average * extrapolationReach ? average / 2 : before;
      const end = after >= average * extrapolationReach ? average / 2 : after;
      toStart[step] = start;
      toEnd[step] = end;
      const extrapolated = (between + start + end) / between;
      factor[step] = extrapolated;
      ratePerSecond[step] = extrapolated / (rangeMs / 1000);
      zeroShare[step] = (start / between) * zeroMargin;
    }
  }
}

/** The first index in `[from, end)` whose timestamp is after `timeMs`, or `end` if there is none. */
function firstAfter(times: Float64Array, from: number, end: number, timeMs: number, stride: number): number {
  let at = from;
  if (stride > 2) while (at + stride <= end && (times[at + stride - 1] as number) <= timeMs) at += stride;
  while (at < end && (times[at] as number) <= timeMs) at++;
  return at;
}

function distancesOf(steps: number): EdgeDistances {
  const memory = steps <= heapSteps ? undefined : new Float64Array(steps * 6);
  const column = (i: number): Float64Array =>
    memory?.subarray(i * steps, (i + 1) * steps) ?? new Float64Array(steps);
  return {
    sampled: column(0),
    toStart: column(1),
    toEnd: column(2),
    factor: column(3),
    ratePerSecond: column(4),
    zeroShare: column(5),
  };
}

/**
 * Caches the windows of timestamp columns, up to a limit, since the series of one target need not be
 * adjacent. The key combines the length and the first and last timestamp. Rare columns, such as those of
 * short-lived pods, are recomputed in one reused instance.
 */
export class StepWindowsCache {
  readonly #grid: Grid;
  readonly #shift: Shift;
  readonly #rangeMs: number;
  readonly #sizeMax: number;
  /** The cached windows, or how often they have been computed so far. */
  readonly #byEnds = new Map<number, StepWindows | number>();
  #last: StepWindows | undefined;
  #reused: StepWindows | undefined;

  constructor(grid: Grid, shift: Shift, rangeMs: number) {
    this.#grid = grid;
    this.#shift = shift;
    this.#rangeMs = rangeMs;
    this.#sizeMax = Math.ceil(cachedStepsMax / Math.max(1, grid.steps));
  }

  /** Valid until the next call. */
  of(timestamps: Float64Array): StepWindows {
    if (this.#last === undefined || !isSame(this.#last.timestamps, timestamps))
      this.#last = this.#cached(timestamps) ?? this.#computed(timestamps);
    // The next series probably has the same array, so `isSame` can skip comparing the elements.
    this.#last.timestamps = timestamps;
    return this.#last;
  }

  #cached(timestamps: Float64Array): StepWindows | undefined {
    const { length } = timestamps;
    const { steps } = this.#grid;
    if (steps <= fewSteps || length * shortLifeShare < steps) return undefined;
    const ends = (timestamps[0] as number) + (timestamps[length - 1] as number) * length;
    const known = this.#byEnds.get(ends) ?? 0;
    if (typeof known !== 'number') return isSame(known.timestamps, timestamps) ? known : undefined;
    if (this.#byEnds.size >= this.#sizeMax) this.#byEnds.clear();
    const windows =
      known < usesBeforeCaching
        ? undefined
        : new StepWindows(timestamps, this.#grid, this.#shift, this.#rangeMs);
    this.#byEnds.set(ends, windows ?? known + 1);
    return windows;
  }

  #computed(timestamps: Float64Array): StepWindows {
    if (this.#reused === undefined)
      this.#reused = new StepWindows(timestamps, this.#grid, this.#shift, this.#rangeMs);
    else this.#reused.lookAt(timestamps);
    return this.#reused;
  }
}

function isSame(a: Float64Array, b: Float64Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
