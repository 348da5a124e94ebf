/**
 * A shard's decisions that depend on the time: which samples it accepts, when its head is flushed, and what has
 * expired. With a StoreTime they hold up against a wrong clock, the node's own or another replica's.
 */

import { blockRangeMs } from '../block/limits.ts';
import type { HeadStore } from '../memory/head_store.ts';
import type { History } from '../retention/history.ts';
import type { StoreTime } from '../retention/store_time.ts';
import { dueFloorMs, outOfOrderFlushCount } from './maintenance/block_flush.ts';
import type { AppendOptions } from './shard_store.ts';
import { type AdmitRules, futureToleranceMs, lagMaxMs } from './write/head_appender.ts';
import type { SeriesQuotas } from './write/series_quotas.ts';
import type { SeriesReserve } from './write/series_reserve.ts';

export interface ShardTimeDeps {
  readonly head: HeadStore;
  /** Shared by the shards of a store. */
  readonly rules: History;
  /** Undefined: the clock is trusted. */
  readonly time: StoreTime | undefined;
  readonly reserve: SeriesReserve | undefined;
  readonly quotas: SeriesQuotas | undefined;
}

/** With so many blocks in memory, appends wait for the flushing. */
const openBlocksMax = 4;
/** From so many on, each acknowledgement is delayed, by up to this long. */
const throttle = { openBlocksMin: 2, delayMaxMs: 500 } as const;
/** Timestamps this little ahead of the clock are ordinary skew. */
const skewMs = 1_000;
/** A head with more samples per series is flushed whatever the clock says, so that its memory stays bounded. */
const heldPerSeriesMax = 20_000;
/** While the floor is in the future every sample is out of order, in all shards at once, and they share one limit. */
const outOfOrderFlushCountAhead = 20_000;
/** A series without a sample for this long has ended. Also the least time between two early flushes. */
const endedMs = 5 * 60_000;
/** An early flush writes all of a shard's series, so it must free at least this many, and this share of them. */
const endedSeriesMin = 500;
const endedShareMin = 1 / 8;
/** The same without memory pressure, as when a large target has been spread or removed. */
const endedSeriesMinAtEase = 40_000;
const endedShareMinAtEase = 1 / 2;
/** So many ended series show which groups of the series limits they belong to. */
const endedSampleMax = 1_000;

/** While memory is low, known series are flushed early too, once the head spans this time. */
const crowdedSpanMs = 3 * endedMs;
/**
 * After an early flush, the samples of a sender that lags are out of order, and take up to 100 times their usual memory. While
 * memory is low, they are flushed when they fill the first of these shares of the series reserve. At the second, appends wait.
 */
const outOfOrderShare = { flushed: 1 / 4, overfull: 1 / 2 } as const;

export class ShardTime {
  readonly #shard: number;
  readonly #deps: ShardTimeDeps;
  #lastAppendMs: number;
  /** The most that the newest sample has lagged behind the clock since `#caughtUpAtMs`. */
  #lagMs = Number.POSITIVE_INFINITY;
  /** When a sender last caught up by minutes, as it does after a start. It sends its series in turn, so most look ended meanwhile. */
  #caughtUpAtMs: number;
  /** When deltas were last added to totals, which continue from the head. */
  deltasAtMs: number = Number.NEGATIVE_INFINITY;
  /** The newest samples were accepted under another clock: by another node, or before a restart. */
  #isInherited = true;
  /** The newest timestamp that a clock running ahead left in the shard. */
  #aheadUntilMs = Number.NEGATIVE_INFINITY;

  constructor(shard: number, deps: ShardTimeDeps, nowMs: number) {
    this.#shard = shard;
    this.#deps = deps;
    this.#lastAppendMs = nowMs;
    this.#caughtUpAtMs = nowMs;
  }

  admitRules(options: AppendOptions): AdmitRules {
    const { rules, time } = this.#deps;
    const { epoch, nowMs } = options;
    const merge = options.isReplica === true || options.bypassOutOfOrder === true;
    const isAhead = !merge && this.#isAheadOf(nowMs);
    this.#isInherited = merge;
    return {
      epoch,
      merge,
      checksNewSeries: !merge || options.isLate === true,
      floorMs: merge ? this.expiryMs(nowMs) : this.#retainedFrom(time?.confirmedMs ?? nowMs),
      ceilingMs: merge ? Number.POSITIVE_INFINITY : nowMs + futureToleranceMs,
      presentMs: isAhead ? nowMs : Number.POSITIVE_INFINITY,
      outOfOrderWindowMs: Math.max(rules.outOfOrderWindowMs, isAhead ? lagMaxMs : 0),
      // Merged samples are never out of order, and may carry a higher epoch.
      isRepeated: !merge && options.isRepeated === true,
      mayBeOvertaken: options.mayBeOvertaken === true,
      mayBeLiveElsewhere: options.mayBeLiveElsewhere,
      isRuleResult: options.isRuleResult === true,
      isReplica: options.isReplica === true,
    };
  }

  /** Whether a wrong clock left future samples here, behind which the present ones are accepted out of order. */
  #isAheadOf(nowMs: number): boolean {
    const { head, time } = this.#deps;
    if (time === undefined) return false;
    if (this.#isInherited || nowMs < this.#lastAppendMs - skewMs) {
      const newestMs = Math.max(head.maxTimeMs(this.#shard), head.floorMs(this.#shard));
      if (newestMs > nowMs + skewMs) this.#aheadUntilMs = newestMs;
    }
    return nowMs <= this.#aheadUntilMs + skewMs;
  }

  noteAppend(nowMs: number): void {
    this.#lastAppendMs = nowMs;
    const lagMs = nowMs - this.#deps.head.maxTimeMs(this.#shard);
    const hasCaughtUp = lagMs < this.#lagMs - endedMs;
    if (hasCaughtUp) this.#caughtUpAtMs = nowMs;
    if (hasCaughtUp || lagMs > this.#lagMs) this.#lagMs = lagMs;
  }

  /** Samples older than this are deleted. */
  expiryMs(nowMs: number): number {
    return this.#retainedFrom(this.#deps.time?.deletionMs ?? nowMs);
  }

  noteExpired(beforeMs: number): void {
    this.#deps.time?.noteExpired(beforeMs);
  }

  #retainedFrom(presentMs: number): number {
    const { retentionMs } = this.#deps.rules;
    return retentionMs > 0 ? presentMs - retentionMs : Number.NEGATIVE_INFINITY;
  }

  /** Neither samples nor the clock count as later than this when the floor is raised. */
  get horizonMs(): number {
    const { head, time } = this.#deps;
    if (time === undefined) return Number.POSITIVE_INFINITY;
    const { samples, series } = head.stats(this.#shard);
    return samples > series * heldPerSeriesMax ? Number.POSITIVE_INFINITY : time.flushMs + futureToleranceMs;
  }

  /** Samples older than this are due to be flushed. */
  dueMs(nowMs: number): number {
    const { horizonMs } = this;
    return dueFloorMs({
      newestMs: Math.min(this.#deps.head.maxTimeMs(this.#shard), horizonMs),
      nowMs: Math.min(nowMs, horizonMs),
      lastAppendMs: this.#lastAppendMs,
    });
  }

  /**
   * Out-of-order samples alone justify a flush only when they are many, since it creates blocks that need compaction.
   */
  isFlushDue(nowMs: number): boolean {
    const { head } = this.#deps;
    const floorMs = head.floorMs(this.#shard);
    if (
      head.outOfOrderCount(this.#shard) >
      (floorMs > nowMs || this.#checkMemoryLow() ? outOfOrderFlushCountAhead : outOfOrderFlushCount)
    )
      return true;
    if (this.#outOfOrderExceeds(outOfOrderShare.flushed)) return true;
    const dueMs = this.dueMs(nowMs);
    return dueMs > floorMs && head.minTimeMs(this.#shard) < dueMs;
  }

  #outOfOrderExceeds(share: number): boolean {
    const { head, reserve } = this.#deps;
    return (
      head.outOfOrderCount(this.#shard) > 0 &&
      reserve?.checkMemoryLow() === true &&
      head.leadsOutOfOrderBeyond(this.#shard, share * reserve.bytes)
    );
  }

  #checkMemoryLow(): boolean {
    return this.#deps.reserve?.checkMemoryLow() === true;
  }

  /** Whether the samples of the head take memory that the node does not have. */
  isCrowded(): boolean {
    const [{ head }, shard] = [this.#deps, this.#shard];
    return (
      this.#checkMemoryLow() &&
      head.maxTimeMs(shard) - Math.max(head.floorMs(shard), head.minTimeMs(shard)) >= crowdedSpanMs
    );
  }

  /**
   * The floor of a flush that takes many ended series, or the samples of a crowded head, out of memory. Without memory pressure
   * there is one in a block's range at most, unless a series limit needs more.
   */
  earlyFloorMs(nowMs: number): number | undefined {
    const { head, reserve, quotas } = this.#deps;
    const { series } = head.stats(this.#shard);
    const isAtEase = reserve?.isUnderPressure(head.churn.freeSlots) !== true;
    const worthwhile = Math.max(endedSeriesMin, series * endedShareMin);
    const isFlushedEarly = head.floorMs(this.#shard) % blockRangeMs > 0;
    const atEase = isFlushedEarly ? Infinity : Math.max(endedSeriesMinAtEase, series * endedShareMinAtEase);
    const endedMin = isAtEase ? atEase : this.isCrowded() ? 0 : worthwhile;
    const limits = quotas?.hasLimits === true ? quotas : undefined;
    if (series < Math.min(endedMin, limits ? worthwhile : Infinity)) return undefined;
    if (nowMs - this.deltasAtMs < lagMaxMs) return undefined;
    if (isAtEase && nowMs - this.#caughtUpAtMs < endedMs) return undefined;
    // A sender that lags has not ended its series.
    const newestMs = nowMs - this.#lastAppendMs < endedMs ? head.maxTimeMs(this.#shard) : nowMs;
    const floorMs = Math.floor(Math.min(nowMs, newestMs, this.horizonMs)) - endedMs;
    if (!Number.isFinite(floorMs) || floorMs < head.floorMs(this.#shard) + endedMs) return undefined;
    const ended = head.churn.endedCount(this.#shard, floorMs);
    if (ended < endedMin) {
      if (limits === undefined || ended < worthwhile) return undefined;
      const stride = Math.ceil(ended / endedSampleMax);
      const sample = head.churn.endedSample(this.#shard, floorMs, stride);
      if (limits.excessEnded(sample, stride) < worthwhile) return undefined;
    }
    // The head appender knows an early floor by its place inside a block's range.
    return floorMs % blockRangeMs === 0 ? floorMs - 1 : floorMs;
  }

  /** Flushing has fallen behind. */
  isOverfull(): boolean {
    const { head } = this.#deps;
    if (head.outOfOrderCount(this.#shard) > outOfOrderFlushCount * 4) return true;
    return this.#openBlocks() > openBlocksMax || this.#outOfOrderExceeds(outOfOrderShare.overfull);
  }

  /** Grows with the backlog of flushing, so that senders slow down evenly and the head does not get overfull. */
  throttleMs(): number {
    const share = (this.#openBlocks() - throttle.openBlocksMin) / (openBlocksMax - throttle.openBlocksMin);
    return share > 0 ? Math.floor(Math.min(share, 1) ** 2 * throttle.delayMaxMs) : 0;
  }

  /** How many block ranges the head spans. */
  #openBlocks(): number {
    const { head } = this.#deps;
    const floorMs = head.floorMs(this.#shard);
    const sinceMs = floorMs === Number.NEGATIVE_INFINITY ? head.minTimeMs(this.#shard) : floorMs;
    const blocks = (head.maxTimeMs(this.#shard) - sinceMs) / blockRangeMs;
    return blocks > throttle.openBlocksMin
      ? Math.min(blocks, (this.horizonMs - sinceMs) / blockRangeMs)
      : blocks;
  }
}
