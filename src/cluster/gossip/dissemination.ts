/**
 * Updates that still have to be disseminated (SWIM, section 4.1). They are piggybacked on every packet, least often
 * sent first, then newest first. Each is sent a number of times that grows with the logarithm of the cluster size.
 * There is one per member, which bounds the queue.
 */
import { updatesPerPacketMax } from './options.ts';
import type { MemberUpdate } from './types.ts';

interface Pending {
  readonly update: MemberUpdate;
  transmits: number;
}

export class Dissemination {
  readonly #pending = new Map<string, Pending>();

  get size(): number {
    return this.#pending.size;
  }

  /** Replaces any queued update about the same member. */
  add(update: MemberUpdate): void {
    this.#pending.delete(update.meta.id);
    this.#pending.set(update.meta.id, { update, transmits: 0 });
  }

  /** The updates for one packet; `transmitsMax` sends end an update's life. */
  take(transmitsMax: number): MemberUpdate[] {
    const chosen = [...this.#pending.values()]
      .reverse()
      .sort((a, b) => a.transmits - b.transmits)
      .slice(0, updatesPerPacketMax);
    for (const pending of chosen) {
      pending.transmits++;
      if (pending.transmits >= transmitsMax) this.#pending.delete(pending.update.meta.id);
    }
    return chosen.map(({ update }) => update);
  }
}
