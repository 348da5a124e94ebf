/**
 * Range functions over downsampled series. The function has run over the points as if they were samples; this replaces its
 * result at each step whose range has or touches a summary. Other steps keep the exact result of their raw samples.
 */
import type { Steps } from '../../../lib/base/index.ts';
import {
  followsPrevious,
  HistogramColumn,
  type HistogramRow,
  histogramAt,
  lowerBound,
  Summary,
  seriesWithin,
  summarizedAfterMs,
  summaryAt,
} from '../../../lib/model/index.ts';
import type { DownsamplingNotes } from '../eval/downsampling_notes.ts';
import { type Grid, lookupMs } from '../eval/grid.ts';
import { KahanSum, meanOfSum } from '../eval/kahan.ts';
import { type MixedKernel, wholeWindow } from '../eval/mixed_windows.ts';
import type { SeriesNotes } from '../eval/notes.ts';
import {
  type RangeSeries,
  type RangeShape,
  samplesBetweenPauses,
  Window,
  type WindowKernel,
} from '../eval/windows.ts';

/**
 * What a function can use of summaries. `steps` compare each point with the one before it. A function without a use sees
 * the points alone, and its result is approximate.
 */
export type SummaryUse =
  'sum' | 'avg' | 'count' | 'min' | 'max' | 'increase' | 'rate' | 'last' | 'present' | 'steps';

export interface SummarizedRun {
  readonly func: string;
  readonly use: SummaryUse | undefined;
  readonly floats: WindowKernel;
  /** Absent for a series of plain floats. */
  readonly mixed: { readonly kernel: MixedKernel; readonly notes: SeriesNotes } | undefined;
  readonly args: readonly Float64Array[];
  readonly range: RangeShape;
  readonly grid: Grid;
  readonly notes: DownsamplingNotes;
}

export interface Results {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  histograms?: HistogramColumn;
}

type Result = number | HistogramRow | undefined;

/** As in the extrapolation of raw samples. */
const extrapolationReach = 1.1;

class SummaryWindow extends Window {
  summaries: Float64Array = new Float64Array(0);

  override withResets(change: number): number {
    const { values, summaries } = this;
    let total = change;
    for (let i = this.from + 1; i < this.to; i++) {
      if (summaryAt(summaries, i, Summary.Count) > 0) total += summaryAt(summaries, i, Summary.Resets);
      else if ((values[i] as number) < (values[i - 1] as number)) total += values[i - 1] as number;
    }
    return total;
  }
}

export class SummarizedWindows {
  readonly #series: RangeSeries;
  readonly #times: Float64Array;
  readonly #summaries: Float64Array;
  readonly #run: SummarizedRun;
  readonly #window = new SummaryWindow();
  readonly #args: Float64Array;
  /** The step's range, and its points `[from, to)`. The point at `to` counts too if `end` is above `to`. */
  #startMs = 0;
  #endMs = 0;
  #from = 0;
  #to = 0;
  #end = 0;

  constructor(series: RangeSeries, summaries: Float64Array, run: SummarizedRun) {
    this.#series = series;
    this.#times = series.timestamps;
    this.#summaries = summaries;
    this.#run = run;
    this.#args = new Float64Array(run.args.length);
    Object.assign(this.#window, { timestamps: series.timestamps, values: series.values, summaries });
  }

  *correct(results: Results): Steps<void> {
    const { grid, args } = this.#run;
    let summary = 0;
    let read = 0;
    for (let step = 0; step < grid.steps; step++) {
      if (read >= samplesBetweenPauses) {
        read = 0;
        yield;
      }
      this.#moveTo(step);
      read += this.#end - this.#from;
      summary = Math.max(summary, this.#from);
      while (summary < this.#end && this.#countOf(summary) === 0) summary++;
      if (summary >= this.#end) continue;
      for (let i = 0; i < args.length; i++) this.#args[i] = args[i]?.[step] as number;
      const ofPoints =
        results.present[step] === 1
          ? (histogramAt(results.histograms, step) ?? results.values[step])
          : undefined;
      const result = this.#result(ofPoints, summary);
      results.present[step] = result === undefined ? 0 : 1;
      results.values[step] = typeof result === 'number' ? result : 0;
      if (typeof result === 'object') results.histograms ??= new HistogramColumn(grid.steps);
      if (results.histograms !== undefined)
        results.histograms.set(step, typeof result === 'object' ? result : null);
    }
  }

  #moveTo(step: number): void {
    const { grid, range } = this.#run;
    const times = this.#times;
    this.#window.stepMs = grid.startMs + step * grid.stepMs;
    this.#endMs = lookupMs(grid, range.shift, step);
    this.#startMs = this.#endMs - range.rangeMs;
    this.#from = lowerBound(times, this.#from, times.length, this.#startMs + 1);
    this.#to = lowerBound(times, this.#from, times.length, this.#endMs + 1);
    const reachesIn = this.#to < times.length && this.#afterMs(this.#to) < this.#endMs;
    this.#end = reachesIn ? this.#to + 1 : this.#to;
  }

  #countOf(point: number): number {
    return summaryAt(this.#summaries, point, Summary.Count);
  }

  #afterMs(point: number): number {
    return summarizedAfterMs(this.#times, this.#summaries, point);
  }

  #follows(point: number): boolean {
    return followsPrevious(this.#times, this.#summaries, point);
  }

  /** Whether the point before the range counts: the next one continues from it, or an extended range looks back to it. */
  get #isAnchored(): boolean {
    const { extension, lookbackMs } = this.#run.range;
    const isNear = (this.#times[this.#from - 1] ?? Number.NEGATIVE_INFINITY) > this.#startMs - lookbackMs;
    return this.#follows(this.#from) || (extension !== undefined && isNear);
  }

  /** `summary` is the first point of the range that has one. */
  #result(ofPoints: Result, summary: number): Result {
    const { use, func, notes } = this.#run;
    const [from, to, end] = [this.#from, this.#to, this.#end];
    if (end > to) notes.widened('range', this.#series, to);
    else if (this.#afterMs(from) < this.#startMs) notes.widened('range', this.#series, from);
    switch (use) {
      case 'present':
        return 1;
      case 'last':
        return ofPoints ?? (this.#follows(to) ? this.#kernel(to - 1, to) : this.#kernel(to, end));
      case 'increase':
      case 'rate':
        if (this.#run.range.extension === 'smoothed')
          notes.approximate(`${func} of a smoothed range`, this.#series, summary);
        return this.#change(use === 'rate') ?? ofPoints;
      case 'steps':
        notes.approximate(func, this.#series, summary);
        return this.#kernel(this.#isAnchored ? from - 1 : from, end);
      case undefined:
        notes.approximate(func, this.#series, summary);
        return (
          ofPoints ?? this.#kernel(from, end) ?? this.#kernel(this.#follows(from) ? from - 1 : from, end)
        );
      default:
        return this.#aggregate(use, summary);
    }
  }

  /** The function's own result for the points `[from, to)`. */
  #kernel(from: number, to: number, startMs = this.#startMs, endMs = this.#endMs): Result {
    const { floats, mixed } = this.#run;
    const window = this.#window;
    window.from = from;
    window.to = to;
    window.startMs = startMs;
    window.endMs = endMs;
    if (mixed === undefined) return floats(window, this.#args) ? window.result : undefined;
    const points = seriesWithin(this.#series, this.#times[from] as number, this.#times[to - 1] as number);
    // The kernel for start times cannot see a reset inside a summary.
    const hidesResets = points.values.some((_, i) => summaryAt(points.summaries, i, Summary.Resets) !== 0);
    const isPlain = points.histograms?.isEmpty !== false && (points.startTimes === undefined || hidesResets);
    if (isPlain) return floats(window, this.#args) ? window.result : undefined;
    const result = mixed.kernel(wholeWindow(points, window), this.#args, mixed.notes);
    return typeof result === 'object' ? result.owned() : result;
  }

  /** The samples of a point that count for the range: of an interval that it only touches, the share that it covers. */
  #weightOf(point: number): number {
    const count = this.#countOf(point);
    if (count === 0) return 1;
    const [afterMs, timeMs] = [this.#afterMs(point), this.#times[point] as number];
    if (afterMs >= this.#startMs && timeMs <= this.#endMs) return count;
    const coveredMs = Math.min(timeMs, this.#endMs) - Math.max(afterMs, this.#startMs);
    return Math.max(1, Math.round((count * coveredMs) / (timeMs - afterMs)));
  }

  #aggregate(use: 'sum' | 'avg' | 'count' | 'min' | 'max', summary: number): Result {
    const { values, histograms } = this.#series;
    const field = use === 'min' ? Summary.Min : use === 'max' ? Summary.Max : Summary.Sum;
    const sum = new KahanSum();
    let samples = 0;
    let floats = 0;
    let best = Number.NaN;
    for (let i = this.#from; i < this.#end; i++) {
      const weight = this.#weightOf(i);
      samples += weight;
      if (histograms?.has(i)) continue;
      floats++;
      const count = this.#countOf(i);
      const value = count === 0 ? (values[i] as number) : summaryAt(this.#summaries, i, field);
      if (field === Summary.Sum) sum.add(weight < count ? (value * weight) / count : value);
      else if ((use === 'min' ? value < best : value > best) || Number.isNaN(best)) best = value;
    }
    const points = this.#end - this.#from;
    if (use === 'count') return samples;
    if (use === 'min' || use === 'max') return floats === 0 ? undefined : best;
    if (floats === points) return use === 'sum' ? sum.total : meanOfSum(sum.sum, sum.compensation, samples);
    this.#run.notes.approximate(`${this.#run.func} of native histograms`, this.#series, summary);
    return scaled(this.#kernel(this.#from, this.#end), use === 'sum' ? samples / points : 1);
  }

  /**
   * The change between the points around the range, scaled to the range. Where the series starts or ends inside, it is
   * extrapolated as far as its raw samples would be.
   */
  #change(isRate: boolean): Result {
    const times = this.#times;
    const { extension, rangeMs } = this.#run.range;
    const isAnchored = this.#isAnchored;
    const continues = this.#to < times.length && this.#follows(this.#to);
    const [from, end] = [isAnchored ? this.#from - 1 : this.#from, this.#end];
    if (end - from < 2) return undefined;
    const [firstMs, lastMs] = [times[from] as number, times[end - 1] as number];
    let intervals = 0;
    for (let i = from + 1; i < end; i++) intervals += Math.max(1, this.#countOf(i));
    const averageMs = extension === undefined ? (lastMs - firstMs) / intervals : 0;
    const reach = (gapMs: number): number =>
      gapMs >= averageMs * extrapolationReach ? averageMs / 2 : Math.max(0, gapMs);
    const startMs = isAnchored ? firstMs : firstMs - reach(firstMs - this.#startMs);
    const endMs = continues ? lastMs : lastMs + reach(this.#endMs - lastMs);
    const isAligned = end === this.#to && this.#afterMs(this.#from) >= this.#startMs;
    const coveredMs =
      extension === 'anchored' && isAligned
        ? endMs - startMs
        : (continues ? this.#endMs : Math.min(endMs, this.#endMs)) - Math.max(startMs, this.#startMs);
    return scaled(this.#kernel(from, end, startMs, endMs), coveredMs / (isRate ? rangeMs : endMs - startMs));
  }
}

function scaled(result: Result, factor: number): Result {
  return typeof result === 'number' ? result * factor : result?.times(factor);
}
