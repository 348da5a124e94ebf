/**
 * The link from one worker to another node's replicas. Frames go in order, one call at a time, each with everything
 * queued meanwhile. Undelivered frames are retried, up to a limit, so a restarting node misses nothing.
 */
import { type Clock, errorText, type Timer } from '../base/index.ts';
import { decodeStatuses, type FrameStatus, type ReplicaFrame, statusOf } from './frames.ts';

/** Of one message, but for its last frame. */
const messageBytesMax = 4 << 20;
/** Undelivered, for each link. */
const queueBytesMax = 32 << 20;
const frameOverheadBytes = 128;
const retryMs = 200;
/**
 * How long a frame that no client waits for is held for batching: scrapes that start together end about this far
 * apart. Much shorter than the owner's own WAL delay, or a killed owner would return with samples that no replica
 * has.
 */
const waitMaxMs = 50;

export interface LinkDeps {
  readonly clock: Clock;
  /**
   * Sends frames to the node's workers and resolves with their encoded response. Rejects if some may not have
   * arrived.
   */
  readonly call: (frames: readonly ReplicaFrame[]) => Promise<readonly Uint8Array[]>;
  /** A call failed for this reason and will be retried. */
  readonly onFailure: (reason: string) => void;
}

/** `lost`: the queue overflowed or the link was closed; the frame will not be sent. */
export type Delivery = FrameStatus | 'lost';

interface Waiting {
  readonly frame: ReplicaFrame;
  readonly done: (delivery: Delivery) => void;
}

export class PeerLink {
  readonly #deps: LinkDeps;
  #queue: Waiting[] = [];
  #queueBytes = 0;
  #isRunning = false;
  #isClosed = false;
  #isReachable = true;
  #wake: (() => void) | undefined;
  #timer: Timer | undefined;
  /** Whether a client waits for any queued frame. */
  #isUrgent = false;
  #hurry: (() => void) | undefined;

  constructor(deps: LinkDeps) {
    this.#deps = deps;
  }

  /** Whether the last call arrived, as far as there was one. */
  get isReachable(): boolean {
    return this.#isReachable;
  }

  /** Of frames that are not delivered yet. */
  get waitingBytes(): number {
    return this.#queueBytes;
  }

  /** Calls `done` once with the outcome. With `mayWait` the frame is held for batching. */
  send(frame: ReplicaFrame, done: (delivery: Delivery) => void, mayWait = false): void {
    if (this.#isClosed) {
      done('lost');
      return;
    }
    if (!mayWait) {
      this.#isUrgent = true;
      this.#hurry?.();
    }
    this.#queue.push({ frame, done });
    this.#queueBytes += frame.bytes.length + frameOverheadBytes;
    if (this.#queueBytes > queueBytesMax) this.#loseAll();
    if (this.#isRunning || this.#queue.length === 0) return;
    this.#isRunning = true;
    // Other frames of this event loop turn go in the same message.
    queueMicrotask(() => void this.#run());
  }

  /** The node seems to be back: retries at once. */
  retryNow(): void {
    this.#wake?.();
  }

  close(): void {
    this.#isClosed = true;
    this.#loseAll();
    this.#timer?.cancel();
    this.#wake?.();
    this.#hurry?.();
  }

  #loseAll(): void {
    const lost = this.#queue;
    this.#queue = [];
    this.#queueBytes = 0;
    for (const { done } of lost) done('lost');
  }

  async #run(): Promise<void> {
    while (this.#queue.length > 0 && !this.#isClosed) {
      if (!this.#isUrgent) await this.#untilUrgent();
      const batch = this.#nextBatch();
      if (batch.length === 0) break;
      this.#isUrgent &&= batch.length < this.#queue.length;
      if (await this.#deliver(batch)) continue;
      this.#isUrgent = true;
      await this.#pause();
    }
    this.#isRunning = false;
  }

  /** Or until the batching delay is over. */
  #untilUrgent(): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#hurry = undefined;
        timer.cancel();
        resolve();
      };
      const timer = this.#deps.clock.after(waitMaxMs, end);
      this.#hurry = end;
    });
  }

  #nextBatch(): readonly Waiting[] {
    let bytes = 0;
    let end = 0;
    for (; end < this.#queue.length && bytes < messageBytesMax; end++) {
      bytes += this.#queue[end]?.frame.bytes.length ?? 0;
    }
    return this.#queue.slice(0, end);
  }

  /** Whether it arrived; if not, it stays in the queue. */
  async #deliver(batch: readonly Waiting[]): Promise<boolean> {
    const frames = batch.map(({ frame }) => frame);
    const statuses = new Map<number, FrameStatus>();
    try {
      for (const response of await this.#deps.call(frames)) {
        for (const [shard, status] of decodeStatuses(response)) statuses.set(shard, status);
      }
      this.#isReachable = true;
    } catch (error) {
      this.#isReachable = false;
      this.#deps.onFailure(errorText(error));
      return false;
    }
    // The queue may have been dropped meanwhile, and its frames reported as lost.
    if (this.#queue[0] !== batch[0]) return true;
    this.#queue = this.#queue.slice(batch.length);
    for (const { frame, done } of batch) {
      this.#queueBytes -= frame.bytes.length + frameOverheadBytes;
      done(statusOf(frame, statuses.get(frame.shard) ?? 'failed'));
    }
    return true;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#wake = undefined;
        this.#timer?.cancel();
        resolve();
      };
      this.#wake = end;
      this.#timer = this.#deps.clock.after(retryMs, end);
    });
  }
}
