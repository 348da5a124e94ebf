/** Before cluster version 0.5, the groups that were removed last were stored as one entry of the `pushState` space. */
import type { Consensus } from '../../../cluster/index.ts';

type Removal = readonly [timeMs: number, groupIds: readonly string[]];

export function lastRemovedIds(raft: Consensus): string[] {
  const entry = raft.keyed('pushState').get('removed');
  const removals: Removal[] = entry === undefined ? [] : JSON.parse(Buffer.from(entry.payload).toString());
  return removals.flatMap(([, ids]) => ids);
}
