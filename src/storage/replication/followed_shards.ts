/** Passes the frames from other nodes to this worker's ShardActors, unless they come from a former owner. */

import { type Clock, CodedError, type Logger, type Ticket } from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import { type ClusterView, type HostedShards, noteTurnCall, takeTurnCall } from '../shards/index.ts';
import { warnUnstored } from './block_receiver.ts';
import { blockKinds, decodeFrames, encodeStatuses, type FrameStatus, type ReplicaFrame } from './frames.ts';
import type { LossTracker } from './repair/loss_tracker.ts';
import type { Replication } from './replication.ts';
import { isStale } from './stale_frame.ts';
import { emptyReplica, type Probe, type ProbeResult, respondToProbes } from './sync/probe.ts';
import type { TransferGuard } from './transfer_guard.ts';

/** A second less than the owner waits: after a timeout it sends the frames of all shards again. */
const responseDeadlineMs = 4_000;
/** The end of a handed-off block includes sending it to the followers, within the rate limit. */
const storeDeadlineMs = 3_600_000;
/** How long to wait for a newer table that the sender already has. */
const newerTableMs = 1_000;
/** The shards of a larger message are stored in their actors' turns, so that other work runs in between. */
const atOnceBytesMax = 256 << 10;
/** Live records, and the few samples that are handed off after a failover, are stored without asking for room. */
const unguardedBytesMax = 16 << 10;

type Shards = Pick<HostedShards, 'host' | 'isMine' | 'hasData' | 'isDividing' | 'splits'>;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Gives balancing shards their turns. Without it, they need none. */
  readonly control?: Thread;
  readonly guard?: Pick<TransferGuard, 'admits' | 'reserve'>;
  readonly repair?: { readonly losses: Pick<LossTracker, 'verificationOf'> };
  readonly replication: Pick<Replication, 'actors' | 'running'>;
}

export class FollowedShards {
  readonly #view: ClusterView;
  readonly #hosted: Shards;
  readonly #deps: Deps;
  /** Shards that are still storing records, or blocks, after the response deadline. Retries would only add to them. */
  readonly #clogged = new Set<number>();
  /** Shards that were empty when their transfer began, until a probe finds them in sync. */
  readonly #arriving = new Set<number>();
  /** Shards that were given a turn, until their transfer ends. */
  readonly #inTurn = new Set<number>();

  constructor(view: ClusterView, hosted: Shards, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
  }

  /** Resolves with an encoded status for each of this worker's shards. Rejects when the message can't be read. */
  async take(payload: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const own = decodeFrames(payload).filter(({ shard }) => this.#hosted.isMine(shard));
    const byShard = Map.groupBy(own, ({ shard }) => shard);
    const statuses = new Map<number, FrameStatus>();
    const { promise: complete, resolve } = Promise.withResolvers<void>();
    const timer = this.#deps.clock.after(responseDeadlineMs, resolve);
    const storing: { readonly shard: number; readonly lane: number; readonly stored: Promise<void> }[] = [];
    for (const [shard, frames] of byShard) {
      const lane = laneOf(shard, frames);
      const followed = payload.length <= atOnceBytesMax ? this.#follow(shard, lane, frames) : undefined;
      const stored = (followed ?? this.#takeAll(shard, lane, frames)).then((status) => {
        if (this.#inTurn.has(shard)) this.#noteTurn(shard, endsTransfer(frames, status));
        if (statuses.set(shard, status).size === byShard.size) resolve();
      });
      storing.push({ shard, lane, stored });
    }
    if (byShard.size > 0) await complete;
    timer.cancel();
    for (const { shard, lane, stored } of storing) {
      if (statuses.has(shard)) continue;
      statuses.set(shard, 'failed');
      this.#clogged.add(lane);
      void stored.then(() => this.#clogged.delete(lane));
      warnUnstored(
        this.#deps.log,
        shard,
        new CodedError('timeout', `not stored within ${responseDeadlineMs} ms`),
      );
    }
    return encodeStatuses(statuses);
  }

  /** Resolves with the encoded results for this worker's shards, if its stores have that number of splits. */
  probe(request: Uint8Array, splits: number): Promise<Uint8Array> {
    return respondToProbes(request, (probe) =>
      probe.purpose === 'followInTurn'
        ? this.#compareInTurn({ ...probe, purpose: 'follow' }, splits)
        : this.#compare(probe, splits),
    );
  }

  async #compareInTurn(probe: Probe, splits: number): Promise<ProbeResult | undefined> {
    const { control } = this.#deps;
    if (!this.#hosted.isMine(probe.shard)) return undefined;
    if (control !== undefined && !(await callThread(control, takeTurnCall, probe.shard))) return undefined;
    this.#inTurn.add(probe.shard);
    const result = await this.#compare(probe, splits);
    // The transfer was refused, or this replica hands off first.
    if (result === undefined || result.isAhead) this.#noteTurn(probe.shard, true);
    return result;
  }

  /** If this is lost, the turn ends after a silence. */
  #noteTurn(shard: number, isLast: boolean): void {
    const { control } = this.#deps;
    if (isLast) this.#inTurn.delete(shard);
    if (control !== undefined) callThread(control, noteTurnCall, { shard, isLast }).catch(() => undefined);
  }

  async #compare(probe: Probe, splits: number): Promise<ProbeResult | undefined> {
    const hosted = this.#hosted;
    const { shard, purpose } = probe;
    // Nodes that start together compare before either adopts the table of a split.
    const isSplitting = purpose === 'compare' ? hosted.isDividing : this.#view.isSplitting;
    if (!hosted.isMine(shard) || hosted.splits.length !== splits || isSplitting) return undefined;
    const verification = this.#deps.repair?.losses.verificationOf(shard);
    if (this.#isInSync(shard)) this.#arriving.delete(shard);
    else if (!hosted.hasData(shard)) this.#arriving.add(shard);
    if (purpose !== 'handoff' && !hosted.hasData(shard))
      return purpose === 'follow' &&
        probe.stamps.size > 0 &&
        !this.#isInSync(shard) &&
        (await this.#deps.guard?.admits(shard, 'starting')) === false
        ? undefined
        : { ...emptyReplica, verification };
    await hosted.host(shard);
    const actor = this.#deps.replication.actors.get(shard);
    const result = await actor?.ask<ProbeResult>(
      (replyTo) => ({ type: 'probe', probe, replyTo }),
      responseDeadlineMs,
    );
    return result && { ...result, verification };
  }

  /** Undefined if the frames have to wait for anything. Never rejects. */
  #follow(shard: number, lane: number, frames: readonly ReplicaFrame[]): Promise<FrameStatus> | undefined {
    const { table, deletions, isSplitting } = this.#view;
    const isCurrent = (frame: ReplicaFrame): boolean =>
      frame.epoch === table.shards[shard]?.epoch &&
      (frame.lastDeletion ?? 0) <= deletions.last &&
      !isStale(this.#view, frame);
    if (isSplitting || this.#clogged.has(lane) || !frames.every(isCurrent)) return undefined;
    return this.#deps.replication.running.get(shard)?.follow(frames);
  }

  /** Never rejects. */
  async #takeAll(shard: number, lane: number, frames: ReplicaFrame[]): Promise<FrameStatus> {
    const { splits } = this.#view;
    const deletion = frames.reduce((max, { lastDeletion = 0 }) => Math.max(max, lastDeletion), 0);
    // Wait for the deletion: if it were applied later, it would remove samples that were written after it.
    if (deletion > this.#view.deletions.last && !(await this.#view.learnsOfDeletion(deletion)))
      return 'failed';
    const epoch = frames.reduce((max, frame) => Math.max(max, frame.epoch), 0);
    const isAhead = (): boolean => epoch > (this.#view.table.shards[shard]?.epoch ?? 0);
    // Wait for the newer table. Under its old one this node may own the shard, and would wait for its own
    // followers.
    if (isAhead()) await this.#view.changed(newerTableMs);
    if (isAhead()) return 'failed';
    const isHandoff = frames[0]?.kind === 'handOver';
    if (!isHandoff && frames.some((frame) => isStale(this.#view, frame))) return 'stale';
    if (this.#clogged.has(lane)) return 'failed';
    let reserved: Ticket | undefined;
    try {
      const bytes = this.#transferredBytes(shard, frames);
      if (bytes > 0 && frames.some(({ kind }) => kind === 'headPart'))
        reserved = await this.#deps.guard?.reserve(bytes);
      const stage = isHandoff || this.#arriving.has(shard) ? 'continuing' : 'catchingUp';
      if (bytes > 0 && (await this.#deps.guard?.admits(shard, stage, bytes)) === false) return 'failed';
      await this.#hosted.host(shard);
      const actor = this.#deps.replication.actors.get(shard);
      if (actor === undefined || !this.#view.isAt(splits)) return 'failed';
      return await actor.ask<FrameStatus>(
        (replyTo) => ({ type: 'frames', frames, replyTo }),
        storeDeadlineMs,
      );
    } catch (error) {
      warnUnstored(this.#deps.log, shard, error);
      return 'failed';
    } finally {
      reserved?.leave();
    }
  }

  #isInSync(shard: number): boolean {
    return this.#view.table.shards[shard]?.inSync.includes(this.#view.self) === true;
  }

  /** The bytes that need room. An in-sync replica stores whatever its owner has accepted. */
  #transferredBytes(shard: number, frames: readonly ReplicaFrame[]): number {
    const isHandoff = frames[0]?.kind === 'handOver';
    if (!isHandoff && this.#isInSync(shard)) return 0;
    const bytes = frames.reduce((sum, frame) => sum + frame.bytes.length, 0);
    const isStored = frames.some(({ kind }) => kind === 'piece' || kind === 'headPart');
    return isStored || bytes > unguardedBytesMax ? bytes : 0;
  }
}

/** A shard's blocks and records have separate lanes, so that a slow block does not delay records. */
function laneOf(shard: number, frames: readonly ReplicaFrame[]): number {
  const isBulk = frames[0]?.kind === 'handOver' || frames.every(({ kind }) => blockKinds.has(kind));
  return shard * 2 + Number(isBulk);
}

/** A sync ends with the owner's stamps. After a refusal, the owner starts another. */
function endsTransfer(frames: readonly ReplicaFrame[], status: FrameStatus): boolean {
  const isRefused = status === 'failed' || status === 'stale' || status === 'unknownStream';
  return isRefused || frames.some(({ kind }) => kind === 'merge' || kind === 'adopt');
}
