/** When each notification that another leader began is sent again, unless that leader reports its outcome first. */
export class InheritedIntents {
  readonly #delayMs: number;
  /** By idempotency key. */
  readonly #dueMs = new Map<string, number>();

  constructor(delayMs: number) {
    this.#delayMs = delayMs;
  }

  get nextDueMs(): number | undefined {
    let next: number | undefined;
    for (const dueMs of this.#dueMs.values()) next = Math.min(next ?? dueMs, dueMs);
    return next;
  }

  add(key: string, nowMs: number): void {
    this.#dueMs.set(key, nowMs + this.#delayMs);
  }

  /** Restarts the delay of those that are still waiting. */
  postpone(keys: readonly string[], nowMs: number): void {
    for (const key of keys) if (this.#dueMs.has(key)) this.add(key, nowMs);
  }

  shift(stepMs: number): void {
    for (const [key, dueMs] of this.#dueMs) this.#dueMs.set(key, dueMs + stepMs);
  }

  takeDue(nowMs: number): string[] {
    const due = [...this.#dueMs].filter(([, dueMs]) => dueMs <= nowMs).map(([key]) => key);
    for (const key of due) this.#dueMs.delete(key);
    return due;
  }
}
