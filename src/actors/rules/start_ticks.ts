/**
 * Lets a worker's rule groups start together if they follow closely, so that their queries and results share packets. The timestamp of an
 * evaluation is that of its slot, whenever it starts. The ticks follow the wall clock, so the results of all nodes share commits too.
 */
import { type Clock, delay } from '../../lib/base/index.ts';

const tickMs = 200;
/** A group with a shorter interval starts at once, because a wait would take too much of its time for evaluation. */
const intervalMinMs = 5 * tickMs;

export class StartTicks {
  readonly #clock: Clock;
  readonly #hasPeers: () => boolean;
  #next: Promise<void> | undefined;
  #lastDueMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, hasPeers: () => boolean) {
    this.#clock = clock;
    this.#hasPeers = hasPeers;
  }

  /** For a group that is due. Undefined if it starts at once. */
  next(intervalMs: number): Promise<void> | undefined {
    if (intervalMs < intervalMinMs || !this.#hasPeers()) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const followsClosely = nowMs - this.#lastDueMs < tickMs;
    this.#lastDueMs = nowMs;
    // Groups that start together also wait for each other's work, and a few have no packets to save.
    if (!followsClosely) return undefined;
    this.#next ??= delay(this.#clock, tickMs - (this.#clock.nowMs() % tickMs)).then(() => {
      this.#next = undefined;
    });
    return this.#next;
  }
}
