/** When each notification that another leader began is sent again, unless that leader reports its outcome first. */
export class InheritedIntents {
  readonly #delayMs: number;
  /** By idempotency key, earliest first. */
  readonly #dueMs = new Map<string, number>();

  constructor(delayMs: number) {
    this.#delayMs = delayMs;
  }

  get nextDueMs(): number | undefined {
    const [next] = this.#dueMs.values();
    return next;
  }

  add(key: string, nowMs: number): void {
    this.#dueMs.delete(key);
    this.#dueMs.set(key, nowMs + this.#delayMs);
  }

  /** Restarts the delay of those that are still waiting. */
  postpone(keys: readonly string[], nowMs: number): void {
    for (const key of keys) if (this.#dueMs.has(key)) this.add(key, nowMs);
  }

  shift(stepMs: number): void {
    for (const [key, dueMs] of this.#dueMs) this.#dueMs.set(key, dueMs + stepMs);
  }

  takeDue(nowMs: number, countMax: number): string[] {
    const due: string[] = [];
    for (const [key, dueMs] of this.#dueMs) {
      if (dueMs > nowMs || due.length === countMax) break;
      this.#dueMs.delete(key);
      due.push(key);
    }
    return due;
  }
}
