/** The destinations whose latest delivery failed, for the status. */
import type { Clock } from '../../lib/base/index.ts';

/** A failure that is being retried counts once it has lasted this long. */
const retryToleranceMs = 30_000;
const reasonLengthMax = 500;

interface Failure {
  readonly countsFromMs: number;
  readonly lastMs: number;
  readonly reason: string;
}

export class DeliveryFailures {
  readonly #clock: Clock;
  readonly #keepMs: number;
  readonly #failures = new Map<string, Failure>();

  /** Without further attempts, a failure is forgotten after `keepMs`. */
  constructor(clock: Clock, keepMs: number) {
    this.#clock = clock;
    this.#keepMs = keepMs;
  }

  failed(destination: string, reason: string, isRetried = false): void {
    this.#expire();
    const lastMs = this.#clock.monotonicMs();
    const earlierMs = this.#failures.get(destination)?.countsFromMs ?? Number.POSITIVE_INFINITY;
    const countsFromMs = Math.min(earlierMs, lastMs + (isRetried ? retryToleranceMs : 0));
    this.#failures.set(destination, { countsFromMs, lastMs, reason: reason.slice(0, reasonLengthMax) });
  }

  has(destination: string): boolean {
    return this.#failures.has(destination);
  }

  succeeded(destination: string): void {
    this.#failures.delete(destination);
  }

  list(): { destination: string; reason: string }[] {
    this.#expire();
    return [...this.#failures]
      .filter(([, { countsFromMs }]) => countsFromMs <= this.#clock.monotonicMs())
      .map(([destination, { reason }]) => ({ destination, reason }));
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - this.#keepMs;
    for (const [destination, { lastMs }] of this.#failures)
      if (lastMs < oldestMs) this.#failures.delete(destination);
  }
}
