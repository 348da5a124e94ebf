/** Collects the samples that are stored of one batch from redundant senders. */
import {
  type BatchExemplar,
  type FloatHistogram,
  type Labels,
  NumberedLabelSets,
  setStaleNaN,
  type WriteBatch,
} from '../../model/index.ts';
import type { Sample } from './sender_choice.ts';

/** A series as it is stored, without the sender label. */
export interface StoredSeries {
  /** The store's reference; -1 if unknown. */
  storeRef: number;
}

export class ChosenBatch {
  readonly #places = new Map<StoredSeries, number>();
  /** Per series: its place in the received batch. */
  readonly #origins: number[] = [];
  readonly #refs: number[] = [];
  readonly #times: number[] = [];
  readonly #values: number[] = [];
  readonly #startTimes: number[] = [];
  readonly #histograms: (FloatHistogram | null)[] = [];
  readonly #staleAt: number[] = [];
  readonly #exemplars: BatchExemplar[] = [];
  /** Per sample: its position in the received batch, or -1 if it came with an earlier one. */
  readonly sources: number[] = [];

  add(series: StoredSeries, origin: number, sample: Sample, source: number): void {
    if (sample.isStale) this.#staleAt.push(this.#refs.length);
    this.#refs.push(this.#placeOf(series, origin));
    this.#times.push(sample.timeMs);
    this.#values.push(sample.value);
    this.#startTimes.push(sample.startMs);
    this.#histograms.push(sample.histogram);
    this.sources.push(source);
  }

  addExemplar(series: StoredSeries, exemplar: BatchExemplar): void {
    this.#exemplars.push({ ...exemplar, ref: this.#placeOf(series, exemplar.ref) });
  }

  /** `labelsAt` gives the stored labels of a series of the received batch. It is called only for new series. */
  finish(labelsAt: (origin: number) => Labels): WriteBatch {
    const values = Float64Array.from(this.#values);
    for (const at of this.#staleAt) setStaleNaN(values, at);
    return {
      series: new NumberedLabelSets(Uint32Array.from(this.#origins), labelsAt),
      storeRefs: Int32Array.from(this.#places.keys(), ({ storeRef }) => storeRef),
      refs: Uint32Array.from(this.#refs),
      timestamps: Float64Array.from(this.#times),
      values,
      ...(this.#histograms.some((one) => one !== null) && { histograms: this.#histograms }),
      ...(this.#startTimes.some((one) => one !== 0) && { startTimes: Float64Array.from(this.#startTimes) }),
      ...(this.#exemplars.length > 0 && { exemplars: this.#exemplars }),
    };
  }

  /** Keeps the references that the store wrote into the finished batch. */
  noteStoreRefs({ storeRefs }: WriteBatch): void {
    for (const [series, place] of this.#places) series.storeRef = storeRefs?.[place] ?? -1;
  }

  #placeOf(series: StoredSeries, origin: number): number {
    let place = this.#places.get(series);
    if (place === undefined) {
      place = this.#origins.push(origin) - 1;
      this.#places.set(series, place);
    }
    return place;
  }
}
