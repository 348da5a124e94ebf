/** The one question about memory: does this fit in what is free? See docs/operate/memory-limits.md. */

export interface MemoryUse {
  readonly limitBytes: number;
  readonly usedBytes: number;
}

/** How many margins each class of work leaves free, for those before it. Samples of stored series and small queries never ask. */
const margins = {
  /** Rules, and what keeps stored series going: their targets, and a replica's catch-up. */
  essential: 1,
  /** New series and targets of sources that grow slowly, and caches of series. */
  series: 2,
  /** New series and targets of any source. */
  growth: 3,
  queries: 4,
  /** Work that can wait, such as a new replica. */
  spare: 5,
} as const;

export type MemoryClass = keyof typeof margins;

/** Garbage and requests in flight grow with a node's load, but hardly beyond what eight workers can cause. */
export const marginBytes = (limitBytes: number): number => Math.min(limitBytes / 25, 2 ** 30);

/** The bytes that work of this class may still take. Negative where other work has taken its margins. */
export const roomFor = (work: MemoryClass, { limitBytes, usedBytes }: MemoryUse): number =>
  limitBytes - usedBytes - margins[work] * marginBytes(limitBytes);

export const unlimitedMemory: MemoryUse = { limitBytes: Number.POSITIVE_INFINITY, usedBytes: 0 };
