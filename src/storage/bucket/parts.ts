import type { Clock, Logger, Random } from '../../lib/base/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import type { S3Options } from '../objects/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import type { BucketObjects } from './bucket_objects.ts';
import type { BucketRaft } from './bucket_state.ts';

export interface BucketSettings {
  /** Empty: the node has no bucket. */
  readonly location: string;
  readonly s3: S3Options;
  readonly afterMs: number;
  /** The cache size of the whole node, which its workers divide. */
  readonly cacheBytes: number;
  readonly deleteDelayMs: number;
}

/** What the files of this module share in one worker. */
export interface BucketParts {
  readonly settings: BucketSettings;
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly objects: BucketObjects;
  readonly raft: BucketRaft;
  /** Resolves when the Raft group has the gap. */
  readonly commitGap: (gap: KnownGap) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}
