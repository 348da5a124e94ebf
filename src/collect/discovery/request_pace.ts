/** Spaces the requests to a provider that has throttled one. Its limit is unknown, because the account's other clients share it. */
import { type Clock, pause } from '../../lib/base/index.ts';

const gapMs = { first: 25, max: 1_000 } as const;
/** The rate doubles in 35 successful requests. */
const recovery = 0.98;

export class RequestPace {
  readonly #clock: Clock;
  #gapMs = 0;
  #nextAtMs = Number.NEGATIVE_INFINITY;
  #slowdowns = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when a request may be sent, with the argument for `throttled`. */
  async turn(signal: AbortSignal): Promise<number> {
    const slowdowns = this.#slowdowns;
    const nowMs = this.#clock.monotonicMs();
    const atMs = Math.max(nowMs, this.#nextAtMs);
    this.#nextAtMs = atMs + Math.floor(this.#gapMs);
    if (atMs > nowMs) await pause(this.#clock, atMs - nowMs, signal);
    // A turn that was scheduled at a rate that has since been throttled is scheduled again.
    return slowdowns === this.#slowdowns ? slowdowns : this.turn(signal);
  }

  /** Halves the rate, once for all requests that were sent at the old one. */
  throttled(turn: number): void {
    if (turn !== this.#slowdowns) return;
    this.#slowdowns++;
    this.#gapMs = Math.min(gapMs.max, Math.max(gapMs.first, 2 * this.#gapMs));
    this.#nextAtMs = this.#clock.monotonicMs() + Math.floor(this.#gapMs);
  }

  succeeded(): void {
    this.#gapMs *= recovery;
  }
}
