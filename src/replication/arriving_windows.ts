/** Receives blocks that are sent unchanged: one at a time per shard, piece by piece. */
import type { Clock } from '../base/index.ts';
import type { WindowIntake } from '../tsdb/index.ts';
import type { FrameStatus, ReplicaFrame } from './frames.ts';

export interface WindowStore {
  hasWindow(head: Uint8Array): Promise<boolean>;
  receiveWindow(head: Uint8Array): Promise<WindowIntake | undefined>;
}

interface Arriving {
  readonly intake: WindowIntake;
  readonly stream: number;
  /** When its last frame arrived. */
  atMs: number;
}

export class ArrivingWindows {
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

  /** Takes a frame of one of the `windowKinds`. Never rejects. */
  async take({ shard, stream, kind, bytes }: ReplicaFrame, store: WindowStore): Promise<FrameStatus> {
    const nowMs = this.#clock.monotonicMs();
    const arriving = this.#arriving.get(shard);
    const isOwn = arriving?.stream === stream;
    try {
      if (kind === 'window') {
        if (arriving !== undefined && !isOwn && nowMs - arriving.atMs < this.#turnMs) return 'failed';
        const intake = await store.receiveWindow(bytes);
        if (intake === undefined) return 'hasWindow';
        this.#arriving.set(shard, { intake, stream, atMs: nowMs });
        return 'ok';
      }
      // The end frame may arrive twice.
      if (arriving === undefined || !isOwn)
        return kind === 'windowEnd' && (await store.hasWindow(bytes)) ? 'hasWindow' : 'noWindow';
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
      return 'noWindow';
    }
  }

  #forget(shard: number, stream: number): void {
    if (this.#arriving.get(shard)?.stream === stream) this.#arriving.delete(shard);
  }
}
