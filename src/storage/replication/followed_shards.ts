/** Passes the frames from other nodes to this worker's ShardActors, unless they come from a former owner. */
import { type Clock, CodedError, type Logger } from '../../lib/base/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import { warnUnstored } from './block_receiver.ts';
import { blockKinds, decodeFrames, encodeStatuses, type FrameStatus, type ReplicaFrame } from './frames.ts';
import type { Replication } from './replication.ts';
import { emptyReplica, type Probe, type ProbeResult, respondToProbes } from './sync/probe.ts';

/** A second less than the owner waits: after a timeout it sends the frames of all shards again. */
const responseDeadlineMs = 4_000;
/** The end of a handed-off block includes sending it to the followers, within the rate limit. */
const storeDeadlineMs = 3_600_000;
/** How long to wait for a newer table that the sender already has. */
const newerTableMs = 1_000;

type Shards = Pick<HostedShards, 'host' | 'isMine' | 'hasData' | 'splits'>;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly replication: Pick<Replication, 'actors'>;
}

export class FollowedShards {
  readonly #view: ClusterView;
  readonly #hosted: Shards;
  readonly #deps: Deps;
  /** Shards that are still storing records, or blocks, after the response deadline. Retries would only add to them. */
  readonly #clogged = new Set<string>();

  constructor(view: ClusterView, hosted: Shards, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
  }

  /** Resolves with an encoded status for each of this worker's shards. Rejects when the message can't be read. */
  async take(payload: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const statuses = new Map<number, FrameStatus>();
    const byShard = Map.groupBy(decodeFrames(payload), ({ shard }) => shard);
    await Promise.all(
      [...byShard].map(async ([shard, frames]) => {
        if (this.#hosted.isMine(shard)) statuses.set(shard, await this.#takeAll(shard, frames));
      }),
    );
    return encodeStatuses(statuses);
  }

  /** Resolves with the encoded results for this worker's shards, if its stores have that number of splits. */
  probe(request: Uint8Array, splits: number): Promise<Uint8Array> {
    const hosted = this.#hosted;
    return respondToProbes(request, async (probe: Probe) => {
      const { shard, purpose } = probe;
      if (!hosted.isMine(shard) || hosted.splits.length !== splits || this.#view.isSplitting)
        return undefined;
      if (purpose !== 'handoff' && !hosted.hasData(shard)) return emptyReplica;
      await hosted.host(shard);
      const actor = this.#deps.replication.actors.get(shard);
      return actor?.ask<ProbeResult>((replyTo) => ({ type: 'probe', probe, replyTo }), responseDeadlineMs);
    });
  }

  async #takeAll(shard: number, frames: ReplicaFrame[]): Promise<FrameStatus> {
    const { splits } = this.#view;
    const deletion = frames.reduce((max, { lastDeletion = 0 }) => Math.max(max, lastDeletion), 0);
    // Wait for the deletion: if it were applied later, it would remove samples that were written after it.
    if (deletion > this.#view.deletions.last && !(await this.#view.learnsOfDeletion(deletion)))
      return 'failed';
    const epoch = Math.max(...frames.map((frame) => frame.epoch));
    const isAhead = (): boolean => epoch > (this.#view.table.shards[shard]?.epoch ?? 0);
    // Wait for the newer table. Under its old one this node may own the shard, and would wait for its own
    // followers.
    if (isAhead()) await this.#view.changed(newerTableMs);
    if (isAhead()) return 'failed';
    const isHandoff = frames[0]?.kind === 'handOver';
    if (!isHandoff && frames.some((frame) => this.#isStale(frame))) return 'stale';
    // Blocks and records have separate lanes, so that a slow block does not delay records.
    const lane = `${shard} ${isHandoff || frames.every(({ kind }) => blockKinds.has(kind))}`;
    if (this.#clogged.has(lane)) return 'failed';
    try {
      return await this.#inTime(lane, this.#store(shard, frames, splits));
    } catch (error) {
      warnUnstored(this.#deps.log, shard, error);
      return 'failed';
    }
  }

  async #store(shard: number, frames: ReplicaFrame[], splits: number): Promise<FrameStatus> {
    await this.#hosted.host(shard);
    if (!this.#view.isAt(splits)) return 'failed';
    const actor = this.#deps.replication.actors.get(shard);
    return (
      actor?.ask<FrameStatus>((replyTo) => ({ type: 'frames', frames, replyTo }), storeDeadlineMs) ?? 'failed'
    );
  }

  async #inTime<T>(lane: string, stored: Promise<T>): Promise<T> {
    const { promise: late, reject } = Promise.withResolvers<never>();
    const timer = this.#deps.clock.after(responseDeadlineMs, () => {
      this.#clogged.add(lane);
      const end = (): boolean => this.#clogged.delete(lane);
      stored.then(end, end);
      reject(new CodedError('timeout', `not stored within ${responseDeadlineMs} ms`));
    });
    try {
      return await Promise.race([stored, late]);
    } finally {
      timer.cancel();
    }
  }

  /** Whether this node knows of a later epoch, or is not a follower in this one. */
  #isStale({ shard, epoch }: ReplicaFrame): boolean {
    const entry = this.#view.table.shards[shard];
    if (entry === undefined) return true;
    const { self } = this.#view;
    const isReplica = entry.replicas.includes(self) || entry.inSync.includes(self);
    return entry.epoch > epoch || entry.owner === self || !isReplica;
  }
}
