/** What nodes measure about their work, and from which wait on it counts as slow. See docs/design/health.md. */

export type WaitKind = 'wal' | 'raftLog' | 'worker' | 'link';

/** Nodes take one sample of each wait in a round. */
export const roundMs = 1_000;
export const slowMs: Readonly<Record<WaitKind, number>> = { wal: 300, raftLog: 300, worker: 200, link: 200 };
/** Work that has waited this long is failing rather than slow. */
export const stalledMs = 4_000;

export interface Wait {
  readonly kind: WaitKind;
  /** The other end of a link; otherwise empty. */
  readonly peer: string;
  /** The last sample, or a longer wait that two of the last few have had. */
  readonly latestMs: number;
  /** A wait that persists, and that the node's own load does not explain. */
  readonly lastingMs: number;
}

/** Sampled destinations outside the cluster that a node fails to reach, and that the same peers reach. */
export interface Unreached {
  readonly count: number;
  readonly reachedBy: readonly string[];
}

export interface HealthReport {
  readonly node: string;
  /** Only the few fastest and slowest links are included. */
  readonly waits: readonly Wait[];
  /** How much the node's own load may add to the waits on its links. */
  readonly loadMs: number;
  /** A thread has lately waited for a CPU for half of the time. */
  readonly isStarved?: boolean;
  readonly unreached?: readonly Unreached[];
  /** The node hears from no leader. */
  readonly lacksQuorum: boolean;
}

/** From half of the limit on, a wait is probed and reported in every round. */
export const isNotable = (kind: WaitKind, waitMs: number): boolean => waitMs >= slowMs[kind] / 2;
