/**
 * One hosted replica: the only writer of its shard. It applies appends, replicated frames, blocks and deletions to the
 * store, and carries out the effects of the replication state machine. The mailbox holds 1024 messages; then senders get
 * `mailbox_full` and retry. An operation starts in order, and several wait for the WAL at once. While the
 * store lacks a deletion that the worker knows, operations wait for it.
 *
 * A violated invariant restarts the actor with a fresh state, as after a restart of its worker. A store whose head and
 * WAL disagree is escalated, and so is an actor that keeps failing: the worker restarts and replays the WAL.
 */

import { CodedError, type Counter, delay, errorText, type Logger } from '../../lib/base/index.ts';
import { WriteBatchBuilder } from '../../lib/model/index.ts';
import type { ActorContext, ActorProps, ActorRef, Behavior, ReplyTo } from '../../lib/runtime/index.ts';
import {
  actorErrorCodes,
  type ClusterView,
  compressSamples,
  missedDeletionError,
  notOwnerError,
  tableValidMs,
} from '../shards/index.ts';
import { type BlockCopy, FatalStoreError, type ShardStore } from '../tsdb/index.ts';
import { runCatchUp } from './catch_up.ts';
import { FrameReceiver } from './frame_receiver.ts';
import { frameOf } from './frames.ts';
import {
  createState,
  type Effect,
  type Event,
  type Follower,
  isAwaited,
  type ReplicaState,
  type Sent,
} from './machine/state.ts';
import { step } from './machine/step.ts';
import type { Delivery } from './peer_link.ts';
import type { ReplicaMessage, RunningReplica } from './replica_messages.ts';
import type { ReplicaPeer } from './replica_peer.ts';

type Operation = Extract<ReplicaMessage, { replyTo: unknown }>;

const heldMax = 1024;
/** These add no samples, so they also run when the disk has refused a deletion. */
const independentOfDeletions: ReadonlySet<Operation['type']> = new Set([
  'barrier',
  'compact',
  'expire',
  'deleteAll',
]);

export interface ShardActorDeps {
  readonly view: ClusterView;
  readonly log: Logger;
  /** Each actor is listed while it runs. */
  readonly running: Set<RunningReplica>;
  /** By shard, an epoch in which an earlier life of the worker or the actor may have proposed joins. */
  readonly inheritedEpochs: Map<number, number>;
  readonly peer: (node: string) => ReplicaPeer;
  readonly sentRecords: Counter;
}

class ShardActor implements Behavior<ReplicaMessage>, RunningReplica {
  state!: ReplicaState;
  readonly #store: ShardStore;
  readonly #deps: ShardActorDeps;
  #context!: ActorContext<ReplicaMessage>;
  #receiver!: FrameReceiver;
  readonly #writes = new Map<number, PromiseWithResolvers<void>>();
  #lastWrite = 0;
  /** Defined while deletions are being applied: the operations that wait for them. */
  #held: Operation[] | undefined;

  constructor(store: ShardStore, deps: ShardActorDeps) {
    this.#store = store;
    this.#deps = deps;
  }

  get actor(): ActorRef<ReplicaMessage> {
    return this.#context.self;
  }

  started(context: ActorContext<ReplicaMessage>): void {
    const { view, log, running } = this.#deps;
    this.#context = context;
    this.state = createState(this.#store.shard, view.self, context.random.below(2 ** 47));
    const passOn = this.#passOn.bind(this);
    this.#receiver = new FrameReceiver(this.#store, { view, log, clock: context.clock, passOn });
    running.add(this);
    this.#followCluster();
    this.#applyDeletions();
  }

  stopped(): void {
    const { shard, entry } = this.state;
    this.#deps.running.delete(this);
    this.#deps.inheritedEpochs.set(shard, entry.epoch);
    this.#dispatch({ type: 'stop' });
    this.#store.setReplicator(undefined);
    for (const id of this.#writes.keys()) this.#perform({ type: 'reject', id });
    for (const { replyTo } of this.#held ?? []) replyTo.fail(missedDeletionError(this.#deps.view.self));
  }

  receive(message: ReplicaMessage): void {
    this.#followCluster();
    if (message.type === 'failed') throw message.error;
    if (message.type === 'deletionsApplied') {
      this.#release(message.error);
      return;
    }
    this.#applyDeletions();
    if (message.type !== 'event') this.#start(message);
    else if (message.event !== undefined) this.#dispatch(message.event);
  }

  #applyDeletions(): void {
    const { deletions } = this.#deps.view;
    const applied = this.#lastDeletion;
    if (this.#held !== undefined || applied === deletions.last) return;
    this.#held = [];
    this.#context.pipe(
      this.#store.applyDeletions(deletions.after(applied), deletions.last),
      () => ({ type: 'deletionsApplied' }),
      (error) => ({ type: 'deletionsApplied', error: error as Error }),
    );
  }

  /** After a failure, the next message makes another attempt. */
  #release(error: Error | undefined): void {
    if (error instanceof FatalStoreError) throw error;
    const held = this.#held ?? [];
    this.#held = undefined;
    if (error === undefined) this.#applyDeletions();
    for (const operation of held) {
      if (error === undefined || independentOfDeletions.has(operation.type)) this.#start(operation);
      else operation.replyTo.fail(error);
      // `deleteAll` takes the store back before the first deletion.
      if (error === undefined) this.#applyDeletions();
    }
  }

  get #lastDeletion(): number {
    return this.#deps.view.deletions.appliedTo(this.#store);
  }

  /** An append of samples newer than all pending deletions need not wait for them, unless it would overtake another change. */
  #mayPass(operation: Operation, held: readonly Operation[]): boolean {
    if (operation.type !== 'append' || held.some(({ type }) => type !== 'awaitDeletions')) return false;
    const pending = this.#deps.view.deletions.after(this.#lastDeletion);
    const newestMs = pending.reduce((max, { toMs }) => Math.max(max, toMs), Number.NEGATIVE_INFINITY);
    return operation.batch.timestamps.every((timeMs) => timeMs > newestMs);
  }

  #start(message: Operation): void {
    if (this.#held !== undefined && !this.#mayPass(message, this.#held)) {
      if (this.#held.length < heldMax) this.#held.push(message);
      else message.replyTo.fail(missedDeletionError(this.#deps.view.self));
      return;
    }
    const replyTo: ReplyTo<unknown> = message.replyTo;
    this.#apply(message).then(
      (result) => replyTo.ok(result),
      (error: Error) => {
        replyTo.fail(error);
        if (error instanceof FatalStoreError) this.#later(Promise.reject(error));
      },
    );
  }

  #apply(change: Operation): Promise<unknown> {
    const nowMs = this.#context.clock.nowMs();
    switch (change.type) {
      case 'append': {
        const { batch, epoch, bypassOutOfOrder, mayWait = false, isRepeated = false } = change;
        const isRuleResult = change.isRuleResult === true;
        const [{ view }, { lastDeletion }] = [this.#deps, change];
        if ((lastDeletion ?? 0) > view.deletions.last) return Promise.reject(missedDeletionError(view.self));
        return this.#store.append(batch, {
          missedDeletions: lastDeletion === undefined ? undefined : () => view.deletions.after(lastDeletion),
          epoch,
          bypassOutOfOrder,
          isLate: change.isLate === true,
          mayWait,
          isRepeated,
          isRuleResult,
          mayBeLiveElsewhere: change.mayBeLiveElsewhere,
          precondition: change.precondition,
          earlierTotals: change.earlierTotals,
          nowMs,
        });
      }
      case 'frames':
        return this.#receiver.take(change.frames);
      case 'addBlock':
        return this.#addBlock({ lastDeletion: this.#lastDeletion, ...change.copy });
      case 'shareBlock':
        return this.#passOn(change.copy, false);
      case 'saveNotes':
        return this.#store.append(new WriteBatchBuilder().finish(), {
          epoch: change.epoch,
          nowMs,
          mayWait: true,
        });
      case 'delete':
        return this.#store.delete(change.matchers, change.fromMs, change.toMs);
      case 'expire':
        return this.#store.expireBefore(change.beforeMs);
      case 'compact':
        return this.#store.maintain(nowMs, true);
      case 'deleteAll':
        return this.#store.deleteAll();
      case 'awaitDeletions':
      case 'barrier':
        return Promise.resolve();
    }
  }

  /** Comes before every message and record, so that none is handled under an older table than the worker's. */
  #followCluster(): void {
    const cluster = this.#deps.view.state;
    // The halves of a split shard start before their table arrives.
    if (cluster === this.state.cluster || this.#store.splits > this.#deps.view.splits) return;
    const inheritedEpoch = this.#deps.inheritedEpochs.get(this.state.shard);
    this.#dispatch({ type: 'cluster', cluster, inheritedEpoch });
    // Without followers the store need not copy its records.
    this.#store.setReplicator(this.state.followers && this.#write);
  }

  /** Resolves when a write may be acknowledged. The store calls it for each WAL record, so it must not throw. */
  readonly #write = (record?: Uint8Array, mayWait = false, isBulk = false): Promise<void> => {
    if (!this.#deps.running.has(this))
      return Promise.reject(notOwnerError(this.state.shard, this.#deps.view.self));
    const [id, write] = [++this.#lastWrite, Promise.withResolvers<void>()];
    this.#writes.set(id, write);
    try {
      this.#followCluster();
      const bytes = record !== undefined && isBulk ? compressSamples(record) : record;
      this.#dispatch({ type: 'write', id, bytes, lastDeletion: this.#lastDeletion, mayWait });
    } catch (error) {
      this.#later(Promise.reject(error));
    }
    return write.promise;
  };

  #dispatch(event: Event): void {
    const now = { monotonicMs: this.#context.clock.monotonicMs(), sequence: this.#store.lastSequence };
    for (const effect of step(this.state, event, now)) this.#perform(effect);
  }

  /** The event comes back as a message, unless this incarnation has ended. A rejection fails the actor. */
  #later(event: Promise<Event>): void {
    this.#context.pipe(event, asMessage, asFailure);
  }

  #perform(effect: Effect): void {
    if (effect.type === 'acknowledge' || effect.type === 'reject') {
      const write = this.#writes.get(effect.id);
      this.#writes.delete(effect.id);
      if (effect.type === 'acknowledge') write?.resolve();
      else write?.reject(notOwnerError(this.state.shard, this.#deps.view.self));
    } else if (effect.type === 'catchUpEnded')
      this.#deps.peer(effect.follower.node).endCatchUp(effect.follower, effect.by);
    else this.#later(this.#outcomeOf(effect));
  }

  async #outcomeOf(effect: Exclude<Effect, { id: number } | { type: 'catchUpEnded' }>): Promise<Event> {
    const { peer, log } = this.#deps;
    const { shard } = this.state;
    switch (effect.type) {
      case 'send':
        return { ...effect, type: 'delivered', delivery: await this.#send(effect) };
      case 'propose':
        await peer(effect.follower.node).propose(effect);
        return { ...effect, type: 'proposed' };
      case 'catchUp': {
        const { follower, catchUp } = effect;
        const failed = (error: unknown): 'failed' => {
          const fields = { node: follower.node, shard, err: errorText(error) };
          if (!follower.isClosed) log.warn(fields, 'Failed to copy shards to a replica; retrying');
          return 'failed';
        };
        const result = await runCatchUp(
          this.#store,
          follower,
          catchUp,
          peer(follower.node),
          this.#lastDeletion,
        ).catch(failed);
        return { type: 'catchUpResult', follower, result };
      }
      case 'fenceProbe': {
        const probe = frameOf({ shard, epoch: effect.fence.epoch, stream: 0 }, 'begin');
        return { ...effect, delivery: await peer(effect.node).link.send(probe) };
      }
      case 'after':
        await delay(this.#context.clock, effect.delayMs);
        return effect.event;
    }
  }

  #send({ follower: { node, shard, epoch }, stream, record }: Sent): Promise<Delivery> {
    const { link } = this.#deps.peer(node);
    const target = { shard, epoch, stream };
    if (record === undefined) {
      const definitions = this.#store.definitions().map((bytes) => frameOf(target, 'definitions', bytes));
      return link.sendAll([frameOf(target, 'begin'), ...definitions]);
    }
    this.#deps.sentRecords.inc();
    return link.send(frameOf(target, 'record', record.bytes, record.lastDeletion), record.mayWait);
  }

  async #addBlock(copy: BlockCopy): Promise<void> {
    await this.#passOn(copy, false);
    const intake = await this.#store.receiveBlock(copy.head);
    // The followers have applied that deletion to the block, and this replica may not.
    if (copy.lastDeletion !== this.#lastDeletion)
      throw new CodedError(actorErrorCodes.unavailable, 'series were deleted while the block was stored');
    if (intake !== undefined) {
      for await (const piece of copy.pieces()) await intake.put(piece);
      await intake.end();
    }
    await this.#passOn(copy, true);
  }

  /**
   * Sends a block to the awaited followers: before it is stored here, when it rejects unless they take it, and again
   * once it `isStored`, for those that have become awaited meanwhile. The others get it with their catch-up.
   */
  async #passOn(copy: BlockCopy, isStored: boolean): Promise<void> {
    await this.#write();
    const pass = async (follower: Follower): Promise<void> => {
      const isOver = (): boolean => follower.isClosed || !isAwaited(this.state, follower);
      const delivery = await this.#deps.peer(follower.node).sendBlock(follower, copy, isOver);
      if (delivery === 'ok' || delivery === 'hasBlock') return;
      const reason = `${follower.node} did not accept a block: ${delivery}`;
      if (isStored) this.#dispatch({ type: 'blockMissed', follower });
      else if (isAwaited(this.state, follower)) throw new CodedError(actorErrorCodes.unavailable, reason);
    };
    await Promise.all(Array.from(this.state.followers?.values() ?? [], pass));
  }
}

const asMessage = (event: Event): ReplicaMessage => ({ type: 'event', event });
const asFailure = (error: unknown): ReplicaMessage => ({ type: 'failed', error });

export function shardProps(store: ShardStore, deps: ShardActorDeps): ActorProps<ReplicaMessage> {
  return {
    kind: 'shard',
    create: () => new ShardActor(store, deps),
    supervision: {
      onFailure: (error) => (error instanceof FatalStoreError ? 'escalate' : 'restart'),
      // By then no former replica serves queries under a table that the lost state was waiting out.
      backoffMinMs: tableValidMs,
      restartsMax: 3,
    },
  };
}
