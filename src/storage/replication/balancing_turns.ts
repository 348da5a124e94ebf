/**
 * Lets a node receive one shard at a time, where the transfer only serves the balance. Every write that waits for a
 * sender or the receiver is delayed by a transfer, so a busy cluster pauses between two of them.
 *
 * A turn only paces: replication is correct if two transfers overlap.
 */
import type { Clock, Timer } from '../../lib/base/index.ts';

/** Less than the sender waits for its probe's response. It then asks again. */
const waitMsMax = 2_000;
/** A transfer that sends nothing for this long has failed, or is slowed by the rate limit anyway. */
const silenceMsMax = 5_000;
/** From this share of its cores on, a node counts as having none to spare, as in `cluster capacity`. */
const cpuShareFull = 0.7;
/** Transfers get this share of the time even then, so that a node that was added for relief brings it. */
const timeShareMin = 0.05;
/** A longer transfer is mostly block files, which take little CPU. */
const pauseMsMax = 30_000;

interface Deps {
  readonly clock: Clock;
  /** The highest share of its cores that a node with the shard has used lately. */
  readonly cpuShareOf: (shard: number) => number;
}

interface Waiting {
  readonly shard: number;
  readonly answer: (isGranted: boolean) => void;
  readonly timeout: Timer;
}

type State =
  | { readonly name: 'free' | 'pausing' }
  | {
      readonly name: 'receiving';
      readonly shard: number;
      readonly sinceMs: number;
      silence: Timer;
    };

export class BalancingTurns {
  readonly #deps: Deps;
  /** Oldest first. Each sending worker waits with one shard. */
  readonly #waiting: Waiting[] = [];
  #state: State = { name: 'free' };

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Resolves with true when the shard has the turn, and with false if it has waited too long. */
  take(shard: number): Promise<boolean> {
    if (this.#state.name === 'receiving' && this.#state.shard === shard) return Promise.resolve(true);
    const { promise, resolve: answer } = Promise.withResolvers<boolean>();
    const timeout = this.#deps.clock.after(waitMsMax, () => this.#waiting.shift()?.answer(false));
    this.#waiting.push({ shard, answer, timeout });
    if (this.#state.name === 'free') this.#passOn();
    return promise;
  }

  /** A message of the shard's transfer has been handled. `isLast`: it has completed the transfer, or failed. */
  note(shard: number, isLast: boolean): void {
    const { clock, cpuShareOf } = this.#deps;
    const state = this.#state;
    if (state.name !== 'receiving' || state.shard !== shard) return;
    state.silence.cancel();
    if (!isLast) {
      state.silence = this.#passOnAfter(silenceMsMax);
      return;
    }
    this.#state = { name: 'pausing' };
    const transferMs = clock.monotonicMs() - state.sinceMs;
    this.#passOnAfter(pauseAfter(transferMs, cpuShareOf(shard)));
  }

  #passOnAfter(delayMs: number): Timer {
    return this.#deps.clock.after(delayMs, () => this.#passOn());
  }

  #passOn(): void {
    const next = this.#waiting.shift();
    this.#state = { name: 'free' };
    if (next === undefined) return;
    const sinceMs = this.#deps.clock.monotonicMs();
    this.#state = {
      name: 'receiving',
      shard: next.shard,
      sinceMs,
      silence: this.#passOnAfter(silenceMsMax),
    };
    next.timeout.cancel();
    next.answer(true);
  }
}

/** Transfers take the share of the time in which the nodes have CPU to spare. */
function pauseAfter(transferMs: number, cpuShare: number): number {
  const timeShare = Math.max(timeShareMin, 1 - cpuShare / cpuShareFull);
  return Math.min(pauseMsMax, Math.round(transferMs / timeShare - transferMs));
}
