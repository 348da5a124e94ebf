/** One worker's replication of shard 0 on virtual time, with the store and the peers that a test gives it. */

import type { ShardEntry } from '../../../cluster/index.ts';
import { Entrance, Registry, seededRandom, silentLogger } from '../../../lib/base/index.ts';
import type { WriteBatch } from '../../../lib/model/index.ts';
import { type ActorRef, ActorSystem } from '../../../lib/runtime/index.ts';
import { type DeterministicScheduler, TestInbox } from '../../../lib/runtime/testing/index.ts';
import {
  ClusterView,
  type ControlMessage,
  fenceOf,
  type PeerChannel,
  type ShardMessage,
} from '../../shards/index.ts';
import type { AppendOutcome, ShardStore } from '../../tsdb/index.ts';
import { FollowedShards } from '../followed_shards.ts';
import { decodeFrames, type ReplicaFrame } from '../frames.ts';
import { Replication } from '../replication.ts';
import { emptyReplica, respondToProbes } from '../sync/probe.ts';

/** Resolves with the encoded statuses. */
export type Peer = (frames: readonly ReplicaFrame[], payload: Uint8Array) => Promise<Uint8Array>;

/** For a fake store, which has nothing to sync. */
export const syncWithoutData: object = {
  barrier: () => Promise.resolve(),
  follow: () => undefined,
  syncTarget: {
    startStamping: () => {},
    endWriter: () => {},
    stopExpectingRecord: () => {},
    ownStamp: () => undefined,
  },
  syncSource: {
    stamps: new Map(),
    missing: () => undefined,
    metadataRecord: () => new Uint8Array(),
    stream: () => ({ prepare: (record: Uint8Array) => ({ record }), follow: () => {} }),
  },
};

export class ReplicaNode {
  readonly view: ClusterView;
  readonly control: TestInbox<ControlMessage> = new TestInbox('/control');
  readonly registry: Registry = new Registry();
  readonly replication: Replication;
  readonly followed: FollowedShards;
  /** Whether transfers are admitted. */
  hasRoom = true;
  /** The errors that the actor has escalated. */
  readonly escalated: unknown[] = [];
  actor!: ActorRef<ShardMessage>;
  /** The cluster version; default: that of this release. */
  clusterVersion: number | undefined;
  /** Responds to the node's probes. */
  probed: (request: Uint8Array) => Promise<Uint8Array> = (request) =>
    respondToProbes(request, async () => emptyReplica);
  /** How often the node has found that its owner lacks samples. */
  timesAhead = 0;
  readonly peers: Pick<PeerChannel, 'replicate' | 'reachesOtherThan'>;
  #version = 0;

  constructor(self: string, scheduler: DeterministicScheduler, store: ShardStore, peer: Peer) {
    const shared = { clock: scheduler.clock, random: seededRandom(1), log: silentLogger };
    const onEscalated = (_: string, error: unknown): void => void this.escalated.push(error);
    const system = new ActorSystem({ ...shared, scheduler, name: self, onEscalated });
    this.view = new ClusterView(self, 1, scheduler.clock);
    const hosted: ConstructorParameters<typeof Replication>[1] &
      ConstructorParameters<typeof FollowedShards>[1] = {
      splits: [],
      hosted: [store.shard],
      hasData: () => true,
      isDividing: false,
      isMine: () => true,
      store: () => store,
      host: async () => ({ store, actor: this.actor }),
      startActors: (start) => {
        this.actor = start(store);
      },
    };
    this.peers = {
      reachesOtherThan: async () => true,
      replicate: async (_, frames, encode, options) => {
        const payload = encode(frames).slice();
        return [
          await (options?.kind === undefined ? peer(decodeFrames(payload), payload) : this.probed(payload)),
        ];
      },
    };
    this.replication = new Replication(this.view, hosted, {
      spareBytes: () => Infinity,
      ...shared,
      system,
      control: this.control,
      registry: this.registry,
      peers: this.peers,
      moves: { expect: () => undefined, awaitBudget: () => Promise.resolve(), wholeBytes: () => 0 },
      onAhead: () => this.timesAhead++,
      onHandedOff: () => undefined,
    });
    this.followed = new FollowedShards(this.view, hosted, {
      ...shared,
      replication: this.replication,
      guard: {
        admits: async () => this.hasRoom,
        reserve: async () =>
          new Entrance({ clock: shared.clock, capacity: { size: 1 } }).enterAtOnce({ source: '', cost: 1 }),
      },
    });
  }

  /** By default node a owns the shard in epoch 1, and b is in sync. */
  table(entry: Partial<ShardEntry>, live: readonly string[] = ['a', 'b'], isProvisional = false): void {
    const shard = { owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [], ...entry };
    const table = { version: ++this.#version, shards: [shard] };
    const version = this.clusterVersion;
    this.view.update({ self: this.view.self, table, live, isProvisional, ...(version && { version }) });
    this.replication.reconcile();
  }

  /** The worker learns of deletion 1. */
  learnDeletion(selector: string, toMs: number = Infinity): void {
    const entries = [{ number: 1, selectors: [selector], fromMs: 0, toMs }];
    this.view.update({ ...this.view.state, deletions: { last: 1, entries } });
    this.replication.reconcile();
  }

  async append(batch: WriteBatch, lastDeletion?: number, bypassOutOfOrder = false): Promise<AppendOutcome> {
    const kind = bypassOutOfOrder || lastDeletion !== undefined ? 'merge' : 'internal';
    const write = {
      kind,
      batch,
      fence: fenceOf(this.view, 0, lastDeletion),
      epoch: 1,
      isRepeated: false,
    } as const;
    const [outcome] = await this.actor.ask<AppendOutcome[]>(
      (replyTo) => ({ type: 'append', writes: [write], options: { bypassOutOfOrder }, replyTo }),
      600_000,
    );
    return outcome as AppendOutcome;
  }
}
