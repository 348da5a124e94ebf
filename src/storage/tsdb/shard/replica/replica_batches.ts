/**
 * Turns the owner's WAL records into batches for a replica. It maps the owner's series IDs to labels and to the
 * replica's head references, so a record costs the replica what a scrape costs the owner.
 */
import { systemRandom } from '../../../../lib/base/index.ts';
import { type LabelSets, LabelSetTable, type Labels, type SharedText } from '../../../../lib/model/index.ts';
import type { NewSeries } from '../../wal/record.ts';
import { IdTable } from '../restart/id_table.ts';
import { type ReplicaBatch, readRecord, refusal } from './batch_records.ts';

/** In place of a series' place, or of the store's reference. */
const unknown = -1;
/** After this many records without a new series, the lookup table for new ones is released. */
const quietRecords = 1000;

/** One for each stream of records of one shard; a new stream begins with the owner's `definitions`. */
export class ReplicaBatches {
  /** A series keeps its place when it comes again under another id. */
  readonly #labelSets: LabelSetTable;
  readonly #places = new IdTable(unknown);
  #series: LabelSets = [];
  #storeRefs = new Int32Array(64).fill(unknown);
  #quietRecords = 0;

  constructor(sharedText?: SharedText) {
    this.#labelSets = new LabelSetTable(systemRandom().below(2 ** 32), sharedText);
  }

  /** All series that the stream has defined, about 60 bytes each. A new stream defines only the active ones. */
  get seriesCount(): number {
    return this.#series.length;
  }

  /**
   * What a record says, for `append` with `isReplica` under `epoch`. All are to be appended in their order, empty ones too.
   * Throws StoreError (`bad_batch`) when it can't be read, is no record of samples, or names a series that was not defined;
   * nothing has changed then.
   */
  batchOf(record: Uint8Array): ReplicaBatch {
    const added: number[] = [];
    try {
      return readRecord(record, this.#placeOf, ({ definitions, columns: { ids, count } }) => {
        this.#define(definitions, added);
        const known = this.#places.translate(ids, count);
        if (known < count) throw refusal(`series ${ids[known]} was not defined`);
        return { series: this.#series, storeRefs: this.#storeRefs };
      });
    } catch (error) {
      for (const id of added) this.#places.set(id, unknown);
      throw error;
    }
  }

  #define(definitions: readonly NewSeries[], added: number[]): void {
    if (definitions.length === 0) {
      if (++this.#quietRecords === quietRecords) this.#labelSets.rest();
      return;
    }
    this.#quietRecords = 0;
    for (const { id, labels } of definitions) {
      const place = this.#labelSets.add(labels);
      const known = this.#places.get(id);
      if (known === place) continue;
      if (known !== unknown) throw refusal(`series ${id} was another one before`);
      this.#places.set(id, place);
      added.push(id);
    }
    this.#grow(this.#labelSets.size);
  }

  /** Batches that are still under way keep the arrays that they have. */
  #grow(count: number): void {
    if (count === this.#series.length) return;
    this.#series = new FirstLabelSets(this.#labelSets, count);
    if (count <= this.#storeRefs.length) return;
    const grown = new Int32Array(Math.max(count, this.#storeRefs.length * 2)).fill(unknown);
    grown.set(this.#storeRefs);
    this.#storeRefs = grown;
  }

  readonly #placeOf = (id: number): number => {
    const place = this.#places.get(id);
    if (place === unknown) throw refusal(`series ${id} was not defined`);
    return place;
  };
}

/** A prefix of a growing table. */
class FirstLabelSets implements LabelSets {
  readonly #table: LabelSetTable;
  readonly length: number;

  constructor(table: LabelSetTable, length: number) {
    this.#table = table;
    this.length = length;
  }

  at(place: number): Labels | undefined {
    return place < this.length ? this.#table.get(place) : undefined;
  }

  *[Symbol.iterator](): IterableIterator<Labels> {
    for (let place = 0; place < this.length; place++) yield this.#table.get(place);
  }
}
