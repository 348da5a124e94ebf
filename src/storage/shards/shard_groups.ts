/**
 * Decides which shards a query reads together. Counting each shard's series takes a tenth of a small query's time and
 * the counts rarely change, so the groups are cached.
 */
import type { Clock } from '../../lib/base/index.ts';
import type { Matcher, PartsPlan } from '../../lib/model/index.ts';
import type { ShardReader } from '../tsdb/index.ts';

type Groups = readonly (readonly number[])[];

/** The shards in groups, and how many series they have together. */
interface Grouped {
  readonly groups: Groups;
  readonly series: number;
}

interface Remembered extends Grouped {
  readonly shards: readonly number[];
  readonly untilMs: number;
}

/**
 * Series that are read at a time, where a query need not hold all at once: their samples, over hours 1 MB, stay in the processor's
 * cache.
 */
const seriesOfGroup = 256;
/** A query over a longer time range than this reads fewer series at a time. */
const spanOfGroupMs = 3 * 3_600_000;
/** Series have so few samples in this time that starting a batch would cost more than reading it. */
const shortSpanMs = 20 * 60_000;
const historyMs = 16 * spanOfGroupMs;
const rememberedMax = 256;
/** Most rules and dashboards ask again sooner. */
const rememberedMs = 60_000;

export class ShardGroups {
  readonly #clock: Clock;
  /** By the matchers' text, most recent last. */
  readonly #remembered = new Map<string, Remembered>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `countOf` tells how many series of a shard are selected. */
  of(
    shards: readonly number[],
    { selections, spanMs, seriesMin = 0 }: PartsPlan,
    countOf: (shard: number) => number,
  ): Grouped {
    const nowMs = this.#clock.monotonicMs();
    const size = Math.max(groupSize(spanMs), 2 ** Math.ceil(Math.log2(seriesMin)));
    const key = `${size} ${selections.join(';')}`;
    const known = this.#remembered.get(key);
    if (known !== undefined && known.untilMs > nowMs && isSame(known.shards, shards)) return known;
    // Over days, a shard may have many samples of series that are no longer in its head.
    const countMin = spanMs > historyMs ? 1 : 0;
    const found = {
      ...grouped(shards, (shard) => Math.max(countMin, countOf(shard)), size),
      shards,
      untilMs: nowMs + rememberedMs,
    };
    this.#remembered.delete(key);
    this.#remembered.set(key, found);
    const [oldest] = this.#remembered.keys();
    if (this.#remembered.size > rememberedMax && oldest !== undefined) this.#remembered.delete(oldest);
    return found;
  }
}

/** Series that are matched to plan one read. Planning cannot pause. */
const matchedMax = 4096;

/** Counts a shard's series of the largest selection: exactly while that is cheap, and then by an upper bound. */
export function seriesCounter(
  { selections }: PartsPlan,
  storeOf: (shard: number) => ShardReader | undefined,
): (shard: number) => number {
  let left = matchedMax;
  const count = (store: ShardReader, matchers: readonly Matcher[]): number => {
    const candidates = store.slicer.candidateCount(matchers);
    if (candidates === 0 || candidates > left) return candidates;
    left -= candidates;
    return store.matchCount(matchers);
  };
  return (shard) => {
    const store = storeOf(shard);
    return store === undefined ? 0 : selections.reduce((most, one) => Math.max(most, count(store, one)), 0);
  };
}

/** A power of two, so that similar ranges share their groups. */
function groupSize(spanMs: number): number {
  if (spanMs > 0 && spanMs <= shortSpanMs) return 4 * seriesOfGroup;
  const halvings = Math.ceil(Math.log2(Math.max(1, spanMs / spanOfGroupMs)));
  return Math.max(1, seriesOfGroup / 2 ** halvings);
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Neighbours together, as long as not too many series pass. */
function grouped(shards: readonly number[], countOf: (shard: number) => number, size: number): Grouped {
  const groups: number[][] = [];
  let series = 0;
  let room = 0;
  for (const shard of shards) {
    const count = countOf(shard);
    if (groups.length === 0 || count > room) {
      groups.push([]);
      room = size;
    }
    groups.at(-1)?.push(shard);
    room -= count;
    series += count;
  }
  return { groups, series };
}
