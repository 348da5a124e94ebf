/**
 * Finds nodes that respond much slower than others, by the mean latency of trivial requests. A slow node is avoided
 * for a while and then gets one request; if that is slow too, it is avoided twice as long. Few queries wait for it,
 * and the choice of replicas rarely changes.
 */

/** The weight of the newest request in the mean. */
const newestShare = 0.25;
/** The requests needed before a node without a history is judged. */
const callsMin = 8;
/** A node is slow if it exceeds the fastest other node by both this margin and this factor. */
const slowerMs = 100;
const slowerTimes = 3;
const pauseMsMin = 10_000;
const pauseMsMax = 600_000;

interface Pace {
  meanMs: number;
  /** Requests since it was last avoided. */
  calls: number;
  pausedUntilMs: number;
  nextPauseMs: number;
}

export class NodePaces {
  readonly #paces = new Map<string, Pace>();

  /** Records a latency. Returns how many milliseconds to avoid the node, usually 0. */
  note(nodeId: string, tookMs: number, nowMs: number): number {
    const pace = this.#paces.get(nodeId) ?? {
      meanMs: tookMs,
      calls: 0,
      pausedUntilMs: nowMs,
      nextPauseMs: pauseMsMin,
    };
    this.#paces.set(nodeId, pace);
    // It is still asked for shards without another replica.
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
    // The common case, which needs no comparison with other nodes.
    if (meanMs <= slowerMs) return false;
    const others = [...this.#paces].flatMap(([other, pace]) => (other === nodeId ? [] : pace.meanMs));
    const quickestMs = others.length === 0 ? 0 : Math.min(...others);
    return meanMs > Math.max(quickestMs + slowerMs, quickestMs * slowerTimes);
  }
}
