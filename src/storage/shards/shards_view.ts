/** Some shards of a worker as one storage to read from. */
import { CodedError, errorText, inSlices, type Pace } from '../../lib/base/index.ts';
import type { Labels, Matcher, PastChangeList, SeriesColumns } from '../../lib/model/index.ts';
import {
  type ExemplarSeries,
  type LocalShards,
  lostSamplesReason,
  sortAndJoin,
  type Unreadable,
} from '../../query/distributed/index.ts';
import type { SelectRequest } from '../../query/promql/index.ts';
import { findLabels, type LabelQuery, type ShardReader, type TimeRange } from '../tsdb/index.ts';
import type { ShardGroups } from './shard_groups.ts';

/** Disk errors: the affected shard is left out of the result, and the others are still read. */
const unreadableCodes: readonly string[] = [
  'window_damaged',
  'window_unreadable',
  'store_failed',
  'store_open',
];

/** Fewer series than this are read in one turn, so that they reflect the same instant. */
const seriesAtOnceMax = 1 << 15;

/** A series lives in one shard only, unless placement rules have changed: joining shards is mostly sorting. */
export class ShardsView implements LocalShards {
  readonly #stores: readonly ShardReader[];
  /** Of each store when the view was made. A replica that the node gives up is emptied, also between the pauses of a query. */
  readonly #incarnations: readonly number[];
  readonly #unread: Map<number, string>;
  readonly #onRead: ((range: TimeRange) => void) | undefined;
  readonly #groups: ShardGroups;

  readonly pastChanges: PastChangeList;

  constructor(
    stores: readonly ShardReader[],
    unopened: Map<number, string>,
    pastChanges: PastChangeList,
    groups: ShardGroups,
    onRead?: (range: TimeRange) => void,
  ) {
    this.#onRead = onRead;
    this.#groups = groups;
    this.#stores = stores;
    this.#incarnations = stores.map(({ incarnation }) => incarnation);
    this.#unread = unopened;
    this.pastChanges = pastChanges;
  }

  /** What had to be left out of the answers until now. */
  get unreadable(): Unreadable | undefined {
    const reasons = [...this.#unread.values()];
    // A shard that cannot be read weighs more than a known loss: rules wait for it.
    const reason = reasons.find((one) => !one.startsWith(lostSamplesReason)) ?? reasons[0];
    return reason === undefined ? undefined : { shards: [...this.#unread.keys()], reason };
  }

  async select(request: SelectRequest): Promise<readonly SeriesColumns[]> {
    const { matchers, fromMs, toMs, newestAt, sampled, fold, memory, readShard, charge, pace } = request;
    this.#onRead?.({ fromMs, toMs });
    // The read of a shard cannot pause, so a large one's series are sorted before it.
    for (const {
      labelSource: { head, shard },
    } of pace === undefined ? [] : this.#stores)
      if (head.matches.isLarge(shard)) await inSlices(head.matches.sort(shard, matchers), pace);
    const options = { newestAt, sampled, fold, memory, charge, takesNeighbours: true };
    const read = (store: ShardReader): SeriesColumns[] | Promise<SeriesColumns[]> =>
      store.select(matchers, fromMs, toMs, options);
    const series = await this.#all(
      readShard === undefined ? read : (store) => readShard(store.shard, () => read(store)),
      pace,
    );
    // One part of several needs no order, and is asked for only where every series lies in one shard.
    return memory === undefined ? inSlices(sortAndJoin(series), pace) : series;
  }

  /** Each with series enough to be worth it. */
  parts(matchers: readonly Matcher[], spanMs?: number): ShardsView[] {
    const stores = this.#stores;
    const shards = stores.map(({ shard }) => shard);
    const countOf = (shard: number): number => stores[shards.indexOf(shard)]?.matchCount(matchers) ?? 0;
    const { groups } = this.#groups.of(shards, matchers, countOf, spanMs);
    // Groups are made of neighbours.
    let end = 0;
    return groups.map(({ length }) => {
      end += length;
      return new ShardsView(
        stores.slice(end - length, end),
        this.#unread,
        this.pastChanges,
        this.#groups,
        this.#onRead,
      );
    });
  }

  series(matchers: readonly Matcher[], fromMs: number, toMs: number, limit: number): Promise<Labels[]> {
    this.#onRead?.({ fromMs, toMs });
    return this.#first(
      limit,
      (store) => store.series(matchers, fromMs, toMs),
      (found) =>
        found
          .sort((a, b) => a.compare(b))
          .filter((labels, i) => i === 0 || !labels.equals(found[i - 1] as Labels)),
    );
  }

  labelNames(matchers: readonly Matcher[], fromMs: number, toMs: number, limit: number): Promise<string[]> {
    return this.#labels({ name: undefined, matchers, fromMs, toMs }, limit);
  }

  labelValues(
    name: string,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    limit: number,
  ): Promise<string[]> {
    return this.#labels({ name, matchers, fromMs, toMs }, limit);
  }

  /** Without a limit in no order: the coordinator sorts. */
  async #labels(query: LabelQuery, limit: number): Promise<string[]> {
    this.#onRead?.({ fromMs: query.fromMs, toMs: query.toMs });
    const sources = this.#stores.map(({ labelSource }) => labelSource);
    const onError = (shard: number, error: unknown): void => void this.#leaveOut({ shard }, error);
    const found = await findLabels(sources, query, { limit, onError });
    return limit > 0 ? found.sorted(limit) : found.unsorted();
  }

  exemplars(
    anyOf: readonly (readonly Matcher[])[],
    fromMs: number,
    toMs: number,
  ): Promise<readonly ExemplarSeries[]> {
    return this.#all((store) => store.exemplars(anyOf, fromMs, toMs));
  }

  /** The first `limit` of all stores in order, 0: all. One store after the other, so that few are held at a time. */
  async #first<T>(
    limit: number,
    read: (store: ShardReader) => Promise<T[]>,
    inOrder: (found: T[]) => T[],
  ): Promise<T[]> {
    let found: T[] = [];
    for (let at = 0; at < this.#stores.length; at++) {
      const part = await this.#read(at, read);
      if (part.length === 0) continue;
      for (const one of part) found.push(one);
      if (limit > 0 && found.length > limit) found = inOrder(found).slice(0, limit);
    }
    return inOrder(found);
  }

  /** Unordered. */
  async #all<T>(read: (store: ShardReader) => T[] | Promise<T[]>, pace?: Pace): Promise<T[]> {
    const found: T[] = [];
    const waiting: Promise<T[]>[] = [];
    for (let at = 0; at < this.#stores.length; at++) {
      if (found.length > seriesAtOnceMax && pace?.due === true) await pace.pause();
      const part = this.#read(at, read);
      // Most reads are synchronous, and most shards return nothing.
      if (!Array.isArray(part)) {
        // A later store may throw before this one is awaited.
        part.catch(() => undefined);
        waiting.push(part);
      } else for (let i = 0; i < part.length; i++) found.push(part[i] as T);
    }
    if (waiting.length === 0) return found;
    for (const part of await Promise.all(waiting)) for (const one of part) found.push(one);
    return found;
  }

  #read<T>(at: number, read: (store: ShardReader) => T[] | Promise<T[]>): T[] | Promise<T[]> {
    const store = this.#stores[at] as ShardReader;
    if (store.incarnation !== this.#incarnations[at]) {
      this.#unread.set(store.shard, 'the replica was removed during the query');
      return [];
    }
    try {
      const found = read(store);
      return Array.isArray(found) ? found : found.catch((error: unknown) => this.#leaveOut(store, error));
    } catch (error) {
      return this.#leaveOut(store, error);
    }
  }

  /** Rethrows anything but a disk error. */
  #leaveOut(store: Pick<ShardReader, 'shard'>, error: unknown): never[] {
    if (!(error instanceof CodedError) || !unreadableCodes.includes(error.code)) throw error;
    this.#unread.set(store.shard, errorText(error));
    return [];
  }
}
