/**
 * Cuts long work into time slices: the caller checks between small steps whether the slice is over, and then yields
 * to the event loop through `breathe`.
 */
import type { Clock } from '../../../lib/base/index.ts';
import { sliceBudgetMs } from './limits.ts';

export class Pace {
  readonly #clock: Clock;
  readonly #breathe: () => Promise<void>;
  readonly #budgetMs: number;
  #startedMs: number;
  /** Readers that run side by side share one pause, and the slice after it. */
  #resting: Promise<void> | undefined;

  constructor(clock: Clock, breathe: () => Promise<void>, budgetMs: number = sliceBudgetMs) {
    this.#clock = clock;
    this.#breathe = breathe;
    this.#budgetMs = budgetMs;
    this.#startedMs = clock.monotonicMs();
  }

  /** A promise to wait for when the slice is over, otherwise undefined: waiting costs even if it is for nothing. */
  pause(): Promise<void> | undefined {
    if (this.#clock.monotonicMs() - this.#startedMs < this.#budgetMs) return undefined;
    this.#resting ??= this.#rest();
    return this.#resting;
  }

  async #rest(): Promise<void> {
    // A `breathe` that rejects ends the work, and everybody who waits hears of it.
    await this.#breathe();
    this.#startedMs = this.#clock.monotonicMs();
    this.#resting = undefined;
  }
}

/** Items between two looks at the clock. */
const mappedAtOnce = 256;

/** `items.map(map)`, with pauses. */
export async function mapPaced<T, U>(items: readonly T[], map: (item: T) => U, pace: Pace): Promise<U[]> {
  const mapped: U[] = [];
  for (const item of items) {
    mapped.push(map(item));
    if (mapped.length % mappedAtOnce === 0) await pace.pause();
  }
  return mapped;
}

/** `items.map(map)` with at most `atOnce` under way. After a failure it waits for those, so that no read outlives its caller. */
export async function mapAtOnce<T, U>(
  items: readonly T[],
  atOnce: number,
  map: (item: T) => Promise<U>,
): Promise<U[]> {
  const mapped: U[] = [];
  for (let from = 0; from < items.length; from += atOnce) {
    const running = items.slice(from, from + atOnce).map((item) => map(item));
    for (const one of await Promise.allSettled(running)) {
      if (one.status === 'rejected') throw one.reason;
      mapped.push(one.value);
    }
  }
  return mapped;
}
