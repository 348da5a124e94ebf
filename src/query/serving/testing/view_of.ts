import type { Clock } from '../../../lib/base/index.ts';
import { PastChanges } from '../../../lib/model/index.ts';
import { ShardGroups } from '../../../storage/shards/index.ts';
import type { ShardReader } from '../../../storage/tsdb/index.ts';
import { ShardsView } from '../shards_view.ts';

/** Stores as a query sees them, without a worker around them. */
export function viewOf(stores: readonly ShardReader[], clock: Clock): ShardsView {
  return new ShardsView(stores, new Map(), new PastChanges(), new ShardGroups(clock));
}
