/**
 * Knows since when the series of each shard have all their samples on live nodes. A query finds a series of a shard
 * whose replicas are all down only because a new owner has stored it again, so its earlier samples are missing.
 */
import type { Clock } from '../../lib/base/index.ts';
import { type Labels, placementShard } from '../../lib/model/index.ts';
import type { ClusterView } from '../../storage/shards/index.ts';

type View = Pick<ClusterView, 'state' | 'onUpdate' | 'hasQuorum'>;

/** The times are on the monotonic clock. */
interface ShardHistory {
  readonly owner: string;
  readonly inSync: readonly string[];
  readonly ownedSinceMs: number;
  /** Since when each set of in-sync replicas has shared a node with the one before it. */
  readonly continuedSinceMs: number;
}

export class PresentSamples {
  readonly #view: View;
  readonly #clock: Clock;
  #shards: readonly ShardHistory[] = [];

  constructor(view: View, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
    view.onUpdate(() => this.#follow());
  }

  #follow(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#shards = this.#view.state.table.shards.map(({ owner, inSync }, shard) => {
      // After a split, a shard continues the one that it was a part of.
      const before = this.#shards[shard % this.#shards.length];
      const isContinued = before?.inSync.some((node) => inSync.includes(node)) === true;
      const continuedSinceMs = isContinued ? before.continuedSinceMs : nowMs;
      const isWhole = this.#view.hasQuorum && inSync.length > 0 && this.#othersWithData(shard).length === 0;
      return {
        owner,
        inSync,
        ownedSinceMs: before?.owner === owner ? before.ownedSinceMs : nowMs,
        continuedSinceMs: isWhole ? Number.NEGATIVE_INFINITY : continuedSinceMs,
      };
    });
  }

  #othersWithData(shard: number): string[] {
    const { table, unlisted = [] } = this.#view.state;
    const { holders = [], inSync = [] } = table.shards[shard] ?? {};
    return [...holders, ...unlisted].filter((node) => !inSync.includes(node));
  }

  #sinceMsOf({ inSync, ownedSinceMs, continuedSinceMs }: ShardHistory, shard: number): number {
    const isLive = (node: string): boolean => this.#view.state.live.includes(node);
    // A former owner answers with its old samples, even if the present one does not answer.
    if (!this.#othersWithData(shard).some(isLive)) return continuedSinceMs;
    return inSync.some(isLive) ? ownedSinceMs : Number.POSITIVE_INFINITY;
  }

  /** Returns the wall time since which a series has all its samples. Without labels, that holds for every series. */
  lookup(): (series?: Labels) => number {
    const offsetMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    const times = this.#shards.map((history, shard) => this.#sinceMsOf(history, shard) + offsetMs);
    const latestMs = times.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...times);
    const spread = new Set(this.#view.state.table.placement?.jobs.map(({ job }) => job));
    return (series) =>
      series === undefined || times.length === 0 || spread.has(series.get('job'))
        ? latestMs
        : (times[placementShard(series, times.length)] as number);
  }
}
