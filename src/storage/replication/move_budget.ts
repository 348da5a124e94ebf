/**
 * Limits the node's outbound shard transfers, in bytes per second over all workers. The shard with the fewest
 * replicas is served first.
 */
import { type Clock, CodedError, Counter, Gauge, type Registry, type Timer } from '../../lib/base/index.ts';
import { actorErrorCodes } from '../shards/index.ts';

export interface MoveBudgetOptions {
  /** 0: no limit. */
  readonly bytesPerSecond: number;
  readonly clock: Clock;
  readonly registry: Registry;
}

interface Waiting {
  readonly bytes: number;
  readonly copies: number;
  readonly grant: () => void;
}

/** Unused budget accumulates for at most this long. */
const burstMs = 250;
/** Each worker waits with a few shards for each receiving node. */
const waitingMax = 10_000;

export class MoveBudget {
  readonly #options: MoveBudgetOptions;
  readonly #waiting: Waiting[] = [];
  readonly #granted: Counter;
  /** When the bytes granted so far will have been sent at the allowed rate. */
  #paidUntilMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(options: MoveBudgetOptions) {
    this.#options = options;
    this.#granted = new Counter({
      name: 'torchring_moves_bytes_total',
      help: 'Bytes sent in shard transfers.',
      registers: [options.registry],
    });
    const waiting = this.#waiting;
    new Gauge({
      name: 'torchring_moves_waiting',
      help: 'Pieces of shard transfers delayed by --cluster.max-move-rate.',
      registers: [options.registry],
      collect() {
        this.set(waiting.length);
      },
    });
  }

  /** Resolves when `bytes` may be sent of a shard with this many replicas. Rejects when too many wait. */
  take(bytes: number, copies: number): Promise<void> {
    if (this.#waiting.length >= waitingMax)
      return Promise.reject(new CodedError(actorErrorCodes.unavailable, 'too many shards wait to be moved'));
    return new Promise((grant) => {
      const place = this.#waiting.findIndex((other) => other.copies > copies);
      this.#waiting.splice(place < 0 ? this.#waiting.length : place, 0, { bytes, copies, grant });
      this.#grant();
    });
  }

  #grant(): void {
    const { bytesPerSecond, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs - burstMs);
    while (this.#paidUntilMs <= nowMs) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if (bytesPerSecond > 0) this.#paidUntilMs += (next.bytes / bytesPerSecond) * 1000;
      this.#granted.inc(next.bytes);
      next.grant();
    }
    if (this.#waiting.length === 0) return;
    this.#timer ??= clock.after(this.#paidUntilMs - nowMs, () => {
      this.#timer = undefined;
      this.#grant();
    });
  }
}
