/**
 * How long an owner waits for a replica before it has it taken out of those in sync. One that was late and is back at once is busy, not
 * gone: to take it out again and again would cost it, and everybody, more than waiting for it.
 */

const firstMs = 2_000;
const longestMs = 8_000;
/** So long after it was late last a replica is like any other. */
const rememberedMs = 5 * 60_000;

export class Patience {
  /** By node. */
  readonly #late = new Map<string, { readonly atMs: number; readonly limitMs: number }>();

  /** How long the node is waited for now. */
  limitMs(node: string, nowMs: number): number {
    const late = this.#late.get(node);
    return late === undefined || nowMs - late.atMs > rememberedMs ? firstMs : late.limitMs;
  }

  /** The node has taken longer than that. */
  noteLate(node: string, nowMs: number): void {
    const limitMs = Math.min(longestMs, this.limitMs(node, nowMs) * 2);
    this.#late.set(node, { atMs: nowMs, limitMs });
  }
}
