/**
 * How long an owner waits for a replica before removing it from the in-sync set. A replica that rejoins right after a
 * timeout is overloaded rather than down, so its timeout doubles.
 */

const firstMs = 2_000;
const longestMs = 8_000;
/** The timeout resets after this long without another. */
const rememberedMs = 5 * 60_000;

export class ReplicaTimeouts {
  /** By node. */
  readonly #late = new Map<string, { readonly atMs: number; readonly limitMs: number }>();

  /** The node's current timeout. */
  limitMs(node: string, nowMs: number): number {
    const late = this.#late.get(node);
    return late === undefined || nowMs - late.atMs > rememberedMs ? firstMs : late.limitMs;
  }

  /** The node has exceeded its timeout. */
  noteLate(node: string, nowMs: number): void {
    const limitMs = Math.min(longestMs, this.limitMs(node, nowMs) * 2);
    this.#late.set(node, { atMs: nowMs, limitMs });
  }
}
