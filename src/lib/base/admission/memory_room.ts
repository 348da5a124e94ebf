/** How much memory each class of work may still take. See docs/operate/memory-limits.md. */

export interface MemoryUse {
  readonly limitBytes: number;
  /**
   * The memory in use. Up to two margins of what queries hold are left out, because queries are stopped when other work
   * needs it.
   */
  readonly usedBytes: number;
  /** The memory of queries that `usedBytes` leaves out. */
  readonly lentBytes?: number;
  /** If the node is nearly full, empties this thread's caches and collects its garbage. */
  reclaim?(): void;
  /** Reports that so many bytes of long-lived objects, such as removed targets, have become garbage. */
  discard?(bytes: number): void;
  /** Reports that a new series was refused. */
  noteRefusedSeries?(): void;
}

/**
 * How many margins of the memory limit each class of work must leave free. A margin is 4% of the limit, and at most 1
 * GiB. With a limit of 10 GiB, for example, large queries are refused at 84% and rules at 96%. Samples of stored series
 * and small queries are never refused.
 */
const margins = {
  /** Rule evaluations, scrapes of targets whose series are already stored, and a replica that catches up. */
  essential: 1,
  /** New series and targets from sources whose number of series grows slowly. Also the caches of series. */
  series: 2,
  /** New series and targets from any source, including one that grows fast. */
  growth: 3,
  queries: 4,
  /** Work that can wait, such as a new replica. */
  spare: 5,
} as const;

export type MemoryClass = keyof typeof margins;

/**
 * A margin leaves room for garbage and for requests in flight. Even with eight workers, those rarely take more than 1
 * GiB.
 */
export const marginBytes = (limitBytes: number): number => Math.min(limitBytes / 25, 2 ** 30);

/** The bytes that work of this class may still take. Negative if the node is already fuller than the class allows. */
export const roomFor = (work: MemoryClass, { limitBytes, usedBytes }: MemoryUse): number =>
  limitBytes - usedBytes - margins[work] * marginBytes(limitBytes);

/** Like `roomFor`, for a caller that may refuse work: caches and garbage are freed first, so that they cause no refusal. */
export function reclaimRoomFor(work: MemoryClass, use: MemoryUse): number {
  use.reclaim?.();
  return roomFor(work, use);
}

export const unlimitedMemory: MemoryUse = { limitBytes: Number.POSITIVE_INFINITY, usedBytes: 0 };
