/** Paces Raft's ticks. While nothing but heartbeats happens, several come at once, so that the thread can sleep. */
import { assert, type Clock, type Timer } from '../../lib/base/index.ts';
import { tickMs } from '../raft/options.ts';

/** Ticks come one at a time for this long after a change, because the leader usually makes further changes in them. */
const restsAfterMs = 3_000;

interface Deps {
  readonly clock: Clock;
  readonly tick: () => void;
  /** The number of ticks that may come at once. */
  readonly quietTicks: () => number;
}

export class Ticker {
  readonly #deps: Deps;
  #timer: Timer | undefined;
  /** The ticks up to this time have been made. */
  #tickedMs = 0;
  #dueMs = 0;
  #restsFromMs = 0;
  #isRunning = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  start(): void {
    this.#isRunning = true;
    this.#fire();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  /** Makes the overdue ticks, and must run before each message: time that has passed before a heartbeat must not count against the lease that it renews. */
  catchUp(): void {
    // The last tick is left to the timer, so that a pause of this thread counts as no more than it had planned to sleep.
    const untilMs = Math.min(this.#deps.clock.monotonicMs(), this.#dueMs - tickMs);
    while (this.#isRunning && this.#tickedMs + tickMs <= untilMs) {
      this.#tickedMs += tickMs;
      this.#deps.tick();
    }
  }

  /** Returns to single ticks for a while. Must run when anything but a heartbeat has happened. */
  wake(): void {
    this.#restsFromMs = this.#deps.clock.monotonicMs() + restsAfterMs;
    this.plan();
  }

  /** Sets the timer. Must run after each message, which can change the number of ticks that may come at once. */
  plan(): void {
    const { clock, quietTicks } = this.#deps;
    const nowMs = clock.monotonicMs();
    // A timer that is already due stays, or a steady stream of messages could postpone it forever.
    if (!this.#isRunning || (this.#timer !== undefined && nowMs >= this.#dueMs)) return;
    const owedTicks = Math.floor((nowMs - this.#tickedMs) / tickMs);
    const ticks = Math.max(owedTicks + 1, nowMs < this.#restsFromMs ? 1 : quietTicks());
    const dueMs = this.#tickedMs + ticks * tickMs;
    assert(dueMs >= nowMs, 'the next tick is not planned for the past');
    if (this.#timer !== undefined && dueMs === this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = clock.after(Math.ceil(dueMs - nowMs), () => this.#fire());
  }

  #fire(): void {
    this.catchUp();
    this.#deps.tick();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tickedMs = Math.floor(this.#deps.clock.monotonicMs());
    this.plan();
  }
}
