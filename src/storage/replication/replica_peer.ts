/**
 * What the shards that a worker owns share towards one other node: the link, the replica timeout, the Raft proposals, and
 * the turns of their catch-ups.
 */

import { proposalErrorCodes } from '../../cluster/index.ts';
import { type Clock, CodedError, type Counter, delay, errorText, type Logger } from '../../lib/base/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { ClusterView, ControlMessage } from '../shards/index.ts';
import { compressSamples } from '../shards/index.ts';
import type { BlockCopy } from '../tsdb/index.ts';
import { encodeFrames } from './frames.ts';
import {
  type CatchUp,
  type Effect,
  type Event,
  type Follower,
  isAwaited,
  isInSync,
} from './machine/state.ts';
import { needsCatchUp } from './machine/stream.ts';
import type { Moves } from './moves.ts';
import { type Delivery, PeerLink } from './peer_link.ts';
import type { RunningReplica } from './replica_messages.ts';
import { type BlockDeps, sendBlock } from './sent_blocks.ts';

/** A replica that rejoins right after a timeout is overloaded rather than down, so its timeout doubles. */
const timeoutMs = { first: 2_000, max: 8_000, resetAfter: 5 * 60_000 } as const;
/**
 * A replica that has not responded since a split gets the longest timeout, for at most this long. It may still be dividing its
 * stores, and would need a full copy after a removal.
 */
const afterSplitMs = 30_000;
const proposalDeadlineMs = 10_000;
/** Most shards are small, and each takes several round trips. */
const catchUpsAtOnce = 8;
/** While catch-ups go on, joins are collected for this long, because each sends all nodes a new table. */
const joinPauseMs = 2_000;

const nothingCopied = { resumedShards: 0, records: 0, wholeShards: 0, samples: 0, bytes: 0 };

export interface PeerDeps extends BlockDeps {
  readonly view: ClusterView;
  readonly control: ActorRef<ControlMessage>;
  readonly moves: Pick<Moves, 'begin' | 'awaitBudget'>;
  readonly log: Logger;
  readonly catchUps: Counter;
  /** When this worker last split its shards, on the monotonic clock. */
  readonly splitAtMs?: number;
}

export type Followed = RunningReplica & { readonly follower: Follower };
type Copied = Record<keyof typeof nothingCopied, number>;
type Proposal = Extract<Effect, { type: 'propose' }>;

export class ReplicaPeer {
  readonly link: PeerLink;
  readonly clock: Clock;
  readonly #node: string;
  readonly #deps: PeerDeps;
  #timeout: { readonly ms: number; readonly setAtMs: number } = { ms: timeoutMs.first, setAtMs: 0 };
  /** Proposals that are being collected, by kind and table version. */
  readonly #batches = new Map<string, { shards: number[]; epochs: number[]; done: Promise<void> }>();
  #dividingUntilMs: number;
  #proposing = 0;
  #joinedMs = Number.NEGATIVE_INFINITY;
  /** The shard with the fewest replicas is last. */
  #waiting: Followed[] = [];
  readonly #catchingUp = new Set<Follower>();
  #roundSinceMs: number | undefined;
  /** What the current round of catch-ups has sent. */
  #copied: Copied = { ...nothingCopied };

  constructor(node: string, deps: PeerDeps) {
    this.#node = node;
    this.#deps = deps;
    this.clock = deps.clock;
    this.#dividingUntilMs = (deps.splitAtMs ?? Number.NEGATIVE_INFINITY) + afterSplitMs;
    this.link = new PeerLink({
      clock: deps.clock,
      call: async (frames) => {
        const responses = await deps.peers.replicate(node, frames, encodeFrames);
        this.#dividingUntilMs = Math.min(this.#dividingUntilMs, this.clock.monotonicMs());
        return responses;
      },
      onFailure: (reason) => deps.log.debug({ node, err: reason }, 'Failed to replicate samples to a node'),
    });
  }

  compress(samples: Uint8Array): Uint8Array {
    return compressSamples(samples);
  }

  async sendBlock(follower: Follower, copy: BlockCopy, isOver: () => boolean): Promise<Delivery> {
    const budget = (bytes: number): Promise<void> => this.budget(follower, { bytes });
    const lastDeletion = this.#deps.view.deletions.appliedTo(copy);
    const delivery = await sendBlock(copy, { ...follower, lastDeletion, isOver, budget }, this.#deps);
    if (delivery === 'ok' && this.#catchingUp.has(follower)) this.#copied.samples += copy.samples;
    return delivery;
  }

  /** Resolves when the rate limit allows sending this much. */
  async budget(follower: Follower, { samples = 0, records = 0, bytes = 0 }: Partial<Copied>): Promise<void> {
    await this.#deps.moves.awaitBudget(follower.shard, this.#node, samples, bytes);
    if (!this.#catchingUp.has(follower)) return;
    this.#copied.samples += samples;
    this.#copied.records += records;
    this.#copied.bytes += bytes;
  }

  /** Tells the followers on this node how it stands, if that can change anything for them. */
  tick(followed: readonly Followed[]): void {
    // During a split the epochs are outdated, so a proposal would be void.
    if (this.#proposing > 0 || this.#deps.view.isSplitting) return;
    const nowMs = this.clock.monotonicMs();
    // A node that is late for one shard will be for the others, so it leaves all of them at once.
    const isLate = this.#isLate(followed, nowMs);
    const isUp = this.#deps.view.acceptsSamples(this.#node);
    const isJoinDue = this.#catchingUp.size === 0 || nowMs - this.#joinedMs >= joinPauseMs;
    const mayJoin = isUp && !isLate && this.link.isReachable && isJoinDue;
    for (const { state, actor, follower } of followed) {
      const isSteady =
        isInSync(state, follower) && follower.isComplete && follower.leavingUntilMs === undefined;
      const isConcerned = isAwaited(state, follower) ? isLate || !isSteady : mayJoin && follower.isComplete;
      if (isConcerned) actor.tell({ type: 'event', event: { type: 'tick', follower, isLate, mayJoin } });
    }
    const lagging = isUp ? followed.filter(({ state, follower }) => needsCatchUp(state, follower)) : [];
    this.#waiting = lagging.filter(({ follower }) => !this.#catchingUp.has(follower));
    this.#waiting.sort((a, b) => b.state.entry.inSync.length - a.state.entry.inSync.length);
    this.#startCatchUps();
  }

  #isLate(followed: readonly Followed[], nowMs: number): boolean {
    const usualMs = nowMs - this.#timeout.setAtMs > timeoutMs.resetAfter ? timeoutMs.first : this.#timeout.ms;
    const isLate = followed.some(({ state, follower }) => {
      const sinceMs = follower.records.find(({ write }) => write !== undefined)?.write?.sinceMs ?? nowMs;
      const limitMs = sinceMs < this.#dividingUntilMs ? timeoutMs.max : usualMs;
      return nowMs - sinceMs > limitMs && (isInSync(state, follower) || follower.joining !== undefined);
    });
    if (isLate) this.#timeout = { ms: Math.min(timeoutMs.max, usualMs * 2), setAtMs: nowMs };
    return isLate;
  }

  /** The shards that propose the same after one tick share a Raft command. Never rejects: the next tick retries. */
  propose(proposal: Proposal): Promise<void> {
    const key = `${proposal.joins} ${proposal.version}`;
    const batch = this.#batches.get(key) ?? { shards: [], epochs: [], done: this.#commit(key, proposal) };
    this.#batches.set(key, batch);
    batch.shards.push(proposal.follower.shard);
    batch.epochs.push(proposal.follower.epoch);
    return batch.done;
  }

  async #commit(key: string, { joins, version }: Proposal): Promise<void> {
    const { control, log } = this.#deps;
    const node = this.#node;
    this.#proposing++;
    if (joins) this.#joinedMs = this.clock.monotonicMs();
    await delay(this.clock, 1);
    const { shards = [], epochs = [] } = this.#batches.get(key) ?? {};
    this.#batches.delete(key);
    const change = { nodeId: node, isInSync: joins, shards, epochs, version };
    try {
      await control.ask((replyTo) => ({ type: 'changeInSync', ...change, replyTo }), proposalDeadlineMs);
      const fields = { node, shards: shards.length };
      if (joins) log.info(fields, 'Replica joined the in-sync set');
      else log.info(fields, 'Removed a lagging replica from the in-sync set');
    } catch (error) {
      const hasStopped = error instanceof CodedError && error.code === proposalErrorCodes.stopped;
      if (!hasStopped && !this.link.isClosed)
        log.warn({ node, err: errorText(error) }, 'Failed to update the in-sync replica set; retrying');
    }
    this.#proposing--;
  }

  /** After a failure, the turn stays free until the next tick. */
  endCatchUp(follower: Follower, by: CatchUp['phase'] | undefined): void {
    this.#catchingUp.delete(follower);
    if (by === undefined) return;
    this.#copied[by === 'copy' ? 'wholeShards' : 'resumedShards']++;
    this.#deps.catchUps.inc();
    this.#startCatchUps();
  }

  #startCatchUps(): void {
    for (const follower of this.#catchingUp) if (follower.isClosed) this.#catchingUp.delete(follower);
    while (this.#catchingUp.size < catchUpsAtOnce) {
      const next = this.#waiting.pop();
      if (next === undefined) break;
      const event: Event = { type: 'catchUp', follower: next.follower };
      if (next.follower.isClosed || next.actor.tell({ type: 'event', event }) !== 'queued') continue;
      this.#deps.moves.begin(next.state.shard, this.#node);
      this.#catchingUp.add(next.follower);
      this.#roundSinceMs ??= this.clock.monotonicMs();
    }
    if (this.#catchingUp.size > 0 || this.#roundSinceMs === undefined) return;
    const seconds = (this.clock.monotonicMs() - this.#roundSinceMs) / 1000;
    if (this.#copied.resumedShards + this.#copied.wholeShards + this.#copied.bytes > 0)
      this.#deps.log.info({ node: this.#node, ...this.#copied, seconds }, 'Replica caught up');
    [this.#copied, this.#roundSinceMs] = [{ ...nothingCopied }, undefined];
  }
}
