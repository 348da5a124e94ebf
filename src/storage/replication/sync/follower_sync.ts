/** The owner's side of one stream to a follower: the probe, the sync, and the frames of the live records after it. */
import { CodedError } from '../../../lib/base/index.ts';
import { actorErrorCodes, type ClusterView } from '../../shards/index.ts';
import { type BlockCopy, noStamps, type ShardStore, type StampVector } from '../../tsdb/index.ts';
import type { ReplicaFrame } from '../frames.ts';
import type { Follower, QueuedRecord } from '../machine/state.ts';
import type { ReplicaPeer } from '../replica_peer.ts';
import { OutboundStream } from './outbound_stream.ts';
import { isUnstamped } from './probe.ts';
import { type Cargo, Sync, type SyncRoute } from './sync.ts';

export interface FollowerSyncDeps {
  readonly store: ShardStore;
  readonly view: ClusterView;
  readonly peer: ReplicaPeer;
  readonly follower: Follower;
  readonly stream: number;
  readonly isAwaited: () => boolean;
  /** Called when the follower lacks more than the queued records. */
  readonly onBehind: () => void;
  /** Called when the follower has been sent everything up to this sequence, and the queue has the rest. */
  readonly onSynced: (sequence: number) => void;
}

export class FollowerSync implements SyncRoute {
  readonly isHandoff = false;
  stream!: OutboundStream;
  readonly #deps: FollowerSyncDeps;
  #isAdopted = false;

  constructor(deps: FollowerSyncDeps) {
    this.#deps = deps;
  }

  /**
   * Resolves with false if the follower has to hand off first. Rejects if the follower or the store fails.
   */
  async run(): Promise<boolean> {
    const { store, view, follower, onBehind, onSynced } = this.#deps;
    const peer = await this.#probe();
    if (peer === undefined || this.isOver()) return false;
    this.stream = new OutboundStream(store, {
      shard: follower.shard,
      epoch: follower.epoch,
      stream: this.#deps.stream,
      peerStamps: peer.stamps,
      ownStamp: () => store.syncTarget.ownStamp(),
    });
    const sync = new Sync(store, view, this, peer);
    for (let { missing } = sync; missing !== undefined; { missing } = sync) {
      // The queue is not enough after a flush, which may have removed the series of a queued record from the
      // head.
      if (
        missing.from > follower.queuedAfter &&
        store.syncSource.blockRangesSince(missing.from, true).length === 0
      ) {
        onSynced(missing.from - 1);
        return true;
      }
      onBehind();
      await sync.send(missing);
    }
    onSynced(store.lastSequence);
    return true;
  }

  async #probe(): Promise<{ stamps: StampVector; sequence?: number | undefined } | undefined> {
    const { store, peer, follower, isAwaited } = this.#deps;
    const position = follower.storedThrough;
    const { stamps } = store.syncSource;
    const probe = (purpose: 'compare' | 'follow') => peer.probe({ shard: follower.shard, purpose, stamps });
    let result = await probe(position === undefined ? 'follow' : 'compare');
    // An empty owner has no stamp under which it could adopt the follower's data.
    this.#isAdopted =
      position !== undefined && isUnstamped(result) && store.syncTarget.ownStamp() !== undefined;
    if (this.#isAdopted) return { stamps: noStamps, sequence: position };
    if (!result.isAhead || isAwaited()) return result;
    // The follower must not receive the remote write position while it has samples that the position does not
    // cover.
    if (position !== undefined) result = await probe('follow');
    return result.isAhead ? undefined : result;
  }

  /** `isFirst`: these are the first live records, and their frames complete the sync. */
  framesOf(records: readonly QueuedRecord[], isFirst: boolean): ReplicaFrame[] {
    for (const record of records) {
      if (record.isHeadPart) this.stream.headPart(record.bytes, record.lastDeletion);
      else this.stream.record(this.stream.prepare(record.bytes), record);
    }
    if (isFirst) this.stream.finish(this.#isAdopted);
    return this.stream.take();
  }

  async flush(cargo: Cargo): Promise<void> {
    const { bytes } = this.stream;
    const frames = this.stream.take();
    if (frames.length === 0) return;
    await this.#budget(cargo, bytes);
    this.#assertStored(await this.#deps.peer.sendBulk(frames, () => this.isOver()));
  }

  async sendBlock(copy: BlockCopy): Promise<void> {
    const { peer, follower } = this.#deps;
    const budget = (bytes: number): Promise<void> => this.#budget('blocks', bytes);
    const delivery = await peer.sendBlock(follower, copy, {
      isOver: () => this.isOver(),
      budget,
      record: 'earlier',
    });
    if (delivery !== 'hasBlock') this.#assertStored(delivery);
  }

  #budget(cargo: Cargo, bytes: number): Promise<void> {
    const { peer, follower, isAwaited } = this.#deps;
    return peer.budget(follower, { cargo, bytes, isUrgent: isAwaited() });
  }

  #assertStored(delivery: string): void {
    if (delivery !== 'ok')
      throw new CodedError(
        actorErrorCodes.unavailable,
        `${this.#deps.follower.node} responded with ${delivery}`,
      );
  }

  expect(bytes: number, isWholeShard: boolean): void {
    this.#deps.peer.expect(this.#deps.follower, bytes, isWholeShard);
  }

  isOver(): boolean {
    const { isClosed, progress } = this.#deps.follower;
    return isClosed || progress.name === 'idle' || progress.stream !== this.#deps.stream;
  }
}
