/**
 * A cache of series, keyed by the raw bytes of their labels, so that a repeated series costs one comparison (or one
 * hash and one comparison) and no string. Several encodings ("spellings") may mean the same label set.
 * The cache also has each series' shard, and its reference in that shard's store.
 *
 * A full cache admits nothing new: senders repeat their series in a cycle, in which eviction would make every lookup a miss.
 * Further series get numbers that are valid for one request.
 */
import {
  type LabelSets,
  LabelSetTable,
  type Labels,
  LabelsIndex,
  NumberedLabelSets,
  type PieceEnd,
  PieceTable,
  type RosterOwner,
  type SeriesPlacement,
} from '../../lib/model/index.ts';
import { FingerprintTable } from './fingerprints/fingerprint_table.ts';
import type { Fingerprinter } from './fingerprints/fingerprinter.ts';

const columnSizeMin = 256;
/** A series that no request has named while the timestamps advanced this far has ended. */
const endedMs = 15 * 60_000;
/** A smaller cache is not worth filling again. */
const staleSizeMin = 20_000;
const activeShareMin = 1 / 4;
/** A full cache is replaced after this many misses for each of its series, so that it follows churn. */
const missesPerSeriesMax = 32;
/** The columns of a series, with their average spare capacity. */
const columnBytes = 28;
/** A series in a remembered request, and in the router's plan for it. */
const rosterBytes = 28;
/** The series of all remembered requests. With more, a request would be forgotten before it is repeated. */
export const rosterSeriesMax = 500_000;

export class KnownSeries implements RosterOwner {
  /** The size of a decoder's own index of these series. It counts towards the budget. */
  attachedBytes = 0;
  /** The series of all remembered requests. They count towards the budget too. */
  rosterSeries = 0;
  /** Whether the current request may be remembered. */
  remembersRoster = true;
  readonly #keys: PieceTable;
  /** Per spelling: its series. */
  #seriesOf: Int32Array = new Int32Array(columnSizeMin);
  readonly #labelSets: LabelSetTable;
  #storeRef: Int32Array = new Int32Array(columnSizeMin);
  /** Per series: its place in the batch of the request noted beside it. */
  #place: Int32Array = new Int32Array(columnSizeMin);
  #placeRequest: Int32Array = new Int32Array(columnSizeMin);
  /** Per series: the shard that its reference belongs to, or its complement until `#placement` has confirmed it. */
  #shard: Int32Array = new Int32Array(columnSizeMin);
  #placement: SeriesPlacement | undefined;
  readonly #fingerprints = new FingerprintTable();
  /** The series of the current request that are not cached. Defined once the cache is full. */
  #uncached: LabelsIndex | undefined;
  #misses = 0;
  #request = 0;
  /** The spelling found last. */
  #last = -1;
  /** The request at which the series in use were last counted, and its timestamp. */
  #counted = { request: 0, timeMs: Number.NEGATIVE_INFINITY };
  /** Most of the series have ended. */
  #isStale = false;

  constructor(seed: number, labelEnd: PieceEnd | undefined) {
    this.#keys = new PieceTable(seed, labelEnd);
    this.#labelSets = new LabelSetTable(seed);
  }

  get heldBytes(): number {
    const sets = this.#labelSets;
    const keyBytes = this.#keys.heldBytes + this.attachedBytes + this.rosterSeries * rosterBytes;
    return keyBytes + sets.heldBytes + sets.size * columnBytes + this.#fingerprints.heldBytes;
  }

  get size(): number {
    return this.#labelSets.size;
  }

  get isFull(): boolean {
    return this.#uncached !== undefined;
  }

  /** Whether to replace this cache with an empty one. The budget shrinks when more senders share it. */
  isObsolete(budgetBytes: number): boolean {
    return (
      this.#isStale ||
      this.#misses > this.#labelSets.size * missesPerSeriesMax ||
      this.heldBytes > budgetBytes * 1.25
    );
  }

  /** Whether the number means the same series in later requests. */
  isCached(series: number): boolean {
    return series < this.#labelSets.size;
  }

  labels(series: number, uncached: LabelsIndex | undefined = this.#uncached): Labels {
    const sets = this.#labelSets;
    return series < sets.size ? sets.get(series) : (uncached?.keys[series - sets.size] as Labels);
  }

  labelSets(ids: Int32Array): LabelSets {
    const uncached = this.#uncached;
    const isTransient = !this.remembersRoster || this.isFull || this.#labelSets.size > rosterSeriesMax;
    const by = this.#placement;
    const shards = new Int32Array(ids.length);
    for (let i = 0; i < ids.length; i++) shards[i] = this.#shard[ids[i] as number] as number;
    const hints = { placed: by && { by, shards }, isTransient };
    return new NumberedLabelSets(ids, (series) => this.labels(series, uncached), hints);
  }

  get placement(): SeriesPlacement | undefined {
    return this.#placement;
  }

  /** Each series is placed again when it is next sent, since placing all at once would block the thread. */
  set placement(placement: SeriesPlacement | undefined) {
    this.#placement = placement;
    const shards = this.#shard;
    for (let series = 0; series < this.size; series++)
      if ((shards[series] as number) >= 0) shards[series] = ~(shards[series] as number);
  }

  /** A series that has changed its shard loses its reference, which could mean another series in that shard's store. */
  #placeAgain(series: number, placement: SeriesPlacement): void {
    const shard = placement.shardOf(this.labels(series));
    if (shard !== ~(this.#shard[series] as number)) this.#storeRef[series] = -1;
    this.#shard[series] = shard;
  }

  storeRef(series: number): number {
    return this.#storeRef[series] as number;
  }

  setStoreRef(series: number, storeRef: number): void {
    if (this.isCached(series)) this.#storeRef[series] = storeRef;
  }

  beginRequest(budgetBytes: number): void {
    if (this.isFull || this.heldBytes > budgetBytes) this.#uncached = new LabelsIndex();
    this.#request++;
  }

  /** `timeMs` is the timestamp of one of the request's samples. */
  endRequest(timeMs: number): void {
    if (timeMs < this.#counted.timeMs + endedMs) return;
    const { size } = this.#labelSets;
    let active = 0;
    for (let series = 0; series < size; series++)
      if ((this.#placeRequest[series] as number) >= this.#counted.request) active++;
    this.#isStale = size >= staleSizeMin && active < size * activeShareMin;
    this.#counted = { request: this.#request, timeMs };
  }

  /** The series' index in the current request's batch: `next` when it occurs for the first time. */
  placeIn(series: number, next: number): number {
    if (this.#placeRequest[series] === this.#request) return this.#place[series] as number;
    this.#placeRequest[series] = this.#request;
    this.#place[series] = next;
    if ((this.#shard[series] as number) < 0 && this.#placement !== undefined)
      this.#placeAgain(series, this.#placement);
    return next;
  }

  /**
   * Senders keep their series order, so this guesses that the spelling at `at` is the successor of the last one
   * found. Returns its end, or -1 for a wrong guess. `take` confirms the guess.
   */
  guessEnd(body: DataView, at: number, bodyLength?: number): number {
    return this.#keys.size === 0 ? -1 : this.#keys.matchEndIn(this.#next(), body, at, bodyLength);
  }

  /** The number of the spelling that was found or added last, if it is one of this series. Otherwise -1. */
  spellingOf(series: number): number {
    return this.#seriesOf[this.#last] === series ? this.#last : -1;
  }

  take(): number {
    this.#last = this.#next();
    return this.#seriesOf[this.#last] as number;
  }

  #next(): number {
    return this.#last + 1 < this.#keys.size ? this.#last + 1 : 0;
  }

  /** The series spelled `body[start, end)`, or -1. */
  find(body: Uint8Array, start: number, end: number): number {
    const key = this.#keys.find(body, start, end);
    if (key < 0) return -1;
    this.#last = key;
    return this.#seriesOf[key] as number;
  }

  /** The spelling with the fingerprint at `at`, or -1. It is probably the one after `before`. */
  findFingerprint(body: DataView, at: number, before: number): number {
    return this.#fingerprints.find(body, at, before + 1);
  }

  takeSpelling(spelling: number): number {
    this.#last = spelling;
    return this.#seriesOf[spelling] as number;
  }

  /** For the spelling that was just found or added, at `body[start, end)`. Returns whether it lacked a fingerprint. */
  addFingerprint(fingerprinter: Fingerprinter, body: DataView, start: number, end: number): boolean {
    if (this.#fingerprints.has(this.#last)) return false;
    fingerprinter.take(body, start, end);
    this.#fingerprints.add(this.#last, fingerprinter.result);
    return true;
  }

  /** Adds a spelling that is not there; returns its series. */
  add(body: Uint8Array, start: number, end: number, labels: Labels): number {
    if (this.isFull) return this.intern(labels);
    const key = this.#keys.add(body, start, end);
    if (key === this.#seriesOf.length) this.#seriesOf = doubled(this.#seriesOf);
    const series = this.intern(labels);
    this.#seriesOf[key] = series;
    this.#last = key;
    return series;
  }

  /** The series of these labels, under whatever spelling. */
  intern(labels: Labels): number {
    const before = this.#labelSets.size;
    let series = this.isFull ? this.#labelSets.find(labels) : this.#labelSets.add(labels);
    if (this.#uncached !== undefined) {
      this.#misses++;
      if (series < 0) series = before + this.#uncached.add(labels);
    }
    if (series < before) return series;
    if (series === this.#storeRef.length) {
      this.#storeRef = doubled(this.#storeRef);
      this.#shard = doubled(this.#shard);
      this.#place = doubled(this.#place);
      this.#placeRequest = doubled(this.#placeRequest);
    }
    this.#storeRef[series] = -1;
    this.#shard[series] = this.#placement?.shardOf(labels) ?? 0;
    return series;
  }
}

function doubled(column: Int32Array): Int32Array {
  const larger = new Int32Array(column.length * 2);
  larger.set(column);
  return larger;
}
