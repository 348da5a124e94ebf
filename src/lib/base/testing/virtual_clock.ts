/**
 * A clock that stands still until a test moves it. Timers run in the order of their due time; among equal ones in the
 * order in which they were set, or in an order drawn from a given Random.
 */
import { assert, type Clock, Heap, type Random, type Timer } from '../index.ts';

interface Due {
  readonly atMs: number;
  readonly order: number;
  run: () => void;
  state: 'waiting' | 'cancelled' | 'done';
}

const doNothing = (): void => undefined;

export class VirtualClock implements Clock {
  readonly #startMs: number;
  readonly #random: Random | undefined;
  #elapsedMs = 0;
  #orders = 0;
  readonly #heap = new Heap(before);
  /** Cancelled ones stay in the heap until they come to its top. */
  #cancelled = 0;

  /** `startMs`: the wall time at the beginning. `random`: draws the order of timers that are due together. */
  constructor(startMs = 1_700_000_000_000, random?: Random) {
    this.#startMs = startMs;
    this.#random = random;
  }

  nowMs(): number {
    return this.#startMs + Math.floor(this.#elapsedMs);
  }

  monotonicMs(): number {
    return this.#elapsedMs;
  }

  after(delayMs: number, run: () => void): Timer {
    this.#orders++;
    const order = this.#random === undefined ? this.#orders : this.#random.next();
    const due: Due = { atMs: this.#elapsedMs + Math.max(0, delayMs), order, run, state: 'waiting' };
    this.#heap.add(due);
    return { cancel: () => void this.#cancel(due) };
  }

  /** When the next timer is due on the monotonic clock; undefined when none is set. */
  get nextDueMs(): number | undefined {
    this.#dropCancelled();
    return this.#heap.first?.atMs;
  }

  /** Timers set and neither run nor cancelled. */
  get pending(): number {
    return this.#heap.items.length - this.#cancelled;
  }

  /** Moves to the next timer, if it is due by `untilMs` (monotonic), and runs that one alone. */
  runNext(untilMs: number = Number.POSITIVE_INFINITY): boolean {
    this.#dropCancelled();
    const due = this.#heap.first;
    if (due === undefined || due.atMs > untilMs) return false;
    this.#heap.removeFirst();
    this.#elapsedMs = Math.max(this.#elapsedMs, due.atMs);
    due.state = 'done';
    due.run();
    return true;
  }

  /** Moves by `byMs` and runs what is due on the way, each at its own time. */
  advance(byMs: number): void {
    assert(byMs >= 0, 'time moves forward');
    const untilMs = this.#elapsedMs + byMs;
    while (this.runNext(untilMs));
    this.#elapsedMs = untilMs;
  }

  /** Runs every pending timer early, without moving the time. */
  fireAll(): void {
    for (const due of this.#heap.items.toSorted((a, b) => (before(a, b) ? -1 : 1))) {
      const { run } = due;
      if (this.#cancel(due)) run();
    }
  }

  /** False if the timer has run or was cancelled before. */
  #cancel(due: Due): boolean {
    if (due.state !== 'waiting') return false;
    due.state = 'cancelled';
    // It stays in the heap, where it must not keep a whole request alive.
    due.run = doNothing;
    this.#cancelled++;
    return true;
  }

  #dropCancelled(): void {
    while (this.#heap.first?.state === 'cancelled') {
      this.#heap.removeFirst();
      this.#cancelled--;
    }
  }
}

function before(a: Due, b: Due): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
