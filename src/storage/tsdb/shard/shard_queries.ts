/** Selects from a shard's head and blocks as one, without what has expired by selector. */

import type { Pace } from '../../../lib/base/index.ts';
import {
  type FoldRequest,
  type Labels,
  type Lookups,
  type Matcher,
  type PartMemory,
  type SampledRanges,
  type SeriesColumns,
  seriesWithin,
} from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import type { Overlay } from '../block/select_blocks.ts';
import { isInSet, type Tombstone } from '../block/tombstone.ts';
import type { HeadStore } from '../memory/head_store.ts';
import type { History } from '../retention/history.ts';
import { type ChargeRead, sampleBytes } from '../sample_bytes.ts';
import type { LabelSource } from './shard_labels.ts';

export interface SelectOptions {
  /** Samples that are not the newest at any of these instants may be left out. */
  readonly newestAt?: Lookups | undefined;
  /** Samples outside of these ranges may be left out. */
  readonly sampled?: SampledRanges | undefined;
  /** Each series may come as one fold, in any order. */
  readonly fold?: FoldRequest | undefined;
  /** A downsampled series may come with a point on either side of the range. */
  readonly takesNeighbours?: boolean | undefined;
  /** The columns are cut from it, and are good until it is used again. */
  readonly memory?: PartMemory | undefined;
  readonly charge?: ChargeRead | undefined;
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

/** Takes the head and the list of blocks in one synchronous step. */
export function selectFromShard(
  shard: number,
  { head, blocks, rules }: ShardParts,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
  options: SelectOptions,
): SeriesColumns[] | Promise<SeriesColumns[]> {
  const expiries = rules.expiries(fromMs);
  let newest = head.select(shard, matchers, fromMs, toMs, options.newestAt, options.memory);
  options.charge?.(sampleBytes(newest));
  let outOfOrder: readonly Overlay[] = head.selectOutOfOrder(shard, matchers, fromMs, toMs);
  if (expiries.length > 0) {
    newest = unexpired(newest, expiries);
    outOfOrder = outOfOrder.map(({ epoch, columns }) => ({ epoch, columns: unexpired(columns, expiries) }));
  }
  if (outOfOrder.length === 0 && !blocks.mayMatch(matchers, fromMs, toMs)) return newest;
  const overlays = [{ epoch: Number.POSITIVE_INFINITY, columns: newest }, ...outOfOrder];
  return blocks.select(matchers, fromMs, toMs, overlays, options);
}

/** The head's series with a visible sample in the range, sorted. */
function seriesOfHead(
  shard: number,
  { head, rules }: ShardParts,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Labels[] {
  const all = head.labelSets(shard, matchers, fromMs, toMs);
  const expiries = headExpiries(shard, { head, rules }, fromMs);
  if (expiries.length === 0) return all;
  const visible = new Set(
    expiries.flatMap((one) =>
      head
        .labelSets(shard, matchers, one.toMs + 1, toMs)
        .flatMap((labels) => (isInSet(one, labels) ? [labels.key()] : [])),
    ),
  );
  return all.filter((labels) => visible.has(labels.key()) || !expiries.some((one) => isInSet(one, labels)));
}

/** Those that hide samples of the head from this time on. Mostly there is none. */
function headExpiries(
  shard: number,
  { head, rules }: Omit<ShardParts, 'blocks'>,
  fromMs: number,
): readonly Tombstone[] {
  if (rules.expiries(fromMs).length === 0) return [];
  const oldestMs = Math.min(head.minTimeMs(shard), head.timesBelowFloor(shard).minTimeMs);
  return rules.expiries(Math.max(fromMs, oldestMs));
}

export async function seriesOfShard(
  shard: number,
  parts: ShardParts,
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): Promise<Labels[]> {
  const newest = seriesOfHead(shard, parts, matchers, fromMs, toMs);
  const flushed = await parts.blocks.series(matchers, fromMs, toMs);
  if (flushed.length === 0) return newest;
  const all = new Map(flushed.map((labels) => [labels.key(), labels]));
  for (const labels of newest) all.set(labels.key(), labels);
  return [...all.values()].sort((a, b) => a.compare(b));
}

export function labelSourceOf(shard: number, parts: ShardParts, pace: () => Pace): LabelSource {
  return {
    shard,
    head: parts.head,
    blocks: parts.blocks,
    pace,
    unexpiredOfHead: ({ matchers, fromMs, toMs }) =>
      headExpiries(shard, parts, fromMs).length === 0
        ? undefined
        : seriesOfHead(shard, parts, matchers, fromMs, toMs),
  };
}
