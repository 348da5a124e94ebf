/** Stores the frames that a ShardActor receives: from the owner, or from a node that hands off to the owner. */

import { ByteReader, CodedError, delay, type Logger } from '../../lib/base/index.ts';
import { actorErrorCodes } from '../shards/index.ts';
import { type BlockCopy, hasStamp, readStampVector, type ShardStore } from '../tsdb/index.ts';
import { BlockReceiver, blockOriginOf, warnUnstored } from './block_receiver.ts';
import { blockKinds, type FrameStatus, type ReplicaFrame } from './frames.ts';
import { type InboundDeps, InboundStream } from './inbound_stream.ts';
import { isStale } from './stale_frame.ts';

/** A replica that was down for long receives thousands of records at once; other work gets a turn after this many. */
const appendsAtOnce = 250;
/** Other work also gets a turn after this time, because a record that creates a thousand series takes milliseconds. */
const sliceMs = 20;
/** A stream remembers every series that it has defined. It is restarted at this many, or this multiple of the active ones. */
const knownSeriesMin = 10_000;
const knownPerActiveMax = 4;
/** How long another node's handoff waits for a silent sender. */
const handoffTurnMs = 10_000;

interface Deps extends InboundDeps {
  readonly log: Logger;
  /** Sends a block to the followers that writes wait for, and resolves with their streams. */
  readonly passOn: (copy: BlockCopy) => Promise<ReadonlySet<number>>;
  /** Makes the followers hand off a block that they have taken and this replica has not stored. */
  readonly syncAgain: () => void;
  /** Resolves when those followers have everything that this replica has. */
  readonly barrier: () => Promise<void>;
}

export class FrameReceiver {
  readonly #store: ShardStore;
  readonly #deps: Deps;
  readonly #blocks: BlockReceiver;
  #stream: InboundStream | undefined;
  #seriesMax = knownSeriesMin;

  constructor(store: ShardStore, deps: Deps) {
    this.#store = store;
    this.#deps = deps;
    this.#blocks = new BlockReceiver(store, deps);
  }

  /** Whether these are only records, and the next ones of the current stream. */
  continues(frames: readonly ReplicaFrame[]): boolean {
    const current = this.#stream;
    return frames.every(
      ({ kind, stream, place }, at) =>
        kind === 'record' && stream === current?.number && place?.index === current.applied + at,
    );
  }

  /** Resolves when the frames are in the WAL. For a block, the last frame decides the status. */
  async take(frames: readonly ReplicaFrame[]): Promise<FrameStatus> {
    const first = frames[0];
    if (first?.kind === 'handOver') return this.#takeHandedOff(first, frames.slice(1));
    const stored: Promise<boolean>[] = [];
    let status: FrameStatus = 'ok';
    let isUnknown = false;
    const { clock } = this.#deps;
    let sliceEndMs = clock.monotonicMs() + sliceMs;
    for (const frame of frames) {
      if (frame !== first && clock.monotonicMs() > sliceEndMs) {
        await delay(clock, 0);
        sliceEndMs = clock.monotonicMs() + sliceMs;
      }
      if (blockKinds.has(frame.kind))
        status = await this.#blocks.take(frame, 0, {
          origin: blockOriginOf(frame),
          passOn: async () => this.#assertCurrent(frame),
        });
      else if (frame.kind === 'begin') isUnknown = !this.#begin(frame) || isUnknown;
      else {
        // A later frame may begin the next stream, so the rest is read anyway.
        const stream = this.#streamOf(frame);
        isUnknown ||= stream === undefined;
        if (stream === undefined) continue;
        const taken = this.#takeInto(stream, frame);
        if (stored.push(taken) % appendsAtOnce === 0 || stream.applied < stream.received)
          isUnknown = !(await taken) || isUnknown;
      }
    }
    for (const taken of stored) isUnknown ||= !(await taken);
    if (isUnknown) return 'unknownStream';
    this.#forgetGoneSeries();
    return status;
  }

  /**
   * A block may outlast its epoch on the way to the disk. Its record then never follows, so no stamp would stand for it,
   * and as the next owner this replica would leave it out of its syncs.
   */
  #assertCurrent(frame: ReplicaFrame): void {
    if (isStale(this.#deps.view, frame))
      throw new CodedError(
        actorErrorCodes.notOwner,
        `this node no longer follows the sender in shard ${frame.shard}`,
      );
  }

  /** False if this replica no longer has the stamps that it reported. */
  #begin({ stream, place, bytes }: ReplicaFrame): boolean {
    if (place !== undefined) {
      // The message has arrived twice.
      if (this.#stream?.number === stream) return true;
      this.#store.syncTarget.startStamping();
      const { stamps } = this.#store.syncSource;
      const reported = [...readStampVector(new ByteReader(bytes))];
      if (!reported.every(([writer, number]) => hasStamp(stamps, { writer, number }))) return false;
    }
    this.#stream = new InboundStream(stream, this.#store, this.#deps);
    this.#seriesMax = knownSeriesMin;
    return true;
  }

  #streamOf({ stream: number, place }: ReplicaFrame): InboundStream | undefined {
    const stream = this.#stream;
    return stream?.number === number && (place?.index ?? 0) <= stream.received ? stream : undefined;
  }

  /** Resolves with whether the frame is stored. If not, the stream has ended. */
  #takeInto(stream: InboundStream, frame: ReplicaFrame): Promise<boolean> {
    const isRepeated = frame.place !== undefined && frame.place.index < stream.received;
    return (isRepeated ? stream.last : stream.take(frame)).then(
      () => true,
      (error: unknown) => {
        if (this.#stream === stream) {
          this.#stream = undefined;
          warnUnstored(this.#deps.log, frame.shard, error);
        }
        return false;
      },
    );
  }

  /**
   * Drops a stream that has defined too many series. The owner then gets `unknownStream` and begins a new
   * one.
   */
  #forgetGoneSeries(): void {
    const known = this.#stream?.batches.seriesCount ?? 0;
    if (known < this.#seriesMax) return;
    this.#seriesMax = Math.max(knownSeriesMin, this.#store.stats().series * knownPerActiveMax);
    if (known >= this.#seriesMax) this.#stream = undefined;
  }

  /** Like a write, a handoff is acknowledged once all awaited followers have it. */
  async #takeHandedOff(
    { shard, epoch, dataEpoch: placedSince }: ReplicaFrame,
    frames: readonly ReplicaFrame[],
  ): Promise<FrameStatus> {
    const { view, barrier } = this.#deps;
    const isOwner = (): boolean => view.owns(shard) && view.table.shards[shard]?.epoch === epoch;
    if (!isOwner()) return 'stale';
    // Queries with this node's table would treat series as complete that now span two shards.
    if (view.isProvisional || placedSince > view.placedSince) return 'failed';
    const stream = new InboundStream(0, this.#store, this.#deps, true);
    const stored: Promise<unknown>[] = [];
    let status: FrameStatus = 'ok';
    for (const frame of frames) {
      const { kind } = frame;
      if (!isOwner()) return 'stale';
      if (blockKinds.has(kind)) status = await this.#takeHandedOffBlock(frame);
      else if (kind !== 'begin') {
        const taken = stream.take(frame);
        // Avoids an unhandled rejection if this method returns before it awaits the frame.
        taken.catch(() => undefined);
        if (stored.push(taken) % appendsAtOnce === 0 || stream.applied < stream.received) await taken;
      }
    }
    await Promise.all(stored);
    const last = frames.at(-1)?.kind;
    if (last !== 'block' && last !== 'piece') await barrier();
    // The handoff does not count if this node has lost the ownership or the quorum meanwhile.
    if (!isOwner()) return 'stale';
    return view.isProvisional ? 'failed' : status;
  }

  async #takeHandedOffBlock(frame: ReplicaFrame): Promise<FrameStatus> {
    const { kind, lastDeletion = 0 } = frame;
    let streams: ReadonlySet<number> | undefined;
    const status = await this.#blocks.take(frame, handoffTurnMs, {
      passOn: async (copy) => {
        streams = await this.#deps.passOn({ ...copy, lastDeletion });
      },
      takenBy: () => streams,
    });
    // The followers may have the block by now, and its sender may never try again.
    if (kind === 'blockEnd' && status === 'noBlock') this.#deps.syncAgain();
    return status;
  }
}
