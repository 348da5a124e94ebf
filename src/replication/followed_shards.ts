/**
 * The follower's side of replication: stores what owners send, in their order, through the shards' own actors. An
 * owner's WAL names series by numbers; what they mean is remembered for as long as its stream lasts.
 */
import { type Clock, CodedError, errorText, type Logger } from '../base/index.ts';
import { decodeWriteBatch, type WriteBatch } from '../model/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import { type AppendOutcome, ReplicaBatches, type ShardStore } from '../tsdb/index.ts';
import { ArrivingBlocks } from './arriving_blocks.ts';
import { blockKinds, decodeFrames, encodeStatuses, type FrameStatus, type ReplicaFrame } from './frames.ts';
import { areHandedOver, HandedBlocks } from './handed_blocks.ts';
import type { Replication } from './replication.ts';

/** A second less than the owner waits: what it does not hear in time it sends again, and everything that went with it. */
const takeDeadlineMs = 4_000;
/** One append, however busy the machine is. */
const appendDeadlineMs = 60_000;
/** Records that wait in a shard's mailbox. */
const appendsAtOnce = 250;
/** How long news of an ownership that the sender knows of may take. */
const newerTableMs = 1_000;
/** A stream remembers every series that it ever named: so many, or so many times those that are alive, are too many. */
const knownSeriesMin = 10_000;
const knownPerLivingMax = 4;

interface Stream {
  readonly number: number;
  readonly batches: ReplicaBatches;
  /** With so many series it is looked whether most of them are gone. */
  lookAt: number;
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly replication: Pick<Replication, 'passOn'>;
}

export class FollowedShards {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'host' | 'isMine'>;
  readonly #deps: Deps;
  readonly #streams = new Map<number, Stream>();
  readonly #blocks: ArrivingBlocks;
  readonly #handed: HandedBlocks;
  /**
   * Shards with appends, or blocks, under way for which nobody waits any more: what is sent again would only make it
   * worse.
   */
  readonly #clogged = new Set<string>();

  constructor(view: ClusterView, hosted: Pick<HostedShards, 'host' | 'isMine'>, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    const onFailure = (shard: number, error: unknown): void => this.#warn(shard, error);
    this.#blocks = new ArrivingBlocks(deps.clock, 0, onFailure);
    const passOn = deps.replication.passOn.bind(deps.replication);
    this.#handed = new HandedBlocks(view, hosted, { clock: deps.clock, passOn, onFailure });
  }

  /**
   * Stores the frames that are for this worker's shards. Resolves, when all of it is in their logs, with an encoded status for
   * each shard. Rejects with CodedError when the message can't be read.
   */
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

  async #takeAll(shard: number, frames: readonly ReplicaFrame[]): Promise<FrameStatus> {
    const epoch = Math.max(...frames.map((frame) => frame.epoch));
    // The sender knows a newer table. By an older one this node may own the shard, and would wait for replicas of its own.
    if (epoch > this.#epochOf(shard)) await this.#view.changed(newerTableMs);
    if (epoch > this.#epochOf(shard)) return 'failed';
    const isHandedOver = areHandedOver(frames);
    if (!isHandedOver && frames.some((frame) => this.#isStale(frame))) return 'stale';
    // Records need not wait for a block that comes beside them.
    const way = `${shard} ${isHandedOver || frames.every(({ kind }) => blockKinds.has(kind))}`;
    if (this.#clogged.has(way)) return 'failed';
    try {
      return await this.#inTime(way, isHandedOver ? this.#handed.take(frames) : this.#store(shard, frames));
    } catch (error) {
      this.#warn(shard, error);
      return 'failed';
    }
  }

  async #store(shard: number, frames: readonly ReplicaFrame[]): Promise<FrameStatus> {
    const { actor, store } = await this.#hosted.host(shard);
    const appends: Promise<AppendOutcome>[] = [];
    let block: FrameStatus = 'ok';
    let isUnknown = false;
    try {
      for (const frame of frames) {
        if (blockKinds.has(frame.kind)) {
          // Of one that came twice the last says how it stands.
          block = await this.#blocks.take(frame, store);
          continue;
        }
        const append = this.#batchOf(frame);
        // What follows may begin the stream that is to come next: without that its records would be unknown, too.
        if (append === 'unknownStream') isUnknown = true;
        if (append === undefined || append === 'unknownStream') continue;
        const { batch, epoch, isReplica } = append;
        appends.push(
          actor.ask<AppendOutcome>(
            (replyTo) => ({ type: 'append', batch, epoch, bypassOutOfOrder: !isReplica, isReplica, replyTo }),
            appendDeadlineMs,
          ),
        );
        // A replica that was down for long receives thousands of small records at once, more than its mailbox holds.
        if (appends.length % appendsAtOnce === 0) await appends.at(-1);
      }
      if (isUnknown) return 'unknownStream';
      const outcomes = await Promise.all(appends);
      this.#forgetGoneSeries(shard, store);
      // There was no room for some: they are not here.
      return outcomes.some(({ limited }) => limited > 0) ? 'failed' : block;
    } finally {
      // What came before a frame that could not be read is sent again, whatever became of it.
      for (const append of appends) append.catch(() => undefined);
    }
  }

  async #inTime<T>(way: string, appended: Promise<T>): Promise<T> {
    const { promise: late, reject } = Promise.withResolvers<never>();
    const timer = this.#deps.clock.after(takeDeadlineMs, () => {
      this.#clogged.add(way);
      const end = (): boolean => this.#clogged.delete(way);
      appended.then(end, end);
      reject(new CodedError('timeout', `not stored within ${takeDeadlineMs} ms`));
    });
    try {
      return await Promise.race([appended, late]);
    } finally {
      timer.cancel();
    }
  }

  #batchOf(
    frame: ReplicaFrame,
  ):
    | { readonly batch: WriteBatch; readonly epoch: number; readonly isReplica: boolean }
    | 'unknownStream'
    | undefined {
    const { shard, kind, bytes } = frame;
    if (kind === 'begin') {
      this.#streams.set(shard, {
        number: frame.stream,
        batches: new ReplicaBatches(),
        lookAt: knownSeriesMin,
      });
      return undefined;
    }
    if (kind === 'batch') return { batch: decodeWriteBatch(bytes), epoch: frame.dataEpoch, isReplica: false };
    const stream = this.#streams.get(shard);
    if (stream?.number !== frame.stream) return 'unknownStream';
    try {
      return { ...stream.batches.batchOf(bytes), isReplica: true };
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'bad_batch') throw error;
      this.#warn(shard, error);
      return 'unknownStream';
    }
  }

  #warn(shard: number, error: unknown): void {
    // The store has logged that its disk refuses writes.
    if (error instanceof CodedError && error.code === 'store_failed') return;
    this.#deps.log.warn({ shard, err: errorText(error) }, 'Failed to store replicated samples');
  }

  /** The owner begins anew with the series that there are when it hears that its stream is not known. */
  #forgetGoneSeries(shard: number, store: Pick<ShardStore, 'stats'>): void {
    const stream = this.#streams.get(shard);
    if (stream === undefined || stream.batches.seriesCount < stream.lookAt) return;
    stream.lookAt = Math.max(knownSeriesMin, store.stats().series * knownPerLivingMax);
    if (stream.batches.seriesCount >= stream.lookAt) this.#streams.delete(shard);
  }

  #epochOf(shard: number): number {
    return this.#view.table.shards[shard]?.epoch ?? 0;
  }

  /** Whether this node knows of a later ownership, or is no replica of the shard in this one. */
  #isStale({ shard, epoch }: ReplicaFrame): boolean {
    const entry = this.#view.table.shards[shard];
    if (entry === undefined) return true;
    const { self } = this.#view;
    const isReplica = entry.replicas.includes(self) || entry.inSync.includes(self);
    return entry.epoch > epoch || entry.owner === self || !isReplica;
  }
}
