/** Collects the samples that are stored of one batch from redundant senders. */
import {
  type BatchExemplar,
  HistogramPacker,
  type Labels,
  NumberedLabelSets,
  setStaleNaN,
  type WriteBatch,
} from '../../../lib/model/index.ts';
import type { Sample } from './sample.ts';

/** A series as it is stored, without the sender label. */
export interface StoredSeries {
  /** The store's reference; -1 if unknown. */
  storeRef: number;
  /** Its place in the last ChosenBatch that it was added to. */
  place: number;
}

export class ChosenBatch {
  readonly #series: StoredSeries[] = [];
  /** Per series: its place in the received batch. */
  readonly #origins: number[] = [];
  readonly #refs: number[] = [];
  readonly #times: number[] = [];
  readonly #values: number[] = [];
  readonly #staleAt: number[] = [];
  readonly #exemplars: BatchExemplar[] = [];
  /** By sample; few have them. */
  readonly #startTimes = new Map<number, number>();
  #histograms: HistogramPacker | undefined;
  /** Per sample: its position in the received batch, or -1 if it came with an earlier one. */
  readonly sources: number[] = [];

  add(series: StoredSeries, origin: number, sample: Sample, source: number): void {
    const { histogram, startMs } = sample;
    if (sample.isStale && histogram === null) this.#staleAt.push(this.#refs.length);
    if (startMs !== 0) this.#startTimes.set(this.#refs.length, startMs);
    if (histogram !== null) {
      this.#histograms ??= new HistogramPacker();
      this.#histograms.add(this.#refs.length, histogram);
    }
    this.#refs.push(this.#placeOf(series, origin));
    this.#times.push(sample.timeMs);
    this.#values.push(sample.value);
    this.sources.push(source);
  }

  addExemplar(series: StoredSeries, exemplar: BatchExemplar): void {
    this.#exemplars.push({ ...exemplar, ref: this.#placeOf(series, exemplar.ref) });
  }

  /** `labelsAt` gives the stored labels of a series of the received batch. It is called only for new series. */
  finish(labelsAt: (origin: number) => Labels): WriteBatch {
    const values = new Float64Array(this.#values);
    for (const at of this.#staleAt) setStaleNaN(values, at);
    return {
      series: new NumberedLabelSets(new Uint32Array(this.#origins), labelsAt),
      storeRefs: new Int32Array(this.#series.map(({ storeRef }) => storeRef)),
      refs: new Uint32Array(this.#refs),
      timestamps: new Float64Array(this.#times),
      values,
      ...(this.#histograms && { histograms: this.#histograms.finish(values.length) }),
      ...(this.#startTimes.size > 0 && { startTimes: values.map((_, at) => this.#startTimes.get(at) ?? 0) }),
      ...(this.#exemplars.length > 0 && { exemplars: this.#exemplars }),
    };
  }

  /** Keeps the references that the store wrote into the finished batch. */
  noteStoreRefs({ storeRefs }: WriteBatch): void {
    this.#series.forEach((series, place) => {
      series.storeRef = storeRefs?.[place] ?? -1;
    });
  }

  #placeOf(series: StoredSeries, origin: number): number {
    if (this.#series[series.place] !== series) {
      series.place = this.#series.push(series) - 1;
      this.#origins.push(origin);
    }
    return series.place;
  }
}
