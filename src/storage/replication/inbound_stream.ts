/** Stores the frames of one stream from another replica, except blocks. */
import { ByteReader, type Clock, CodedError, delay } from '../../lib/base/index.ts';
import { decodeWriteBatch, type WriteBatch } from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView, decompressSamples } from '../shards/index.ts';
import {
  type AppendOptions,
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
}

export class InboundStream {
  readonly number: number;
  readonly batches: ReplicaBatches = new ReplicaBatches();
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
    this.#store = store;
    this.#deps = deps;
    this.#isHandoff = isHandoff;
    this.#incarnation = store.incarnation;
  }

  /** Rejects unless all of the frame is stored. */
  take(frame: ReplicaFrame): Promise<unknown> {
    this.received++;
    this.last = this.#take(frame);
    return this.last;
  }

  async #take(frame: ReplicaFrame): Promise<void> {
    const { kind, bytes, dataEpoch } = frame;
    const index = this.received - 1;
    const precondition = (): void => {
      if (this.applied !== index || this.#store.incarnation !== this.#incarnation)
        throw new CodedError(actorErrorCodes.unavailable, 'an earlier record of the stream was not stored');
    };
    const onApplied = (): void => {
      this.applied = index + 1;
    };
    const turn = { precondition, onApplied };
    if (kind === 'batch')
      return this.#append(decodeWriteBatch(decompressSamples(bytes)), dataEpoch, frame, turn);
    if (kind === 'record' || kind === 'definitions') {
      const { batch, epoch } = this.batches.batchOf(decompressSamples(bytes));
      return this.#append(batch, epoch, frame, turn);
    }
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

  async #append(
    batch: WriteBatch,
    epoch: number,
    frame: ReplicaFrame,
    { precondition, onApplied }: { readonly precondition: () => void; readonly onApplied?: () => void },
  ): Promise<void> {
    const { view, clock } = this.#deps;
    const source: Partial<AppendOptions> = this.#isHandoff
      ? { bypassOutOfOrder: true }
      : { isReplica: true, origin: originOf(frame) };
    const { limited } = await this.#store.append(batch, {
      ...source,
      epoch,
      nowMs: clock.nowMs(),
      precondition,
      missedDeletions: () => view.deletions.after(frame.lastDeletion ?? 0),
      onAdmitted: (outcome) => (outcome.limited === 0 ? onApplied?.() : undefined),
    });
    if (limited > 0)
      throw new CodedError(actorErrorCodes.unavailable, `there is no room for ${limited} samples`);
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
    if (frame.kind === 'blockMark')
      return target.markBlocks({ fromMs: reader.f64(), toMs: reader.f64() }, originOf(frame));
    const [stamps, stamp] = [readStampVector(reader), frame.place?.stamp];
    if (frame.kind !== 'adopt' && source.missing(stamps) !== undefined) this.#deps.onAhead();
    else if (stamp !== undefined) target.checkpoint(lastSequence, stamp);
    return target.merge(stamps);
  }
}

const originOf = ({ place }: ReplicaFrame): ForeignOrigin => place ?? {};
