/**
 * Serves a long window of a shard as one fold per series, most of which is cached between evaluations. All samples come
 * from the shard's ordinary read path. docs/design/queries.md has the rules.
 */
import { type Clock, endsStep, inSlices, type Steps } from '../../../lib/base/index.ts';
import {
  Folds,
  foldedSeries,
  type Labels,
  type Matcher,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { selectionKey } from '../block/block.ts';
import { storagePace } from '../block/pace.ts';
import type { ByteCache } from '../block/read/byte_cache.ts';
import { StoreError, storeErrorCodes } from '../errors.ts';
import {
  headReadMax,
  keptFromMs,
  type SelectOptions,
  type ShardParts,
  selectFromShard,
} from '../shard/read/shard_queries.ts';
import { ShardSlicer } from '../shard/read/shard_slices.ts';
import { type CachedWindow, CachedWindows, edgeMs } from './cached_windows.ts';
import { RangeVersions } from './range_versions.ts';
import type { SeriesRows } from './series_rows.ts';
import { addEdge, addFolds, addSeries, type NumberedSeries } from './window_parts.ts';
import { type WindowQuery, WindowReader } from './window_reader.ts';

interface Deps extends ShardParts {
  readonly cache: ByteCache;
  readonly clock: Clock;
  readonly breathe: () => Promise<void>;
}

/** Both change when samples are removed from the replica. */
interface Replica {
  readonly incarnation: number;
  readonly bySeries: { readonly lastDeletion: object };
}

let instances = 0;

export class ShardWindows {
  readonly versions: RangeVersions;
  readonly #shard: number;
  readonly #deps: Deps;
  /** A shard that is opened again must not find its earlier entries in the cache. */
  readonly #id = ++instances;

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
    this.versions = new RangeVersions(shard, deps);
  }

  /** Folded series in any order, if the options allow that and the folds are exact. Otherwise the samples. */
  select(
    replica: Replica,
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    options: SelectOptions,
  ): SeriesColumns[] | Promise<SeriesColumns[]> {
    const { fold } = options;
    if (fold === undefined || options.slice !== undefined)
      return selectFromShard(this.#shard, this.#deps, matchers, fromMs, toMs, options);
    const { head, blocks, clock, breathe } = this.#deps;
    const isLarge = head.reader.hasMoreCandidates(this.#shard, matchers, headReadMax.series);
    if (!isLarge && head.matchCount(this.#shard, matchers) === 0 && !blocks.mayMatch(matchers, fromMs, toMs))
      return [];
    const select: WindowQuery['select'] = (...range) =>
      selectFromShard(this.#shard, this.#deps, matchers, ...range);
    const pace = options.pace ?? storagePace(clock, breathe);
    const cut: WindowQuery['cut'] = (from, to, within) =>
      new ShardSlicer(this.#shard, this.#deps).cut([{ matchers, fromMs: from, toMs: to }], {
        pace,
        within,
        ignoresNames: false,
      });
    const query = { fromMs, toMs, fold, options, select, cut, pace };
    return this.#foldsOrSamples(replica, this.#keyOf(matchers, query), query);
  }

  #keyOf(matchers: readonly Matcher[], { fold }: WindowQuery): string {
    return `window ${this.#id} ${fold.kind} ${fold.usesStartTimes} ${selectionKey(matchers)}`;
  }

  /** Folding takes several reads, which must not straddle a removal of samples. */
  async #foldsOrSamples(replica: Replica, key: string, query: WindowQuery): Promise<SeriesColumns[]> {
    const { incarnation } = replica;
    const { lastDeletion } = replica.bySeries;
    const folded = await this.#folds(key, query);
    if (replica.incarnation !== incarnation)
      throw new StoreError(storeErrorCodes.open, 'the replica was removed during the query');
    if (folded !== undefined && replica.bySeries.lastDeletion === lastDeletion) return folded;
    return query.select(query.fromMs, query.toMs, query.options);
  }

  async #folds(key: string, query: WindowQuery): Promise<SeriesColumns[] | undefined> {
    const { cache, clock } = this.#deps;
    const { fromMs, toMs } = query;
    const settledMs = Math.min(toMs, this.versions.settledMs(clock.nowMs()));
    if (settledMs <= fromMs + edgeMs) return undefined;
    const cached = cache.find<CachedWindows>(key) ?? this.#keep(key, new CachedWindows(this.versions));
    const known = cached.find(fromMs, settledMs, toMs);
    const usedAtMs = clock.monotonicMs();
    if (known !== undefined) {
      known.usedAtMs = usedAtMs;
      if (known.contents === undefined) return undefined;
    }
    const version = known?.version ?? this.versions.of(fromMs, settledMs);
    const reader = new WindowReader(query, cached, this.versions);
    const rowCount = cached.rows.labels.length;
    let isMostlyDead = false;
    try {
      // First, so that all selectors of a query see the same scrapes.
      const tail = await reader.tail(version.endMs);
      const contents = known?.contents ?? (tail && (await reader.contents(version)));
      const window = known ?? { version, rangeMs: toMs - fromMs, contents, usedAtMs };
      if (known === undefined) {
        cached.add(window);
        isMostlyDead = contents !== undefined && cached.isMostlyDead(tail?.rows.length ?? 0);
      }
      const joining = tail && this.#join(window, tail, cached.rows, fromMs, known !== undefined);
      const series = joining && (await inSlices(joining, query.pace));
      reader.release();
      return series;
    } finally {
      // A query that fails may have added rows too.
      if (known === undefined || cached.rows.labels.length > rowCount)
        this.#keep(key, isMostlyDead ? new CachedWindows(this.versions) : cached);
    }
  }

  #keep(key: string, cached: CachedWindows): CachedWindows {
    this.#deps.cache.set(key, { value: cached, bytes: cached.bytes + key.length * 2 });
    return cached;
  }

  *#join(
    { contents }: CachedWindow,
    tail: NumberedSeries,
    rows: SeriesRows,
    fromMs: number,
    isReused: boolean,
  ): Steps<SeriesColumns[] | undefined> {
    if (contents === undefined) return undefined;
    const { edges, body } = contents;
    const { labels } = rows;
    const expiries = this.#deps.rules.expiries(fromMs);
    const keptMs = expiries.length === 0 ? undefined : labels.map((one) => keptFromMs(expiries, one));
    if (keptMs && body.rows.some((row, i) => (keptMs[row] as number) > body.folds.firstMs(i)))
      return undefined;
    const folds = new Folds(body.folds.kind, labels.length);
    for (const edge of edges) yield* addEdge(folds, edge, fromMs, keptMs);
    yield* addFolds(folds, body);
    yield* addSeries(folds, tail);
    const series: SeriesColumns[] = [];
    for (let row = 0; row < folds.rows; row++) {
      if (!folds.isExact(row)) return undefined;
      if (!folds.isEmpty(row))
        series.push(foldedSeries(isReused ? rows.interned(row) : (labels[row] as Labels), folds, row));
      if (endsStep(row)) yield;
    }
    return series;
  }
}
