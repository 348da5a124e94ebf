/** The state of wal_positions_0_4.ts. */

interface Absence {
  /** The node has all records of this replica's WAL up to here; undefined if that is unknown. */
  readonly sequence: number | undefined;
  readonly disk: number;
  /** Since when the table lists it as in sync again. */
  backSinceMs: number | undefined;
}

export interface WalPositions {
  /** Oldest first. The first is the newest one older than the margin, if there is one. */
  samples: readonly { readonly monotonicMs: number; readonly sequence: number }[];
  /** The in-sync replicas, each with the disk it had when it joined. */
  inSync: ReadonlyMap<string, number>;
  readonly absent: Map<string, Absence>;
}
