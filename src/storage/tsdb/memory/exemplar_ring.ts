/**
 * The exemplars of all shards of a store: the last so many, in the order in which they came, each also in a list of its
 * series that is in order of time. A new one takes the place of the oldest, whosever that was. Duplicates and what is
 * out of order are refused by Prometheus' rules (tsdb/exemplar.go): a series' exemplars of one time must rise in value,
 * because a native histogram has one for each of several buckets; older ones are taken within the out-of-order window.
 */
import {
  type BatchExemplar,
  isExemplarTooLong,
  Labels,
  type Matcher,
  matchesAll,
} from '../../../lib/model/index.ts';
import type { ExemplarMetrics } from './exemplar_metrics.ts';

export type StoredExemplar = Omit<BatchExemplar, 'ref'>;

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
  oldest: Entry | undefined;
  newest: Entry | undefined;
}

/** A full ring overwrites its entries: new ones would all live long enough to be copied by the garbage collector. */
interface Entry {
  series: Series;
  /** Of the exemplar's labels. */
  readonly flat: string[];
  value: number;
  timestampMs: number;
  older: Entry | undefined;
  newer: Entry | undefined;
}

export class ExemplarRing {
  /** How much older than its series' newest an exemplar may be. */
  outOfOrderWindowMs = 0;
  #entriesMax: number;
  #entries: Entry[] = [];
  /** Where the next one goes once the ring is full: the place of the oldest. */
  #next = 0;
  /** Each shard's series by the fingerprint of their labels. */
  readonly #shards = new Map<number, Map<number, Series[]>>();
  readonly #metrics: ExemplarMetrics | undefined;
  /** This ring's contribution to the gauges. */
  #told = { count: 0, series: 0, max: 0 };
  #seriesCount = 0;

  /** `entriesMax`: 0 turns exemplars off. */
  constructor(entriesMax: number, metrics?: ExemplarMetrics) {
    this.#entriesMax = Math.max(0, entriesMax);
    this.#metrics = metrics;
    this.#tell();
  }

  /** Exemplars of all shards. */
  get count(): number {
    return this.#entries.length;
  }

  add(shard: number, seriesLabels: Labels, exemplar: StoredExemplar): ExemplarVerdict {
    if (this.#entriesMax === 0) return ExemplarVerdict.disabled;
    if (isExemplarTooLong(exemplar.labels.flat)) return ExemplarVerdict.tooLong;
    const known = this.#find(shard, seriesLabels);
    const verdict = known === undefined ? ExemplarVerdict.ok : this.#judge(known, exemplar);
    if (verdict === ExemplarVerdict.outOfOrder) this.#metrics?.outOfOrder.inc();
    if (verdict !== ExemplarVerdict.ok) return verdict;
    const isFull = this.#entries.length === this.#entriesMax;
    if (isFull) this.#unlink(this.#entries[this.#next] as Entry);
    // A series is closed when its last entry is unlinked.
    const series =
      known?.oldest === undefined
        ? this.#open({ shard, labels: seriesLabels, oldest: undefined, newest: undefined })
        : known;
    const entry = entryOf(series, exemplar, isFull ? this.#entries[this.#next] : undefined);
    link(entry);
    if (isFull) {
      this.#entries[this.#next] = entry;
      this.#next = (this.#next + 1) % this.#entriesMax;
    } else this.#entries.push(entry);
    this.#metrics?.appended.inc();
    this.#tell();
    return ExemplarVerdict.ok;
  }

  /** The exemplars in `[fromMs, toMs]` of the shard's series that pass all matchers of a set, sorted by labels. */
  select(
    shard: number,
    anyOf: readonly (readonly Matcher[])[],
    fromMs: number,
    toMs: number,
  ): SeriesExemplars[] {
    const response: SeriesExemplars[] = [];
    for (const { labels, oldest } of this.#seriesOf(shard)) {
      if (!anyOf.some((matchers) => matchesAll(matchers, labels))) continue;
      const exemplars: StoredExemplar[] = [];
      for (let entry = oldest; entry !== undefined; entry = entry.newer) {
        const { timestampMs } = entry;
        if (timestampMs >= fromMs && timestampMs <= toMs) exemplars.push(exemplarOf(entry));
      }
      if (exemplars.length > 0) response.push({ labels, exemplars });
    }
    return response.sort((a, b) => a.labels.compare(b.labels));
  }

  /** Of what there is, the last that fit are kept. */
  resize(entriesMax: number): void {
    const inOrder = this.#inOrder();
    this.#entriesMax = Math.max(0, entriesMax);
    const gone = Math.max(0, inOrder.length - this.#entriesMax);
    for (const entry of inOrder.slice(0, gone)) this.#unlink(entry);
    this.#refill(inOrder.slice(gone));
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
    this.#seriesCount -= this.#seriesOf(shard).length;
    if (!this.#shards.delete(shard)) return;
    this.#refill(this.#inOrder().filter(({ series }) => series.shard !== shard));
  }

  #judge({ oldest, newest }: Series, exemplar: StoredExemplar): ExemplarVerdict {
    if (oldest === undefined || newest === undefined) return ExemplarVerdict.ok;
    const { timestampMs } = exemplar;
    const newestMs = newest.timestampMs;
    if (timestampMs === newestMs) {
      const order = compareAtOneTime(exemplar, exemplarOf(newest));
      if (order === 0) return ExemplarVerdict.duplicate;
      return order < 0 ? ExemplarVerdict.outOfOrder : ExemplarVerdict.ok;
    }
    if (timestampMs > newestMs) return ExemplarVerdict.ok;
    if (timestampMs <= newestMs - this.outOfOrderWindowMs) return ExemplarVerdict.outOfOrder;
    // Among older ones the time alone decides: looking at each would cost too much.
    const before = lastAtOrBefore(newest, timestampMs);
    return before?.timestampMs === timestampMs ? ExemplarVerdict.duplicate : ExemplarVerdict.ok;
  }

  #seriesOf(shard: number): Series[] {
    return [...(this.#shards.get(shard)?.values() ?? [])].flat();
  }

  #find(shard: number, labels: Labels): Series | undefined {
    const alike = this.#shards.get(shard)?.get(labels.fingerprint());
    return alike?.find((series) => series.labels.equals(labels));
  }

  #open(series: Series): Series {
    const ofShard = this.#shards.get(series.shard) ?? new Map<number, Series[]>();
    const fingerprint = series.labels.fingerprint();
    ofShard.set(fingerprint, ofShard.get(fingerprint)?.concat(series) ?? [series]);
    this.#shards.set(series.shard, ofShard);
    this.#seriesCount++;
    return series;
  }

  #close(series: Series): void {
    const ofShard = this.#shards.get(series.shard) as Map<number, Series[]>;
    const fingerprint = series.labels.fingerprint();
    const others = (ofShard.get(fingerprint) as Series[]).filter((other) => other !== series);
    if (others.length > 0) ofShard.set(fingerprint, others);
    else ofShard.delete(fingerprint);
    if (ofShard.size === 0) this.#shards.delete(series.shard);
    this.#seriesCount--;
  }

  #unlink({ series, older, newer }: Entry): void {
    if (older === undefined) series.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) series.newest = older;
    else newer.older = older;
    if (series.oldest === undefined) this.#close(series);
  }

  /** Entries in the order in which they came. */
  #inOrder(): Entry[] {
    return [...this.#entries.slice(this.#next), ...this.#entries.slice(0, this.#next)];
  }

  #refill(entries: Entry[]): void {
    this.#entries = entries;
    this.#next = 0;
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

/** An entry that is yet to be linked. */
function entryOf(
  series: Series,
  { labels, value, timestampMs }: StoredExemplar,
  unused: Entry | undefined,
): Entry {
  const { flat } = labels;
  if (unused?.flat.length !== flat.length)
    return { series, flat: flat.slice(), value, timestampMs, older: undefined, newer: undefined };
  for (let i = 0; i < flat.length; i++) unused.flat[i] = flat[i] as string;
  unused.series = series;
  unused.value = value;
  unused.timestampMs = timestampMs;
  return unused;
}

function exemplarOf({ flat, value, timestampMs }: Entry): StoredExemplar {
  return { labels: Labels.fromSortedFlat(flat.slice()), value, timestampMs };
}

/** Puts an entry into its series' list, after those that are not newer. */
function link(entry: Entry): void {
  const { series, timestampMs } = entry;
  const older = lastAtOrBefore(series.newest, timestampMs);
  const newer = older === undefined ? series.oldest : older.newer;
  entry.older = older;
  entry.newer = newer;
  if (older === undefined) series.oldest = entry;
  else older.newer = entry;
  if (newer === undefined) series.newest = entry;
  else newer.older = entry;
}

function lastAtOrBefore(newest: Entry | undefined, timestampMs: number): Entry | undefined {
  let entry = newest;
  while (entry !== undefined && entry.timestampMs > timestampMs) entry = entry.older;
  return entry;
}

/** By value, then by labels; NaN after all others. */
function compareAtOneTime(a: StoredExemplar, b: StoredExemplar): number {
  if (Object.is(a.value, b.value) || a.value === b.value) return a.labels.compare(b.labels);
  return a.value < b.value || Number.isNaN(b.value) ? -1 : 1;
}
