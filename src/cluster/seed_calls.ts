/**
 * A cluster that grew from one node has a member without seeds. If that loses its disk, only a call tells it that it must not
 * found a cluster of its own. So it listens for a moment at its start, and the others call unreachable seeds more often than that.
 */
import type { Clock, Timer } from '../lib/base/index.ts';

const callEveryMs = 200;
/** Counted from when the node listens, so most of it passes while its workers start. */
export const founderListensMs: number = 4 * callEveryMs;

export class SeedCalls {
  /** As last resolved. */
  addresses: readonly string[] = [];
  readonly #clock: Clock;
  readonly #call: (address: string) => void;
  readonly #timers = new Map<string, Timer>();

  constructor(clock: Clock, call: (address: string) => void) {
    this.#clock = clock;
    this.#call = call;
  }

  callSoon(address: string): void {
    if (this.#timers.has(address) || !this.addresses.includes(address)) return;
    const timer = this.#clock.after(callEveryMs, () => {
      this.#timers.delete(address);
      this.#call(address);
    });
    this.#timers.set(address, timer);
  }

  stop(): void {
    this.addresses = [];
    for (const timer of this.#timers.values()) timer.cancel();
  }
}
