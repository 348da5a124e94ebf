/** The changes of a shard. Its ShardActor (src/storage/replication/shard_actor.ts) starts them in the order in which they arrive. */
import type { Matcher } from '../../lib/model/index.ts';
import type { ReplyTo } from '../../lib/runtime/index.ts';
import type { AppendOptions, AppendOutcome, BlockCopy, Stamp } from '../tsdb/index.ts';
import type { Write, WriteFence } from './write_fence.ts';

export type ShardChange =
  /** Stores a block on the owner and its in-sync replicas. */
  | { readonly type: 'addBlock'; readonly copy: BlockCopy; readonly fence?: WriteFence }
  /** Sends a block that the owner has to its in-sync replicas. */
  | { readonly type: 'shareBlock'; readonly copy: BlockCopy }
  /** Answered once the replica has applied all deletions that the worker knows. */
  | { readonly type: 'awaitDeletions' }
  /** Deletes from this replica alone. */
  | {
      readonly type: 'delete';
      readonly matchers: readonly Matcher[];
      readonly fromMs: number;
      readonly toMs: number;
    }
  /** Stores the notes of the shard's observer, which are remote write's positions, without a sample. */
  | { readonly type: 'saveNotes'; readonly epoch: number }
  /** The owner has confirmed that its stamp stands for everything that this replica had at the sequence. */
  | { readonly type: 'checkpoint'; readonly sequence: number; readonly stamp: Stamp }
  /** Deletes older samples ahead of the retention time. */
  | { readonly type: 'expire'; readonly beforeMs: number; readonly neededFromMs: () => number }
  /** `barrier` changes nothing: it is answered once every earlier append has reached the store. */
  | { readonly type: 'compact' | 'deleteAll' | 'barrier' };

export type ShardMessage =
  /** Answered when the in-sync replicas have the batches. See ShardStore.appendAll. */
  | {
      readonly type: 'append';
      /** Several only if they are of one kind, and share a round. */
      readonly writes: readonly Write[];
      readonly options?: Pick<
        AppendOptions,
        'bypassOutOfOrder' | 'earlierTotals' | 'mayBeLiveElsewhere' | 'precondition'
      >;
      readonly replyTo: ReplyTo<AppendOutcome[]>;
    }
  | (ShardChange & { readonly replyTo: ReplyTo<void> });
