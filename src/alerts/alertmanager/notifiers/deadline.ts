import type { Clock, Timer } from '../../../lib/base/index.ts';

/** Time for the attempt that follows a wait. */
const attemptMs = 10_000;

/** The end of a notification's retries. */
export class Deadline {
  readonly #clock: Clock;
  readonly #controller = new AbortController();
  readonly #atMs: number;
  #timer: Timer;
  #isExtended = false;

  constructor(clock: Clock, afterMs: number) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs() + afterMs;
    this.#timer = this.#abortAfter(afterMs);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Allows an attempt after a wait that a service asks for. Only once, so that a lasting refusal counts as a failure. */
  outlast(waitMs: number): void {
    if (this.#isExtended || this.#clock.monotonicMs() + waitMs + attemptMs <= this.#atMs) return;
    this.#isExtended = true;
    this.#timer.cancel();
    this.#timer = this.#abortAfter(waitMs + attemptMs);
  }

  cancel(): void {
    this.#timer.cancel();
  }

  #abortAfter(delayMs: number): Timer {
    return this.#clock.after(delayMs, () => this.#controller.abort(new Error('deadline reached')));
  }
}
