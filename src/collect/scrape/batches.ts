/**
 * Builds the batches of one target. A scrape with the same series as the last one gets the same series array and
 * store references, and reuses the columns of a stored batch, so the steady state allocates nothing.
 */
import {
  BatchColumns,
  type BatchExemplar,
  type BatchRoster,
  type ColumnPool,
  type FloatHistogram,
  type Labels,
  NumberedLabelSets,
  noteStoreRefs,
  RosterBuilder,
  type RosterOwner,
  type WriteBatch,
} from '../../lib/model/index.ts';
import type { SeriesCache } from './series_cache.ts';

/** Report series are numbered from here downwards, the series of the cache from 0 upwards. */
const firstReportId = -1;
/** A target's next scrape normally begins after its last batch is stored. */
const lentBatchesMax = 1;

export class ScrapeBatches {
  readonly #cache: SeriesCache;
  readonly #columns: BatchColumns;
  readonly #owner: RosterOwner;
  readonly #reportLabels: Labels[] = [];
  readonly #roster: RosterBuilder;
  #last: BatchRoster | undefined;
  #numbering = 0;
  #isRepeated = false;

  constructor(cache: SeriesCache, columns: ColumnPool | undefined) {
    this.#cache = cache;
    this.#columns = new BatchColumns(lentBatchesMax, columns);
    const ofReport: number[] = [];
    this.#owner = {
      storeRef: (id) => (id < 0 ? (ofReport[firstReportId - id] ?? -1) : cache.storeRef(id)),
      setStoreRef: (id, storeRef) => {
        if (id < 0) ofReport[firstReportId - id] = storeRef;
        else cache.setStoreRef(id, storeRef);
      },
      labelSets: (ids) => {
        const { labelSets } = cache;
        const labelsOf = (id: number): Labels =>
          id < 0 ? (this.#reportLabels[firstReportId - id] as Labels) : labelSets.get(id);
        return new NumberedLabelSets(ids, labelsOf);
      },
    };
    this.#roster = new RosterBuilder(this.#owner);
  }

  /** Starts the batch of a scrape. */
  begin(): void {
    if (this.#cache.isOvergrown) {
      // The cache numbers its series anew.
      if (this.#last !== undefined) noteStoreRefs(this.#last, this.#owner);
      this.#last = undefined;
      this.#cache.compact();
      this.#numbering++;
    }
    this.#cache.begin();
    this.restart();
  }

  /** Between scrapes: empties the cache. Finished batches stay valid. */
  dropCache(): void {
    this.#last = undefined;
    this.#roster.begin(undefined);
    this.#cache.compact(false);
    this.#numbering++;
  }

  /** Changes whenever the cache numbers its spellings anew. */
  get numbering(): number {
    return this.#numbering;
  }

  /** Forgets what the batch holds. */
  restart(): void {
    this.#roster.begin(this.#last);
    this.#columns.begin();
  }

  /** Whether the last finished batch has the same series as the one before, with one sample each. */
  get isRepeated(): boolean {
    return this.#isRepeated;
  }

  /** Adds a sample, without its value, of each of the first series of the last batch. Nothing may be there yet. */
  repeat(count: number, timestampMs: number): void {
    this.#roster.repeat(count);
    this.#columns.addRow(count, timestampMs);
  }

  /** The place in the batch of a series of the cache. */
  placeOf(series: number): number {
    const next = this.#roster.count;
    const place = this.#cache.placeIn(series, next);
    if (place === next) this.#roster.add(series);
    return place;
  }

  /** The place of the report series `index`. */
  placeOfReport(index: number, labels: Labels): number {
    this.#reportLabels[index] = labels;
    return this.#roster.add(firstReportId - index);
  }

  /** Adds a sample without its value; returns where the value belongs in `values`. */
  add(place: number, timestampMs: number): number {
    return this.#columns.add(place, timestampMs);
  }

  /** Adds a native histogram. */
  addHistogram(place: number, timestampMs: number, histogram: FloatHistogram): void {
    this.#columns.setHistogram(this.#columns.add(place, timestampMs), histogram);
  }

  /** How many samples there are so far. */
  get sampleCount(): number {
    return this.#columns.count;
  }

  get values(): Float64Array {
    return this.#columns.values;
  }

  finish(exemplars: readonly BatchExemplar[]): WriteBatch {
    const roster = this.#roster.finish();
    const columns = this.#columns.finish();
    this.#isRepeated = roster === this.#last && columns.refs.length === roster.ids.length;
    this.#last = roster;
    const batch = { series: roster.series, storeRefs: roster.storeRefs, ...columns };
    return exemplars.length === 0 ? batch : { ...batch, exemplars };
  }

  /** The batch's columns must not be read afterwards. */
  release(batch: WriteBatch): void {
    this.#columns.release(batch);
  }
}
