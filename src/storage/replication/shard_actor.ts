/**
 * One hosted replica: the only writer of its shard. It applies appends, replicated frames, blocks and deletions to the
 * store, and carries out the effects of the replication state machine. The mailbox holds 1024 messages; then senders get
 * `mailbox_full` and retry. An operation starts in order, and several wait for the WAL at once. While the
 * store lacks a deletion that the worker knows, operations wait for it.
 *
 * A violated invariant restarts the actor with a fresh state, as after a restart of its worker. A store whose head and
 * WAL disagree is escalated, and so is an actor that keeps failing: the worker restarts and replays the WAL.
 */

import { sampleEpoch } from '../../cluster/index.ts';
import {
  AssertionError,
  CodedError,
  type Counter,
  delay,
  errorText,
  type Logger,
} from '../../lib/base/index.ts';
import { WriteBatchBuilder } from '../../lib/model/index.ts';
import type { ActorContext, ActorProps, ActorRef, Behavior, ReplyTo } from '../../lib/runtime/index.ts';
import {
  actorErrorCodes,
  assertFence,
  assertOwner,
  type ClusterView,
  dropsDeleted,
  mayBeOvertaken,
  missedDeletionError,
  notOwnerError,
  tableValidMs,
  type Write,
  type WriteFence,
  writeKinds,
} from '../shards/index.ts';
import {
  type BlockCopy,
  BlockError,
  FatalStoreError,
  type ReplicateOptions,
  type ShardStore,
  StoreError,
} from '../tsdb/index.ts';
import { FrameReceiver } from './frame_receiver.ts';
import { type FrameStatus, frameOf, type ReplicaFrame } from './frames.ts';
import type { LateDeletions } from './late_deletions.ts';
import {
  createState,
  type Effect,
  type Event,
  type Follower,
  isAwaited,
  isInSync,
  type OfStream,
  type ReplicaState,
} from './machine/state.ts';
import { step } from './machine/step.ts';
import type { Delivery } from './peer_link.ts';
import type { LiveReplica, ReplicaMessage } from './replica_messages.ts';
import type { ReplicaPeer } from './replica_peer.ts';
import { FollowerSync } from './sync/follower_sync.ts';
import type { Probe, ProbeResult } from './sync/probe.ts';

type Operation = Extract<ReplicaMessage, { replyTo: unknown }>;

const heldMax = 1024;
/** These add no samples, so they also run when the disk has refused a deletion. */
const independentOfDeletions: ReadonlySet<Operation['type']> = new Set([
  'barrier',
  'probe',
  'compact',
  'expire',
  'deleteAll',
]);

export interface ShardActorDeps {
  readonly view: ClusterView;
  readonly log: Logger;
  /** Each actor is listed by its shard while it runs. */
  readonly running: Map<number, LiveReplica>;
  /** By shard: an epoch in which the worker or the actor may have proposed joins before it restarted. */
  readonly inheritedEpochs: Map<number, number>;
  readonly peer: (node: string) => ReplicaPeer;
  readonly sentRecords: Counter;
  readonly lateDeletions: LateDeletions;
  /** Called when this replica has samples that the shard's owner may lack. */
  readonly onAhead: (shard: number) => void;
  readonly onSynced: (shard: number) => void;
  readonly onHandedOff: (shard: number) => void;
}

class ShardActor implements Behavior<ReplicaMessage>, LiveReplica {
  state!: ReplicaState;
  readonly #store: ShardStore;
  readonly #deps: ShardActorDeps;
  #context!: ActorContext<ReplicaMessage>;
  #receiver!: FrameReceiver;
  readonly #writes = new Map<number, PromiseWithResolvers<void>>();
  #lastWrite = 0;
  /** The latest sync of each follower. */
  readonly #syncs = new WeakMap<Follower, FollowerSync>();
  /** Defined while deletions are being applied: the operations that wait for them. */
  #held: Operation[] | undefined;

  constructor(store: ShardStore, deps: ShardActorDeps) {
    this.#store = store;
    this.#deps = deps;
  }

  get actor(): ActorRef<ReplicaMessage> {
    return this.#context.self;
  }

  get #isRunning(): boolean {
    return this.#deps.running.get(this.#store.shard) === this;
  }

  started(context: ActorContext<ReplicaMessage>): void {
    const { view, log, running } = this.#deps;
    this.#context = context;
    this.state = createState(this.#store.shard, view.self, context.random.below(2 ** 47));
    this.#receiver = new FrameReceiver(this.#store, {
      view,
      log,
      clock: context.clock,
      passOn: (copy) => this.#passOn(copy),
      syncAgain: () => this.#syncAgain(),
      barrier: () => this.#store.barrier(),
      onSynced: () => this.#deps.onSynced(this.#store.shard),
      onAhead: () => this.#deps.onAhead(this.#store.shard),
    });
    running.set(this.#store.shard, this);
    this.#followCluster();
    this.#applyDeletions();
  }

  stopped(): void {
    const { shard, entry } = this.state;
    if (this.#isRunning) this.#deps.running.delete(shard);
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

  follow(frames: readonly ReplicaFrame[]): Promise<FrameStatus> | undefined {
    const { view } = this.#deps;
    const isCurrent =
      view.state === this.state.cluster &&
      this.#held === undefined &&
      this.#lastDeletion === view.deletions.last;
    return isCurrent && this.#receiver.continues(frames) ? this.#receiver.take(frames) : undefined;
  }

  #applyDeletions(): void {
    const { deletions } = this.#deps.view;
    const applied = this.#lastDeletion;
    if (this.#held !== undefined || applied === deletions.last) return;
    this.#held = [];
    const apply = (): Promise<void> => this.#store.applyDeletions(deletions.after(applied), deletions.last);
    this.#context.pipe(
      this.#deps.lateDeletions.recordGaps(this.#store)?.then(() => (this.#isRunning ? apply() : undefined)) ??
        apply(),
      () => ({ type: 'deletionsApplied' }),
      (error) => ({ type: 'deletionsApplied', error: error as Error }),
    );
  }

  /** Runs the operations that waited for deletions. If those failed, the next message tries them again. */
  #release(error: Error | undefined): void {
    if (error instanceof FatalStoreError) throw error;
    const held = this.#held ?? [];
    this.#held = undefined;
    if (error === undefined) this.#applyDeletions();
    for (const operation of held) {
      if (error === undefined || independentOfDeletions.has(operation.type)) this.#start(operation);
      else operation.replyTo.fail(error);
      // `deleteAll` resets the store's deletion number, so the deletions must be applied again.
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
    return operation.writes.every(({ batch }) => batch.timestamps.every((timeMs) => timeMs > newestMs));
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
      case 'append':
        return this.#append(change, nowMs);
      case 'frames':
        return this.#receiver.take(change.frames);
      case 'probe':
        return Promise.resolve(this.#compare(change.probe));
      case 'checkpoint':
        return Promise.resolve(this.#store.syncTarget.checkpoint(change.sequence, change.stamp));
      case 'addBlock':
        return this.#addBlock({ lastDeletion: this.#lastDeletion, ...change.copy }, change.fence).catch(
          (error) => {
            this.#syncAgain();
            throw error;
          },
        );
      case 'shareBlock':
        return this.#passOn(change.copy);
      case 'saveNotes':
        return this.#store.append(new WriteBatchBuilder().finish(), {
          epoch: change.epoch,
          nowMs,
          mayWait: true,
        });
      case 'delete':
        return this.#store.delete(change.matchers, change.fromMs, change.toMs);
      case 'expire':
        return this.#store.expireBefore(change.beforeMs, change.neededFromMs);
      case 'compact':
        return this.#store.maintain(nowMs, true);
      case 'deleteAll':
        return this.#store.deleteAll();
      case 'awaitDeletions':
      case 'barrier':
        return Promise.resolve();
    }
  }

  async #append(
    { writes, options }: Extract<Operation, { type: 'append' }>,
    nowMs: number,
  ): Promise<unknown> {
    const { view, lateDeletions } = this.#deps;
    const write = writes[0] as Write;
    const { kind, fence } = write;
    const {
      isAcknowledged = false,
      hasSenders = false,
      isMerged = false,
      mayWait = false,
    } = writeKinds[kind];
    const batches = writes.map(({ batch }) => batch);
    const noted = isAcknowledged || hasSenders ? lateDeletions.noteWrite(batches) : undefined;
    const outcomes = await this.#store.appendAll(batches, {
      precondition: () => {
        for (const one of writes) assertFence(view, one);
        options?.precondition?.();
      },
      missedDeletions: dropsDeleted(write) ? () => view.deletions.after(fence.lastDeletion) : undefined,
      epoch: write.epoch ?? fence.epoch,
      bypassOutOfOrder: options?.bypassOutOfOrder ?? isMerged,
      isLate: kind !== 'merge',
      // A client resends a request whose response it did not get.
      isRepeated: write.isRepeated || isAcknowledged,
      mayBeOvertaken: mayBeOvertaken(write),
      isRuleResult: kind === 'rule',
      encoded: writes.length === 1 ? write.encoded : undefined,
      earlierTotals: options?.earlierTotals,
      mayBeLiveElsewhere: options?.mayBeLiveElsewhere,
      mayWait,
      nowMs,
    });
    if (noted !== undefined) {
      await noted;
      // Without a quorum, a deletion that has arrived meanwhile may be older than the write.
      for (const one of writes) assertFence(view, one);
    }
    assertOwner(view, fence);
    // A handoff ends with its notes.
    if (kind === 'merge' && write.batch.metadata?.length) this.#deps.onHandedOff(fence.shard);
    return outcomes;
  }

  #compare({ shard, purpose, stamps }: Probe): ProbeResult {
    const { syncSource: source, syncTarget: target } = this.#store;
    const own = purpose === 'handoff' && this.#deps.view.owns(shard) ? target.ownStamp(true) : undefined;
    if (!this.#deps.view.owns(shard)) target.stopExpectingRecord();
    const isAhead = source.missing(stamps) !== undefined;
    if (isAhead && purpose === 'follow') this.#deps.onAhead(shard);
    return { stamps: new Map(source.stamps), isAhead, own };
  }

  /** Runs before every message and record, so that none is handled under an older table than the worker's. */
  #followCluster(): void {
    const { view, inheritedEpochs } = this.#deps;
    const { syncTarget, shard, splits } = this.#store;
    // The halves of a split shard start before their table arrives.
    if (view.state === this.state.cluster || splits > view.splits) return;
    if (view.table.version > 0) syncTarget.startStamping();
    if (sampleEpoch(this.state.entry) !== view.sampleEpoch(shard)) {
      syncTarget.endWriter();
      syncTarget.stopExpectingRecord();
    }
    this.#dispatch({ type: 'cluster', cluster: view.state, inheritedEpoch: inheritedEpochs.get(shard) });
    // Creates each follower's peer, because an idle follower needs its ticks too.
    for (const node of this.state.followers?.keys() ?? []) this.#deps.peer(node);
    // Without followers the store need not copy its records.
    this.#store.setReplicator(this.state.followers && this.#write);
  }

  /** Resolves when a write may be acknowledged. The store calls it for each WAL record, so it must not throw. */
  readonly #write = (bytes?: Uint8Array, options?: ReplicateOptions): Promise<void> => {
    if (!this.#isRunning) return Promise.reject(notOwnerError(this.state.shard, this.#deps.view.self));
    const [id, write] = [++this.#lastWrite, Promise.withResolvers<void>()];
    this.#writes.set(id, write);
    const record = bytes && { bytes, lastDeletion: this.#lastDeletion, ...options };
    this.#dispatchNow({ type: 'write', id, record });
    return write.promise;
  };

  /** For the two events of every record, which would each cost a turn as messages. An error fails the actor. */
  #dispatchNow(event: Event): void {
    if (!this.#isRunning) return;
    try {
      this.#followCluster();
      this.#dispatch(event);
    } catch (error) {
      this.#later(Promise.reject(error));
    }
  }

  #dispatch(event: Event): void {
    const now = { monotonicMs: this.#context.clock.monotonicMs(), sequence: this.#store.lastSequence };
    for (const effect of step(this.state, event, now)) this.#perform(effect);
  }

  /**
   * Delivers the event as a message, unless the actor has restarted or stopped. A rejection fails the actor.
   */
  #later(event: Promise<Event | undefined>): void {
    this.#context.pipe(event, asMessage, asFailure);
  }

  #perform(effect: Effect): void {
    if (effect.type === 'acknowledge' || effect.type === 'reject') {
      const write = this.#writes.get(effect.id);
      this.#writes.delete(effect.id);
      if (effect.type === 'acknowledge') write?.resolve();
      else write?.reject(notOwnerError(this.state.shard, this.#deps.view.self));
    } else if (effect.type === 'syncEnded')
      this.#deps.peer(effect.follower.node).endSync(effect.follower, effect.isDone);
    else if (effect.type === 'send') this.#send(effect);
    else this.#later(this.#outcomeOf(effect));
  }

  async #outcomeOf(
    effect: Exclude<Effect, { id: number } | { type: 'syncEnded' | 'send' }>,
  ): Promise<Event | undefined> {
    const { peer } = this.#deps;
    const { shard } = this.state;
    switch (effect.type) {
      case 'sync':
        return this.#sync(effect);
      case 'propose':
        await peer(effect.follower.node).propose(effect);
        return { ...effect, type: 'proposed' };
      case 'fenceProbe': {
        const probe = frameOf({ shard, epoch: effect.fence.epoch, stream: 0 }, 'begin');
        return { ...effect, delivery: await peer(effect.node).link.send([probe]) };
      }
      case 'after':
        await delay(this.#context.clock, effect.delayMs);
        return effect.event;
    }
  }

  /**
   * Resolves with an event only on failure. A successful sync dispatches `synced` itself, synchronously with
   * its check that the queue holds all remaining records.
   */
  async #sync({ follower, stream }: OfStream): Promise<Event | undefined> {
    const { view, log, peer } = this.#deps;
    const sync = new FollowerSync({
      store: this.#store,
      view,
      peer: peer(follower.node),
      follower,
      stream,
      isAwaited: () => isAwaited(this.state, follower),
      onBehind: () => this.#dispatch({ type: 'behind', follower, stream }),
      onSynced: (sequence) => this.#dispatch({ type: 'synced', follower, stream, sequence }),
    });
    this.#syncs.set(follower, sync);
    try {
      if (await sync.run()) return undefined;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      // Nodes that stop, move or lag are expected; a store that cannot be read is not.
      const level = sync.isOver() || !isStoreFault(error) ? 'debug' : 'warn';
      const fields = { node: follower.node, shard: follower.shard, err: errorText(error) };
      log[level](fields, 'Failed to copy shards to a replica; retrying');
    }
    return { type: 'failed', follower, stream };
  }

  #send({
    records,
    isFirst,
    follower,
    stream,
    throughWrite,
    throughSequence,
  }: Extract<Effect, { type: 'send' }>): void {
    // A follower can join only while nothing is in flight, so its records are not held for batching.
    const mayWait = !isFirst && records[0]?.mayWait === true && isInSync(this.state, follower);
    this.#deps.sentRecords.inc(records.length);
    const onDelivery = (delivery: Delivery): void =>
      this.#dispatchNow({
        type: delivery === 'ok' ? 'stored' : 'failed',
        follower,
        stream,
        throughWrite,
        throughSequence,
      });
    try {
      const frames = (this.#syncs.get(follower) as FollowerSync).framesOf(records, isFirst);
      const options = { mayWait, isAwaited: isAwaited(this.state, follower) };
      void this.#deps.peer(follower.node).link.send(frames, options).then(onDelivery);
    } catch (error) {
      this.#later(Promise.reject(error));
    }
  }

  async #addBlock(copy: BlockCopy, fence: WriteFence | undefined): Promise<void> {
    if (fence !== undefined) assertOwner(this.#deps.view, fence);
    const streams = await this.#passOn(copy);
    const intake = await this.#store.receiveBlock(copy.head, {
      takenBy: () => streams,
      isAlwaysLogged: true,
    });
    // The followers have applied that deletion to the block, and this replica may not.
    if (copy.lastDeletion !== this.#lastDeletion)
      throw new CodedError(actorErrorCodes.unavailable, 'series were deleted while the block was stored');
    if (intake !== undefined) {
      for await (const piece of copy.pieces()) await intake.put(piece);
      await intake.end();
    }
    await this.#store.barrier();
  }

  /** Followers may have taken a block that this replica has not stored. The probe of a new stream makes them hand it off. */
  #syncAgain(): void {
    for (const follower of this.state.followers?.values() ?? []) {
      const { progress } = follower;
      if (progress.name === 'idle') continue;
      this.#later(Promise.resolve({ type: 'failed', follower, stream: progress.stream }));
    }
  }

  /**
   * Sends a block to the awaited followers, and rejects unless they take it. Resolves with their streams. The others get
   * it with their next sync.
   */
  async #passOn(copy: BlockCopy): Promise<ReadonlySet<number>> {
    await this.#write();
    const streams = new Set<number>();
    const pass = async (follower: Follower): Promise<void> => {
      const [peer, { progress }] = [this.#deps.peer(follower.node), follower];
      const isOver = (): boolean => follower.isClosed || !isAwaited(this.state, follower);
      const budget = (bytes: number): Promise<void> => peer.budget(follower, { cargo: 'blocks', bytes });
      const delivery = await peer.sendBlock(follower, copy, { isOver, budget, record: 'later' });
      if (delivery === 'ok' || delivery === 'hasBlock') {
        if (progress.name !== 'idle') streams.add(progress.stream);
      } else if (isAwaited(this.state, follower))
        throw new CodedError(
          actorErrorCodes.unavailable,
          `${follower.node} did not accept a block: ${delivery}`,
        );
    };
    const passed = Array.from(this.state.followers?.values() ?? [], pass);
    // No follower may still be receiving the block when the failure is handled.
    await Promise.allSettled(passed);
    await Promise.all(passed);
    return streams;
  }
}

const isStoreFault = (error: unknown): boolean =>
  !(error instanceof CodedError) || error instanceof StoreError || error instanceof BlockError;
const asMessage = (event: Event | undefined): ReplicaMessage => ({ type: 'event', ...(event && { event }) });
const asFailure = (error: unknown): ReplicaMessage => ({ type: 'failed', error });

export function shardProps(store: ShardStore, deps: ShardActorDeps): ActorProps<ReplicaMessage> {
  return {
    kind: 'shard',
    create: () => new ShardActor(store, deps),
    supervision: {
      onFailure: (error) => (error instanceof FatalStoreError ? 'escalate' : 'restart'),
      // After this delay, any fence that the lost state was waiting for has expired.
      backoffMinMs: tableValidMs,
      restartsMax: 3,
    },
  };
}
