/** How storage tells a query about data that it lacks. */

/** A node has expired samples in `[fromMs, toMs)` that another replica still has. */
export interface UnevenRetention {
  readonly nodeId: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Set if the node's limits were raised, so that it would now keep some of them. Unique for each raise. */
  readonly refillMark?: number;
}

/** Prefix of the unreadable-shard reason for a shard that lost some history but is otherwise served. */
export const lostSamplesReason = 'lost samples to disk damage';

/** Prefix of the reason when a shard's blocks in the bucket cannot be read. */
export const bucketReason = 'cannot read the bucket';

/** Prefix of the reason for a shard that was read, but that another replica may know better. */
export const doubtReason = 'has yet to';
