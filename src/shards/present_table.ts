/**
 * Sees to it that queries begin by the present shard table. Just cut off from the others, or awake after a pause, a node goes by an
 * old one without knowing it, and would answer from its own copies, which others do not wait for any more.
 */
import { type Clock, delay } from '../base/index.ts';
import { tableValidMs } from './table_view.ts';

export interface AgreedTable {
  /** Whether this node has, within the deadline, all that had been agreed on when it was asked. */
  catchUp(deadlineMs: number): Promise<boolean>;
  /** Whether it is known that nothing can be agreed on. */
  readonly isFrozen: boolean;
}

/** With queries under way it is asked so early that none has to wait. */
const refreshMs = 400;
/** Longer than it takes to elect a leader, or to know that there is none. */
const waitMsMax = 6_000;
const askMs = 3_000;
const askAgainMs = 20;

export class PresentTable {
  readonly #table: AgreedTable;
  readonly #clock: Clock;
  /** Of a moment at which the table was the present one. */
  #knownMs = Number.NEGATIVE_INFINITY;
  #asking: Promise<void> | undefined;

  constructor(table: AgreedTable, clock: Clock) {
    this.#table = table;
    this.#clock = clock;
  }

  /**
   * Resolves when a query may begin: mostly at once, and after `withinMs` at the latest. False: the table may be an old one, which
   * the answer has to say. So it is without a majority, too: that may be over before the query is answered, and the table be older still.
   */
  async ready(withinMs: number): Promise<boolean> {
    const startMs = this.#clock.monotonicMs();
    if (startMs - this.#knownMs <= refreshMs) return true;
    const asked = this.#ask();
    if (startMs - this.#knownMs <= tableValidMs) return true;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = this.#clock.after(Math.min(withinMs, waitMsMax), resolve);
    await Promise.race([late, this.#known(startMs - tableValidMs, asked)]);
    timer.cancel();
    return this.#knownMs >= startMs - tableValidMs;
  }

  async #known(sinceMs: number, asked: Promise<void>): Promise<void> {
    const endMs = this.#clock.monotonicMs() + waitMsMax;
    await asked;
    while (this.#knownMs < sinceMs && !this.#table.isFrozen && this.#clock.monotonicMs() < endMs) {
      // The answer may be no at once, again and again.
      await delay(this.#clock, askAgainMs);
      await this.#ask();
    }
  }

  #ask(): Promise<void> {
    this.#asking ??= this.#catchUp().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #catchUp(): Promise<void> {
    if (this.#table.isFrozen) return;
    const sinceMs = this.#clock.monotonicMs();
    const isPresent = await this.#table.catchUp(askMs).catch(() => false);
    if (isPresent) this.#knownMs = sinceMs;
  }
}
