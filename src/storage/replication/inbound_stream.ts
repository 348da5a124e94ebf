/** Stores the frames of one stream from another replica, except blocks. */
import { ByteReader, type Clock, CodedError, delay } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView, decompressSamples } from '../shards/index.ts';
import {
  type AppendOptions,
  type AppendOutcome,
  type ForeignOrigin,
  ReplicaBatches,
  readStampVector,
  type ShardStore,
} from '../tsdb/index.ts';
import type { ReplicaFrame } from './frames.ts';

export interface InboundDeps {
  readonly view: ClusterView;
  readonly clock: Clock;
  /** Called when this replica has samples that its owner may lack. */
  readonly onAhead: () => void;
  /** Called when the last frame of a sync is stored. */
  readonly onSynced: () => void;
}

/** Keeps a frame in its place in the stream. */
interface Turn {
  readonly precondition: () => void;
  readonly onApplied?: () => void;
}

export class InboundStream {
  readonly number: number;
  readonly batches: ReplicaBatches;
  /** The index of the next frame. */
  received = 1;
  /**
   * All frames before this index are fully applied to the head. Applying a frame out of turn would record
   * stamps for data that this replica lacks.
   */
  applied = 1;
  /** Settles when the last frame is in the WAL. */
  last: Promise<unknown> = Promise.resolve();
  readonly #store: ShardStore;
  readonly #deps: InboundDeps;
  readonly #isHandoff: boolean;
  readonly #incarnation: number;

  constructor(number: number, store: ShardStore, deps: InboundDeps, isHandoff = false) {
    this.number = number;
    this.batches = new ReplicaBatches((text) => store.sharedText(text));
    this.#store = store;
    this.#deps = deps;
    this.#isHandoff = isHandoff;
    this.#incarnation = store.incarnation;
  }

  /** Rejects unless all of the frame is stored. */
  take(frame: ReplicaFrame): Promise<unknown> {
    const index = this.received++;
    const isRecord = frame.kind === 'record' || frame.kind === 'definitions';
    this.last = isRecord ? this.#takeRecord(frame, index) : this.#takeOther(frame, this.#turnOf(index));
    return this.last;
  }

  #isNext(index: number): boolean {
    return this.applied === index && this.#store.incarnation === this.#incarnation;
  }

  #turnOf(index: number): Required<Turn> {
    return {
      precondition: () => {
        if (!this.#isNext(index))
          throw new CodedError(actorErrorCodes.unavailable, 'an earlier record of the stream was not stored');
      },
      onApplied: () => {
        this.applied = index + 1;
      },
    };
  }

  #takeRecord(frame: ReplicaFrame, index: number): Promise<unknown> {
    try {
      const record = this.batches.batchOf(decompressSamples(frame.bytes));
      const stored = this.#append(record.batch, record.epoch, frame, this.#turnOf(index), record.encoded);
      // The store is done with the columns of a replica's record once they are in the head.
      if (this.applied > index) record.release();
      return stored;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #takeOther(frame: ReplicaFrame, turn: Required<Turn>): Promise<void> {
    const { kind, bytes } = frame;
    const { precondition, onApplied } = turn;
    precondition();
    const stored = kind === 'headPart' ? this.#takeHeadPart(frame) : this.#takeStamps(frame);
    if (stored === undefined)
      for (const batch of this.#store.syncTarget.batchesOf(bytes))
        await this.#append(batch, batch.epoch, frame, { precondition });
    // A merge takes tens of milliseconds, so other work gets a turn before the next one.
    if (kind === 'headPart') await Promise.all([stored, delay(this.#deps.clock, 0)]);
    onApplied();
    await stored;
  }

  #append(
    batch: WriteBatch,
    epoch: number,
    frame: ReplicaFrame,
    { precondition, onApplied }: Turn,
    encoded?: AppendOptions['encoded'],
  ): Promise<void> {
    const { view, clock } = this.#deps;
    const appended = this.#store.append(batch, {
      bypassOutOfOrder: this.#isHandoff,
      isReplica: !this.#isHandoff,
      origin: this.#isHandoff ? undefined : originOf(frame),
      encoded,
      epoch,
      nowMs: clock.nowMs(),
      precondition,
      missedDeletions: () => view.deletions.after(frame.lastDeletion ?? 0),
      onAdmitted: (outcome) => (outcome.limited === 0 ? onApplied?.() : undefined),
    });
    return appended.then(assertComplete);
  }

  /** Undefined if the samples have to be appended one by one: for a deletion that the sender lacked, or for remote write. */
  #takeHeadPart(frame: ReplicaFrame): Promise<unknown> | undefined {
    const { view, clock } = this.#deps;
    const { observer, syncTarget } = this.#store;
    if (observer !== undefined || view.deletions.after(frame.lastDeletion ?? 0).length > 0) return undefined;
    return syncTarget.appendHeadPart(frame.bytes, this.#isHandoff ? 'own' : originOf(frame), clock.nowMs());
  }

  #takeStamps(frame: ReplicaFrame): Promise<void> {
    const { syncTarget: target, syncSource: source, lastSequence } = this.#store;
    const reader = new ByteReader(frame.bytes);
    if (frame.kind === 'blockMark') {
      const [fromMs, toMs] = [reader.f64(), reader.f64()];
      const checksum = reader.remaining > 0 ? reader.u32() : undefined;
      return target.markBlocks({ fromMs, toMs, checksum }, originOf(frame));
    }
    const [stamps, stamp] = [readStampVector(reader), frame.place?.stamp];
    if (frame.kind !== 'adopt' && source.missing(stamps) !== undefined) this.#deps.onAhead();
    else if (stamp !== undefined) target.checkpoint(lastSequence, stamp);
    return target.merge(stamps).then(this.#deps.onSynced);
  }
}

function assertComplete({ limited }: AppendOutcome): void {
  if (limited > 0)
    throw new CodedError(actorErrorCodes.unavailable, `there is no room for ${limited} samples`);
}

const originOf = ({ place }: ReplicaFrame): ForeignOrigin => place ?? {};
