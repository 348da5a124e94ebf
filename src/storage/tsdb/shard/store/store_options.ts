/** The options of a store directory. */

import type { Clock, Logger, Registry } from '../../../../lib/base/index.ts';
import type { PastChanges } from '../../../../lib/model/index.ts';
import type { EngineLayout } from '../../block/block_set_deps.ts';
import type { OpenEngine } from '../../engine.ts';
import type { FsyncPolicy } from '../../group_commit.ts';
import type { StoreIntegrity } from '../../integrity/store_integrity.ts';
import type { NodeRetention } from '../../retention/history.ts';
import type { SeriesQuotas } from '../write/series_quotas.ts';
import type { SeriesReserve } from '../write/series_reserve.ts';

/** What may change while the store is open. */
export interface StoreSettings extends NodeRetention {
  /** 0: no limit. */
  readonly retentionMs: number;
  /** While blocks and WAL together exceed this, the oldest blocks are deleted; 0: no limit. */
  readonly retentionBytes: number;
  /** How late a sample may come behind newer ones of its series; 0: never. */
  readonly outOfOrderWindowMs: number;
  /** Exemplars in memory, all shards together. */
  readonly exemplarsMax: number;
}

export interface StoreOptions extends Partial<StoreSettings> {
  readonly retentionMs: number;
  readonly fsync: FsyncPolicy;
  readonly log: Logger;
  readonly registry: Registry;
  readonly clock?: Clock;
  readonly engineLayout?: EngineLayout;
  /** Whether the shard belongs to another store, so that what this one has of it must be ignored. */
  readonly isLeftover?: (shard: number) => boolean;
  readonly openEngine?: OpenEngine;
  /** Without it, damaged data is left in place and only kept out of results. */
  readonly integrity?: StoreIntegrity;
  /** The size of the cache of recently read pages and indexes. */
  readonly cacheBytes?: number;
  /**
   * A shard writes a head snapshot only once this many samples are not covered by one. If set, it applies
   * even to a small store.
   */
  readonly snapshotSamplesMin?: number;
  /** Whether jumps of the clock need confirmation before data is deleted or flushed. Requires `confirmTime`. */
  readonly distrustsClock?: boolean;
  /** Shared by the stores of a worker. Without it, no new series is refused for lack of memory. */
  readonly reserve?: SeriesReserve | undefined;
  /** Decides on new series that the policy limits. */
  readonly quotas?: SeriesQuotas | undefined;
  /** Notified of the oldest timestamp that each write or deletion affects. */
  readonly pastChanges?: PastChanges;
}
