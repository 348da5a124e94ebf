/**
 * A batch of samples on its way to shards: distinct label sets, then columns of (series index, time, value), and what
 * came with them. write_batch_codec.ts makes bytes of it.
 */

import type { FloatHistogram } from '../histogram/float_histogram.ts';
import { HistogramPacker, type PackedHistograms } from '../histogram/packed.ts';
import type { HistogramRow } from '../histogram/row.ts';
import type { LabelSets } from '../labels/label_sets.ts';
import type { Labels } from '../labels/labels.ts';
import { LabelsIndex } from '../labels/labels_map.ts';
import type { BatchExemplar, BatchMetadata } from './batch_extras.ts';

/**
 * In `startTimes`, marks a sample whose value is a delta. The shard's owner stores the series' running total instead.
 */
export const deltaStartTime: number = Number.MIN_SAFE_INTEGER;

/**
 * Whether a sample is a zero that was added at a counter's start time. The shard's owner stores it only if it is in order. Its
 * mark is a start time just after the sample, which rates ignore in stored data.
 */
export const isStartZero = (timeMs: number, startMs: number | undefined): boolean =>
  startMs === timeMs + 1 && startMs !== 0;

/** Like `isStartZero`, but tells the mark from an imported sample whose start time happens to be the same. */
export function isStartZeroAt(
  { timestamps, startTimes, values, histograms }: WriteBatch,
  i: number,
): boolean {
  return (
    isStartZero(timestamps[i] as number, startTimes?.[i]) && (histograms?.at(i)?.count ?? values[i]) === 0
  );
}

/** Marks the samples at `zerosAt` for `isStartZero`, in the batch's own `startTimes` if it has them. */
export function withStartZeros(batch: WriteBatch, zerosAt: readonly number[]): WriteBatch {
  if (zerosAt.length === 0) return batch;
  const { timestamps, startTimes = new Float64Array(timestamps.length) } = batch;
  for (const at of zerosAt) startTimes[at] = (timestamps[at] as number) + 1;
  return { ...batch, startTimes };
}

/** Metadata under a name with this prefix is a shard's internal state, such as a remote write position. */
export const notePrefix = '\0';

export interface WriteBatch {
  readonly series: LabelSets;
  /** Index into `series`, one per sample. */
  readonly refs: Uint32Array;
  /** Milliseconds, one per sample. */
  readonly timestamps: Float64Array;
  /** Bit-exact values, one per sample; 0 where `histograms` holds one. */
  readonly values: Float64Array;
  /** Absent when all samples are floats. */
  readonly histograms?: PackedHistograms;
  /** Milliseconds, one per sample, 0 where unknown: since when a cumulative value counts. Absent when none is known. */
  readonly startTimes?: Float64Array;
  readonly exemplars?: readonly BatchExemplar[];
  readonly metadata?: readonly BatchMetadata[];
  /**
   * The store's references, one per series, -1 where unknown. They are read and written by a store in the same
   * thread, and never encoded. Keep this array with `series`,
   * so that the next batch of the same series needs no lookup.
   */
  readonly storeRefs?: Int32Array;
}

/** Collects samples and what belongs to them; series are told apart by their labels. */
export class WriteBatchBuilder {
  readonly #series = new LabelsIndex();
  #refs = new Uint32Array(64);
  #timestamps = new Float64Array(64);
  #values = new Float64Array(64);
  #startTimes: Float64Array<ArrayBuffer> | undefined;
  #histograms: HistogramPacker | undefined;
  readonly #exemplars: BatchExemplar[] = [];
  readonly #metadata = new Map<string, BatchMetadata>();
  #count = 0;

  get sampleCount(): number {
    return this.#count;
  }

  /** Adds the sample at `index` of two columns, moving its bits. */
  addFrom(labels: Labels, timestampMs: number, values: Float64Array, index: number, startTimeMs = 0): void {
    const at = this.#begin(labels, timestampMs, startTimeMs);
    const value = values[index] as number;
    // Only a NaN may lose bits as a number.
    if (Number.isNaN(value)) this.#values.set(values.subarray(index, index + 1), at);
    else this.#values[at] = value;
  }

  readonly #one = new Float64Array(1);

  /** Adds an ordinary value; for NaN with a payload use addFrom. */
  add(labels: Labels, timestampMs: number, value: number, startTimeMs = 0): void {
    this.#one[0] = value;
    this.addFrom(labels, timestampMs, this.#one, 0, startTimeMs);
  }

  addHistogram(
    labels: Labels,
    timestampMs: number,
    histogram: FloatHistogram | HistogramRow,
    startTimeMs = 0,
  ): void {
    const at = this.#begin(labels, timestampMs, startTimeMs);
    this.#histograms ??= new HistogramPacker();
    this.#histograms.add(at, histogram);
  }

  /** Adds an exemplar of the series with these labels, whether the batch has a sample of it or not. */
  addExemplar(series: Labels, exemplar: Omit<BatchExemplar, 'ref'>): void {
    this.#exemplars.push({ ref: this.#refOf(series), ...exemplar });
  }

  /** The last metadata of a metric wins. */
  addMetadata(metadata: BatchMetadata): void {
    this.#metadata.set(metadata.metric, metadata);
  }

  finish(): WriteBatch {
    const count = this.#count;
    const histograms = this.#histograms?.finish(count);
    return {
      series: this.#series.keys,
      refs: this.#refs.slice(0, count),
      timestamps: this.#timestamps.slice(0, count),
      values: this.#values.slice(0, count),
      ...(histograms !== undefined && { histograms }),
      ...(this.#startTimes !== undefined && { startTimes: this.#startTimes.slice(0, count) }),
      ...(this.#exemplars.length > 0 && { exemplars: this.#exemplars }),
      ...(this.#metadata.size > 0 && { metadata: [...this.#metadata.values()] }),
    };
  }

  /** Makes a sample of value 0 and returns its position. */
  #begin(labels: Labels, timestampMs: number, startTimeMs: number): number {
    const ref = this.#refOf(labels);
    if (this.#count === this.#refs.length) this.#grow();
    const at = this.#count++;
    this.#refs[at] = ref;
    this.#timestamps[at] = timestampMs;
    if (startTimeMs !== 0) {
      this.#startTimes ??= new Float64Array(this.#refs.length);
      this.#startTimes[at] = startTimeMs;
    }
    return at;
  }

  #refOf(labels: Labels): number {
    return labels === this.#series.keys.at(-1) ? this.#series.size - 1 : this.#series.add(labels);
  }

  #grow(): void {
    const size = this.#count * 2;
    const refs = new Uint32Array(size);
    refs.set(this.#refs);
    this.#refs = refs;
    this.#timestamps = grownTo(size, this.#timestamps);
    this.#values = grownTo(size, this.#values);
    if (this.#startTimes !== undefined) this.#startTimes = grownTo(size, this.#startTimes);
  }
}

function grownTo(size: number, column: Float64Array): Float64Array<ArrayBuffer> {
  const grown = new Float64Array(size);
  grown.set(column);
  return grown;
}
