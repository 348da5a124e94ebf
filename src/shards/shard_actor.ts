/**
 * One hosted shard replica. Appends are validated in order and acknowledged once they are in the WAL, several at a
 * time, so that one group commit serves many. The mailbox holds 1024 batches; then senders get `mailbox_full` and
 * retry. When the store fails, supervision stops further writes; acknowledged samples are on disk.
 */
import type { Clock } from '../base/index.ts';
import type { WriteBatch } from '../model/index.ts';
import type { ActorProps, Behavior, ReplyTo } from '../runtime/index.ts';
import { settle } from '../runtime/index.ts';
import type { AppendOutcome, ShardStore } from '../tsdb/index.ts';

export type ShardMessage =
  | {
      readonly type: 'append';
      readonly batch: WriteBatch;
      readonly epoch: number;
      readonly bypassOutOfOrder: boolean;
      /** The shard's owner has already accepted the batch. */
      readonly isReplica?: boolean;
      /** See AppendOptions. */
      readonly mayWait?: boolean;
      /** See AppendOptions. */
      readonly isRepeated?: boolean;
      readonly replyTo: ReplyTo<AppendOutcome>;
    }
  /** Answered behind every append that came before. */
  | { readonly type: 'barrier'; readonly replyTo: ReplyTo<void> }
  | { readonly type: 'deleteAll'; readonly replyTo: ReplyTo<void> };

class ShardBehavior implements Behavior<ShardMessage> {
  readonly #store: ShardStore;
  readonly #clock: Clock;

  constructor(store: ShardStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  receive(message: ShardMessage): void {
    switch (message.type) {
      case 'append': {
        const { batch, epoch, bypassOutOfOrder, replyTo } = message;
        const { isReplica = false, mayWait = false, isRepeated = false } = message;
        const options = {
          ...{ epoch, bypassOutOfOrder, isReplica, mayWait, isRepeated },
          nowMs: this.#clock.nowMs(),
        };
        settle(this.#store.append(batch, options), replyTo);
        break;
      }
      case 'barrier':
        message.replyTo.ok(undefined);
        break;
      case 'deleteAll':
        settle(this.#store.deleteAll(), message.replyTo);
        break;
    }
  }
}

export function shardProps(store: ShardStore, clock: Clock): ActorProps<ShardMessage> {
  return { kind: 'shard', create: () => new ShardBehavior(store, clock) };
}
