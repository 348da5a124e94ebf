/**
 * Decides when nodes without a quorum take over the shards of unreachable nodes, so that scraping continues although
 * no table can be committed.
 */
import type { Clock, Timer } from '../../lib/base/index.ts';
import { quorumOf } from '../raft/progress.ts';

/** An election is over sooner. */
const electionMs = 5_000;
/** With too many voters dead for an election, wait only for a voter that was wrongly declared dead. */
const returnMs = 2_000;

export class ProvisionalTimer {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #frozenSinceMs: number | undefined;
  #isOver = false;
  #timer: Timer | undefined;

  /** Calls `onDue` once each time the quorum has been lost for long enough. */
  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /**
   * Call on every change, with whether the quorum is lost, the voters' node IDs, and the members that are down or
   * unreachable.
   */
  update(lacksQuorum: boolean, voters: readonly string[], unreachable: readonly string[]): void {
    this.stop();
    if (!lacksQuorum) {
      this.#frozenSinceMs = undefined;
      this.#isOver = false;
    }
    if (!lacksQuorum || this.#isOver) return;
    const nowMs = this.#clock.monotonicMs();
    this.#frozenSinceMs ??= nowMs;
    const pauseMs = canElect(voters, unreachable) ? electionMs : returnMs;
    this.#timer = this.#clock.after(this.#frozenSinceMs + pauseMs - nowMs, () => {
      this.#isOver = true;
      this.#onDue();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}

/** A voter that has not been seen since this node's start may still come up. */
function canElect(voters: readonly string[], unreachable: readonly string[]): boolean {
  const dead = unreachable.filter((id) => voters.includes(id)).length;
  return dead === 0 || voters.length - dead >= quorumOf(voters.length);
}
