/** What a worker tells the control thread about its disk. */
import type { ReplyTo } from '../../../lib/runtime/index.ts';

export type DiskMessage =
  /** Answered with the version of a committed table that no longer relies on this node's data alone, where it has a choice. */
  | {
      readonly type: 'dataLost';
      readonly shards: readonly number[];
      readonly splits: number;
      readonly replyTo: ReplyTo<number>;
    }
  | {
      readonly type: 'writable';
      readonly worker: number;
      readonly isWritable: boolean;
      readonly replyTo: ReplyTo<void>;
    };
