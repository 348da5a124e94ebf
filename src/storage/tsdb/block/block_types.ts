/** What goes into a set of blocks. */
import type { KeyOperation } from '../engine.ts';
import type { BlockCopy } from './copy/block_copy.ts';
import type { BlockHeader } from './format/block_header.ts';
import type { SeriesSource } from './format/block_writer.ts';

export interface FlushRequest {
  /** A multiple of `blockRangeMs`; the block covers `blockRangeMs` from there. */
  readonly startMs: number;
  /** The highest epoch under which the samples were written. */
  readonly epoch: number;
  /**
   * Unique series within the block's range, ordered by `compareMetricFirst`. An undefined element marks a
   * point at which the writer may pause.
   */
  readonly series: SeriesSource;
  /** Written in the same batch as the block's header, or by itself if there are no samples. */
  readonly alongside?: readonly KeyOperation[];
}

export interface ReceiveHooks {
  /** Called when the whole block has been received, before it becomes readable. */
  readonly before?: (header: BlockHeader, copy: BlockCopy) => Promise<void>;
  /** Called once the block has been committed and is readable. */
  readonly after?: (header: BlockHeader) => void;
}

/** A block that is to be written, by flushing or by joining others. */
export interface SpanPlan {
  readonly startMs: number;
  readonly lengthMs: number;
  readonly epoch: number;
  readonly sequence: number;
  readonly downsampledAs?: number;
  readonly alongside: readonly KeyOperation[];
}
