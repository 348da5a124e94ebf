/**
 * A worker's state for one other node, shared by all shards that the worker owns: the link, the replica
 * timeout, the Raft proposals and the catch-up slots.
 */

import { isBalancingTo, proposalErrorCodes } from '../../cluster/index.ts';
import {
  type Clock,
  CodedError,
  type Counter,
  delay,
  errorText,
  type Logger,
  type MemoryClass,
} from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import { type ClusterView, changeInSyncCall, type PeerChannel } from '../shards/index.ts';
import type { BlockCopy } from '../tsdb/index.ts';
import { encodeFrames, type ReplicaFrame } from './frames.ts';
import { isCaughtUp, needsSync } from './machine/progress.ts';
import { type Effect, type Event, type Follower, isAwaited, isInSync } from './machine/state.ts';
import type { MoveMessage, Moves } from './moves.ts';
import { type Delivery, PeerLink } from './peer_link.ts';
import type { RunningReplica } from './replica_messages.ts';
import { type Probe, type ProbeResult, resultFor, sendProbes } from './sync/probe.ts';
import { type BlockDeps, type BlockRoute, sendBlock, sendBulk } from './sync/sent_blocks.ts';

export const tickMs = 250;
/** A longer pause between two ticks means that this thread did not run, as in a garbage collection or a frozen VM. */
const stalledTickMs = 3 * tickMs;
/** A replica that rejoins right after a timeout is overloaded rather than down, so its timeout doubles. */
const timeoutMs = { first: 2_000, max: 8_000, resetAfter: 5 * 60_000 } as const;
/**
 * A replica that has not responded since a split gets the longest timeout, for at most this long. It may still be dividing its
 * stores.
 */
const afterSplitMs = 30_000;
/** For shards that lack a replica. Most are small, and each takes several round trips. */
const catchUpsAtOnce = 8;
/** A catch-up holds its messages and up to 8 MiB of live records, and the worker may be sending to several nodes. */
const spareBytesPerCatchUp = 48 << 20;
/** While catch-ups go on, joins are collected for this long, because each sends all nodes a new table. */
const joinPauseMs = 2_000;
const resendPauseMsMax = 2_000;
/** A smaller shard costs about as much as one write, and would spend its turn on round trips. */
const turnBytesMin = 64 << 10;

const nothingCopied = { resumedShards: 0, wholeShards: 0, bytes: 0 };

export interface PeerDeps extends BlockDeps {
  readonly view: ClusterView;
  readonly control: Thread;
  readonly peers: BlockDeps['peers'] & Pick<PeerChannel, 'reachesOtherThan'>;
  readonly moves: Pick<Moves, 'expect' | 'awaitBudget' | 'wholeBytes'>;
  readonly log: Logger;
  readonly catchUps: Counter;
  /** The memory that this worker may still take for that class of work. */
  readonly spareBytes: (work: MemoryClass) => number;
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
  /** Applies once the replica has been removed. */
  #nextTimeout = this.#timeout;
  /** Proposals that are being collected, by kind and table version. */
  readonly #batches = new Map<string, { shards: number[]; epochs: number[]; done: Promise<void> }>();
  #dividingUntilMs: number;
  #respondedMs = Number.NEGATIVE_INFINITY;
  #tickedMs: number;
  /** When this thread last ran again after a stall. */
  #resumedMs = Number.NEGATIVE_INFINITY;
  #proposing = 0;
  #joinedMs = Number.NEGATIVE_INFINITY;
  /** The shard with the fewest replicas is last. */
  #waiting: Followed[] = [];
  /** The followers that have a catch-up slot, and whether each is sent the whole shard. */
  readonly #catchingUp = new Map<Follower, boolean>();
  /** A catch-up that has failed goes behind the others, or shards that the node refuses would keep all slots. */
  readonly #failedMs = new WeakMap<Follower, number>();
  /** When a follower that has not caught up yet was first and last sent data. */
  readonly #sentMs = new WeakMap<Follower, readonly [first: number, last: number]>();
  #probes: { readonly list: Probe[]; readonly results: Promise<Map<number, ProbeResult>> } | undefined;
  #roundSinceMs: number | undefined;
  /** What the current round of catch-ups has sent. */
  #copied: Copied = { ...nothingCopied };

  constructor(node: string, deps: PeerDeps) {
    this.#node = node;
    this.#deps = deps;
    this.clock = deps.clock;
    this.#tickedMs = deps.clock.monotonicMs();
    this.#dividingUntilMs = (deps.splitAtMs ?? Number.NEGATIVE_INFINITY) + afterSplitMs;
    this.link = new PeerLink({
      clock: deps.clock,
      call: async (frames) => {
        // A node that is replaying its WAL would receive each retry in full before it refuses it.
        if (!this.link.isReachable && !deps.view.isLive(node)) throw new Error(`${node} is down`);
        const responses = await deps.peers.replicate(node, frames, encodeFrames);
        this.#respondedMs = this.clock.monotonicMs();
        this.#dividingUntilMs = Math.min(this.#dividingUntilMs, this.#respondedMs);
        return responses;
      },
      onFailure: (reason) => deps.log.debug({ node, err: reason }, 'Failed to replicate samples to a node'),
      spareBytes: () => deps.spareBytes('essential'),
    });
  }

  /** The probes of one turn of the event loop share a request. */
  async probe(probe: Probe): Promise<ProbeResult> {
    const route = { peers: this.#deps.peers, node: this.#node };
    // The node holds this one until the shard's turn, which must not delay the probes that writes wait for.
    if (probe.purpose === 'follow' && this.#needsTurn(probe))
      return resultFor(
        probe.shard,
        this.#node,
        await sendProbes([{ ...probe, purpose: 'followInTurn' }], route),
      );
    const list: Probe[] = [];
    this.#probes ??= {
      list,
      results: delay(this.clock, 0).then(() => {
        this.#probes = undefined;
        return sendProbes(list, route);
      }),
    };
    this.#probes.list.push(probe);
    return resultFor(probe.shard, this.#node, await this.#probes.results);
  }

  sendBulk(frames: readonly ReplicaFrame[], isOver: () => boolean): Promise<Delivery> {
    return sendBulk(this.#node, frames, isOver, this.#deps);
  }

  sendBlock(
    follower: Follower,
    copy: BlockCopy,
    route: Pick<BlockRoute, 'isOver' | 'budget' | 'record'>,
  ): Promise<Delivery> {
    const { view } = this.#deps;
    const lastDeletion = view.deletions.appliedTo(copy);
    return sendBlock(copy, { ...follower, ...route, lastDeletion }, this.#deps);
  }

  expect(follower: Follower, bytes: number, isWholeShard: boolean): void {
    this.#deps.moves.expect(follower.shard, this.#node, bytes, isWholeShard);
    if (isWholeShard && this.#catchingUp.has(follower)) this.#catchingUp.set(follower, true);
  }

  /** Resolves when the rate limit allows sending this much. */
  async budget(follower: Follower, message: MoveMessage): Promise<void> {
    await this.#deps.moves.awaitBudget(follower.shard, this.#node, message);
    if (!this.#catchingUp.has(follower)) return;
    this.#copied.bytes += message.bytes;
    const nowMs = this.clock.monotonicMs();
    this.#sentMs.set(follower, [this.#sentMs.get(follower)?.[0] ?? nowMs, nowMs]);
  }

  /** Sends this node's status to its followers' state machines, skipping those that it cannot affect. */
  tick(followed: readonly Followed[]): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#tickedMs > stalledTickMs) this.#resumedMs = nowMs;
    this.#tickedMs = nowMs;
    // During a split the epochs are outdated, so a proposal would be void.
    if (this.#proposing > 0 || this.#deps.view.isSplitting) return;
    // A node that is late for one shard will be for the others, so it leaves all of them at once.
    const isLate = this.#isLate(followed, nowMs);
    const isUp = this.#deps.view.acceptsSamples(this.#node);
    const isJoinDue = this.#catchingUp.size === 0 || nowMs - this.#joinedMs >= joinPauseMs;
    const mayJoin = isUp && !isLate && this.link.isReachable && isJoinDue;
    for (const { state, actor, follower } of followed) {
      const isSteady = isInSync(state, follower) && isCaughtUp(follower) && follower.leaving === undefined;
      const isConcerned = isAwaited(state, follower) ? isLate || !isSteady : mayJoin && isCaughtUp(follower);
      if (isConcerned) actor.tell({ type: 'event', event: { type: 'tick', follower, isLate, mayJoin } });
    }
    const lagging = isUp ? followed.filter(({ state, follower }) => needsSync(state, follower)) : [];
    this.#waiting = lagging.filter(({ follower }) => !this.#catchingUp.has(follower));
    const failedMs = ({ follower }: Followed): number => this.#failedMs.get(follower) ?? 0;
    this.#waiting.sort(
      (a, b) => failedMs(b) - failedMs(a) || b.state.entry.inSync.length - a.state.entry.inSync.length,
    );
    this.#startCatchUps();
  }

  #isLate(followed: readonly Followed[], nowMs: number): boolean {
    const usualMs = nowMs - this.#timeout.setAtMs > timeoutMs.resetAfter ? timeoutMs.first : this.#timeout.ms;
    // A stalled thread sends no frames and reads no responses, so the usual timeout begins again when it resumes.
    const hasJustResumed = nowMs - this.#resumedMs <= usualMs;
    const isLate = followed.some(({ state, follower }) => {
      const sinceMs = follower.writes[0]?.sinceMs ?? nowMs;
      // A follower that works through its queue is busy, and a sync would cost it more than the wait does.
      const isBusy = follower.progress.name === 'replicating' && nowMs - this.#respondedMs <= usualMs;
      const limitMs = isBusy || hasJustResumed || sinceMs < this.#dividingUntilMs ? timeoutMs.max : usualMs;
      return nowMs - sinceMs > limitMs && (isInSync(state, follower) || follower.joining !== undefined);
    });
    this.#nextTimeout = isLate ? { ms: Math.min(timeoutMs.max, usualMs * 2), setAtMs: nowMs } : this.#timeout;
    return isLate;
  }

  /**
   * Shards that make the same proposal after one tick share a Raft command. Never rejects: the next tick
   * retries.
   */
  propose(proposal: Proposal): Promise<void> {
    const key = `${proposal.joins} ${proposal.version}`;
    const batch = this.#batches.get(key) ?? { shards: [], epochs: [], done: this.#commit(key, proposal) };
    this.#batches.set(key, batch);
    batch.shards.push(proposal.follower.shard);
    batch.epochs.push(proposal.follower.epoch);
    return batch.done;
  }

  async #commit(key: string, { joins, version }: Proposal): Promise<void> {
    const { control, log, view, peers } = this.#deps;
    const node = this.#node;
    this.#proposing++;
    if (joins) this.#joinedMs = this.clock.monotonicMs();
    await delay(this.clock, 1);
    const { shards = [], epochs = [] } = this.#batches.get(key) ?? {};
    this.#batches.delete(key);
    const isRemoval = !joins && shards.some((shard) => view.table.shards[shard]?.inSync.includes(node));
    const reachesOthers = isRemoval ? await peers.reachesOtherThan(node) : undefined;
    const change = { nodeId: node, isInSync: joins, reachesOthers, shards, epochs, version };
    try {
      await callThread(control, changeInSyncCall, change);
      this.#timeout = this.#nextTimeout;
      const fields = { node, shards: shards.length };
      if (joins) log.info(fields, 'Replica joined the in-sync set');
      else log.info(fields, 'Removed a lagging replica from the in-sync set');
    } catch (error) {
      const { stopped, refused } = proposalErrorCodes;
      const isExpected = error instanceof CodedError && (error.code === stopped || error.code === refused);
      if (!isExpected && !this.link.isClosed)
        log.warn({ node, err: errorText(error) }, 'Failed to update the in-sync replica set; retrying');
    }
    this.#proposing--;
  }

  /** After a failure, the catch-up slot stays free until the next tick. */
  endSync(follower: Follower, isDone: boolean): void {
    const isWholeShard = this.#catchingUp.get(follower);
    this.#catchingUp.delete(follower);
    if (isDone) {
      this.#failedMs.delete(follower);
      this.#sentMs.delete(follower);
    } else this.#failedMs.set(follower, this.clock.monotonicMs());
    if (!isDone || isWholeShard === undefined) return;
    this.#copied[isWholeShard ? 'wholeShards' : 'resumedShards']++;
    this.#deps.catchUps.inc();
    this.#startCatchUps();
  }

  /** Data that a node keeps refusing is sent again after pauses that double. */
  #isDue(follower: Follower): boolean {
    const [firstMs, lastMs] = this.#sentMs.get(follower) ?? [0, 0];
    return this.clock.monotonicMs() - lastMs >= Math.min(lastMs - firstMs, resendPauseMsMax);
  }

  /** A node without memory to spare still sends one shard at a time, or it could never give data away. */
  #hasFreeSlot(): boolean {
    const { size } = this.#catchingUp;
    return size < catchUpsAtOnce && size * spareBytesPerCatchUp <= this.#deps.spareBytes('growth');
  }

  #needsTurn({ shard }: { readonly shard: number }): boolean {
    const { view, moves } = this.#deps;
    const isBalancing = isBalancingTo(view.table.shards[shard], this.#node);
    return isBalancing && moves.wholeBytes(shard) >= turnBytesMin;
  }

  #startCatchUps(): void {
    for (const follower of this.#catchingUp.keys()) if (follower.isClosed) this.#catchingUp.delete(follower);
    while (this.#waiting.length > 0 && this.#hasFreeSlot()) {
      // The node receives one balancing shard at a time, so a second would only wait there.
      const mayBalance = ![...this.#catchingUp.keys()].some((follower) => this.#needsTurn(follower));
      const index = this.#waiting.findLastIndex(
        ({ follower }) => this.#isDue(follower) && (mayBalance || !this.#needsTurn(follower)),
      );
      const [next] = index < 0 ? [] : this.#waiting.splice(index, 1);
      if (next === undefined) break;
      const event: Event = { type: 'turn', follower: next.follower };
      if (next.follower.isClosed || next.actor.tell({ type: 'event', event }) !== 'queued') continue;
      this.#catchingUp.set(next.follower, false);
      this.#roundSinceMs ??= this.clock.monotonicMs();
    }
    if (this.#catchingUp.size + this.#waiting.length > 0 || this.#roundSinceMs === undefined) return;
    const seconds = (this.clock.monotonicMs() - this.#roundSinceMs) / 1000;
    if (this.#copied.resumedShards + this.#copied.wholeShards + this.#copied.bytes > 0)
      this.#deps.log.info({ node: this.#node, ...this.#copied, seconds }, 'Replica caught up');
    [this.#copied, this.#roundSinceMs] = [{ ...nothingCopied }, undefined];
  }
}
