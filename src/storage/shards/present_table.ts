/**
 * Makes queries start with a current shard table. Just after a partition or a pause, a node has a stale table without
 * knowing it, and would read its own replicas, which the owners no longer wait for.
 */
import { type Clock, delay } from '../../lib/base/index.ts';
import { tableValidMs } from './table_view.ts';

export interface AgreedTable {
  /** Whether this node has applied, within the deadline, everything that was committed before the call. */
  catchUp(deadlineMs: number): Promise<boolean>;
  /** Whether the quorum is known to be lost. */
  readonly lacksQuorum: boolean;
}

/** While queries run, the check is refreshed early enough that none has to wait. */
const refreshMs = 400;
/** Longer than it takes to elect a leader, or to know that there is none, unless starved nodes have stretched their timeouts. */
const waitMsMax = 6_000;
const askMs = 3_000;
const requestRetryMs = 20;

export class PresentTable {
  readonly #table: AgreedTable;
  readonly #clock: Clock;
  /** The last time at which the table was known to be current. */
  #knownMs = Number.NEGATIVE_INFINITY;
  #asking: Promise<void> | undefined;

  constructor(table: AgreedTable, clock: Clock) {
    this.#table = table;
    this.#clock = clock;
  }

  /** The time since the table was last known to be current. */
  get ageMs(): number {
    return this.#clock.monotonicMs() - this.#knownMs;
  }

  /**
   * Resolves when a query may start: usually at once, and after `withinMs` at the latest. False means that the table
   * may be stale, and the result must say so. It is also false without a quorum, which may return before the query
   * ends.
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
    while (this.#knownMs < sinceMs && !this.#table.lacksQuorum && this.#clock.monotonicMs() < endMs) {
      // The check may fail at once, repeatedly.
      await delay(this.#clock, requestRetryMs);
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
    if (this.#table.lacksQuorum) return;
    const sinceMs = this.#clock.monotonicMs();
    const isPresent = await this.#table.catchUp(askMs).catch(() => false);
    if (isPresent) this.#knownMs = sinceMs;
  }
}
