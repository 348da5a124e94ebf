/** Selects from a shard's head and blocks as one, without what has expired by selector. */

import { assert, inSlices, type Pace } from '../../../../lib/base/index.ts';
import {
  type FoldRequest,
  type Labels,
  type Lookups,
  type Matcher,
  MatchType,
  metricNameLabel,
  type PartMemory,
  type SampledRanges,
  type SeriesColumns,
  seriesPage,
  seriesWithin,
} from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { isInSet, type Tombstone } from '../../block/format/tombstone.ts';
import type { Overlay } from '../../block/read/select_blocks.ts';
import type { SeriesQuery } from '../../label_query.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import type { History } from '../../retention/history.ts';
import { type ChargeRead, sampleBytes } from '../../sample_bytes.ts';
import { findSeries, type LabelSource } from './shard_labels.ts';
import { type ShardSlice, ShardSlicer } from './shard_slices.ts';

export interface SelectOptions {
  /** Samples that are not the newest at any of these instants may be left out. */
  readonly newestAt?: Lookups | undefined;
  /** Histograms may come without their buckets; see `HistogramMatrix.whole`. */
  readonly skipsBuckets?: boolean | undefined;
  /** Samples outside of these ranges may be left out. */
  readonly sampled?: SampledRanges | undefined;
  /** Each series may come as one fold, in any order. */
  readonly fold?: FoldRequest | undefined;
  /** A downsampled series may come with a point on either side of the range. */
  readonly takesNeighbours?: boolean | undefined;
  /** The columns are cut from it, and are good until it is used again. */
  readonly memory?: PartMemory | undefined;
  readonly charge?: ChargeRead | undefined;
  /** Paces and cancels the read. Without it the head is read in one step, however large the selection. */
  readonly pace?: Pace | undefined;
  readonly slice?: ShardSlice | undefined;
  /** The head's label sets are not cached. */
  readonly isOneOff?: boolean | undefined;
  /** Called, and expected to throw, instead of pausing during the read of the head. */
  readonly onTooLarge?: (() => never) | undefined;
}

/** What is read of a head without a pause. */
export const headReadMax = { series: 16_384, seriesOfMetric: 65_536, bytes: 33_554_432 } as const;

/** Rules and dashboards repeat selections of one metric, and the head's caches make those several times cheaper. */
function seriesAtOnce(matchers: readonly Matcher[]): number {
  for (const { name, type } of matchers)
    if (name === metricNameLabel && type === MatchType.Equal) return headReadMax.seriesOfMetric;
  return headReadMax.series;
}

export interface ShardParts {
  readonly head: HeadStore;
  readonly blocks: BlockSet;
  readonly rules: History;
}

/** The first time at which the series is visible. */
export function keptFromMs(expiries: readonly Tombstone[], labels: Labels): number {
  return (expiries.find((one) => isInSet(one, labels))?.toMs ?? Number.NEGATIVE_INFINITY) + 1;
}

function unexpired(
  all: SeriesColumns[] | readonly SeriesColumns[],
  expiries: readonly Tombstone[],
): SeriesColumns[] {
  return all
    .map((series) => seriesWithin(series, keptFromMs(expiries, series.labels), Number.POSITIVE_INFINITY))
    .filter(({ timestamps }) => timestamps.length > 0);
}

/** Takes the head and the list of blocks in one synchronous step, or for a large selection in one for each slice. */
export function selectFromShard(
  shard: number,
  parts: ShardParts,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
  options: SelectOptions,
): SeriesColumns[] | Promise<SeriesColumns[]> {
  const { head, blocks, rules } = parts;
  // Most shards have no series of a given selector.
  const isAbsent = options.slice === undefined && head.reader.matches.knownCount(shard, matchers) === 0;
  if (isAbsent && !blocks.mayMatch(matchers, fromMs, toMs)) return [];
  const { newestAt, skipsBuckets, memory, pace, isOneOff } = options;
  const expiries = rules.expiries(fromMs);
  const pinned = options.slice?.ofHead(matchers);
  const refs = pinned?.refs;
  const hasTooMany =
    pace !== undefined &&
    (refs === undefined
      ? head.reader.hasMoreCandidates(shard, matchers, seriesAtOnce(matchers))
      : refs.length > headReadMax.series);
  const wanted = { newestAt, skipsBuckets, memory, pinned, isOneOff, bytesMax: pace && headReadMax.bytes };
  let newest = hasTooMany ? undefined : head.reader.select(shard, matchers, fromMs, toMs, wanted);
  if (newest === undefined) {
    options.onTooLarge?.();
    return selectSlices(shard, parts, { matchers, fromMs, toMs }, options);
  }
  options.charge?.(sampleBytes(newest));
  let outOfOrder: readonly Overlay[] = head.reader.selectOutOfOrder(shard, matchers, fromMs, toMs, refs);
  for (const { columns } of outOfOrder) options.charge?.(sampleBytes(columns));
  if (expiries.length > 0) {
    newest = unexpired(newest, expiries);
    outOfOrder = outOfOrder.map(({ epoch, columns }) => ({ epoch, columns: unexpired(columns, expiries) }));
  }
  if (outOfOrder.length === 0 && !blocks.mayMatch(matchers, fromMs, toMs)) return newest;
  const overlays = [{ epoch: Number.POSITIVE_INFINITY, columns: newest }, ...outOfOrder];
  return blocks.select(matchers, fromMs, toMs, overlays, options);
}

async function selectSlices(
  shard: number,
  parts: ShardParts,
  query: SeriesQuery,
  options: SelectOptions,
): Promise<SeriesColumns[]> {
  const { matchers, fromMs, toMs } = query;
  const { pace, slice: within } = options;
  assert(pace !== undefined, 'only a paced read is sliced');
  const found: SeriesColumns[] = [];
  for (const slice of await new ShardSlicer(shard, parts).cut([query], {
    pace,
    within,
    ignoresNames: false,
  })) {
    if (pace.due) await pace.pause();
    // A slice that could not be cut further is read as it is.
    const narrowed = { ...options, slice, pace: slice === within ? undefined : pace };
    for (const one of await selectFromShard(shard, parts, matchers, fromMs, toMs, narrowed)) found.push(one);
  }
  return found;
}

/** Those that hide samples of the head from this time on. Mostly there is none. */
function headExpiries(
  shard: number,
  { head, rules }: Omit<ShardParts, 'blocks'>,
  fromMs: number,
): readonly Tombstone[] {
  if (rules.expiries(fromMs).length === 0) return [];
  const oldestMs = Math.min(head.minTimeBoundMs(shard), head.timesBelowFloor(shard).minTimeMs);
  return rules.expiries(Math.max(fromMs, oldestMs));
}

export async function seriesOfShard(
  source: LabelSource,
  query: SeriesQuery,
  limit?: number,
): Promise<Labels[]> {
  const [found, pace] = [seriesPage({ limit }), source.pace()];
  await findSeries(source, query, found, pace);
  return inSlices(found.sorted(), pace);
}

export function labelSourceOf(shard: number, parts: ShardParts, pace: () => Pace): LabelSource {
  return {
    shard,
    head: parts.head,
    blocks: parts.blocks,
    pace,
    hasExpiredInHead: (fromMs) => headExpiries(shard, parts, fromMs).length > 0,
    seriesOfHead: (query) => {
      const expiries = headExpiries(shard, parts, query.fromMs);
      return parts.head.reader.series(
        shard,
        query,
        expiries.length === 0 ? undefined : (labels) => keptFromMs(expiries, labels),
      );
    },
  };
}
