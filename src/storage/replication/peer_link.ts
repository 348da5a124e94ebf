/**
 * The link from one worker to another node's replicas. Frames go in order, one call at a time, each with everything
 * queued meanwhile. Undelivered frames are retried, up to a limit, so a restarting node misses nothing.
 */
import { type Clock, errorText } from '../../lib/base/index.ts';
import { decodeStatuses, type FrameStatus, type ReplicaFrame } from './frames.ts';

/** A message takes no further frame once it has this size, so its last frame may exceed it. */
const messageBytesMax = 4 << 20;
/** Undelivered, for each link. Frames that writes wait for may take spare memory in addition. */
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
  /** The memory that the queue may take beyond its usual limit. */
  readonly spareBytes: () => number;
}

export interface SendOptions {
  /** The frames are held for batching. */
  readonly mayWait?: boolean;
  /** Writes wait until the frames are stored. */
  readonly isAwaited?: boolean;
}

/** `lost`: the queue overflowed or the link was closed; the frame will not be sent. */
export type Delivery = FrameStatus | 'lost';

interface Waiting {
  readonly frame: ReplicaFrame;
  /** Shared by the frames that were sent together. */
  readonly done: (delivery: Delivery) => void;
  readonly isLast: boolean;
}

export class PeerLink {
  readonly #deps: LinkDeps;
  #queue: Waiting[] = [];
  #queueBytes = 0;
  #isRunning = false;
  #isClosed = false;
  #isReachable = true;
  /** Ends the current pause, which is for batching or before a retry. */
  #pause: { readonly isForBatch: boolean; readonly end: () => void } | undefined;
  /** Whether a client waits for any queued frame. */
  #isUrgent = false;

  constructor(deps: LinkDeps) {
    this.#deps = deps;
  }

  /** Whether the last call arrived, as far as there was one. */
  get isReachable(): boolean {
    return this.#isReachable;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The size of the frames that have not been delivered yet. */
  get waitingBytes(): number {
    return this.#queueBytes;
  }

  /** Takes at least one frame. Resolves with `ok`, or with the outcome of the first frame that was not stored. */
  send(
    frames: readonly ReplicaFrame[],
    { mayWait = false, isAwaited = false }: SendOptions = {},
  ): Promise<Delivery> {
    const { promise, resolve: done } = Promise.withResolvers<Delivery>();
    this.#isUrgent ||= !mayWait;
    if (!mayWait && this.#pause?.isForBatch === true) this.#pause.end();
    for (const frame of frames) {
      this.#queue.push({ frame, done, isLast: frame === frames.at(-1) });
      this.#queueBytes += frame.bytes.length + frameOverheadBytes;
    }
    if (this.#isClosed || this.#isFull(isAwaited)) this.#loseAll();
    if (this.#isRunning || this.#queue.length === 0) return promise;
    this.#isRunning = true;
    // Other frames of this event loop turn go in the same message.
    queueMicrotask(() => void this.#run());
    return promise;
  }

  /** The node seems to be back: retries at once. */
  retryNow(): void {
    if (this.#pause?.isForBatch === false) this.#pause.end();
  }

  close(): void {
    this.#isClosed = true;
    this.#loseAll();
    this.#pause?.end();
  }

  /**
   * Dropping frames that writes wait for gains nothing while the node responds: the next stream would queue the same
   * records, with the labels of all their series, and overflow again until the node is removed as lagging.
   */
  #isFull(isAwaited: boolean): boolean {
    const excessBytes = this.#queueBytes - queueBytesMax;
    if (excessBytes <= 0) return false;
    return !isAwaited || !this.#isReachable || excessBytes > this.#deps.spareBytes();
  }

  #loseAll(): void {
    const lost = this.#queue;
    this.#queue = [];
    this.#queueBytes = 0;
    for (const { done } of lost) done('lost');
  }

  async #run(): Promise<void> {
    while (this.#queue.length > 0 && !this.#isClosed) {
      if (!this.#isUrgent) await this.#wait(waitMaxMs, true);
      const batch = this.#nextBatch();
      if (batch.length === 0) break;
      this.#isUrgent &&= batch.length < this.#queue.length;
      if (await this.#deliver(batch)) continue;
      this.#isUrgent = true;
      await this.#wait(retryMs, false);
    }
    this.#isRunning = false;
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
    for (const { frame, done, isLast } of batch) {
      this.#queueBytes -= frame.bytes.length + frameOverheadBytes;
      const status = statuses.get(frame.shard) ?? 'failed';
      if (isLast || status !== 'ok') done(status);
    }
    return true;
  }

  #wait(ms: number, isForBatch: boolean): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      this.#pause = undefined;
      timer.cancel();
      resolve();
    };
    const timer = this.#deps.clock.after(ms, end);
    this.#pause = { isForBatch, end };
    return promise;
  }
}
