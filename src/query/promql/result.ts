/** From columns to results. */

import { seriesObjectBytes } from '../../formats/series/index.ts';
import { endsStep, type Steps } from '../../lib/base/index.ts';
import {
  type FloatHistogram,
  Labels,
  LabelsIndex,
  labelSetBytes,
  sortByLabels,
} from '../../lib/model/index.ts';
import { type Charge, ExecutionError } from '../../lib/promql/index.ts';
import { columnBytes } from './eval/column_bytes.ts';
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

  readonly #charge: Charge;

  constructor(timestampMs: number, charge: Charge) {
    this.#charge = charge;
    this.#timestampMs = timestampMs;
  }

  /** Call before the series of each batch. With several batches, the result is sorted by labels. */
  beginPart(): void {
    this.#parts++;
  }

  add(series: StepSeries): void {
    const { values, present, dropName, histograms } = series;
    if (present[0] !== 1) return;
    const at = this.#labels.length;
    this.#charge(labelSetBytes(series.labels) + (histograms === undefined ? 0 : columnBytes(series)));
    if (dropName === true) this.#hasDropped = true;
    this.#labels.push(dropName === true ? withoutMetadata(series.labels) : series.labels);
    if (at === this.#values.length) {
      const grown = new Float64Array(at * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[at] = values[0] as number;
    const histogram = histograms?.at(0) ?? null;
    if (histogram === null && this.#histograms.length === 0) return;
    while (this.#histograms.length < at) this.#histograms.push(null);
    this.#histograms.push(histogram);
  }

  /** Throws ExecutionError if dropping names left two series with the same labels. */
  *value(): Steps<SampleVector> {
    const labels = this.#labels;
    if (this.#hasDropped) {
      const distinct = new LabelsIndex();
      for (let i = 0; i < labels.length; i++) {
        if (distinct.add(labels[i] as Labels) < i) refuseSameLabels();
        if (endsStep(i)) yield;
      }
    }
    const columns = { labels, values: this.#values.slice(0, labels.length) };
    const histograms = this.#histograms.length === 0 ? {} : { histograms: this.#histograms };
    const vector = { type: 'vector', timestampMs: this.#timestampMs, ...columns, ...histograms } as const;
    return this.#parts > 1 ? yield* inLabelOrder(vector) : vector;
  }
}

export function refuseSameLabels(): never {
  throw new ExecutionError(sameLabelsetMessage);
}

function* inLabelOrder(vector: SampleVector): Steps<SampleVector> {
  const order = yield* sortByLabels(
    vector.labels.map((_, i) => i),
    (i) => vector.labels[i] as Labels,
  );
  const labels: Labels[] = [];
  const values = new Float64Array(order.length);
  for (const from of order) {
    values[labels.length] = vector.values[from] as number;
    if (endsStep(labels.push(vector.labels[from] as Labels))) yield;
  }
  const { histograms } = vector;
  return {
    ...vector,
    labels,
    values,
    ...(histograms && { histograms: order.map((i) => histograms[i] ?? null) }),
  };
}

/** The value of an instant query that is no vector. */
export function instantValue(value: Exclude<Value, { type: 'vector' }>, atMs: number): QueryValue {
  if (value.type === 'string') return { type: 'string', timestampMs: atMs, text: value.text };
  return { type: 'scalar', timestampMs: atMs, value: value.values[0] as number };
}

/** The value of a range query, ordered by labels. */
export function* rangeValue(
  value: Exclude<Value, { type: 'string' }>,
  grid: Grid,
  charge: Charge,
): Steps<QueryValue> {
  if (value.type === 'scalar') {
    return {
      type: 'matrix',
      series: [{ labels: Labels.empty, timestamps: stepTimes(grid), values: value.values }],
    };
  }
  const times = stepTimes(grid);
  const series: MatrixSeries[] = [];
  for (const one of value.series) {
    const columns = toColumns(one, times);
    if (columns.values !== one.values) charge(seriesObjectBytes + columns.values.byteLength * 2);
    if (columns.values.length > 0) series.push(columns);
    yield;
  }
  return { type: 'matrix', series: yield* sortByLabels(series, ({ labels }) => labels) };
}
