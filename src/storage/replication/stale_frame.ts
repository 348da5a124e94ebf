/** The fence that keeps a former owner's frames out of a replica. */

import type { ClusterView } from '../shards/index.ts';
import type { ReplicaFrame } from './frames.ts';

/** Whether this node knows of a later epoch, or is not a follower in this one. */
export function isStale(
  { table, self }: Pick<ClusterView, 'table' | 'self'>,
  { shard, epoch }: ReplicaFrame,
): boolean {
  const entry = table.shards[shard];
  if (entry === undefined) return true;
  const isReplica = entry.inSync.includes(self) || entry.replicas.includes(self);
  return entry.epoch > epoch || entry.owner === self || !isReplica;
}
