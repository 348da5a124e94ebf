/** Receives blocks that are sent unchanged: one at a time per shard, piece by piece. */
import type { Clock } from '../base/index.ts';
import type { BlockIntake } from '../tsdb/index.ts';
import type { FrameStatus, ReplicaFrame } from './frames.ts';

export interface BlockStore {
  hasBlock(head: Uint8Array): Promise<boolean>;
  receiveBlock(head: Uint8Array): Promise<BlockIntake | undefined>;
}

interface Arriving {
  readonly intake: BlockIntake;
  readonly stream: number;
  /** When its last frame arrived. */
  atMs: number;
}

export class ArrivingBlocks {
  readonly #arriving = new Map<number, Arriving>();
  readonly #clock: Clock;
  readonly #turnMs: number;
  readonly #onFailure: (shard: number, error: unknown) => void;

  /**
   * A sender that has been silent for `turnMs` loses its turn. `onFailure` reports why a block was not accepted; the
   * sender then starts over.
   */
  constructor(clock: Clock, turnMs: number, onFailure: (shard: number, error: unknown) => void) {
    this.#clock = clock;
    this.#turnMs = turnMs;
    this.#onFailure = onFailure;
  }

  /** Takes a frame of one of the `blockKinds`. Never rejects. */
  async take({ shard, stream, kind, bytes }: ReplicaFrame, store: BlockStore): Promise<FrameStatus> {
    const nowMs = this.#clock.monotonicMs();
    const arriving = this.#arriving.get(shard);
    const isOwn = arriving?.stream === stream;
    try {
      if (kind === 'window') {
        if (arriving !== undefined && !isOwn && nowMs - arriving.atMs < this.#turnMs) return 'failed';
        const intake = await store.receiveBlock(bytes);
        if (intake === undefined) return 'hasBlock';
        this.#arriving.set(shard, { intake, stream, atMs: nowMs });
        return 'ok';
      }
      // The end frame may arrive twice.
      if (arriving === undefined || !isOwn)
        return kind === 'windowEnd' && (await store.hasBlock(bytes)) ? 'hasBlock' : 'noBlock';
      arriving.atMs = nowMs;
      if (kind === 'piece') {
        await arriving.intake.put(bytes);
      } else {
        await arriving.intake.end();
        this.#forget(shard, stream);
      }
      return 'ok';
    } catch (error) {
      this.#forget(shard, stream);
      this.#onFailure(shard, error);
      return 'noBlock';
    }
  }

  #forget(shard: number, stream: number): void {
    if (this.#arriving.get(shard)?.stream === stream) this.#arriving.delete(shard);
  }
}
