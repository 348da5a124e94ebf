/** How storage tells a query about data that it lacks. */

/** A node has expired samples in `[fromMs, toMs)` that another replica still has. */
export interface UnevenRetention {
  readonly nodeId: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Set if the node's limits were raised, so that it would now keep some of them. Unique for each raise. */
  readonly refillMark?: string;
}

/**
 * Whether an incomplete result is returned with warnings instead of failing. `unlessUnreachable` allows known gaps and
 * doubts, which no retry would end, but not data that is only out of reach.
 */
export type PartialResponse = boolean | 'unlessUnreachable';

/** Why a node's part of a result is incomplete. */
export interface ShardFault {
  /**
   * - `unreadable`: the shard was left out.
   * - `bucket`: its blocks in the bucket were left out.
   * - `lost`: it has lost some history, but is otherwise served.
   * - `doubt`: it was read, but another replica may know better.
   */
  readonly kind: 'unreadable' | 'bucket' | 'lost' | 'doubt';
  /** For the warning. */
  readonly reason: string;
}

/** How the reason begins when a shard's blocks in the bucket cannot be read. */
export const bucketReason = 'cannot read the bucket';

/** Data that was left out is the gravest, because rules wait for it. */
const gravities = { unreadable: 2, bucket: 2, lost: 1, doubt: 0 } as const;

/** The fault to report of two. */
export const graverFault = (first: ShardFault | undefined, next: ShardFault): ShardFault =>
  first === undefined || gravities[next.kind] > gravities[first.kind] ? next : first;
