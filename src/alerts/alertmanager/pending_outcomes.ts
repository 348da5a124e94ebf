/** Outcomes that are not committed yet, by integration and group. The dispatcher treats them as committed. */
import type { LogEntry, Outcome } from './notification_log.ts';

export class PendingOutcomes {
  readonly #byId = new Map<string, Outcome>();
  readonly #idByKey = new Map<string, string>();
  /** Those for which no proposal is under way. */
  readonly #unproposed = new Set<Outcome>();

  entry(id: string): LogEntry | undefined {
    return this.#byId.get(id)?.entry;
  }

  keep(id: string, outcome: Outcome): void {
    const before = this.#byId.get(id);
    // A failed attempt must not replace the record of an earlier delivery.
    const kept = before?.entry !== undefined && outcome.entry === undefined ? before : outcome;
    if (before !== undefined) this.delete(before.key);
    this.#byId.set(id, kept);
    this.#idByKey.set(kept.key, id);
    this.#unproposed.add(kept);
  }

  /** By idempotency key. */
  delete(key: string): void {
    const id = this.#idByKey.get(key);
    if (id === undefined) return;
    this.#unproposed.delete(this.#byId.get(id) as Outcome);
    this.#byId.delete(id);
    this.#idByKey.delete(key);
  }

  takeUnproposed(countMax: number): Outcome[] {
    const taken: Outcome[] = [];
    for (const outcome of this.#unproposed) {
      this.#unproposed.delete(outcome);
      if (taken.push(outcome) === countMax) break;
    }
    return taken;
  }
}
