/** What a set of blocks amounts to. */
import type { BlockHeader } from './format/block_header.ts';

export interface BlockStats {
  readonly blocks: number;
  /** Series of all blocks, counted once for each. */
  readonly series: number;
  readonly samples: number;
  /** Pages and indexes on the disk. */
  readonly bytes: number;
  /** Infinity when there are no blocks. */
  readonly minTimeMs: number;
  /** -Infinity when there are no blocks. */
  readonly maxTimeMs: number;
  readonly tombstones: number;
  /** Blocks that can't be read at all. */
  readonly damaged: number;
}

export function statsOf(
  headers: readonly BlockHeader[],
  rest: Pick<BlockStats, 'bytes' | 'tombstones' | 'damaged'>,
): BlockStats {
  return {
    blocks: headers.length,
    series: headers.reduce((sum, { series }) => sum + series, 0),
    samples: headers.reduce((sum, { samples }) => sum + samples, 0),
    minTimeMs: Math.min(Number.POSITIVE_INFINITY, ...headers.map(({ minTimeMs }) => minTimeMs)),
    maxTimeMs: Math.max(Number.NEGATIVE_INFINITY, ...headers.map(({ maxTimeMs }) => maxTimeMs)),
    ...rest,
  };
}
