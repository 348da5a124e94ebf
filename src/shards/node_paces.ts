/**
 * Which nodes answer much later than others, by calls that have next to nothing to do there. A node is judged by a mean over several calls.
 * Who is found slow is left alone for a while, and then has one call to show that it is not any more, or it is left alone for twice as long:
 * so hardly any query waits for it, and who reads what changes rarely.
 */

/** Of the newest call in the mean. */
const newestShare = 0.25;
/** Before a node is judged against which nothing is known. */
const callsMin = 8;
/** Slow is who takes so much more than the quickest of the others, and so many times as long. */
const slowerMs = 100;
const slowerTimes = 3;
const pauseMsMin = 10_000;
const pauseMsMax = 600_000;

interface Pace {
  meanMs: number;
  /** Since it was left alone last. */
  calls: number;
  pausedUntilMs: number;
  nextPauseMs: number;
}

export class NodePaces {
  readonly #paces = new Map<string, Pace>();

  /** Notes how long a node took. For how many milliseconds it is to be left alone from now on; mostly 0. */
  note(nodeId: string, tookMs: number, nowMs: number): number {
    const pace = this.#paces.get(nodeId) ?? {
      ...{ meanMs: tookMs, calls: 0, pausedUntilMs: nowMs, nextPauseMs: pauseMsMin },
    };
    this.#paces.set(nodeId, pace);
    // For what nobody else has it is asked all the same.
    if (nowMs < pace.pausedUntilMs) return 0;
    pace.meanMs = pace.calls === 0 ? tookMs : pace.meanMs + (tookMs - pace.meanMs) * newestShare;
    pace.calls++;
    const isProven = pace.calls >= callsMin;
    if (!isProven && pace.nextPauseMs === pauseMsMin) return 0;
    if (!this.#isSlow(nodeId, pace.meanMs)) {
      if (isProven) pace.nextPauseMs = pauseMsMin;
      return 0;
    }
    const pauseMs = pace.nextPauseMs;
    pace.calls = 0;
    pace.pausedUntilMs = nowMs + pauseMs;
    pace.nextPauseMs = Math.min(pauseMs * 2, pauseMsMax);
    return pauseMs;
  }

  #isSlow(nodeId: string, meanMs: number): boolean {
    // As nearly all are: the others need not be looked at.
    if (meanMs <= slowerMs) return false;
    const others = [...this.#paces].flatMap(([other, pace]) => (other === nodeId ? [] : pace.meanMs));
    const quickestMs = others.length === 0 ? 0 : Math.min(...others);
    return meanMs > Math.max(quickestMs + slowerMs, quickestMs * slowerTimes);
  }
}
