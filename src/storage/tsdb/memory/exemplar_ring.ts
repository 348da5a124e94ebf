/**
 * The exemplars of all shards of a store: the last so many, in the order in which they came, each also in a list of its
 * series that is in order of time. A new one takes the place of the oldest, whosever that was. Duplicates and what is
 * out of order are refused by Prometheus' rules (tsdb/exemplar.go): a series' exemplars of one time must rise in value,
 * because a native histogram has one for each of several buckets; older ones are taken within the out-of-order window.
 */
import {
  type BatchExemplar,
  isExemplarTooLong,
  type LabelSets,
  type Labels,
  type Matcher,
  matchesAll,
} from '../../../lib/model/index.ts';
import type { ExemplarMetrics } from './exemplar_metrics.ts';
import { ExemplarSlots, noSlot, type StoredExemplar } from './exemplar_slots.ts';

export type { StoredExemplar } from './exemplar_slots.ts';

export interface SeriesExemplars {
  readonly labels: Labels;
  /** Ascending in time. */
  readonly exemplars: readonly StoredExemplar[];
}

/** The outcome of appending an exemplar. */
export const ExemplarVerdict = {
  ok: 0,
  /** There already: accepted silently. */
  duplicate: 1,
  outOfOrder: 2,
  /** Its labels exceed 128 characters. */
  tooLong: 3,
  /** The ring holds none. */
  disabled: 4,
} as const;
export type ExemplarVerdict = (typeof ExemplarVerdict)[keyof typeof ExemplarVerdict];

interface Series {
  shard: number;
  readonly labels: Labels;
  /** The series' ID in the shard's WAL. 0 if the ID is unknown, as after a WAL replay or a shard split. */
  id: number;
  /** The slots at the ends of its list. */
  oldest: number;
  newest: number;
  /** The series whose exemplar followed this one's last time. Trying it first saves the cache misses of a lookup. */
  successor: Series | undefined;
}

const slotsMin = 1_024;

export class ExemplarRing {
  /** How much older than its series' newest an exemplar may be. */
  outOfOrderWindowMs = 0;
  #entriesMax: number;
  #slots = new ExemplarSlots(0);
  /** The series of each slot that is in use. */
  #owners: Series[] = [];
  /** The series of the last exemplar. */
  #last: Series | undefined;
  /** Where the next one goes once the ring is full: the place of the oldest. */
  #next = 0;
  /** Each shard's series by the fingerprint of their labels. */
  readonly #shards = new Map<number, Map<number, Series[]>>();
  /** Each shard's series by their IDs, which saves building and hashing the labels for every exemplar. */
  readonly #byId = new Map<number, Map<number, Series>>();
  readonly #metrics: ExemplarMetrics | undefined;
  /** This ring's contribution to the gauges. */
  #told = { count: 0, series: 0, max: 0 };
  #seriesCount = 0;
  /** Since the metrics were last updated. */
  #appended = 0;

  /** `entriesMax`: 0 turns exemplars off. */
  constructor(entriesMax: number, metrics?: ExemplarMetrics) {
    this.#entriesMax = Math.max(0, entriesMax);
    this.#metrics = metrics;
    this.#tell();
  }

  /** Exemplars of all shards. */
  get count(): number {
    return this.#owners.length;
  }

  add(shard: number, seriesLabels: Labels, exemplar: StoredExemplar): ExemplarVerdict {
    const verdict = this.addOfBatch(shard, 0, [seriesLabels], { ref: 0, ...exemplar });
    this.endBatch();
    return verdict;
  }

  /**
   * Adds one exemplar of a write batch. `all` holds the batch's label sets, which `exemplar.ref` indexes. `id` is the
   * ID of the exemplar's series in the shard's WAL, or 0 if unknown. It can serve as a lookup key because a shard never
   * reuses an ID. Call `endBatch` after the batch's last exemplar.
   */
  addOfBatch(shard: number, id: number, all: LabelSets, exemplar: BatchExemplar): ExemplarVerdict {
    if (this.#entriesMax === 0) return ExemplarVerdict.disabled;
    if (isExemplarTooLong(exemplar.labels.flat)) return ExemplarVerdict.tooLong;
    const series = this.#findById(shard, id) ?? this.#find(shard, all.at(exemplar.ref) as Labels);
    const verdict = this.#judge(series, exemplar);
    if (verdict === ExemplarVerdict.outOfOrder) this.#metrics?.outOfOrder.inc();
    if (verdict !== ExemplarVerdict.ok) return verdict;
    const slot = this.#freeSlot();
    // The lookup maps hold only series that have exemplars. This one is new, or `#freeSlot` just evicted its last one.
    if (series.oldest === noSlot) this.#open(series);
    if (series.id !== id) this.#setId(series, id);
    this.#owners[slot] = series;
    this.#slots.set(slot, exemplar);
    this.#link(series, slot);
    if (this.#last !== undefined && this.#last.successor !== series) this.#last.successor = series;
    this.#last = series;
    this.#appended++;
    return ExemplarVerdict.ok;
  }

  /** Updates the metrics, which would cost as much as storing if it were done for each exemplar. */
  endBatch(): void {
    this.#metrics?.appended.inc(this.#appended);
    this.#appended = 0;
    this.#tell();
  }

  /** The exemplars in `[fromMs, toMs]` of the shard's series that pass all matchers of a set, sorted by labels. */
  select(
    shard: number,
    anyOf: readonly (readonly Matcher[])[],
    fromMs: number,
    toMs: number,
  ): SeriesExemplars[] {
    const slots = this.#slots;
    const response: SeriesExemplars[] = [];
    for (const { labels, oldest } of this.#seriesOf(shard)) {
      if (!anyOf.some((matchers) => matchesAll(matchers, labels))) continue;
      const exemplars: StoredExemplar[] = [];
      for (let slot = oldest; slot !== noSlot; slot = slots.newer[slot] as number) {
        const timestampMs = slots.times[slot] as number;
        if (timestampMs >= fromMs && timestampMs <= toMs) exemplars.push(slots.get(slot));
      }
      if (exemplars.length > 0) response.push({ labels, exemplars });
    }
    return response.sort((a, b) => a.labels.compare(b.labels));
  }

  /** Keeps the newest exemplars that fit. */
  resize(entriesMax: number): void {
    if (entriesMax === this.#entriesMax) return;
    const inOrder = this.#inOrder();
    this.#entriesMax = Math.max(0, entriesMax);
    const gone = Math.max(0, inOrder.length - this.#entriesMax);
    for (const slot of inOrder.slice(0, gone)) this.#unlink(slot);
    this.#keep(inOrder.slice(gone));
  }

  /** Moves the series of `parent` that `isMoved` selects to `child`. */
  divide(parent: number, child: number, isMoved: (labels: Labels) => boolean): void {
    for (const series of this.#seriesOf(parent)) {
      if (!isMoved(series.labels)) continue;
      this.#close(series);
      series.shard = child;
      this.#open(series);
    }
  }

  dropShard(shard: number): void {
    if (!this.#shards.has(shard)) return;
    for (const series of this.#seriesOf(shard)) this.#close(series);
    this.#keep(this.#inOrder().filter((slot) => this.#owners[slot]?.shard !== shard));
  }

  #judge(series: Series, exemplar: StoredExemplar): ExemplarVerdict {
    const { newest } = series;
    if (newest === noSlot) return ExemplarVerdict.ok;
    const { timestampMs } = exemplar;
    const newestMs = this.#slots.times[newest] as number;
    if (timestampMs === newestMs) {
      const order = compareAtOneTime(exemplar, this.#slots.get(newest));
      if (order === 0) return ExemplarVerdict.duplicate;
      return order < 0 ? ExemplarVerdict.outOfOrder : ExemplarVerdict.ok;
    }
    if (timestampMs > newestMs) return ExemplarVerdict.ok;
    if (timestampMs <= newestMs - this.outOfOrderWindowMs) return ExemplarVerdict.outOfOrder;
    // Among older ones the time alone decides: looking at each would cost too much.
    const before = this.#lastAtOrBefore(series, timestampMs);
    return before !== noSlot && this.#slots.times[before] === timestampMs
      ? ExemplarVerdict.duplicate
      : ExemplarVerdict.ok;
  }

  #seriesOf(shard: number): Series[] {
    return [...(this.#shards.get(shard)?.values() ?? [])].flat();
  }

  #findById(shard: number, id: number): Series | undefined {
    const guess = this.#last?.successor;
    return id !== 0 && guess?.id === id && guess.shard === shard ? guess : this.#byId.get(shard)?.get(id);
  }

  /**
   * Looks up a series by its labels. If there is none, returns a new one, which `#open` must add to the lookup maps.
   */
  #find(shard: number, labels: Labels): Series {
    const alike = this.#shards.get(shard)?.get(labels.fingerprint());
    const known = alike?.find((series) => series.labels.equals(labels));
    return known ?? { shard, labels, id: 0, oldest: noSlot, newest: noSlot, successor: undefined };
  }

  #setId(series: Series, id: number): void {
    const byId = this.#byId.get(series.shard) ?? new Map<number, Series>();
    byId.delete(series.id);
    series.id = id;
    if (id !== 0) this.#byId.set(series.shard, byId.set(id, series));
  }

  #open(series: Series): void {
    const ofShard = this.#shards.get(series.shard) ?? new Map<number, Series[]>();
    const fingerprint = series.labels.fingerprint();
    ofShard.set(fingerprint, ofShard.get(fingerprint)?.concat(series) ?? [series]);
    this.#shards.set(series.shard, ofShard);
    this.#seriesCount++;
  }

  #close(series: Series): void {
    this.#setId(series, 0);
    series.successor = undefined;
    if (this.#last === series) this.#last = undefined;
    const ofShard = this.#shards.get(series.shard) as Map<number, Series[]>;
    const fingerprint = series.labels.fingerprint();
    const others = (ofShard.get(fingerprint) as Series[]).filter((other) => other !== series);
    if (others.length > 0) ofShard.set(fingerprint, others);
    else ofShard.delete(fingerprint);
    if (ofShard.size === 0) this.#shards.delete(series.shard);
    this.#seriesCount--;
  }

  /** The slot for the next exemplar. In a full ring, it is taken from the oldest. */
  #freeSlot(): number {
    const { count } = this;
    if (count < this.#entriesMax) {
      if (count === this.#slots.capacity)
        this.#keep(this.#inOrder(), Math.min(this.#entriesMax, Math.max(slotsMin, 2 * count)));
      return count;
    }
    const slot = this.#next;
    this.#next = (slot + 1) % count;
    this.#unlink(slot);
    return slot;
  }

  /** Puts a slot into its series' list, after those that are not newer. */
  #link(series: Series, slot: number): void {
    const { times, older, newer } = this.#slots;
    const before = this.#lastAtOrBefore(series, times[slot] as number);
    const after = before === noSlot ? series.oldest : (newer[before] as number);
    older[slot] = before;
    newer[slot] = after;
    if (before === noSlot) series.oldest = slot;
    else newer[before] = slot;
    if (after === noSlot) series.newest = slot;
    else older[after] = slot;
  }

  #unlink(slot: number): void {
    const { older, newer } = this.#slots;
    const series = this.#owners[slot] as Series;
    const before = older[slot] as number;
    const after = newer[slot] as number;
    if (before === noSlot) series.oldest = after;
    else newer[before] = after;
    if (after === noSlot) series.newest = before;
    else older[after] = before;
    if (series.oldest === noSlot) this.#close(series);
  }

  #lastAtOrBefore({ newest }: Series, timestampMs: number): number {
    const { times, older } = this.#slots;
    let slot = newest;
    while (slot !== noSlot && (times[slot] as number) > timestampMs) slot = older[slot] as number;
    return slot;
  }

  /** The slots in the order in which their exemplars came. */
  #inOrder(): number[] {
    return this.#owners.map((_, at) => (this.#next + at) % this.count);
  }

  /** Moves these exemplars, in this order, to the start of new slots. */
  #keep(kept: readonly number[], capacity: number = kept.length): void {
    const slots = this.#slots.pick(kept, capacity);
    this.#slots = slots;
    this.#owners = kept.map((slot) => this.#owners[slot] as Series);
    this.#next = 0;
    for (const [slot, series] of this.#owners.entries()) {
      if (slots.older[slot] === noSlot) series.oldest = slot;
      if (slots.newer[slot] === noSlot) series.newest = slot;
    }
    this.#tell();
  }

  /** Several rings share the gauges: each adds what has changed of its own. */
  #tell(): void {
    const metrics = this.#metrics;
    if (metrics === undefined) return;
    const was = this.#told;
    const now = { count: this.count, series: this.#seriesCount, max: this.#entriesMax };
    if (now.count !== was.count) metrics.inStorage.inc(now.count - was.count);
    if (now.series !== was.series) metrics.series.inc(now.series - was.series);
    if (now.max !== was.max) metrics.max.inc(now.max - was.max);
    this.#told = now;
  }
}

/** By value, then by labels; NaN after all others. */
function compareAtOneTime(a: StoredExemplar, b: StoredExemplar): number {
  if (Object.is(a.value, b.value) || a.value === b.value) return a.labels.compare(b.labels);
  return a.value < b.value || Number.isNaN(b.value) ? -1 : 1;
}
