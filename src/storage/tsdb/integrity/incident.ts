/** The record of damage that one start found in one store. It is kept as `damage.json` beside the quarantined data. */

/** Both ends are included. */
export interface TimeRange {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Samples of a shard that may be missing. */
export interface Loss extends TimeRange {
  readonly shard: number;
  /** `detected`: the Raft group has not been told. `lost`: no other replica was in sync. */
  state: 'detected' | 'repairing' | 'repaired' | 'lost';
}

/** What was damaged, before the shards are open and the affected time ranges can be estimated. */
export type Finding =
  /** The latest writes. What remains is consistent. */
  | { readonly kind: 'tail' }
  /** Recent writes, with later ones intact. */
  | { readonly kind: 'hole' }
  /** Any keys between these two, in hexadecimal. Those of a WAL segment belong to no block. */
  | { readonly kind: 'keys'; readonly first: string; readonly last: string; readonly isOfSegment?: true }
  | { readonly kind: 'wal'; readonly shard: number }
  | ({ readonly kind: 'block'; readonly shard: number } & TimeRange);

export const allKeys: Finding = { kind: 'keys', first: '', last: 'ffff' };

export interface Incident {
  readonly formatVersion: 1;
  /** The name of its quarantine directory. */
  readonly id: string;
  readonly causes: string[];
  readonly findings: Finding[];
  /** Only stored incidents have this: the node started with an empty data directory, so nothing is quarantined. */
  readonly isLostDisk?: true;
  /** Set once its lost samples are among the cluster's known gaps. Until then, this store warns of them. */
  gapId?: string;
  /** Absent until the findings are assessed; a start that was interrupted before that continues the incident. */
  losses?: Loss[];
}

/** Damage that was confirmed while the store was open, to be repaired when it is opened next. */
export interface RepairRequest {
  readonly tables: readonly string[];
  readonly shards: readonly number[];
  /** The damaged block files of those shards. Their other files are not read again. */
  readonly blockFiles?: readonly string[];
  /** Set when the store has to be rebuilt from its readable keys. */
  readonly rebuildReason?: string;
  /** Whether the repair interrupts `torchring cluster verify`. */
  readonly resumesVerification?: boolean;
}

export function formatRange(ranges: readonly TimeRange[]): string {
  const fromMs = Math.min(...ranges.map((range) => range.fromMs));
  const toMs = Math.max(...ranges.map((range) => range.toMs));
  return `${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`;
}
