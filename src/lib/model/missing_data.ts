/** How storage tells a query about data that it lacks. */

/** A node has expired samples in `[fromMs, toMs)` that another replica still has. */
export interface UnevenRetention {
  readonly nodeId: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Set if the node's limits have been raised, so that it would keep some of them now. Differs for each such event. */
  readonly refillMark?: number;
}

/** How the reason of an unreadable shard begins when the shard lost part of its past and is otherwise served. */
export const lostSamplesReason = 'lost samples to disk damage';

/** How the reason begins when a shard's blocks in the bucket cannot be read. */
export const bucketReason = 'cannot read the bucket';
