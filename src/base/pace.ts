/**
 * Long work (evaluating a query, joining what places sent, making an answer, reading a large exposition) lets other events
 * in from time to time, so that a deadline and a cancellation are noticed.
 */
import type { Clock } from './clock.ts';

/** Work runs at most this long before it lets other events in. */
const sliceMs = 20;

/**
 * All that pauses in one thread. Timers that are due together run one behind the other: without turns, thirty parts of a query would
 * leave the thread deaf for thirty slices, to their cancellation and to samples alike.
 */
class Turns {
  readonly #clock: Clock;
  /** There is a timer for each. */
  readonly #waiting: (() => void)[] = [];
  #given = 0;
  #givenMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves in the order of the calls. */
  next(): Promise<void> {
    this.#arm();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #arm(): void {
    const given = this.#given;
    this.#clock.after(0, () => {
      const nowMs = this.#clock.monotonicMs();
      // Another has had a whole slice meanwhile.
      if (given !== this.#given && nowMs - this.#givenMs >= sliceMs) return this.#arm();
      this.#given++;
      this.#givenMs = nowMs;
      this.#waiting.shift()?.();
    });
  }
}

const turnsByClock = new WeakMap<Clock, Turns>();

export class Pace {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #sliceEndMs: number;

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
    this.#sliceEndMs = clock.monotonicMs() + sliceMs;
  }

  /** Whether the slice is used up; then `pause` is due. */
  get due(): boolean {
    return this.#clock.monotonicMs() >= this.#sliceEndMs;
  }

  /** Rejects with the signal's reason. */
  async pause(): Promise<void> {
    const turns = turnsByClock.get(this.#clock) ?? new Turns(this.#clock);
    turnsByClock.set(this.#clock, turns);
    await turns.next();
    this.#signal.throwIfAborted();
    this.#sliceEndMs = this.#clock.monotonicMs() + sliceMs;
  }
}
