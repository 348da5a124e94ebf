/** Counts the work of computing a table, so that it is divided into the same steps on every machine. */
import type { Steps } from '../../lib/base/index.ts';

/** A few milliseconds. */
const stepEffort = 8_192;

/** The effort of one pass over a shard's entry. One unit is the comparison of a replica with a node. */
export const shardEffort = 16;

export class Effort {
  #spent = 0;

  spend(effort: number): void {
    this.#spent += effort;
  }

  /** Spends the effort, and yields once for each step's worth that has been spent since the last pause. */
  *pause(effort = 0): Steps<void> {
    for (this.#spent += effort; this.#spent >= stepEffort; this.#spent -= stepEffort) yield;
  }
}
