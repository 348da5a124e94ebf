/**
 * Until the cluster version is 0.5, no stamp shows which records were in flight at a crash. Nobody repeats a scrape, so each
 * replica reconciles the minutes before its start or a change of owner.
 */
import type { Clock } from '../../../lib/base/index.ts';
import {
  type BatchMetadata,
  descendantsOf,
  type Split,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import type { Router } from '../../ingest/index.ts';
import type { ClusterView, HostedShards } from '../../shards/index.ts';
import { compactedBlockRangeMs, type TimeRange } from '../../tsdb/index.ts';

/** How much older than a shard's newest sample one in flight may be: a slow scrape that waited for a replica. */
const inFlightMs = 120_000;

export interface CrashRange {
  readonly shard: number;
  readonly range: TimeRange;
  /** After a start: the other replicas that have stayed in sync since then, and so have copied nothing from this one. */
  independent: readonly string[];
}

export interface CrashDeps {
  readonly view: ClusterView;
  readonly hosted: Pick<HostedShards, 'hosted' | 'store'>;
  readonly router: Pick<Router, 'write'>;
  readonly clock: Clock;
  /** The notes that make remote write send samples with these timestamps. */
  readonly resendNotes?: (times: Float64Array) => readonly BatchMetadata[];
}

export class CrashRanges {
  readonly #deps: CrashDeps;
  /** Each shard's newest timestamp at the start, before a catch-up could add any. */
  readonly #replayedMs: Map<number, number>;
  /** Each shard's epoch in the last committed table. */
  #epochs: readonly number[] | undefined;

  /** To be created after the WAL replay and before the first table. */
  constructor(deps: CrashDeps) {
    this.#deps = deps;
    this.#replayedMs = new Map(deps.hosted.hosted.map((shard) => [shard, this.#newestMs(shard)]));
  }

  followSplits(later: readonly Split[]): void {
    for (const [shard, timeMs] of [...this.#replayedMs])
      for (const half of descendantsOf(shard, later)) this.#replayedMs.set(half, timeMs);
  }

  /** The ranges that have become due since the last call. */
  take(): CrashRange[] {
    const { view, hosted, clock } = this.#deps;
    if (view.hasVersion('0.5')) return [];
    const [nowMs, ranges] = [clock.nowMs(), [] as CrashRange[]];
    const add = (shard: number, newestMs: number, untilMs: number, independent?: string[]): void => {
      if (newestMs < 0) return;
      let fromMs = Math.max(0, Math.floor(Math.min(newestMs, nowMs) - inFlightMs));
      // An idle shard has only blocks. Their stored digests cover a whole day, while a few minutes would have to be decoded.
      if (independent === undefined && hosted.store(shard)?.stats().series === 0)
        fromMs -= fromMs % compactedBlockRangeMs;
      const range = { fromMs, toMs: Math.ceil(Math.max(newestMs, untilMs)) };
      ranges.push({ shard, range, independent: independent ?? [] });
    };
    // An owner may also lack what it sent to its replicas just before it crashed.
    for (const [shard, newestMs] of this.#replayedMs) {
      const others = view.table.shards[shard]?.inSync.filter((node) => node !== view.self);
      add(shard, newestMs, view.owns(shard) ? nowMs : newestMs, others);
    }
    this.#replayedMs.clear();
    const epochs = view.table.shards.map(({ epoch }) => epoch);
    for (const shard of this.#epochs === undefined ? [] : hosted.hosted)
      if (epochs[shard] !== this.#epochs?.[shard]) add(shard, this.#newestMs(shard), nowMs);
    this.#epochs = epochs;
    return ranges;
  }

  /**
   * An owner may return from a crash with samples that no other node has, and take the shard back with its
   * substitute's remote write position. It would treat those samples as duplicates and never send them, so
   * these writes widen the position.
   */
  get resendingRouter(): Pick<Router, 'write'> {
    const { router, resendNotes } = this.#deps;
    return {
      write: (shard, batch, options) =>
        router.write(shard, { ...batch, metadata: resendNotes?.(batch.timestamps) ?? [] }, options),
    };
  }

  /**
   * Without an independent replica, no comparison shows which samples only this one had, so remote write
   * resends the whole range.
   */
  async resendIfAlone(crash: CrashRange, inSync: readonly string[]): Promise<void> {
    const { router, resendNotes } = this.#deps;
    const independent = crash.independent.filter((node) => inSync.includes(node));
    if (independent.length === 0 && crash.independent.length > 0) {
      const metadata = resendNotes?.(Float64Array.of(crash.range.fromMs, crash.range.toMs)) ?? [];
      const batch = { ...new WriteBatchBuilder().finish(), metadata };
      if (metadata.length > 0) await router.write(crash.shard, batch, { handOverEpoch: 0 });
    }
    crash.independent = independent;
  }

  #newestMs(shard: number): number {
    return this.#deps.hosted.store(shard)?.stats().maxTimeMs ?? Number.NEGATIVE_INFINITY;
  }
}
