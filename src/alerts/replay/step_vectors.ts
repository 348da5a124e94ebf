/** Converts between the series of a range query and the vectors of its steps, in time proportional to the samples. */
import {
  FloatHistogram,
  HistogramColumn,
  type Labels,
  LabelsMap,
  type SeriesColumns,
  setStaleNaN,
} from '../../lib/model/index.ts';
import type { VectorSample } from '../rules/index.ts';

/** Marks the steps at which a series appears or disappears, and both ends of the range. */
function changedSteps(
  series: readonly SeriesColumns[],
  startMs: number,
  stepMs: number,
  steps: number,
): Uint8Array {
  const changed = new Uint8Array(steps + 1).fill(1, 0, 1).fill(1, steps);
  for (const { timestamps } of series)
    for (let at = 0; at < timestamps.length; at++) {
      const timeMs = timestamps[at] as number;
      if (at === 0 || timestamps[at - 1] !== timeMs - stepMs) changed[(timeMs - startMs) / stepMs] = 1;
      if (at + 1 === timestamps.length || timestamps[at + 1] !== timeMs + stepMs)
        changed[(timeMs - startMs) / stepMs + 1] = 1;
    }
  return changed;
}

/**
 * One vector for each step. A series keeps its Labels object. While `isSteady`, a step with the same series as its
 * neighbors yields undefined.
 */
export function* stepVectors(
  series: readonly SeriesColumns[],
  startMs: number,
  stepMs: number,
  steps: number,
  isSteady?: () => boolean,
): Generator<VectorSample[] | undefined> {
  // Each series waits in a linked list at the step of its next sample.
  const first = new Int32Array(steps).fill(-1);
  const next = new Int32Array(series.length);
  const cursors = new Int32Array(series.length);
  const enqueue = (index: number, timeMs: number | undefined): void => {
    if (timeMs === undefined) return;
    const step = (timeMs - startMs) / stepMs;
    next[index] = first[step] as number;
    first[step] = index;
  };
  for (const [index, { timestamps }] of series.entries()) enqueue(index, timestamps[0]);
  const changed = isSteady && changedSteps(series, startMs, stepMs, steps);
  let skipped = 0;
  for (let step = 0; step < steps; step++) {
    if (changed?.[step] === 0 && changed[step + 1] === 0 && isSteady?.()) {
      first[step + 1] = first[step] as number;
      skipped++;
      yield undefined;
      continue;
    }
    const vector: VectorSample[] = [];
    for (let index = first[step] as number; index >= 0;) {
      const { labels, timestamps, values, histograms } = series[index] as SeriesColumns;
      const at = (cursors[index] as number) + skipped;
      const following = next[index] as number;
      const histogram = histograms?.at(at);
      vector.push(histogram ? { labels, value: 0, histogram } : { labels, value: values[at] as number });
      cursors[index] = at + 1;
      enqueue(index, timestamps[at + 1]);
      index = following;
    }
    skipped = 0;
    yield vector;
  }
}

interface Growing {
  readonly labels: Labels;
  readonly times: number[];
  readonly values: number[];
  /** Sparse. */
  readonly histograms: FloatHistogram[];
  /** The positions of staleness markers, whose bits an array of numbers would not keep. */
  readonly markers: number[];
}

const bytesPer = { series: 500, sample: 16, histogram: 1_000 };

/** What a recording rule writes, with a staleness marker wherever a series ends. */
export class RecordedSeries {
  /** An estimate. */
  bytes = 0;
  readonly #byLabels = new LabelsMap<Growing>();
  #previous: readonly Growing[] = [];

  add(timeMs: number, samples: readonly VectorSample[]): void {
    const current = samples.map(({ labels, value, histogram }) => {
      const series = this.#byLabels.get(labels) ?? this.#begin(labels);
      this.#append(series, timeMs, value, histogram);
      return series;
    });
    for (const series of this.#previous) {
      const last = series.times.length - 1;
      if (series.times[last] === timeMs) continue;
      const isHistogram = series.histograms[last] !== undefined;
      if (!isHistogram) series.markers.push(last + 1);
      this.#append(series, timeMs, 0, isHistogram ? FloatHistogram.stale : undefined);
    }
    this.#previous = current;
  }

  /** Sorted by labels. */
  finish(): SeriesColumns[] {
    return Array.from(this.#byLabels.values(), ({ labels, times, histograms, markers, ...series }) => {
      const values = new Float64Array(series.values);
      for (const at of markers) setStaleNaN(values, at);
      return {
        labels,
        timestamps: new Float64Array(times),
        values,
        ...(histograms.length > 0 && {
          histograms: HistogramColumn.of(times.map((_, at) => histograms[at] ?? null)),
        }),
      };
    }).sort((a, b) => a.labels.compare(b.labels));
  }

  #begin(labels: Labels): Growing {
    const series = { labels, times: [], values: [], histograms: [], markers: [] };
    this.#byLabels.set(labels, series);
    this.bytes += bytesPer.series;
    return series;
  }

  #append(series: Growing, timeMs: number, value: number, histogram: FloatHistogram | undefined): void {
    if (histogram !== undefined) series.histograms[series.times.length] = histogram;
    series.times.push(timeMs);
    series.values.push(value);
    this.bytes += histogram === undefined ? bytesPer.sample : bytesPer.histogram;
  }
}
