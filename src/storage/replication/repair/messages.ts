/** What a worker tells the control thread about its disk, and about samples that are missing. */
import type { KnownGap } from '../../../lib/model/index.ts';
import type { ReplyTo } from '../../../lib/runtime/index.ts';

export type DiskMessage =
  /**
   * The reply is the version of a committed table that no longer relies on this node's data alone, where
   * another replica exists.
   */
  | {
      readonly type: 'dataLost';
      readonly shards: readonly number[];
      readonly splits: number;
      readonly replyTo: ReplyTo<number>;
    }
  /** To be committed when there is a quorum. */
  | { readonly type: 'gapFound'; readonly gap: KnownGap }
  /** For these two, the reply follows the commit. */
  | { readonly type: 'commitGap'; readonly gap: KnownGap; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'acceptGap'; readonly id: string; readonly replyTo: ReplyTo<void> }
  | {
      readonly type: 'writable';
      readonly worker: number;
      readonly isWritable: boolean;
      readonly replyTo: ReplyTo<void>;
    };
