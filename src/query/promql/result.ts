/** From columns to results. */
import type { FloatHistogram, Labels } from '../../lib/model/index.ts';
import { ExecutionError } from './errors.ts';
import type { Grid } from './eval/grid.ts';
import { sameLabelsetMessage, type Value, withoutMetadata } from './eval/values.ts';
import { stepTimes, toColumns } from './eval/windows.ts';
import type { MatrixSeries, QueryValue, SampleVector, StepSeries } from './types.ts';

/** The vector of an instant query, built from streamed series in evaluation order. */
export class InstantVector {
  readonly #timestampMs: number;
  readonly #labels: Labels[] = [];
  #values = new Float64Array(8);
  /** Longer than the labels only while a sample is added; empty until there is a histogram. */
  readonly #histograms: (FloatHistogram | null)[] = [];
  #hasDropped = false;
  #parts = 0;

  constructor(timestampMs: number) {
    this.#timestampMs = timestampMs;
  }

  /** To be called before the series of each part of the data: of several parts they are put in label order. */
  beginPart(): void {
    this.#parts++;
  }

  add(series: StepSeries): void {
    const { values, present, dropName, histograms } = series;
    if (present[0] !== 1) return;
    const at = this.#labels.length;
    if (dropName === true) this.#hasDropped = true;
    this.#labels.push(dropName === true ? withoutMetadata(series.labels) : series.labels);
    if (at === this.#values.length) {
      const grown = new Float64Array(at * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[at] = values[0] as number;
    const histogram = histograms?.[0] ?? null;
    if (histogram === null && this.#histograms.length === 0) return;
    while (this.#histograms.length < at) this.#histograms.push(null);
    this.#histograms.push(histogram);
  }

  /** Throws ExecutionError if dropping names left two series with the same labels. */
  value(): SampleVector {
    const labels = this.#labels;
    if (this.#hasDropped) {
      const keys = new Set(labels.map((one) => one.key()));
      if (keys.size < labels.length) throw new ExecutionError(sameLabelsetMessage);
    }
    const columns = { labels, values: this.#values.slice(0, labels.length) };
    const histograms = this.#histograms.length === 0 ? {} : { histograms: this.#histograms };
    const vector = { type: 'vector', timestampMs: this.#timestampMs, ...columns, ...histograms } as const;
    return this.#parts > 1 ? inLabelOrder(vector) : vector;
  }
}

function inLabelOrder(vector: SampleVector): SampleVector {
  const { labels, values, histograms } = vector;
  const order = Array.from(labels, (_, i) => i);
  order.sort((a, b) => (labels[a] as Labels).compare(labels[b] as Labels));
  return {
    ...vector,
    labels: order.map((i) => labels[i] as Labels),
    values: Float64Array.from(order, (i) => values[i] as number),
    ...(histograms === undefined ? {} : { histograms: order.map((i) => histograms[i] ?? null) }),
  };
}

/** The value of an instant query that is no vector. */
export function instantValue(value: Exclude<Value, { type: 'vector' }>, atMs: number): QueryValue {
  if (value.type === 'string') return { type: 'string', timestampMs: atMs, text: value.text };
  return { type: 'scalar', timestampMs: atMs, value: value.values[0] as number };
}

/** The value of a range query, ordered by labels. */
export function rangeValue(
  value: Exclude<Value, { type: 'string' }>,
  grid: Grid,
  noLabels: MatrixSeries['labels'],
): QueryValue {
  if (value.type === 'scalar') {
    return {
      type: 'matrix',
      series: [{ labels: noLabels, timestamps: stepTimes(grid), values: value.values }],
    };
  }
  const times = stepTimes(grid);
  const series = value.series.map((one) => toColumns(one, times)).filter(({ values }) => values.length > 0);
  return { type: 'matrix', series: sortedByLabels(series) };
}

export function sortedByLabels(series: readonly MatrixSeries[]): MatrixSeries[] {
  return [...series].sort((a, b) => a.labels.compare(b.labels));
}
