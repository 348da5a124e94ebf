/** Notifications that this node sent while no majority could take note of them, until the next leader has heard of them. */
import type { Outcome } from '../alertmanager/index.ts';

/** The oldest are forgotten beyond that: their receivers may be told twice. */
const outcomesMax = 10_000;

export class UncommittedOutcomes {
  /** By receiver, integration and group, of which only the last counts. */
  readonly #outcomes = new Map<string, Outcome>();

  /** One that was not delivered tells nothing. */
  add(outcome: Outcome): void {
    const { entry } = outcome;
    if (entry === undefined) return;
    const key = JSON.stringify([entry.receiver, entry.integration, entry.index, entry.groupKey]);
    this.#outcomes.delete(key);
    this.#outcomes.set(key, outcome);
    const [oldest] = this.#outcomes.keys();
    if (this.#outcomes.size > outcomesMax && oldest !== undefined) this.#outcomes.delete(oldest);
  }

  /** Tells them one by one; those that were not told, when `tell` rejects, are kept for the next time. */
  async bring(tell: (outcome: Outcome) => Promise<void>): Promise<void> {
    for (const [key, outcome] of [...this.#outcomes]) {
      await tell(outcome);
      if (this.#outcomes.get(key) === outcome) this.#outcomes.delete(key);
    }
  }
}
