/**
 * Knows since when the series of each shard have all their samples on live nodes. A query finds a series of a shard
 * whose replicas are all down only because a new owner has stored it again, so its earlier samples are missing.
 * A node that is cut off from a quorum lacks the newest samples of any series that it has not stored since.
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

interface QuorumFacts {
  /** Whether the shard table could not be confirmed. */
  readonly isTableOld?: boolean;
  /** Whether no other nodes can have had a quorum since this one lost it. */
  readonly isLostEverywhere?: boolean;
}

export class PresentSamples {
  readonly #view: View;
  readonly #clock: Clock;
  #shards: readonly ShardHistory[] = [];
  /** When this node noticed the loss of its quorum, on the monotonic clock. */
  #quorumLostMs: number | undefined;

  constructor(view: View, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
    view.onUpdate(() => this.#follow());
  }

  #follow(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#quorumLostMs = this.#view.hasQuorum ? undefined : (this.#quorumLostMs ?? nowMs);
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

  /** A sample from before this time may have a successor that only a quorum of other nodes has. */
  #cutOffMs({ isTableOld, isLostEverywhere }: QuorumFacts): number {
    // A node that cannot confirm its table may be cut off without having noticed.
    if (this.#quorumLostMs === undefined)
      return isTableOld ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
    return isLostEverywhere ? Number.NEGATIVE_INFINITY : this.#quorumLostMs;
  }

  /** Returns the wall time since which a series has all its samples. Without labels, that holds for every series. */
  lookup(quorum: QuorumFacts = {}): (series?: Labels) => number {
    const offsetMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    const cutOffMs = this.#cutOffMs(quorum);
    const times = this.#shards.map(
      (history, shard) => Math.max(this.#sinceMsOf(history, shard), cutOffMs) + offsetMs,
    );
    const latestMs = times.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...times);
    const spread = new Set(this.#view.state.table.placement?.jobs.map(({ job }) => job));
    return (series) =>
      series === undefined || times.length === 0 || spread.has(series.get('job'))
        ? latestMs
        : (times[placementShard(series, times.length)] as number);
  }
}
