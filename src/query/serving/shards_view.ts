/** Some shards of a worker as one storage to read from. */
import { Column } from '../../formats/series/index.ts';
import { CodedError, errorText, inSlices, type ReadBudget } from '../../lib/base/index.ts';
import {
  graverFault,
  type Labels,
  type Matcher,
  type PartsPlan,
  type PastChangeList,
  type SeriesColumns,
  type ShardFault,
  StaleTableError,
  seriesPage,
} from '../../lib/model/index.ts';
import { type ReadableShards, type ShardGroups, seriesCounter } from '../../storage/shards/index.ts';
import {
  FoundLabels,
  findLabels,
  findSeries,
  headReadMax,
  isBucketError,
  type ShardReader,
  type ShardSlice,
  type TimeRange,
} from '../../storage/tsdb/index.ts';
import {
  type ExemplarSeries,
  type LocalShards,
  type LookupRequest,
  matcherSets,
  sortAndJoin,
  type Unreadable,
} from '../distributed/index.ts';
import type { SelectRequest, SplitPlan } from '../promql/index.ts';

/** Disk errors: the affected shard is left out of the result, and the others are still read. */
const unreadableCodes: readonly string[] = [
  'window_damaged',
  'window_unreadable',
  'store_failed',
  'store_open',
  'bucket_unreadable',
];

/** Fewer series than this are read in one turn, so that they reflect the same instant. */
const seriesAtOnceMax = 1 << 15;

/** A series lives in one shard only, unless placement rules have changed: joining shards is mostly sorting. */
export class ShardsView implements LocalShards {
  readonly #stores: readonly ShardReader[];
  /** Each store's incarnation when the view was created. A dropped replica is emptied, even while a query is paused. */
  #incarnations: readonly number[];
  readonly #unread: Map<number, ShardFault>;
  readonly #onRead: ((range: TimeRange) => void) | undefined;
  readonly #groups: ShardGroups;
  /** In a view of one shard, restricts selections to these series. */
  #slice: ShardSlice | undefined;

  readonly pastChanges: PastChangeList;

  constructor(
    stores: readonly ShardReader[],
    unopened: Map<number, ShardFault>,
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

  static of({ stores, unopened, pastChanges, groups, onRead }: ReadableShards): ShardsView {
    return new ShardsView(stores, unopened, pastChanges, groups, onRead);
  }

  /** The shards omitted from results so far. */
  get unreadable(): Unreadable | undefined {
    if (this.#unread.size === 0) return undefined;
    return { ...[...this.#unread.values()].reduce(graverFault), shards: [...this.#unread.keys()] };
  }

  async select(request: SelectRequest): Promise<readonly SeriesColumns[]> {
    const { matchers, fromMs, toMs, newestAt, sampled, fold, memory, readShard, pace, onTooLarge } = request;
    this.#onRead?.({ fromMs, toMs });
    let bytes = 0;
    let candidates: number | undefined;
    const charge = (more: number): void => {
      bytes += more;
      request.charge?.(more);
    };
    const options = {
      newestAt,
      skipsBuckets: ((request.unneeded ?? 0) & Column.buckets) !== 0,
      sampled,
      fold,
      memory,
      charge,
      pace,
      onTooLarge,
      isOneOff: request.isOneOff,
      slice: this.#slice,
      takesNeighbours: true,
    };
    const select = (store: ShardReader): SeriesColumns[] | Promise<SeriesColumns[]> => {
      const found = store.select(matchers, fromMs, toMs, options);
      if (Array.isArray(found)) return found;
      return found.catch(async (error: unknown) => {
        const localFromMs = this.#withoutBucket(store, error);
        return localFromMs > toMs
          ? []
          : store.select(matchers, Math.max(fromMs, localFromMs), toMs, {
              ...options,
              fold: undefined,
              takesNeighbours: false,
            });
      });
    };
    const read: typeof select =
      readShard === undefined ? select : (store) => readShard(store.shard, () => select(store));
    const found: SeriesColumns[] = [];
    const waiting: Promise<SeriesColumns[]>[] = [];
    for (let at = 0; at < this.#stores.length; at++) {
      if (at > 0 && pace?.due === true) {
        candidates ??= this.#stores.reduce((sum, { slicer }) => sum + slicer.candidateCount(matchers), 0);
        if (candidates > seriesAtOnceMax || bytes > headReadMax.bytes) {
          onTooLarge?.();
          await waiting.at(-1);
          await pace.pause();
        }
      }
      const part = this.#read(at, read);
      // Most reads are synchronous, and most shards return nothing.
      if (Array.isArray(part)) for (let i = 0; i < part.length; i++) found.push(part[i] as SeriesColumns);
      else {
        // A later store may throw before this one is awaited.
        part.catch(() => undefined);
        waiting.push(part);
      }
    }
    if (waiting.length > 0)
      for (const part of await Promise.all(waiting)) for (const one of part) found.push(one);
    // A batch needs no sorting, and is requested only if every series is in one shard.
    return memory === undefined ? inSlices(sortAndJoin(found, newestAt), pace) : found;
  }

  /** Whether a `select` is certain to find no series, and no reason for a warning. Reads only indexes in memory. */
  lacks(matchers: readonly Matcher[], fromMs: number, toMs: number): boolean {
    this.#onRead?.({ fromMs, toMs });
    return (
      this.#unread.size === 0 &&
      !this.#stores.some(({ isRetired, slicer }) => isRetired || slicer.mayMatch(matchers, fromMs, toMs))
    );
  }

  parts(plan: PartsPlan): ShardsView[] {
    const shards = this.#stores.map(({ shard }) => shard);
    const countOf = seriesCounter(plan, (shard) => this.#stores[shards.indexOf(shard)]);
    // Each group is a run of consecutive shards.
    let end = 0;
    return this.#groups.of(shards, plan, countOf).groups.map(({ length }) => {
      end += length;
      return this.#narrowed(end - length, end);
    });
  }

  /** Splits several shards into single shards, or one shard into slices. */
  async split({ reads, slicesShards, pace }: SplitPlan): Promise<ShardsView[]> {
    if (this.#stores.length !== 1) return this.#stores.map((_, at) => this.#narrowed(at, at + 1));
    if (!slicesShards) return [];
    const within = this.#slice;
    const slices = await this.#read(0, ({ slicer }) =>
      slicer.cut(reads, { pace, within, ignoresNames: true }),
    );
    return slices.filter((slice) => slice !== within).map((slice) => this.#narrowed(0, 1, slice));
  }

  #narrowed(from: number, to: number, slice?: ShardSlice): ShardsView {
    const view = new ShardsView(
      this.#stores.slice(from, to),
      this.#unread,
      this.pastChanges,
      this.#groups,
      this.#onRead,
    );
    view.#incarnations = this.#incarnations.slice(from, to);
    view.#slice = slice;
    return view;
  }

  async series(request: LookupRequest, { pace, charge }: ReadBudget): Promise<Labels[]> {
    const { fromMs, toMs, limit, after } = request;
    this.#onRead?.({ fromMs, toMs });
    const page = seriesPage({ limit, after, charge });
    for (const matchers of matcherSets(request)) {
      for (const at of this.#stores.keys()) {
        await this.#read(at, ({ labelSource }) =>
          findSeries(labelSource, { ...request, matchers, page }, page, pace).then(() => []),
        );
        if (pace.due) await pace.pause();
      }
    }
    return inSlices(page.sorted(), pace);
  }

  async labels(
    name: string | undefined,
    request: LookupRequest,
    { pace, charge }: ReadBudget,
  ): Promise<string[]> {
    const { fromMs, toMs, limit } = request;
    this.#onRead?.({ fromMs, toMs });
    const sources = this.#stores.map(({ labelSource }) => labelSource);
    const onError = (shard: number, error: unknown): void => void this.#leaveOut({ shard }, error);
    const found = new FoundLabels(limit, charge);
    for (const matchers of matcherSets(request))
      await findLabels(sources, { name, matchers, fromMs, toMs }, { found, pace, onError });
    for (const at of this.#stores.keys()) this.#isKept(at);
    return found.unsorted();
  }

  async exemplars(
    { anyOf, fromMs, toMs }: LookupRequest,
    { pace }: ReadBudget,
  ): Promise<readonly ExemplarSeries[]> {
    const found: ExemplarSeries[] = [];
    for (const at of this.#stores.keys()) {
      for (const one of await this.#read(at, (store) => store.exemplars(anyOf, fromMs, toMs)))
        found.push(one);
      if (pace.due) await pace.pause();
    }
    return found;
  }

  #read<T>(at: number, read: (store: ShardReader) => T[] | Promise<T[]>): T[] | Promise<T[]> {
    const store = this.#stores[at] as ShardReader;
    if (!this.#isKept(at)) return [];
    try {
      const found = read(store);
      if (Array.isArray(found)) return found;
      return found.then(
        (all) => (this.#isKept(at) ? all : []),
        (error: unknown) => this.#leaveOut(store, error),
      );
    } catch (error) {
      return this.#leaveOut(store, error);
    }
  }

  /** Reports the shard as unreadable if its replica was removed. */
  #isKept(at: number): boolean {
    const { shard, incarnation } = this.#stores[at] as ShardReader;
    assertCurrent(this.#stores[at]);
    if (incarnation === this.#incarnations[at]) return true;
    this.#unread.set(shard, { kind: 'unreadable', reason: 'the replica was removed during the query' });
    return false;
  }

  /** Reports that the bucket failed, and returns the time from which the shard can be read without it. Rethrows other errors. */
  #withoutBucket(store: ShardReader, error: unknown): number {
    if (!isBucketError(error)) throw error;
    this.#leaveOut(store, error);
    return store.bucket.list.range.toMs + 1;
  }

  /** Rethrows anything but a disk error. */
  #leaveOut(store: Pick<ShardReader, 'shard'>, error: unknown): never[] {
    assertCurrent(this.#stores.find(({ shard }) => shard === store.shard));
    if (!(error instanceof CodedError) || !unreadableCodes.includes(error.code)) throw error;
    this.#unread.set(store.shard, {
      kind: isBucketError(error) ? 'bucket' : 'unreadable',
      reason: errorText(error),
    });
    return [];
  }
}

/** A read that overlaps a split may have missed one half, so the query has to be planned again. */
function assertCurrent(store: ShardReader | undefined): void {
  if (store?.isRetired === true) throw new StaleTableError(0, 0);
}
