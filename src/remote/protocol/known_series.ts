/**
 * A cache of series, keyed by the raw bytes of their labels, so that a repeated series costs one comparison (or one
 * hash and one comparison) and no string. Several encodings ("spellings") may mean the same label set.
 */
import {
  ByteTable,
  type LabelSets,
  LabelSetTable,
  type Labels,
  NumberedLabelSets,
  type RosterOwner,
} from '../../lib/model/index.ts';

const columnSizeMin = 256;
/** A series that no request has named while the timestamps advanced this far has ended. */
const endedMs = 15 * 60_000;
/** A smaller cache is not worth filling again. */
const staleSizeMin = 20_000;
const activeShareMin = 1 / 4;

export class KnownSeries implements RosterOwner {
  readonly #keys: ByteTable;
  /** Per spelling: its series. */
  #seriesOf: Int32Array = new Int32Array(columnSizeMin);
  readonly #labelSets: LabelSetTable;
  #storeRef: Int32Array = new Int32Array(columnSizeMin);
  /** Per series: its place in the batch of the request noted beside it. */
  #place: Int32Array = new Int32Array(columnSizeMin);
  #placeRequest: Int32Array = new Int32Array(columnSizeMin);
  #request = 0;
  /** The spelling found last. */
  #last = -1;
  /** The request at which the series in use were last counted, and its timestamp. */
  #counted = { request: 0, timeMs: Number.NEGATIVE_INFINITY };
  /** Most of the series have ended. */
  isStale = false;

  constructor(seed: number) {
    this.#keys = new ByteTable(seed);
    this.#labelSets = new LabelSetTable(seed);
  }

  /** Of series or of spellings, whichever there are more. */
  get size(): number {
    return Math.max(this.#keys.size, this.#labelSets.size);
  }

  get keyBytes(): number {
    return this.#keys.keyBytes;
  }

  labels(series: number): Labels {
    return this.#labelSets.get(series);
  }

  labelSets(ids: Int32Array): LabelSets {
    return new NumberedLabelSets(ids, (series) => this.labels(series));
  }

  storeRef(series: number): number {
    return this.#storeRef[series] as number;
  }

  setStoreRef(series: number, storeRef: number): void {
    this.#storeRef[series] = storeRef;
  }

  beginRequest(): void {
    this.#request++;
  }

  /** `timeMs` is the timestamp of one of the request's samples. */
  endRequest(timeMs: number): void {
    if (timeMs < this.#counted.timeMs + endedMs) return;
    const { size } = this.#labelSets;
    let active = 0;
    for (let series = 0; series < size; series++)
      if ((this.#placeRequest[series] as number) >= this.#counted.request) active++;
    this.isStale = size >= staleSizeMin && active < size * activeShareMin;
    this.#counted = { request: this.#request, timeMs };
  }

  /** The series' index in the current request's batch: `next` when it occurs for the first time. */
  placeIn(series: number, next: number): number {
    if (this.#placeRequest[series] === this.#request) return this.#place[series] as number;
    this.#placeRequest[series] = this.#request;
    this.#place[series] = next;
    return next;
  }

  /**
   * Senders keep their series order, so this guesses that the spelling at `at` is the successor of the last one
   * found. Returns its end, or -1 for a wrong guess. `take` confirms the guess.
   */
  guessEnd(body: DataView, at: number, bodyLength?: number): number {
    return this.#keys.size === 0 ? -1 : this.#keys.matchEndIn(this.#next(), body, at, bodyLength);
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

  /** Adds a spelling that is not there; returns its series. */
  add(body: Uint8Array, start: number, end: number, labels: Labels): number {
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
    const series = this.#labelSets.add(labels);
    if (series < before) return series;
    if (series === this.#storeRef.length) {
      this.#storeRef = doubled(this.#storeRef);
      this.#place = doubled(this.#place);
      this.#placeRequest = doubled(this.#placeRequest);
    }
    this.#storeRef[series] = -1;
    return series;
  }
}

function doubled(column: Int32Array): Int32Array {
  const larger = new Int32Array(column.length * 2);
  larger.set(column);
  return larger;
}
