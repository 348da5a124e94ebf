/** Starts a worker's ShardActors, tells them of the cluster and the time, and connects them to the other nodes. */

import { isBalancingTo, type ShardTable } from '../../cluster/index.ts';
import { Counter, Gauge, type Registry, type Timer } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import type { ActorRef, ActorSystem } from '../../lib/runtime/index.ts';
import { type ClusterView, type HostedShards, syncedCall } from '../shards/index.ts';
import { assertTableFollows } from './invariants.ts';
import { LateDeletions } from './late_deletions.ts';
import { isCaughtUp } from './machine/progress.ts';
import { isInSync } from './machine/state.ts';
import type { LiveReplica, ReplicaMessage } from './replica_messages.ts';
import { type Followed, type PeerDeps, ReplicaPeer, tickMs } from './replica_peer.ts';
import { shardProps } from './shard_actor.ts';

type Shards = Pick<HostedShards, 'startActors' | 'hosted' | 'store' | 'isMine' | 'host'>;

interface Deps extends Omit<PeerDeps, 'view' | 'catchUps'> {
  readonly system: Pick<ActorSystem, 'spawn' | 'kill'>;
  readonly registry: Registry;
  /** Called when this replica has samples that the shard's owner may lack. */
  readonly onAhead: (shard: number) => void;
  /** Called when this owner has stored the samples and notes of another node's handoff. */
  readonly onHandedOff: (shard: number) => void;
}

export class Replication {
  /** By open shard. */
  readonly actors: Map<number, ActorRef<ReplicaMessage>> = new Map();
  readonly #view: ClusterView;
  readonly #hosted: Shards;
  readonly #deps: Deps;
  readonly running: Map<number, LiveReplica> = new Map();
  readonly #inheritedEpochs = new Map<number, number>();
  readonly #peers = new Map<string, ReplicaPeer>();
  readonly #catchUps: Counter;
  /** The last table, if it was a committed one. */
  #table: ShardTable | undefined;
  #hasSeenTable = false;
  #tickTimer: Timer | undefined;
  #isStopped = false;
  #splitAtMs = Number.NEGATIVE_INFINITY;

  constructor(view: ClusterView, hosted: Shards, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    const registers = [deps.registry];
    const sentRecords = new Counter({
      name: 'torchring_replication_records_total',
      help: 'WAL records sent to other replicas, counted once per replica.',
      registers,
    });
    this.#catchUps = new Counter({
      name: 'torchring_replication_copied_shards_total',
      help: 'Shard catch-ups sent to other replicas.',
      registers,
    });
    const gauge = (name: string, help: string, value: () => number): void => {
      const metric: Gauge = new Gauge({ name, help, registers, collect: () => metric.set(value()) });
    };
    gauge('torchring_replication_waiting_bytes', 'Bytes queued for replication.', () =>
      [...this.#peers.values()].reduce((sum, { link }) => sum + link.waitingBytes, 0),
    );
    const isOut = ({ state, follower }: Followed): boolean => !isInSync(state, follower);
    const countOut = (): number => this.#followed().filter(isOut).length;
    gauge('torchring_replication_late_replicas', 'Replicas of owned shards that are not in sync.', countOut);
    const isBalancing = ({ follower }: Followed): boolean =>
      isBalancingTo(view.table.shards[follower.shard], follower.node);
    gauge(
      'torchring_replication_balancing_replicas',
      'Replicas of owned shards that are not in sync yet, and will replace one that is.',
      () => this.#followed().filter((one) => isOut(one) && isBalancing(one)).length,
    );
    const actorDeps = {
      view,
      log: deps.log,
      running: this.running,
      inheritedEpochs: this.#inheritedEpochs,
      peer: (node: string) => this.#peer(node),
      sentRecords,
      lateDeletions: new LateDeletions(view, hosted, deps),
      onAhead: deps.onAhead,
      onHandedOff: deps.onHandedOff,
      onSynced: (shard: number) => {
        // If this is lost, the replica is compared once it has joined.
        if (view.state.unverified !== undefined)
          callThread(deps.control, syncedCall, { shard, of: view.table.shards.length }).catch(
            () => undefined,
          );
      },
    };
    hosted.startActors((store) => {
      const actor = deps.system.spawn(shardProps(store, actorDeps), `shard-${store.shard}`);
      this.actors.set(store.shard, actor);
      return actor;
    });
  }

  /** To be called after every update of the cluster view. */
  reconcile(): void {
    const { self, table, isProvisional } = this.#view;
    if (!isProvisional) assertTableFollows(this.#table, table);
    this.#table = isProvisional ? undefined : table;
    for (const [shard, { owner, epoch, replicas, inSync }] of table.shards.entries()) {
      if (owner !== self || !this.#hosted.isMine(shard)) continue;
      if (!this.#hasSeenTable) this.#inheritedEpochs.set(shard, epoch);
      // An empty shard needs an actor too, for its replicas to join. HostedShards reports one that cannot be opened.
      if (this.#hosted.store(shard) === undefined && replicas.some((node) => !inSync.includes(node)))
        this.#hosted.host(shard).catch(() => undefined);
    }
    this.#hasSeenTable ||= table.version > 0;
    // An actor with a full mailbox sees the view at its next message.
    for (const actor of this.actors.values()) actor.tell({ type: 'event' });
    for (const [node, { link }] of this.#peers) if (this.#view.isLive(node)) link.retryNow();
    this.#tickLater();
  }

  /** For a split, once the stores are retired. Queued frames would otherwise arrive under the new number of splits. */
  async stopActors(): Promise<void> {
    await Promise.all([...this.actors.values()].map((actor) => this.#deps.system.kill(actor)));
    this.actors.clear();
    for (const { link } of this.#peers.values()) link.close();
    this.#peers.clear();
    this.#splitAtMs = this.#deps.clock.monotonicMs();
  }

  /** Whether every actor has seen the current table, and every follower that is in sync, or may yet join, has everything. */
  get isInSyncSetAccurate(): boolean {
    const current = [...this.running.values()].filter(({ state }) => state.cluster === this.#view.state);
    const isAccurate = ({ state, follower }: Followed): boolean =>
      isCaughtUp(follower) || !(isInSync(state, follower) || follower.joining?.isUnsure === true);
    return current.length === this.actors.size && this.#followed().every(isAccurate);
  }

  stop(): void {
    this.#isStopped = true;
    this.#tickTimer?.cancel();
    for (const { link } of this.#peers.values()) link.close();
  }

  #peer(node: string): ReplicaPeer {
    let peer = this.#peers.get(node);
    if (peer === undefined) {
      peer = new ReplicaPeer(node, {
        ...this.#deps,
        view: this.#view,
        catchUps: this.#catchUps,
        splitAtMs: this.#splitAtMs,
      });
      if (this.#isStopped) peer.link.close();
      this.#peers.set(node, peer);
      this.#tickLater();
    }
    return peer;
  }

  #followed(): Followed[] {
    const followed: Followed[] = [];
    for (const { state, actor } of this.running.values())
      for (const follower of state.followers?.values() ?? []) followed.push({ state, actor, follower });
    return followed;
  }

  /** Ticks continue as long as there is a peer. */
  #tickLater(): void {
    if (this.#isStopped) return;
    this.#tickTimer ??= this.#deps.clock.after(tickMs, () => {
      this.#tickTimer = undefined;
      const byNode = Map.groupBy(this.#followed(), ({ follower }) => follower.node);
      for (const [node, followed] of byNode) this.#peer(node).tick(followed);
      for (const [node, { link }] of this.#peers) {
        if (byNode.has(node) || [...this.running.values()].some(({ state }) => state.fence?.nodes.has(node)))
          continue;
        link.close();
        this.#peers.delete(node);
      }
      if (this.#peers.size > 0) this.#tickLater();
    });
  }
}
