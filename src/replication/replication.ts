/**
 * The owner's side of replication: of every shard that this worker owns each record of the WAL goes to the other
 * replicas, and an append is acknowledged when the in-sync set have it. One that does not result is first taken out
 * of the committed table. One that lacks something gets it, and is put in again when it is caught up.
 */

import {
  type Clock,
  CodedError,
  errorText,
  type Logger,
  type Random,
  type Registry,
  type Timer,
} from '../base/index.ts';
import { proposalErrorCodes, type ShardEntry, type ShardTable } from '../cluster/index.ts';
import type { ActorRef } from '../runtime/index.ts';
import type { ClusterView, ControlMessage, HostedShards, PeerChannel } from '../shards/index.ts';
import { actorErrorCodes, notOwnerError, tableValidMs } from '../shards/index.ts';
import type { BlockCopy, ShardStore } from '../tsdb/index.ts';
import { Absences } from './absences.ts';
import { FollowerStream } from './follower_stream.ts';
import { FormerReplicaFences } from './former_replica_fences.ts';
import type { ReplicaFrame } from './frames.ts';
import { encodeFrames } from './frames.ts';
import { assertReplicable, assertTableFollows } from './invariants.ts';
import { registerReplicationMetrics } from './metrics.ts';
import { type Copied, nothingCopied } from './missed_records.ts';
import type { Moves } from './moves.ts';
import { PeerLink } from './peer_link.ts';
import { ReplicaTimeouts } from './replica_timeouts.ts';
import { fetchBlock } from './sent_blocks.ts';

const watchMs = 250;
const changeDeadlineMs = 10_000;
/** Shards that a node gets at the same time: most are small, and each needs several answers. */
const copiesAtOnce = 8;
/** Whether a replica has joined shows in the table; if it does not, it is asked again. */
const joinAgainMs = 5_000;
/** While a node gets one shard after the other it joins with several at a time: each time all nodes get a new table. */
const joinPauseMs = 2_000;

interface Joining {
  /** Of the table since which everything waits for the replica. */
  readonly version: number;
  readonly askedMs: number;
  /** A former life of this worker may have asked for it: the replica has to leave before it can be relied on or ignored. */
  readonly isUnsure: boolean;
}

interface OwnedShard {
  readonly epoch: number;
  readonly store: ShardStore;
  /** By node. */
  readonly followers: Map<string, FollowerStream>;
  /** With which disk each of them has what it was sent. */
  readonly disks: Map<string, number>;
  /**
   * Replicas that are to join the in-sync set. Everything waits for them until they have joined, or are known to have
   * left again.
   */
  readonly joining: Map<string, Joining>;
  /**
   * Replicas that are asked to leave the in-sync set, with the time until which they may answer queries by a table
   * from before. Until then everything waits for them, too.
   */
  readonly leaving: Map<string, number>;
}

interface Followed {
  readonly shard: number;
  readonly owned: OwnedShard;
  readonly stream: FollowerStream;
}

interface Deps {
  readonly control: ActorRef<ControlMessage>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  readonly moves: Pick<Moves, 'begin' | 'leave'>;
  readonly peers: PeerChannel;
}

export class Replication {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'hosted' | 'store' | 'isMine' | 'host'>;
  readonly #deps: Deps;
  readonly #owned = new Map<number, OwnedShard>();
  readonly #links = new Map<string, PeerLink>();
  /** Of calls and streams of this worker's life. */
  readonly #life: number;
  #streams = 0;
  #records = 0;
  #copiedShards = 0;
  #timer: Timer | undefined;
  readonly #absences: Absences;
  /** Nodes for which the table is being changed. */
  readonly #changing = new Set<string>();
  /** Nodes to which everything is being sent. */
  readonly #exporting = new Set<string>();
  readonly #timeouts = new ReplicaTimeouts();
  readonly #formerReplicas: FormerReplicaFences;
  /** The committed one that was followed last. */
  #table: ShardTable | undefined;
  /** When each node was last asked to join. */
  readonly #joinedMs = new Map<string, number>();
  /** Shards that this node owned by the first table that the worker saw, with the epochs: what it did before it does not know. */
  #inherited: Map<number, number> | undefined;
  #isStopped = false;

  constructor(
    view: ClusterView,
    hosted: Pick<HostedShards, 'hosted' | 'store' | 'isMine' | 'host'>,
    deps: Deps,
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    this.#life = deps.random.below(2 ** 31);
    this.#absences = new Absences(view, hosted, deps.clock);
    this.#formerReplicas = new FormerReplicaFences(deps.clock, (node, frame, done) =>
      this.#linkTo(node).send(frame, done),
    );
    registerReplicationMetrics(deps.registry, {
      records: () => this.#records,
      copiedShards: () => this.#copiedShards,
      waitingBytes: () => [...this.#links.values()].reduce((sum, { waitingBytes }) => sum + waitingBytes, 0),
      lateReplicas: () => this.#countOutOfOrder(),
    });
  }

  #countOutOfOrder(): number {
    let late = 0;
    for (const [shard, { followers }] of this.#owned)
      for (const node of followers.keys()) if (!this.#isInSync(shard, node)) late++;
    return late;
  }

  /** Follows the table; to be called when it or the members have changed, and when a shard was opened. */
  reconcile(): void {
    if (this.#isStopped) return;
    if (!this.#view.isProvisional) assertTableFollows(this.#table, this.#view.table);
    this.#noteInherited();
    this.#openCopied();
    // Before those who have left are forgotten.
    this.#absences.follow((shard, node) => this.#owned.get(shard)?.followers.get(node)?.storedThrough);
    for (const shard of this.#hosted.hosted) {
      this.#part(shard);
      this.#reconcileShard(shard);
    }
    this.#table = this.#view.isProvisional ? undefined : this.#view.table;
    for (const [node, link] of this.#links) {
      if (this.#streamsTo(node).length === 0 && !this.#formerReplicas.has(node)) {
        link.close();
        this.#links.delete(node);
        this.#joinedMs.delete(node);
      } else if (this.#view.isLive(node)) link.retryNow();
    }
    this.#watch();
  }

  /** Whether none of those whom the table has in sync lacks something. */
  get isInSyncSetAccurate(): boolean {
    for (const [shard, { followers }] of this.#owned) {
      for (const [node, stream] of followers)
        if (stream.needsExport && this.#isInSync(shard, node)) return false;
    }
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#absences.stop();
    this.#formerReplicas.stop();
    for (const link of this.#links.values()) link.close();
  }

  #noteInherited(): void {
    const { self, table } = this.#view;
    if (this.#inherited !== undefined || table.version === 0) return;
    this.#inherited = new Map();
    for (const [shard, { owner, epoch }] of table.shards.entries())
      if (owner === self) this.#inherited.set(shard, epoch);
  }

  /** A shard without data has to be opened for its replicas to be found level. */
  #openCopied(): void {
    const { self, table } = this.#view;
    for (const [shard, entry] of table.shards.entries()) {
      if (entry.owner !== self || !this.#hosted.isMine(shard) || this.#hosted.store(shard) !== undefined)
        continue;
      if (entry.replicas.every((node) => entry.inSync.includes(node))) continue;
      // `onOpened` goes on from there, and the node says itself what can't be opened.
      this.#hosted.host(shard).catch(() => undefined);
    }
  }

  /** Who had the shard by the table before, and is there, may still answer for it. */
  #part(shard: number): void {
    const { self, table, isProvisional } = this.#view;
    const [before, entry] = [this.#table?.shards[shard], table.shards[shard]];
    if (before === entry || entry?.owner !== self || isProvisional) return;
    const others = othersOf(entry, self);
    const gone = (before?.inSync ?? []).filter(
      (node) => node !== self && !others.includes(node) && this.#view.isLive(node),
    );
    if (gone.length > 0) this.#formerReplicas.begin(shard, entry.epoch, gone);
  }

  #reconcileShard(shard: number): void {
    const entry = this.#view.table.shards[shard];
    const store = this.#hosted.store(shard);
    const known = this.#owned.get(shard);
    const { self } = this.#view;
    const nodes = entry?.owner === self ? othersOf(entry, self) : [];
    const isAlone = nodes.length === 0 && this.#formerReplicas.of(shard) === undefined;
    if (known !== undefined && (isAlone || known.epoch !== entry?.epoch || entry.owner !== self)) {
      this.#owned.delete(shard);
      known.store.setReplicator(undefined);
      const isOwner = entry?.owner === self && known.epoch === entry.epoch;
      for (const stream of known.followers.values()) this.#end(shard, stream, isOwner);
    }
    if (entry?.owner !== self || store === undefined || isAlone) return;
    const owned = this.#owned.get(shard) ?? this.#own(shard, entry, store);
    for (const [node, stream] of owned.followers) {
      if (nodes.includes(node)) continue;
      this.#end(shard, stream, true);
      owned.followers.delete(node);
      owned.joining.delete(node);
    }
    for (const [node, { version }] of owned.joining) {
      if (entry.inSync.includes(node) || (entry.lastLeave ?? 0) > version) owned.joining.delete(node);
    }
    for (const node of nodes) {
      const isInSync = entry.inSync.includes(node);
      const stream = owned.followers.get(node);
      const disk = this.#view.diskOf(node);
      if (stream === undefined)
        owned.followers.set(node, this.#follow(shard, owned, node, isInSync && !this.#view.isUnlisted));
      // It was no replica for a moment, of which this node has not heard.
      else if (!isInSync && owned.disks.get(node) !== disk) stream.distrust();
      owned.disks.set(node, disk);
      if (!isInSync && !owned.joining.has(node) && !owned.leaving.has(node)) stream?.release();
    }
  }

  /**
   * Nobody waits for a replica any more. Without a quorum that says nothing of the others, who may have stored what
   * is waited for in an ownership that is over by now: they are asked again, when the append is made once more.
   */
  #end(shard: number, stream: FollowerStream, isOwner: boolean): void {
    if (isOwner && !this.#view.isProvisional) stream.release();
    stream.close(notOwnerError(shard, this.#view.self));
  }

  #own(shard: number, { epoch, replicas, inSync }: ShardEntry, store: ShardStore): OwnedShard {
    const owned: OwnedShard = {
      epoch,
      store,
      followers: new Map(),
      disks: new Map(),
      joining: new Map(),
      leaving: new Map(),
    };
    this.#owned.set(shard, owned);
    if (this.#inherited?.get(shard) === epoch) {
      const joining = { version: this.#view.table.version, askedMs: 0, isUnsure: true };
      for (const node of replicas) if (!inSync.includes(node)) owned.joining.set(node, joining);
    }
    this.#inherited?.delete(shard);
    store.setReplicator((record, mayWait) => this.#replicate(shard, owned, record, mayWait));
    return owned;
  }

  #follow(shard: number, { epoch, store }: OwnedShard, node: string, isComplete: boolean): FollowerStream {
    const { clock, moves } = this.#deps;
    const link = this.#linkTo(node);
    const nextStream = (): number => this.#nextStream();
    const missedSince = (): number | undefined => this.#absences.missedSince(shard, node);
    const leave = (samples: number, bytes: number): Promise<void> => moves.leave(shard, node, samples, bytes);
    const toReplica = { link, nextStream, isComplete, missedSince, leave };
    return new FollowerStream({ shard, epoch, store, clock, ...toReplica });
  }

  #nextStream(): number {
    return this.#life * 2 ** 20 + (++this.#streams % 2 ** 20);
  }

  /**
   * Brings a block that a holder hands over to all replicas that are awaited: to be called before it is one of this
   * store's, and rejects when one of them does not take it now; and once more when it `isStored`, for those who were
   * not awaited before. Others get it with everything else.
   */
  async passOn(shard: number, copy: BlockCopy, isStored: boolean): Promise<void> {
    await this.#formerReplicas.of(shard);
    const owned = this.#owned.get(shard);
    if (owned === undefined) return;
    const { clock, moves } = this.#deps;
    const pass = async ([node, stream]: [string, FollowerStream]): Promise<void> => {
      const isAwaited = (): boolean => this.#isAwaited(shard, owned, node);
      const frame = { shard, epoch: owned.epoch, stream: this.#nextStream(), dataEpoch: 0 };
      const call = (frames: readonly ReplicaFrame[]): Promise<readonly Uint8Array[]> =>
        this.#deps.peers.replicate(node, frames, encodeFrames, { isBulk: true });
      const leave = (bytes: number): Promise<void> => moves.leave(shard, node, 0, bytes);
      const options = { call, clock, leave, isOver: () => !isAwaited() };
      const delivery = isAwaited() ? await fetchBlock(copy, frame, options) : 'lost';
      if (delivery === 'ok' || delivery === 'hasBlock') return;
      if (isStored) stream.distrust();
      else if (isAwaited())
        throw new CodedError(actorErrorCodes.unavailable, `${node} did not accept a block: ${delivery}`);
    };
    await Promise.all(Array.from(owned.followers, pass));
  }

  #isAwaited(shard: number, { joining, leaving }: OwnedShard, node: string): boolean {
    return this.#isInSync(shard, node) || joining.has(node) || leaving.has(node);
  }

  #replicate(
    shard: number,
    owned: OwnedShard,
    record: Uint8Array,
    mayWait: boolean,
  ): Promise<void> | undefined {
    const entry = this.#view.table.shards[shard];
    if (!this.#isStopped) assertReplicable(shard, entry, this.#view.self, owned);
    const inSync = entry?.inSync ?? [];
    const { followers, joining, leaving } = owned;
    const parted = this.#formerReplicas.of(shard);
    const awaited: Promise<void>[] = parted === undefined ? [] : [parted];
    this.#records += followers.size;
    for (const [node, stream] of followers) {
      const isAwaited = inSync.includes(node) || joining.has(node) || leaving.has(node);
      // One that is to join is caught up only when nothing is on its way to it.
      const stored = stream.record(record, isAwaited, mayWait && inSync.includes(node));
      if (stored !== undefined) awaited.push(stored);
    }
    if (awaited.length === 0) return undefined;
    this.#watch();
    return awaited.length === 1 ? awaited[0] : Promise.all(awaited).then(() => undefined);
  }

  #linkTo(node: string): PeerLink {
    const known = this.#links.get(node);
    if (known !== undefined) return known;
    const { clock, log } = this.#deps;
    const link = new PeerLink({
      clock,
      call: (frames) => this.#deps.peers.replicate(node, frames, encodeFrames),
      onFailure: (reason) => log.debug({ node, err: reason }, 'Failed to replicate samples to a node'),
    });
    this.#links.set(node, link);
    return link;
  }

  #streamsTo(node: string): readonly Followed[] {
    const found: Followed[] = [];
    for (const [shard, owned] of this.#owned) {
      const stream = owned.followers.get(node);
      if (stream !== undefined) found.push({ shard, owned, stream });
    }
    return found;
  }

  /** Looks now and then who is late and who is caught up, as long as there are replicas. */
  #watch(): void {
    if (this.#timer !== undefined || this.#isStopped || this.#links.size === 0) return;
    this.#timer = this.#deps.clock.after(watchMs, () => {
      this.#timer = undefined;
      for (const node of this.#links.keys()) this.#look(node);
      this.#watch();
    });
  }

  #look(node: string): void {
    const streams = this.#streamsTo(node);
    if (this.#haveLeft(node, streams)) this.reconcile();
    if (this.#changing.has(node)) return;
    const isAwaited = ({ shard, owned }: Followed): boolean =>
      this.#isInSync(shard, node) || owned.joining.has(node);
    const awaited = streams.filter(isAwaited);
    // What one shard waits for in vain the others will, too: they leave together.
    const nowMs = this.#deps.clock.monotonicMs();
    const limitMs = this.#timeouts.limitMs(node, nowMs);
    const isLate = awaited.some(({ stream }) => stream.waitingMs > limitMs);
    if (isLate) this.#timeouts.noteLate(node, nowMs);
    const leaving = isLate
      ? awaited
      : awaited.filter(({ owned, stream }) => stream.needsExport || owned.joining.get(node)?.isUnsure);
    if (leaving.length > 0) this.#change(node, false, leaving);
    if (!this.#view.acceptsSamples(node)) return;
    if (leaving.length === 0 && this.#links.get(node)?.isReachable === true) this.#join(node, streams);
    this.#export(node, streams);
  }

  /** Whether the node need not be awaited any more for any of these because it has left them. */
  #haveLeft(node: string, streams: readonly Followed[]): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    const done = streams.filter(({ owned }) => (owned.leaving.get(node) ?? Infinity) <= nowMs);
    for (const { owned } of done) owned.leaving.delete(node);
    return done.length > 0;
  }

  #join(node: string, streams: readonly Followed[]): void {
    const nowMs = this.#deps.clock.monotonicMs();
    const lastMs = this.#joinedMs.get(node) ?? Number.NEGATIVE_INFINITY;
    if (this.#exporting.has(node) && nowMs - lastMs < joinPauseMs) return;
    const level = streams.filter((each) => each.stream.isCaughtUp && this.#mayJoin(each, node));
    if (level.length === 0) return;
    this.#joinedMs.set(node, nowMs);
    this.#change(node, true, level);
  }

  /** Whether the group would take it in, and was not just asked to. */
  #mayJoin({ shard, owned }: Followed, node: string): boolean {
    const { replicas = [], inSync = [] } = this.#view.table.shards[shard] ?? {};
    if (!replicas.includes(node) || inSync.includes(node) || this.#isHolder(shard, node)) return false;
    const joining = owned.joining.get(node);
    return joining === undefined || this.#deps.clock.monotonicMs() - joining.askedMs > joinAgainMs;
  }

  /** What a holder has is handed off first. */
  #isHolder(shard: number, node: string): boolean {
    return this.#view.table.shards[shard]?.holders.includes(node) === true;
  }

  #isInSync(shard: number, node: string): boolean {
    return this.#view.table.shards[shard]?.inSync.includes(node) === true;
  }

  /** Has the table changed. What is written from now on waits for who is joining. */
  #change(node: string, joins: boolean, streams: readonly Followed[]): void {
    this.#changing.add(node);
    const { version } = this.#view.table;
    const joining = { version, askedMs: this.#deps.clock.monotonicMs(), isUnsure: false };
    if (joins) for (const { owned } of streams) owned.joining.set(node, joining);
    const leaving = joins ? [] : streams.filter(({ shard }) => this.#isInSync(shard, node));
    for (const { owned } of leaving) owned.leaving.set(node, Infinity);
    const shards = streams.map(({ shard }) => shard);
    const epochs = streams.map(({ owned }) => owned.epoch);
    const change = { nodeId: node, isInSync: joins, shards, epochs, version };
    this.#deps.control
      .ask<void>((replyTo) => ({ type: 'changeInSync', ...change, replyTo }), changeDeadlineMs)
      .then(
        () => {
          const text = joins
            ? 'Replica joined the in-sync set'
            : 'Removed a lagging replica from the in-sync set';
          this.#deps.log.info({ node, shards: shards.length }, text);
        },
        (error: unknown) => {
          const hasLeft = error instanceof CodedError && error.code === proposalErrorCodes.stopped;
          if (this.#isStopped || hasLeft) return;
          const text = 'Failed to update the in-sync replica set; retrying';
          this.#deps.log.warn({ node, err: errorText(error) }, text);
        },
      )
      .finally(() => {
        this.#changing.delete(node);
        const untilMs = this.#deps.clock.monotonicMs() + tableValidMs;
        for (const { owned } of leaving) owned.leaving.set(node, untilMs);
        this.reconcile();
      });
  }

  /** Sends a few shards at a time to a replica that lacks more than what is on its way, and is not awaited. */
  #export(node: string, streams: readonly Followed[]): void {
    if (this.#exporting.has(node)) return;
    const lacking = streams.filter(
      ({ shard, owned, stream }) =>
        stream.needsExport &&
        !this.#isInSync(shard, node) &&
        !owned.joining.has(node) &&
        !this.#isHolder(shard, node),
    );
    if (lacking.length === 0) return;
    const copies = ({ shard }: Followed): number => this.#view.table.shards[shard]?.inSync.length ?? 0;
    lacking.sort((a, b) => copies(a) - copies(b));
    this.#exporting.add(node);
    const { clock, log } = this.#deps;
    const sinceMs = clock.monotonicMs();
    const copied = { ...nothingCopied };
    this.#copyAll(node, lacking, copied)
      .catch((error: unknown) => {
        if (this.#isStopped) return;
        log.warn({ node, err: errorText(error) }, 'Failed to copy shards to a replica; retrying');
      })
      .finally(() => {
        this.#exporting.delete(node);
        this.#copiedShards += copied.resumedShards + copied.wholeShards;
        if (copied.resumedShards + copied.wholeShards + copied.bytes === 0) return;
        const seconds = (clock.monotonicMs() - sinceMs) / 1000;
        log.info({ node, ...copied, seconds }, 'Replica caught up');
      });
  }

  /** Ends when nothing is under way any more. Rejects with the first that failed. */
  async #copyAll(node: string, lacking: readonly Followed[], copied: Copied): Promise<void> {
    const waiting = lacking.values();
    const run = async (): Promise<void> => {
      for (const each of waiting) if (!(await this.#copy(node, each, copied))) return;
    };
    const ends = await Promise.allSettled(Array.from({ length: copiesAtOnce }, run));
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  /**
   * What the replica missed, if that is known and still in the WAL, else everything. Resolves with whether it took
   * it.
   */
  async #copy(node: string, { shard, stream }: Followed, copied: Copied): Promise<boolean> {
    this.#deps.moves.begin(shard, node);
    const since = this.#absences.missedSince(shard, node);
    if (since === undefined) return stream.export(copied);
    const passed = (sequence: number): void => this.#absences.caughtUp(shard, node, sequence);
    const result = await stream.resume(since, passed, copied);
    if (result !== undefined) return result;
    this.#absences.forget(shard, node);
    return stream.export(copied);
  }
}

function othersOf({ replicas, inSync }: ShardEntry, self: string): string[] {
  return [...new Set([...replicas, ...inSync])].filter((node) => node !== self);
}
