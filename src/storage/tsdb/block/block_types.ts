/** What goes into a set of blocks. */
import type { KeyOperation } from '../engine.ts';
import type { BlockCopy } from './block_copy.ts';
import type { BlockHeader } from './block_header.ts';
import type { SeriesSource } from './block_writer.ts';

export interface FlushRequest {
  /** A multiple of `blockRangeMs`; the block covers `blockRangeMs` from there. */
  readonly startMs: number;
  /** The highest epoch under which the samples were written. */
  readonly epoch: number;
  /** In the order of `compareMetricFirst`, each once, within the block; undefined where there may be a pause. */
  readonly series: SeriesSource;
  /** Written in one with the block's header; alone when there is no sample. */
  readonly alongside?: readonly KeyOperation[];
}

export interface ReceiveHooks {
  /** Called when all of a copied block has come, before anybody reads it. */
  readonly before?: (header: BlockHeader, copy: BlockCopy) => Promise<void>;
  /** Called when it is one of the shard's. */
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
