/**
 * Prepares a shard's WAL records for one stream to another replica, where replica_batches.ts reads them. Records name series
 * by ID, so each series is defined ahead of its first use. That spreads the cost over a scrape interval, and a short catch-up
 * defines only its own series.
 */
import { ByteFormatError, type ByteWriter } from '../../../../lib/base/index.ts';
import { type Labels, notePrefix } from '../../../../lib/model/index.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { IdSet } from '../../wal/id_set.ts';
import { type NewSeries, noSamples } from '../../wal/record.ts';
import { keepSamples, RecordReader, type SamplesRecord } from '../../wal/record_reader.ts';
import type { ShardWal } from '../../wal/shard_wal.ts';
import { IdTable } from '../restart/id_table.ts';
import { recordOf } from './replica_records.ts';

/**
 * Each live record is sent with up to this many definitions of other series. Once all series are defined,
 * records are forwarded without being decoded.
 */
const extraDefinitions = 256;

/**
 * A record of definitions ends at this many characters of labels. The labels of one scrape can take many megabytes, and a
 * follower that stores them in one message does not respond meanwhile.
 */
const definitionsLengthMax = 1 << 20;

const reader = new RecordReader();

export interface StreamDeps {
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly payload: ByteWriter;
}

export interface PreparedRecord {
  /** To be sent first. */
  readonly definitions?: readonly Uint8Array[];
  readonly record: Uint8Array;
  /** Samples were left out because their series are not in the head: flushed, deleted, or in the other half of a split. */
  readonly isPartial?: boolean;
  /** Known only until all series are defined. */
  readonly samples?: number;
}

export class StreamRecords {
  readonly #shard: number;
  readonly #deps: StreamDeps;
  readonly #keepsNotes: boolean;
  #defined: IdSet | undefined = new IdSet();
  /** Head references of the series up to `throughId`. */
  #known: { readonly refs: IdTable; readonly throughId: number } | undefined;
  /** Set once every new record passes here: references of the series that may still be undefined. */
  #remaining: number[] | undefined;

  /** Notes, such as remote write's positions, go only from an owner to its followers. */
  constructor(shard: number, deps: StreamDeps, keepsNotes: boolean) {
    this.#shard = shard;
    this.#deps = deps;
    this.#keepsNotes = keepsNotes;
  }

  /** From now on, `prepare` is called for each record of the shard as it is written. */
  follow(): void {
    this.#remaining = Array.from(this.#deps.head.snapshots.refs(this.#shard));
  }

  /** For a record of samples. Throws ByteFormatError. */
  prepare(record: Uint8Array): PreparedRecord {
    const defined = this.#defined;
    if (defined === undefined) return { record };
    const parts = reader.read(record);
    if (parts.kind !== 'samples') throw new ByteFormatError(`a record of kind ${parts.kind} cannot be sent`);
    const { lineage } = this.#deps.log;
    const own = parts.definitions.filter(({ id, labels }) => lineage?.isForeign(id, labels) !== true);
    for (const { id } of own) defined.add(id);
    const newSeries: NewSeries[] = [];
    const isDefined = (id: number): boolean =>
      defined.has(id) || this.#define(this.#refOf(id), defined, newSeries);
    const { count } = parts.columns;
    keepSamples(parts.columns, isDefined);
    const exemplars = parts.exemplars.filter(({ id }) => isDefined(id));
    const metadata = parts.metadata.filter(
      ({ metric }) => this.#keepsNotes || !metric.startsWith(notePrefix),
    );
    const isPartial = parts.columns.count < count;
    const isChanged =
      isPartial ||
      own.length + exemplars.length + metadata.length <
        parts.definitions.length + parts.exemplars.length + parts.metadata.length;
    this.#defineRemaining(defined, newSeries);
    return {
      definitions: Array.from(inParts(newSeries), (part) =>
        recordOf(this.#deps.payload, { ...noSamples, newSeries: part }),
      ),
      record: isChanged ? this.#encode({ ...parts, definitions: own, exemplars, metadata }) : record,
      isPartial,
      samples: parts.columns.count,
    };
  }

  #encode({ epoch, definitions: newSeries, columns, exemplars, metadata }: SamplesRecord): Uint8Array {
    const { count, ids, times, values, histograms, startTimes } = columns;
    return recordOf(this.#deps.payload, {
      epoch,
      newSeries,
      count,
      ids,
      times,
      values,
      exemplars,
      metadata,
      ...(histograms && { histograms }),
      ...(startTimes && { startTimes }),
    });
  }

  #defineRemaining(defined: IdSet, into: NewSeries[]): void {
    const remaining = this.#remaining;
    if (remaining === undefined) return;
    for (const end = into.length + extraDefinitions; into.length < end && remaining.length > 0;)
      this.#define(remaining.pop() as number, defined, into);
    if (remaining.length === 0) [this.#defined, this.#known] = [undefined, undefined];
  }

  /** False if the series is gone. */
  #define(ref: number, defined: IdSet, into: NewSeries[]): boolean {
    const { head } = this.#deps;
    const id = ref >= 0 && head.isOf(ref, this.#shard) ? head.idOf(ref) : 0;
    if (id !== 0 && defined.add(id)) into.push({ id, labels: head.labelsOf(ref) as Labels });
    return id !== 0;
  }

  #refOf(id: number): number {
    const { head, log } = this.#deps;
    if (this.#known === undefined || id > this.#known.throughId) {
      this.#known = { refs: new IdTable(-1), throughId: log.lastId };
      for (const ref of head.snapshots.refs(this.#shard)) this.#known.refs.set(head.idOf(ref), ref);
    }
    const ref = this.#known.refs.get(id);
    return ref >= 0 && head.idOf(ref) === id ? ref : -1;
  }
}

function* inParts(series: readonly NewSeries[]): Generator<NewSeries[]> {
  let [from, length] = [0, 0];
  for (let to = 1; to <= series.length; to++) {
    for (const text of (series[to - 1] as NewSeries).labels.flat) length += text.length;
    if (length < definitionsLengthMax && to < series.length) continue;
    yield series.slice(from, to);
    [from, length] = [to, 0];
  }
}
