/**
 * Turns the owner's WAL records into batches for a replica. It maps the owner's series IDs to labels and to the
 * replica's head references, so a record costs the replica what a scrape costs the owner.
 */
import { ByteFormatError, systemRandom } from '../../../../lib/base/index.ts';
import { type LabelSets, LabelSetTable, type Labels, type WriteBatch } from '../../../../lib/model/index.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';
import type { EncodedColumns, NewSeries, RecordExemplar } from '../../wal/record.ts';
import { RecordReader, type SamplesRecord } from '../../wal/record_reader.ts';
import { IdTable } from '../restart/id_table.ts';

/** In place of a series' place, or of the store's reference. */
const unknown = -1;
/** After this many records without a new series, the lookup table for new ones is released. */
const quietRecords = 1000;

/** Readers whose columns no batch uses, and the number of samples that each has room for. */
const spareReaders: { readonly reader: RecordReader; readonly capacity: number }[] = [];
/** Of all spare readers of a thread: 5 MB. */
const spareSamplesMax = 1 << 18;
let spareSamples = 0;

export interface ReplicaBatch {
  readonly batch: WriteBatch;
  readonly epoch: number;
  readonly encoded: EncodedColumns | undefined;
  /** Lets a later record overwrite the batch's columns, which saves allocating them. Call it once at most. */
  readonly release: () => void;
}

/** One for each stream of records of one shard; a new stream begins with the owner's `definitions`. */
export class ReplicaBatches {
  /** A series keeps its place when it comes again under another id. */
  readonly #labelSets = new LabelSetTable(systemRandom().below(2 ** 32));
  readonly #places = new IdTable(unknown);
  #series: LabelSets = new FirstLabelSets(this.#labelSets, 0);
  #storeRefs = new Int32Array(64).fill(unknown);
  #quietRecords = 0;
  /** A sender defines a series that it has not cached under a new ID each time. */
  idCount = 0;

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
    const { reader, capacity } = spareReaders.pop() ?? { reader: new RecordReader(), capacity: 0 };
    spareSamples -= capacity;
    const parts = this.#read(reader, record);
    const { encoded } = parts.columns;
    const added: number[] = [];
    try {
      this.#define(parts.definitions, added);
      return {
        batch: this.#batch(parts),
        epoch: parts.epoch,
        encoded,
        release: () => release(reader, parts),
      };
    } catch (error) {
      for (const id of added) this.#places.set(id, unknown);
      throw error;
    }
  }

  #read(reader: RecordReader, record: Uint8Array): SamplesRecord {
    try {
      const parts = reader.read(record);
      if (parts.kind === 'samples') return parts;
    } catch (cause) {
      if (!(cause instanceof ByteFormatError)) throw cause;
      throw refusal(`it can't be read: ${cause.message}`, cause);
    }
    throw refusal('it is a deletion');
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
      this.idCount++;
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

  #batch({ columns, exemplars, metadata }: SamplesRecord): WriteBatch {
    const { count, ids, times, values, histograms, startTimes } = columns;
    const known = this.#places.translate(ids, count);
    if (known < count) throw refusal(`series ${ids[known]} was not defined`);
    const batch: { -readonly [Field in keyof WriteBatch]: WriteBatch[Field] } = {
      series: this.#series,
      storeRefs: this.#storeRefs,
      refs: ids.subarray(0, count),
      timestamps: times.subarray(0, count),
      values: values.subarray(0, count),
    };
    if (histograms !== undefined) batch.histograms = histograms;
    if (startTimes !== undefined) batch.startTimes = startTimes.subarray(0, count);
    if (exemplars.length > 0) batch.exemplars = exemplars.map((one) => this.#exemplar(one));
    if (metadata.length > 0) batch.metadata = metadata;
    return batch;
  }

  #exemplar({
    id,
    labels,
    value,
    timestampMs,
  }: RecordExemplar): NonNullable<WriteBatch['exemplars']>[number] {
    return { ref: this.#placeOf(id), labels, value, timestampMs };
  }

  #placeOf(id: number): number {
    const place = this.#places.get(id);
    if (place === unknown) throw refusal(`series ${id} was not defined`);
    return place;
  }
}

function release(reader: RecordReader, { columns }: SamplesRecord): void {
  const capacity = columns.ids.length;
  if (spareSamples + capacity > spareSamplesMax) return;
  // Drops the references to the message.
  columns.begin(0);
  spareSamples += capacity;
  spareReaders.push({ reader, capacity });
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

function refusal(reason: string, cause?: unknown): StoreError {
  return new StoreError(storeErrorCodes.badBatch, `a record of another replica is refused: ${reason}`, {
    cause,
  });
}
