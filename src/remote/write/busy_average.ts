const windowMs = 60_000;

/** The mean number of requests in flight over about the last minute, computed from the durations of those that ended. */
export class BusyAverage {
  #value = 0;
  #atMs = Number.NEGATIVE_INFINITY;

  add(durationMs: number, nowMs: number): void {
    this.#value = this.at(nowMs) + 1 - Math.exp(-durationMs / windowMs);
    this.#atMs = nowMs;
  }

  at(nowMs: number): number {
    return this.#value * Math.exp((this.#atMs - nowMs) / windowMs);
  }
}
