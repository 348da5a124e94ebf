/** Since when each member has been running without interruption, as this node sees it. Pure. */
import { isLiving, type Member } from '../gossip/types.ts';

/** After a start, a pause or a partition, a node's waits are left over from that. */
const settleMs = 10_000;
/** A node that gossip has lost is still running if its health reports arrive. */
const reportedMs = 3_000;
/** A process flaps if it is declared dead twice within this time. */
const flappingMs = 60_000;

interface Seen {
  readonly startedAtMs: number;
  sinceMs: number | undefined;
  isDead: boolean;
  diedMs: number;
  diedBeforeMs: number;
}

export class Presence {
  #seen = new Map<string, Seen>();

  /** A node without a leader may be the one that is cut off, so it counts no deaths. */
  observe(
    members: readonly Member[],
    reportedAtMs: (id: string) => number,
    hasLeader: boolean,
    nowMs: number,
  ): void {
    const before = this.#seen;
    this.#seen = new Map();
    for (const { meta, state } of members) {
      const { id, startedAtMs } = meta;
      const known = before.get(id);
      const seen: Seen =
        known?.startedAtMs === startedAtMs
          ? known
          : { startedAtMs, sinceMs: undefined, isDead: false, diedMs: -Infinity, diedBeforeMs: -Infinity };
      if (state === 'dead' && !seen.isDead && hasLeader)
        [seen.diedBeforeMs, seen.diedMs] = [seen.diedMs, nowMs];
      seen.isDead = state === 'dead';
      const isRunning = isLiving(state) || (seen.isDead && nowMs - reportedAtMs(id) < reportedMs);
      seen.sinceMs = isRunning && meta.isStopping !== true ? (seen.sinceMs ?? nowMs) : undefined;
      this.#seen.set(id, seen);
    }
  }

  isRunning(id: string): boolean {
    return this.#seen.get(id)?.sinceMs !== undefined;
  }

  isSettled(id: string, nowMs: number): boolean {
    return nowMs - (this.#seen.get(id)?.sinceMs ?? nowMs) >= settleMs;
  }

  /** True until the node is back, or has stayed dead. */
  isFlapping(id: string, nowMs: number): boolean {
    const seen = this.#seen.get(id);
    return seen?.isDead === true && nowMs - seen.diedBeforeMs < flappingMs;
  }
}
