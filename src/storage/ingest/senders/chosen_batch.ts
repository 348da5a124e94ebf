/** Collects the samples that are stored of one batch from redundant senders. */
import {
  type BatchExemplar,
  type FloatHistogram,
  type Labels,
  NumberedLabelSets,
  PackedHistograms,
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
  readonly #extras = new Map<number, Pick<Sample, 'histogram' | 'startMs'>>();
  /** Per sample: its position in the received batch, or -1 if it came with an earlier one. */
  readonly sources: number[] = [];

  add(series: StoredSeries, origin: number, sample: Sample, source: number): void {
    const { histogram, startMs } = sample;
    if (sample.isStale && histogram === null) this.#staleAt.push(this.#refs.length);
    if (histogram !== null || startMs !== 0) this.#extras.set(this.#refs.length, { histogram, startMs });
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
      ...(this.#extras.size > 0 && this.#extraColumns()),
      ...(this.#exemplars.length > 0 && { exemplars: this.#exemplars }),
    };
  }

  /** Keeps the references that the store wrote into the finished batch. */
  noteStoreRefs({ storeRefs }: WriteBatch): void {
    this.#series.forEach((series, place) => {
      series.storeRef = storeRefs?.[place] ?? -1;
    });
  }

  #extraColumns(): Pick<WriteBatch, 'histograms' | 'startTimes'> {
    const histograms: (FloatHistogram | null)[] = this.#refs.map(
      (_, at) => this.#extras.get(at)?.histogram ?? null,
    );
    const startTimes = new Float64Array(this.#refs.map((_, at) => this.#extras.get(at)?.startMs ?? 0));
    return {
      ...(histograms.some((one) => one !== null) && { histograms: PackedHistograms.of(histograms) }),
      ...(startTimes.some((one) => one !== 0) && { startTimes }),
    };
  }

  #placeOf(series: StoredSeries, origin: number): number {
    if (this.#series[series.place] !== series) {
      series.place = this.#series.push(series) - 1;
      this.#origins.push(origin);
    }
    return series.place;
  }
}
