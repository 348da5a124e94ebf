/** When a side without a majority takes over what it can't reach: scraping must not stop because nobody can commit a table. */
import type { Clock, Timer } from '../base/index.ts';
import { quorumOf } from './raft/progress.ts';

/** An election is over sooner. */
const electionMs = 5_000;
/** Where too many voters are dead for one, there is only to wait for who was taken for dead too soon. */
const returnMs = 2_000;

export class TakeOverTimer {
  readonly #clock: Clock;
  readonly #takeOver: () => void;
  #frozenSinceMs: number | undefined;
  #isOver = false;
  #timer: Timer | undefined;

  /** Calls `takeOver` once for every time that the majority is lost for long enough. */
  constructor(clock: Clock, takeOver: () => void) {
    this.#clock = clock;
    this.#takeOver = takeOver;
  }

  /** To be told of every change: whether there is no majority, of which voters, by node id, and which members are down or unreachable. */
  update(isFrozen: boolean, voters: readonly string[], unreachable: readonly string[]): void {
    this.stop();
    if (!isFrozen) {
      this.#frozenSinceMs = undefined;
      this.#isOver = false;
    }
    if (!isFrozen || this.#isOver) return;
    const nowMs = this.#clock.monotonicMs();
    this.#frozenSinceMs ??= nowMs;
    const pauseMs = canElect(voters, unreachable) ? electionMs : returnMs;
    this.#timer = this.#clock.after(this.#frozenSinceMs + pauseMs - nowMs, () => {
      this.#isOver = true;
      this.#takeOver();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}

/** Whoever has not been heard of since this node's start may still come. */
function canElect(voters: readonly string[], unreachable: readonly string[]): boolean {
  const dead = unreachable.filter((id) => voters.includes(id)).length;
  return dead === 0 || voters.length - dead >= quorumOf(voters.length);
}
