/**
 * Counts the samples of a query as Prometheus does. The *queried* ones are each value of a selector at each step, the whole
 * range of a range selector at each step, and for each range of a subquery what its steps have queried. The *read* ones count a sample of a range
 * only at the first step that has it, and of a subquery what its selectors read. A histogram counts by its size.
 * Whole columns are counted at once, and single steps only on request.
 */
import type { SampleStats, StepSeries } from '../types.ts';
import type { Grid } from './grid.ts';

class Tally {
  total = 0;
  /** One element a step. */
  readonly perStep: Float64Array | undefined;

  constructor(steps: number | undefined) {
    this.perStep = steps === undefined ? undefined : new Float64Array(steps);
  }

  addAt(step: number, samples: number): void {
    this.total += samples;
    if (this.perStep !== undefined) this.perStep[step] = (this.perStep[step] as number) + samples;
  }

  /** The values of a selector's series, which are `count` over all steps. */
  addSeries({ present, histograms }: StepSeries, count: number): void {
    this.total += count;
    const { perStep } = this;
    if (perStep === undefined) return;
    for (let step = 0; step < perStep.length; step++) {
      if (present[step] !== 1) continue;
      perStep[step] = (perStep[step] as number) + (histograms?.sizeAt(step) ?? 1);
    }
  }

  addAll(total: number, steps: Float64Array | undefined): void {
    this.total += total;
    const { perStep } = this;
    if (perStep === undefined || steps === undefined) return;
    for (let step = 0; step < perStep.length; step++)
      perStep[step] = (perStep[step] as number) + (steps[step] ?? 0);
  }
}

/** Windows over floats, with the samples `from[step] <= i < to[step]`. */
interface CountedWindows {
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly samples: number;
  readonly distinctSamples: number;
}

type Counted = Pick<SampleStats, 'totalSamples' | 'samplesPerStep' | 'samplesRead' | 'readPerStep'>;

export class SampleCounts {
  readonly queried: Tally;
  readonly read: Tally;

  /** A tally with a number of steps also counts each of them. */
  constructor(steps?: number, readSteps: number | undefined = steps) {
    this.queried = new Tally(steps);
    this.read = new Tally(readSteps);
  }

  /** Samples that one step reads and uses. */
  addAt(step: number, samples: number): void {
    this.queried.addAt(step, samples);
    this.read.addAt(step, samples);
  }

  addWindows(windows: CountedWindows): void {
    const { queried, read } = this;
    if (queried.perStep === undefined && read.perStep === undefined) {
      queried.total += windows.samples;
      read.total += windows.distinctSamples;
      return;
    }
    const { from, to } = windows;
    for (let step = 0, readTo = 0; step < from.length; step++) {
      const first = from[step] as number;
      const end = to[step] as number;
      if (end === first) continue;
      queried.addAt(step, end - first);
      read.addAt(step, end - Math.max(first, readTo));
      readTo = end;
    }
  }

  /** Adds another worker's counts for the same query and steps. */
  addStats({ totalSamples, samplesPerStep, samplesRead = 0, readPerStep }: Counted): void {
    this.queried.addAll(totalSamples, samplesPerStep);
    this.read.addAll(samplesRead, readPerStep);
  }

  /**
   * Adds the counts of a subquery on the grid `inner`. An inner step counts as read at the first of `windows` that has it, and not at
   * all between two of them. `windows` are the right edges, whose step is 0 under `@`.
   */
  addSubquery({ queried, read }: SampleCounts, inner: Grid, windows: Grid, rangeMs: number): void {
    this.#addQueried(queried, inner, windows, rangeMs);
    let rest = read.total;
    for (const [i, samples] of read.perStep?.entries() ?? []) {
      const timeMs = inner.startMs + i * inner.stepMs;
      const step = timeMs > windows.startMs ? Math.ceil((timeMs - windows.startMs) / windows.stepMs) : 0;
      if (timeMs > windows.startMs + step * windows.stepMs - rangeMs) this.read.addAt(step, samples);
      rest -= samples;
    }
    this.read.addAt(0, rest);
  }

  /** Each window counts all of its inner steps. Samples whose step was not counted are taken to be spread evenly. */
  #addQueried({ total, perStep }: Tally, inner: Grid, windows: Grid, rangeMs: number): void {
    const stepsUpTo = (timeMs: number): number =>
      Math.min(inner.steps, Math.max(0, Math.floor((timeMs - inner.startMs) / inner.stepMs) + 1));
    const sums = [0];
    for (const samples of perStep ?? []) sums.push((sums.at(-1) as number) + samples);
    const evenShare = (total - (sums.at(-1) as number)) / inner.steps;
    for (let step = 0; step < windows.steps; step++) {
      const endMs = windows.startMs + step * windows.stepMs;
      const from = stepsUpTo(endMs - rangeMs);
      const to = stepsUpTo(endMs);
      this.queried.addAt(step, (sums[to] ?? 0) - (sums[from] ?? 0) + (to - from) * evenShare);
    }
  }

  get stats(): Counted {
    const { queried, read } = this;
    return {
      totalSamples: Math.round(queried.total),
      samplesRead: read.total,
      ...(queried.perStep && { samplesPerStep: queried.perStep }),
      ...(read.perStep && { readPerStep: read.perStep }),
    };
  }
}

/**
 * The samples held at once. The series of several workers add up, while scalars and the current range count once, as
 * on a single node.
 */
export class HeldSamples {
  /** The samples held now. */
  total = 0;
  /** The part of `total` that is scalars. */
  #shared = 0;
  #peak = 0;
  #peakShared = 0;

  add(samples: number, isShared: boolean): void {
    this.total += samples;
    if (isShared) this.#shared += samples;
    this.look(0, 0);
  }

  /** Updates the peak with samples that are held briefly on top of the total. */
  look(samples: number, shared: number): void {
    if (this.total + samples + shared <= this.#peak) return;
    this.#peak = this.total + samples + shared;
    this.#peakShared = this.#shared + shared;
  }

  /** What is held now, for `backTo`. */
  mark(): HeldMark {
    return { total: this.total, shared: this.#shared };
  }

  backTo({ total, shared }: HeldMark): void {
    this.total = total;
    this.#shared = shared;
  }

  get peak(): number {
    return this.#peak;
  }

  get peakShared(): number {
    return this.#peakShared;
  }
}

export interface HeldMark {
  readonly total: number;
  readonly shared: number;
}

/** Merges the counts of two workers that read different series for one part of a query. */
export function joinStats(a: SampleStats, b: SampleStats): SampleStats {
  const peakShared = Math.max(a.peakShared, b.peakShared);
  const counts = new SampleCounts(a.samplesPerStep?.length);
  counts.addStats(a);
  counts.addStats(b);
  const { totalSamples, samplesPerStep } = counts.stats;
  return {
    ...(a.samplesRead === undefined && b.samplesRead === undefined
      ? { totalSamples, ...(samplesPerStep && { samplesPerStep }) }
      : counts.stats),
    peakSamples: a.peakSamples - a.peakShared + b.peakSamples - b.peakShared + peakShared,
    peakShared,
    series: a.series + b.series,
    workMs: a.workMs + b.workMs,
  };
}
