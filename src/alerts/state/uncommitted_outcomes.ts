/** Notifications that this node sent without a quorum, kept until they are reported to the next leader. */
import type { Outcome } from '../alertmanager/index.ts';

/** Beyond this the oldest outcomes are dropped, so their receivers may be notified twice. */
const outcomesMax = 10_000;
/** The next leader waits only seconds before it repeats them, too short for a round trip each. */
const concurrentReportsMax = 128;

export class UncommittedOutcomes {
  /** The latest outcome per receiver, integration and group. */
  readonly #outcomes = new Map<string, Outcome>();

  /** Ignores failed notifications. */
  add(outcome: Outcome): void {
    const { entry } = outcome;
    if (entry === undefined) return;
    const key = JSON.stringify([entry.receiver, entry.integration, entry.index, entry.groupKey]);
    this.#outcomes.delete(key);
    this.#outcomes.set(key, outcome);
    const [oldest] = this.#outcomes.keys();
    if (this.#outcomes.size > outcomesMax && oldest !== undefined) this.#outcomes.delete(oldest);
  }

  /** Reports the outcomes. If `tell` rejects, the remaining ones are kept for the next call. */
  async bring(tell: (outcome: Outcome) => Promise<void>): Promise<void> {
    const all = [...this.#outcomes];
    for (let at = 0; at < all.length; at += concurrentReportsMax) {
      const reports = all.slice(at, at + concurrentReportsMax).map(async ([key, outcome]) => {
        await tell(outcome);
        if (this.#outcomes.get(key) === outcome) this.#outcomes.delete(key);
      });
      await Promise.all(reports);
    }
  }
}
