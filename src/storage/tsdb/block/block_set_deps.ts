import type { Clock, Logger } from '../../../lib/base/index.ts';
import type { Split } from '../../../lib/model/index.ts';
import type { StoreEngine } from '../engine.ts';
import type { History } from '../retention/history.ts';
import type { BlockHeader } from './format/block_header.ts';
import type { BlockId } from './format/keys.ts';
import type { BlockMetrics } from './metrics.ts';
import type { ByteCache } from './read/byte_cache.ts';
import type { BlockSink } from './stored/contents.ts';

/** For tests of old data: while it is on, a store writes blocks and its WAL into the main database. */
export interface EngineLayout {
  isOn: boolean;
  sink(shard: number, id: BlockId, engine: StoreEngine): BlockSink;
}

/** What the sets of one store share. */
export interface BlockSetDeps {
  readonly engine: StoreEngine;
  readonly engineLayout?: EngineLayout | undefined;
  readonly cache: ByteCache;
  readonly clock: Clock;
  readonly log: Logger;
  /** Lets other business of the thread run; called between slices of long work. */
  readonly breathe: () => Promise<void>;
  readonly metrics?: BlockMetrics;
  /** Without it, nothing expires by selector or is downsampled, and no block is longer than a day. */
  readonly history?: History;
  /** Ends a compaction that is under way. */
  readonly closing?: AbortSignal;
  /** The splits that the store has applied. */
  readonly splits?: readonly Split[];
  /** Aborted when a split has taken the blocks over. The set refuses changes from then on. */
  readonly frozen?: AbortSignal;
  /** A replaced or expired block was deleted. */
  readonly onRetired?: (shard: number, header: BlockHeader) => void;
  /** A read of one of the shard's blocks failed. */
  readonly onDamage?: (shard: number) => void;
}
