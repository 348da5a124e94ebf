/** Before cluster version 0.5, the groups that were removed last are one entry of the `pushState` space. */
import type { ClusterNode, EntryUpdate } from '../../../cluster/index.ts';

const key = 'removed';
/** The leader writes the markers within a second, unless a shard is failing over. */
const keptMs = 30_000;
/** Leaves half of the space's bytes to its other entries. */
const groupsMax = 2_000;
/** By then queries no longer return the series anyway. */
const expiryMs = 3_600_000;

type Cluster = Pick<ClusterNode, 'keyed'>;
type Removal = readonly [timeMs: number, groupIds: readonly string[]];

function removals(cluster: Cluster): Removal[] {
  const entry = cluster.keyed('pushState').get(key);
  return entry === undefined ? [] : JSON.parse(Buffer.from(entry.payload).toString());
}

export const lastRemovedIds = (cluster: Cluster): string[] => removals(cluster).flatMap(([, ids]) => ids);

export function recordLastRemovals(
  cluster: Cluster,
  groupIds: readonly string[],
  nowMs: number,
): EntryUpdate {
  const recent = removals(cluster).filter(([timeMs]) => timeMs > nowMs - keptMs);
  const kept: Removal[] = [];
  let room = groupsMax;
  for (const [timeMs, ids] of [[nowMs, groupIds] as const, ...recent]) {
    if (room > 0) kept.push([timeMs, ids.slice(0, room)]);
    // A time takes as many bytes as an ID.
    room -= ids.length + 1;
  }
  const payload = new Uint8Array(Buffer.from(JSON.stringify(kept)));
  return { space: 'pushState', put: { key, payload, expiresAtMs: nowMs + expiryMs } };
}
