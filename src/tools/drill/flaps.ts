/** Counts how often an alert that is kept firing disappears or starts anew. Pure. */
export class Flaps {
  count = 0;
  /** The latest start that a listing has shown. */
  #startsAtMs: number | undefined;
  #isAbsent = false;

  /** `startsAtMs` is undefined if the listing lacks the alert. Returns whether this begins a flap. */
  observe(startsAtMs: number | undefined): boolean {
    const isChanged = startsAtMs === undefined || startsAtMs > (this.#startsAtMs ?? startsAtMs);
    const isFlap = isChanged && !this.#isAbsent;
    this.#isAbsent = startsAtMs === undefined;
    if (startsAtMs !== undefined) this.#startsAtMs = Math.max(startsAtMs, this.#startsAtMs ?? startsAtMs);
    if (isFlap) this.count++;
    return isFlap;
  }

  /** The alert has rightly expired, because it could not be renewed. */
  expire(): void {
    this.#isAbsent = true;
  }
}
