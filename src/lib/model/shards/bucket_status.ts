/** The bucket's status and the actions available to operators. */

/** One worker's report. */
export interface BucketReport {
  /** Empty without `--storage.bucket.url`. */
  readonly location: string;
  /** `waiting`: the cluster has not claimed the bucket yet, or a member lacks the flag. */
  readonly state: 'off' | 'waiting' | 'active' | 'recalling' | 'recalled';
  /** These two cover the whole cluster. All other numbers are the worker's own. */
  readonly bucketBytes: number;
  readonly bucketBlocks: number;
  /** Block files and WAL. */
  readonly localBytes: number;
  /** Blocks that are old enough for the bucket, and still local. */
  readonly pendingBytes: number;
  /** When the next local block becomes old enough. Absent if there is none, or blocks do not move. */
  readonly nextDueMs?: number;
  readonly cacheBytes: number;
  readonly cacheHits: number;
  readonly cacheMisses: number;
  /** In the last 24 hours, or since the start. */
  readonly requestsLastDay: number;
}

export type BucketAction =
  /** Takes over the blocks of a lost cluster. Changes nothing unless confirmed. */
  | { readonly type: 'adopt'; readonly isConfirmed: boolean }
  /** Brings all blocks back to local disks, and keeps them there until `resume`. */
  | { readonly type: 'recall' }
  | { readonly type: 'resume' }
  /** Discards the block whose object is missing or damaged. */
  | { readonly type: 'discard'; readonly object: string };

/** The blocks that an action applies to. Both times are 0 if there is none. */
export interface BucketOutcome {
  readonly blocks: number;
  readonly bytes: number;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  /** The other effects of an adoption, as sentences. */
  readonly notes?: readonly string[];
}
