/**
 * Lets the rule groups of a worker start together, so that their queries and results share packets. The timestamp of an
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

  constructor(clock: Clock, hasPeers: () => boolean) {
    this.#clock = clock;
    this.#hasPeers = hasPeers;
  }

  /** Undefined if a group with this interval starts at once. */
  next(intervalMs: number): Promise<void> | undefined {
    if (intervalMs < intervalMinMs || !this.#hasPeers()) return undefined;
    this.#next ??= delay(this.#clock, tickMs - (this.#clock.nowMs() % tickMs)).then(() => {
      this.#next = undefined;
    });
    return this.#next;
  }
}
