import type { Clock, Timer } from '../../../lib/base/index.ts';

/** The time that an attempt gets at least, however late it starts. */
const attemptMs = 10_000;

/**
 * The end of a notification's retries. An attempt that has just started continues past it: the receiver may have
 * accepted the request, and the next flush would send it again.
 */
export class Deadline {
  readonly #clock: Clock;
  readonly #retries = new AbortController();
  readonly #requests = new AbortController();
  /** The attempts in flight. */
  readonly #open = new Set<{ readonly untilMs: number }>();
  readonly #atMs: number;
  #timer: Timer;
  #isExtended = false;

  constructor(clock: Clock, afterMs: number) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs() + afterMs;
    this.#timer = this.#expireAfter(afterMs);
  }

  /** Aborted when no further attempt may start. */
  get retries(): AbortSignal {
    return this.#retries.signal;
  }

  /** Aborted after `retries`, once each attempt in flight has had its time. */
  get requests(): AbortSignal {
    return this.#requests.signal;
  }

  /** Gives its time to an attempt that has just started. */
  allow<T>(attempt: Promise<T>): Promise<T> {
    const open = { untilMs: this.#clock.monotonicMs() + attemptMs };
    this.#open.add(open);
    return attempt.finally(() => this.#open.delete(open));
  }

  /** Allows an attempt after a wait that a service asks for. Only once, so that a lasting refusal counts as a failure. */
  outlast(waitMs: number): void {
    if (this.#isExtended || this.#clock.monotonicMs() + waitMs + attemptMs <= this.#atMs) return;
    this.#isExtended = true;
    this.#timer.cancel();
    this.#timer = this.#expireAfter(waitMs + attemptMs);
  }

  cancel(): void {
    this.#timer.cancel();
  }

  #expireAfter(delayMs: number): Timer {
    return this.#clock.after(delayMs, () => {
      const reason = new Error('deadline reached');
      const leftMs =
        Math.max(...Array.from(this.#open, ({ untilMs }) => untilMs)) - this.#clock.monotonicMs();
      this.#retries.abort(reason);
      if (leftMs > 0) this.#timer = this.#clock.after(leftMs, () => this.#requests.abort(reason));
      else this.#requests.abort(reason);
    });
  }
}
